// Reads one Prometheus sample from a node.

import { setTimeout as pause } from 'node:timers/promises';
import type { MemberProcess } from '../e2e/cluster/harness/member-process.ts';

/** A scrape costs the node tens of milliseconds of CPU time, so a test that polls a series is slowed down. */
const REPEAT_MS_MIN = 400;

const readAtMs = new Map<string, number>();

/** Returns the value of a series such as `name{label="value"}`; NaN if the node has none. */
export async function metric(node: Pick<MemberProcess, 'client'>, series: string): Promise<number> {
  const key = `${node.client.url} ${series}`;
  const earlyMs = (readAtMs.get(key) ?? -Infinity) + REPEAT_MS_MIN - performance.now();
  if (earlyMs > 0) await pause(Math.min(earlyMs, REPEAT_MS_MIN));
  readAtMs.set(key, performance.now());
  const { text } = await node.client.request('GET', '/metrics/prometheus');
  const line = text.split('\n').find((it) => it.startsWith(`${series} `));
  return Number(line?.slice(series.length));
}
