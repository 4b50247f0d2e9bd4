// Producers and consumers of a load in this thread, for measurements that count messages instead of seconds.

import { setTimeout as delay } from 'node:timers/promises';
import { consume } from '../load/consumer.ts';
import type { ReceivedRuns } from '../load/consumer.ts';
import { membersFrom } from '../load/members.ts';
import type { LoadOptions } from '../load/options.ts';
import { produce } from '../load/producer.ts';
import type { PushedPartition } from '../load/producer.ts';
import { decodeLatencies, Recorder } from '../load/recorder.ts';
import { isSound, verify } from '../load/verify.ts';

const POLL_MS = 5;

/** What producers have stored. */
export interface Pushed {
  readonly partitions: readonly PushedPartition[];
  readonly messages: number;
  readonly p99Ms: number;
}

/** Pushes until `isDone`, which is given the number of stored messages. */
export async function pushUntil(
  load: LoadOptions,
  queue: string,
  isDone: (messages: number) => boolean,
): Promise<Pushed> {
  const recorder = new Recorder();
  const stop = new AbortController();
  const producers = Promise.all(
    Array.from({ length: load.producers }, (_, position) => {
      const urls = membersFrom(load.urls, position);
      return produce({ load, urls, queue, position, recorder, signal: stop.signal });
    }),
  ).finally(() => stop.abort());
  while (!isDone(recorder.pushedMessages) && !stop.signal.aborted) await delay(POLL_MS);
  stop.abort();
  const partitions = (await producers).flat();
  const { pushedMessages, latencies } = recorder.take();
  const p99Ms = decodeLatencies(latencies.push).getValueAtPercentile(99) / 1000;
  return { partitions, messages: pushedMessages, p99Ms };
}

/** Consumes until `pushing` has ended and nothing is left. Rejects unless every message came once, in order. */
export async function consumeAll(
  load: LoadOptions,
  queue: string,
  pushing: Promise<Pushed>,
): Promise<Pushed> {
  const recorder = new Recorder();
  const ended = new AbortController();
  const consumers = Array.from({ length: load.consumers }, (_, position): Promise<ReceivedRuns> => {
    const urls = membersFrom(load.urls, position);
    return consume({ load, urls, queue, group: 0, recorder, producersEnded: ended.signal });
  });
  const pushed = await pushing.finally(() => ended.abort());
  const verification = verify(pushed.partitions, await Promise.all(consumers), { groups: 1 });
  if (!isSound(verification)) throw new Error(`wrong deliveries: ${JSON.stringify(verification)}`);
  return pushed;
}

/** Pushes and consumes so many messages at the same time. */
export function pushAndConsume(load: LoadOptions, queue: string, count: number): Promise<Pushed> {
  return consumeAll(
    load,
    queue,
    pushUntil(load, queue, (messages) => messages >= count),
  );
}
