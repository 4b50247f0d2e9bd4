// The model's failures, expiries and backoff (wire contract §2.8, §3.3), with offsets kept as plain lists.

import { countsExpiries } from './state.ts';
import type {
  ModelCursor,
  ModelDeadLetter,
  ModelPartition,
  ModelQueue,
  ModelQueues,
} from './state.ts';

/** A cursor with its surroundings. */
export interface Place {
  readonly queues: ModelQueues;
  readonly queue: ModelQueue;
  readonly partition: ModelPartition;
  readonly group: string;
  readonly cursor: ModelCursor;
  readonly nowUs: number;
}

/** Moves a cursor forward. Counts end with the message that they belong to. */
export function moveCursor(cursor: ModelCursor, next: number): void {
  if (next === cursor.next) return;
  cursor.next = next;
  if ((cursor.failed?.offsets[0] ?? -1) >= next) return;
  delete cursor.failed;
  wait(cursor, { fromUs: 0, waitMs: 0 });
}

/** Starts a wait, which the jitter may shorten. */
export function wait(cursor: ModelCursor, { fromUs = 0, waitMs = 0, jitterPercent = 0 }): void {
  cursor.untilUs = waitMs === 0 ? 0 : fromUs + waitMs * 1000;
  cursor.untilMinUs = cursor.untilUs - waitMs * 10 * jitterPercent;
}

/** Starts the backoff after so many failures or expiries. */
function backOff({ queue: { options }, cursor }: Place, count: number, fromUs: number): void {
  const { backoffMs = [], backoffJitterPercent: jitterPercent = 0 } = options;
  wait(cursor, { fromUs, waitMs: backoffMs[count - 1] ?? backoffMs.at(-1) ?? 0, jitterPercent });
}

/** Failures of a message, as far as it is the first of those that failed. */
export function failuresOf({ failed }: ModelCursor, offset: number): number {
  return failed?.offsets[0] === offset ? failed.count : 0;
}

/** What one ack's `failed` marks mean, given the counts before it. */
export function judgeFailures(place: Place, offsets: readonly number[]) {
  const { cursor, nowUs } = place;
  const { retryLimit, maxDeliveries = Infinity, pauseOnFailure = false } = place.queue.options;
  const { failed = { offsets: [], toExclusive: 0, count: 0 }, solo } = cursor;
  const again = offsets.filter((it) => it >= failed.offsets[0]! && it < failed.toExclusive);
  const isSameSet = again.join() === failed.offsets.join();
  const counted = isSameSet ? failed.offsets : failed.offsets.slice(0, 1);
  const before = (offset: number): number => (counted.includes(offset) ? failed.count : 0);
  const isLast = (offset: number): boolean =>
    before(offset) >= retryLimit ||
    before(offset) + 1 + (solo?.offset === offset ? solo.count : 0) >= maxDeliveries;
  return {
    before,
    givesUp: (offset: number): boolean => !pauseOnFailure && isLast(offset),
    /** Returns whether the failure pauses the partition. */
    charge(offset: number): boolean {
      const count = before(offset) + 1;
      const knownEnd = isSameSet ? failed.toExclusive : offset + 1;
      const toExclusive = Math.min(offsets.at(-1)! + 1, count === 1 ? Infinity : knownEnd);
      cursor.failed = {
        offsets: offsets.filter((it) => it >= offset && it < toExclusive),
        toExclusive,
        count,
      };
      const isPaused = pauseOnFailure && isLast(offset);
      if (isPaused) place.partition.paused.add(place.group);
      backOff(place, count, nowUs);
      if (isPaused) wait(cursor, {});
      return isPaused;
    },
  };
}

function expiriesOf({ batched, solo }: ModelCursor, offset: number): number {
  const inBatches = batched?.offsets.includes(offset) === true ? batched.count : 0;
  return inBatches + (solo?.offset === offset ? solo.count : 0);
}

/** Whether `more` expiries take a message to a limit of its queue. */
function isAtLimit(
  { options }: ModelQueue,
  cursor: ModelCursor,
  offset: number,
  more = 1,
): boolean {
  const { maxDeliveries = Infinity, maxExpiries = Infinity } = options;
  const expiries = expiriesOf(cursor, offset) + more;
  return expiries >= maxExpiries || expiries + failuresOf(cursor, offset) >= maxDeliveries;
}

/** After an expiry, a last delivery is alone. With `maxExpiries`, so is every delivery after two. */
export function mustBeAlone(
  queue: ModelQueue,
  cursor: ModelCursor | undefined,
  offset: number,
): boolean {
  const expiries = cursor === undefined ? 0 : expiriesOf(cursor, offset);
  if (expiries >= 2 && queue.options.maxExpiries !== undefined) return true;
  return expiries > 0 && isAtLimit(queue, cursor!, offset);
}

/** How many more expiries a suspect survives. */
export function expiriesLeft(queue: ModelQueue, cursor: ModelCursor, offset: number): number {
  let left = 0;
  while (!isAtLimit(queue, cursor, offset, left + 1)) left += 1;
  return left;
}

/** Whether the cursor's lease, once expired, ends its message or pauses its partition. */
export function isLastLease({ queue, partition, cursor }: Place): boolean {
  if (cursor.lease?.isSolo !== true) return false;
  const offset = cursor.lease.toExclusive - 1;
  return offset >= partition.logStart && isAtLimit(queue, cursor, offset);
}

/** Every cursor with an expired lease in a queue that counts expiries. */
export function expiredLeases(queues: ModelQueues, nowUs: number): Place[] {
  const limited = [...queues.values()].filter(({ options }) => countsExpiries(options));
  return limited.flatMap((queue) =>
    [...queue.partitions.values()].flatMap((partition) =>
      [...partition.cursors]
        .filter(([, { lease }]) => lease !== undefined && lease.expiresUs <= nowUs)
        .map(([group, cursor]) => ({ queues, queue, partition, group, cursor, nowUs })),
    ),
  );
}

/** Ends an expired lease and counts it. */
export function countExpiry(place: Place): void {
  const { queue, partition, group, cursor } = place;
  const { toExclusive, isSolo, expiresUs } = cursor.lease!;
  const offset = toExclusive - 1;
  const isLast = isLastLease(place);
  cursor.lease = undefined;
  partition.touchedUs = place.nowUs;
  if (isLast && queue.options.pauseOnFailure !== true) {
    const { deadLetterQueue, dlqAfterMaxRetries } = queue.options;
    const letter = { offset, retryCount: failuresOf(cursor, offset), errors: [undefined] };
    if (deadLetterQueue || dlqAfterMaxRetries) fileDeadLetter(place, letter);
    moveCursor(cursor, toExclusive);
    cursor.attempt = { from: 0, counts: [0] };
  } else if (isSolo === true) {
    cursor.solo = { offset, count: (cursor.solo?.offset === offset ? cursor.solo.count : 0) + 1 };
    const expiries = expiriesOf(cursor, offset);
    if (isLast) partition.paused.add(group);
    if (isLast || expiries < 2 || queue.options.maxExpiries === undefined) wait(cursor, {});
    else backOff(place, expiries, expiresUs);
  } else {
    const conflates = queue.groups.get(group)?.registration?.conflation === true;
    const from = conflates ? offset : Math.max(cursor.next, partition.logStart);
    const all = Array.from({ length: toExclusive }, (_, i) => i);
    const { batched } = cursor;
    const isSameBatch = batched?.offsets.some((it) => it >= from) === true;
    cursor.batched = isSameBatch
      ? { offsets: all.filter((it) => batched.offsets.includes(it)), count: batched.count + 1 }
      : { offsets: all, count: 1 };
  }
}

/** Adds a dead letter that is newer than all others. */
export function fileDeadLetter(
  { queues, queue, partition, group, nowUs }: Place,
  letter: Pick<ModelDeadLetter, 'offset' | 'retryCount' | 'errors'>,
): void {
  const all = [...queues.values()].flatMap(({ deadLetters }) => deadLetters);
  queue.deadLetters.push({
    ...letter,
    queue: queue.name,
    partition: partition.name,
    group,
    message: partition.messages[letter.offset]!,
    number: 1 + Math.max(0, ...all.map(({ number }) => number)),
    failedUs: nowUs,
  });
}
