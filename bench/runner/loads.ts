// The loads that benchmarks share: the load tool's, closed loops of requests, and filling a node.

import type { HttpConnection } from '../http/connection.ts';
import type { RawResponse } from '../http/response-reader.ts';
import { PayloadMaker } from '../load/message.ts';
import { readOptions } from '../load/options.ts';
import type { LoadOptions } from '../load/options.ts';
import { isGeneratorBound } from '../load/report-text.ts';
import type { LoadResult } from '../load/result.ts';
import { runLoad } from '../load/run.ts';
import { isSound } from '../load/verify.ts';
import type { Verification } from '../load/verify.ts';
import { sumOf } from './statistics.ts';
import type { Server } from './stage.ts';
import { inParallel, timed, timeIsUp, times } from './timing.ts';

/** Connections of a closed loop. */
const CONNECTIONS = 64;
/** The share of requests that may fail. One late response must not spoil a run of ten minutes. */
const FAILED_SHARE_MAX = 0.001;
/** Messages in one request that fills a node. */
export const PER_REQUEST = 1000;

/**
 * Returns a load on some servers. It keeps its queues, since deleting them would disturb the next load.
 * @param flags those of `npm run bench`, separated by spaces
 */
export function loadOn(servers: readonly Server[], flags: string, warmupSeconds = 0): LoadOptions {
  const urls = servers.map(({ url }) => url).join();
  const pids = servers.map(({ pid }) => pid).join();
  const place = `--url=${urls} --pids=${pids} --keep=on --warmup-seconds=${warmupSeconds}`;
  return readOptions(`${place} ${flags}`.trim().split(/ +/));
}

/** Throws if a message was lost, repeated or reordered. */
export function requireVerified(verification: Verification): Verification {
  if (!isSound(verification)) throw new Error(`wrong deliveries: ${JSON.stringify(verification)}`);
  return verification;
}

type Outcome = Pick<LoadResult, 'verification' | 'errors' | 'latencies'>;

/** Throws for a wrong delivery, or if many requests failed. */
export function requireSound<T extends Outcome>(result: T): T {
  const { verification, errors, latencies } = result;
  requireVerified(verification);
  const responses = latencies.push.count + latencies.pop.count + latencies.ack.count;
  if (sumOf(Object.values(errors)) > FAILED_SHARE_MAX * responses) {
    throw new Error(`requests failed: ${JSON.stringify(errors)}`);
  }
  return result;
}

/** Runs a load that must be sound, and warns if the generator limited its rate. */
export async function soundLoad(load: LoadOptions): Promise<LoadResult> {
  const result = requireSound(await runLoad(load));
  if (isGeneratorBound(result))
    console.error('the generator was the limit: the broker can do more');
  return result;
}

/** Divides a quantity's last minute by its first. Of a run under three minutes it takes thirds. */
export function lastToFirst(
  { timeline }: Pick<LoadResult, 'timeline'>,
  quantity: 'pushed' | 'acked' | 'memoryBytes',
): number {
  const values = timeline.filter((it) => it.isMeasured).map((it) => it[quantity] ?? Number.NaN);
  const length = Math.min(60, Math.floor(values.length / 3));
  return sumOf(values.slice(-length)) / sumOf(values.slice(0, length));
}

/** Does step number `count` of a load on connection number `position`. Returns the operations done. */
export type Step<Connection = HttpConnection> = (
  to: Connection,
  count: number,
  position: number,
) => Promise<number>;

/** Returns a load in which each of 64 connections repeats `step` without a pause. */
export function closedLoop<Connection extends { close(): void }>(
  connect: () => Connection,
  step: Step<Connection>,
): (seconds: number) => Promise<{ readonly operations: number; readonly perSecond: number }> {
  return async (seconds) => {
    const isOver = timeIsUp(seconds);
    let [count, operations] = [0, 0];
    const work = async (position: number): Promise<void> => {
      const connection = connect();
      while (!isOver()) {
        const done = await step(connection, count++, position);
        operations += done;
      }
      connection.close();
    };
    const elapsedMs = await timed(() => inParallel(CONNECTIONS, work));
    return { operations, perSecond: (operations * 1000) / elapsedMs };
  };
}

/** Returns a step that pushes `batch` messages to each partition in turn. The bodies are built once. */
export function prebuiltPushes(batch: number, partitions: number): Step {
  const payloads = new PayloadMaker(256);
  const bodies = times(partitions, (i) => {
    const item = (): string =>
      `{"queue":"pushed","partition":"p-${i}","payload":${payloads.make(0, 0)}}`;
    return Buffer.from(`{"items":[${times(batch, item).join()}]}`);
  });
  return async (connection, count) => {
    const head = connection.head('POST', '/api/v1/push');
    return expectPushed(
      await connection.send(head, bodies[count % partitions], 'application/json'),
    );
  };
}

/** Returns 1, the operations of a step. Throws unless the push has stored all its messages. */
export function expectPushed({ status, body }: RawResponse): number {
  if (status === 201 && !body.includes('"status":"error"')) return 1;
  throw new Error(`a push got ${status}: ${body.toString('utf8', 0, 600)}`);
}

/** Pushes `count` items in one request. */
export function pushItems(
  connection: HttpConnection,
  count: number,
  itemAt: (i: number) => object,
): Promise<string> {
  return connection.request('POST', '/api/v1/push', { items: times(count, itemAt) });
}

/** Calls `send` for consecutive ranges of at most `size` numbers below `total`, on some lanes at once. */
export async function inRanges(
  total: number,
  send: (from: number, count: number, lane: number) => Promise<unknown>,
  size = PER_REQUEST,
  lanes = 1,
): Promise<void> {
  let next = 0;
  await inParallel(lanes, async (lane) => {
    for (let from = next; from < total; from = next) {
      next += size;
      await send(from, Math.min(size, total - from), lane);
    }
  });
}
