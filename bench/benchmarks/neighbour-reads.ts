// The peak memory of a node of 512 MiB under concurrent requests for the largest page of each route. The node is told its
// limit and has no container, so a peak beyond the limit is measured instead of ending the process.

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { fullPath, LARGEST_READS } from '@queen-ts/server/testing';
import type { Call } from '@queen-ts/server/testing';
import { leaderOf, MIB } from '../probes/node-use.ts';
import { atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import type { Server, Stage } from '../runner/stage.ts';
import { inParallel } from '../runner/timing.ts';

const LIMIT_MIB = 512;

/** Clients that have no response by then leave. The peak comes with the first responses. */
const FLOOD_MS_MAX = 3000;

/** The kinds of data that are read. */
export const READ_DATA = Object.keys(LARGEST_READS);

/** What is read, by how many clients, and from which cluster. With several members, a follower gets the requests. */
export interface Flood {
  readonly data: readonly string[];
  readonly readers: number;
  readonly nodes: number;
  readonly workers: number;
}

/** Measures each route, on a new node for each kind of data. */
export async function largestReads(stage: Stage, flood: Flood): Promise<Values> {
  const values: Values = {};
  for (const kind of flood.data) {
    const fill = LARGEST_READS[kind]!;
    const members = await stage.cluster(flood.nodes, {
      QUEEN_MEMORY_LIMIT_BYTES: String(LIMIT_MIB * MIB),
      QUEEN_HTTP_WORKERS: String(flood.workers),
    });
    const leader = await leaderOf(members);
    const node = members.find((it) => it !== leader) ?? leader;
    const to = stage.connect(node);
    const reads = await fill((...[method, path, body]) => to.json(method, fullPath(path), body), 1);
    for (const [id, call] of Object.entries(reads)) {
      for (const member of members) resetPeak(member);
      const statuses = await inParallel(flood.readers, () => statusOf(node, call));
      const failure = statuses.find((it) => it !== undefined && it !== 200 && it !== 429);
      if (failure !== undefined) throw new Error(`${id} got the status ${failure}`);
      values[`${id}, peak (MiB)`] = [Math.max(...members.map(peakMib)), atMost(LIMIT_MIB)];
      values[`${id}, served`] = statuses.filter((it) => it === 200).length;
    }
    await Promise.all(members.map((it) => it.kill()));
  }
  return values;
}

/** Reads a response and keeps none of it. Undefined if the client has left. */
async function statusOf({ url }: Server, [method, path, body]: Call): Promise<number | undefined> {
  const signal = AbortSignal.timeout(FLOOD_MS_MAX);
  const sent = request(url + fullPath(path), { method, signal, agent: false });
  try {
    sent.on('error', () => {}).end(JSON.stringify(body));
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    await once(response.resume(), 'end');
    return response.statusCode;
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}

function resetPeak({ pid }: Server): void {
  writeFileSync(`/proc/${pid}/clear_refs`, '5');
}

/** The kernel's record misses no short peak. As in `memoryOf`, mapped files are left out. */
function peakMib({ pid }: Server): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const kib = (name: string): number =>
    Number(new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(status)![1]);
  return (kib('VmHWM') - kib('RssFile')) / 1024;
}
