// One connection that pushes on a schedule, whether or not the broker keeps up. Latency counts from
// the time when a push was due, so a stall shows in full.

import { setTimeout as delay } from 'node:timers/promises';
import { ERRORS } from '@queen-ts/protocol';
import { HttpConnection, isSuccess } from '../http/connection.ts';
import { times } from '../runner/timing.ts';
import { nowUs, randomBelow } from './message.ts';
import type { PayloadMaker } from './message.ts';
import type { LoadOptions } from './options.ts';
import { errorCodeOf } from './recorder.ts';
import { scheduleOf } from './schedule.ts';
import type { ClientContext } from './wire.ts';
import { wireOf } from './wire-of.ts';
import { REFUSED, RETRY_MS } from './wire.ts';

const TRIES_MAX = 300;
/** With these statuses, a retry would be refused too. */
const FINAL_STATUSES = [400, 413];

/** The acknowledged messages of one partition: the positions in [`first`, `count`). */
export interface PushedPartition {
  readonly partition: number;
  readonly first: number;
  readonly count: number;
  /** A push had an unknown outcome, so its messages may be stored twice. */
  readonly isRepeated: boolean;
}

/** Pushes as producer number `position` until `signal` is aborted. Returns the partitions that it pushed to. */
export async function produce(
  context: ClientContext & { readonly payloads: PayloadMaker },
  position: number,
  signal: AbortSignal,
): Promise<PushedPartition[]> {
  const { load, queue, recorder, payloads } = context;
  const { partitions, intervalUs } = scheduleOf(load, position);
  const wire = wireOf(load);
  const connection = new HttpConnection(load.urls, { position });
  const head = connection.head('POST', wire.pushPath);
  const first = load.prefill ? 1 : 0;
  const counts = new Float64Array(partitions.length).fill(first);
  const repeated = new Set<number>();

  /** Retries a push until it is accepted. Returns false if it gives up. */
  const push = async (
    body: string | Uint8Array,
    places: number[],
    dueUs: number,
  ): Promise<boolean> => {
    for (let tries = 0; tries < TRIES_MAX; tries += 1) {
      const response = await connection.send(head, body);
      const isRefused = isSuccess(response.status) && wire.isPushRefused(response.body);
      const judged = isRefused ? { ...response, status: REFUSED } : response;
      if (recorder.response('push', judged, nowUs() - dueUs)) return true;
      if (FINAL_STATUSES.includes(response.status)) break;
      // Unless the broker promises that it stored nothing, only ids make the retry safe.
      if (!load.dedup && !isWithoutEffect(response.body)) for (const it of places) repeated.add(it);
      connection.moveAfter(response.status);
      await delay(RETRY_MS);
    }
    for (const place of places) repeated.add(place);
    return false;
  };

  const share = load.batch / load.pushPartitions;
  let dueUs = nowUs() + (intervalUs * position) / load.producers;
  for (let turn = 0; partitions.length > 0; turn += load.pushPartitions, dueUs += intervalUs) {
    if (intervalUs === 0) dueUs = nowUs();
    const waitMs = (dueUs - nowUs()) / 1000;
    // The wait rejects only when it is aborted.
    if (waitMs >= 1) await delay(waitMs, undefined, { signal }).catch(() => undefined);
    if (signal.aborted) break;
    const places = placesOf(load, turn, partitions.length);
    const messages = times(load.batch, (i) => {
      const place = places[Math.floor(i / share)]!;
      const sequence = counts[place]! + (i % share);
      const id = load.dedup ? `${partitions[place]}-${sequence}` : '';
      return { position: partitions[place]!, id, payload: payloads.make(sequence, dueUs) };
    });
    if (!(await push(wire.pushBody(load, queue, messages), places, dueUs))) break;
    recorder.messages.pushed += load.batch;
    for (const place of places) counts[place]! += share;
  }
  connection.close();
  const pushed: PushedPartition[] = [];
  counts.forEach((count, i) => {
    const isRepeated = repeated.has(i);
    if (count > first || isRepeated)
      pushed.push({ partition: partitions[i]!, first, count, isRepeated });
  });
  return pushed;
}

/** Chooses the partitions of one push, as positions among the producer's `count` partitions. */
function placesOf({ pushPartitions, pick }: LoadOptions, turn: number, count: number): number[] {
  if (pick === 'turn') return times(pushPartitions, (i) => (turn + i) % count);
  const places = new Set<number>();
  while (places.size < pushPartitions) places.add(randomBelow(count));
  return [...places];
}

function isWithoutEffect(body: Buffer): boolean {
  const code = errorCodeOf(body) ?? '';
  return code in ERRORS && ERRORS[code as keyof typeof ERRORS].outcome === 'notApplied';
}
