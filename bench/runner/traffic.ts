// Runs the load tool's clients in this thread, for benchmarks that decide when a load ends.

import { HttpConnection } from '../http/connection.ts';
import type { LoadOptions } from '../load/options.ts';
import type { PushedPartition } from '../load/producer.ts';
import { prepareQueue } from '../load/queue-setup.ts';
import { Traffic } from '../load/traffic.ts';
import { verify } from '../load/verify.ts';
import { requireVerified } from './loads.ts';
import type { Server } from './stage.ts';
import { hasSettled, until } from './timing.ts';

/** Tells from the number of stored messages whether the producers should stop. */
type IsDone = (messages: number) => boolean;

/** Returns the clients of a load on a new queue. */
export async function openTraffic(load: LoadOptions): Promise<Traffic> {
  return new Traffic(load, await prepareQueue(load));
}

/** Puts the group of a load with `--keys` into a pool without limits. */
export async function poolLoad({ url }: Server, queue: string): Promise<void> {
  const connection = new HttpConnection([url]);
  const pool = { key: '*/{key}', groups: [{ queue, group: 'g0' }] };
  await connection.request('PUT', `/api/v1/pools/${queue}`, pool).finally(() => connection.close());
}

/** Pushes until `isDone`, or until the producers give up. */
export async function pushUntil(traffic: Traffic, isDone: IsDone): Promise<PushedPartition[]> {
  const producing = traffic.produce();
  const haveEnded = hasSettled(producing);
  await until(
    'the pushes',
    () => isDone(traffic.recorder.messages.pushed) || haveEnded(),
    Infinity,
  );
  traffic.stopProducers();
  return producing;
}

/** Consumes until `pushing` has ended and the queue is empty. Returns the number of messages. */
export async function consumeAll(
  traffic: Traffic,
  pushing: Promise<PushedPartition[]> | PushedPartition[],
): Promise<number> {
  const consuming = traffic.consume();
  const pushed = await pushing;
  traffic.drain();
  return requireVerified(verify(pushed, await consuming, { groups: traffic.load.groups })).expected;
}

/** Pushes and consumes at the same time, and returns the number of messages. */
export function pushAndConsume(traffic: Traffic, isDone: IsDone): Promise<number> {
  return consumeAll(traffic, pushUntil(traffic, isDone));
}
