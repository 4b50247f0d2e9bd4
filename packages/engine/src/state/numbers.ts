// The counters that number queues, groups, partitions and dead letters. A number is never reused. A counter
// that has used its 32-bit numbers continues in a wide range (ADR 0081).

import { WIDE_PARTITIONS } from '@queen-ts/base';
import type { Refused } from '@queen-ts/protocol';
import { hasWideNumbers } from '../migrations/old-versions/index.ts';
import type { State } from './state.ts';

/** What has a number. */
export type Numbered = 'queue' | 'group' | 'partition' | 'deadLetter';

/**
 * A cycle that starts this close to the end of a range takes no number from it. Any other cycle takes all that it
 * needs, so no command is refused halfway. These 16 million numbers are more than fit into one entry.
 */
const MARGIN = 2 ** 24;

/** The end of the 32-bit numbers. */
export const NUMBER_END = 2 ** 32 - MARGIN;

/** The wide range of each counter. That of queues puts the series of their lanes above all partition numbers. */
const WIDE_NUMBERS = {
  queue: { from: 2 ** 38, end: 2 ** 42 - MARGIN },
  group: { from: 2 ** 32, end: 2 ** 48 - MARGIN },
  partition: { from: WIDE_PARTITIONS.from, end: WIDE_PARTITIONS.toExclusive - MARGIN },
  deadLetter: { from: 2 ** 32, end: 2 ** 48 - MARGIN },
} as const;

const COUNT_MAX = 2 ** 32 - 1;

/** Sets the counters of an empty state. */
export function startNumbersAt(state: State, number: number): void {
  state.nextQueue = state.nextGroup = state.nextPartition = state.nextDeadLetter = number;
}

/** Moves each counter that has used its 32-bit numbers to its wide range. Every node calls it after each entry. */
export function widenNumbers(state: State): void {
  if (!hasWideNumbers(state)) return;
  state.nextQueue = widened(state.nextQueue, 'queue');
  state.nextGroup = widened(state.nextGroup, 'group');
  state.nextPartition = widened(state.nextPartition, 'partition');
  state.nextDeadLetter = widened(state.nextDeadLetter, 'deadLetter');
}

function widened(next: number, kind: Numbered): number {
  return next < NUMBER_END ? next : Math.max(next, WIDE_NUMBERS[kind].from);
}

/** The used part of the numbers, from 0 to 1. */
export function numbersUsed(state: State): Record<Numbered, number> {
  const used = (next: number, kind: Numbered): number => {
    const { from, end } = WIDE_NUMBERS[kind];
    const taken = next < from ? next : NUMBER_END + next - from;
    return Math.min(1, (taken - 1) / (NUMBER_END - 1 + end - from));
  };
  return {
    queue: used(state.nextQueue, 'queue'),
    group: used(state.nextGroup, 'group'),
    partition: used(state.nextPartition, 'partition'),
    deadLetter: used(state.nextDeadLetter, 'deadLetter'),
  };
}

/** Which counters had reached their end when the open cycle started. */
export class SpentCounters implements Record<Numbered, boolean> {
  queue = false;
  group = false;
  partition = false;
  deadLetter = false;

  startCycle(state: State): void {
    this.queue = isSpent(state.nextQueue, 'queue');
    this.group = isSpent(state.nextGroup, 'group');
    this.partition = isSpent(state.nextPartition, 'partition');
    this.deadLetter = isSpent(state.nextDeadLetter, 'deadLetter');
  }
}

function isSpent(next: number, kind: Numbered): boolean {
  return next >= NUMBER_END && (next < WIDE_NUMBERS[kind].from || next >= WIDE_NUMBERS[kind].end);
}

/** The refusal of a command that needs a number from a spent counter. */
export function noNumberLeft(kind: Numbered): Refused {
  const what = kind === 'deadLetter' ? 'dead letter' : kind;
  const message = `the cluster has no number left for another ${what} (docs/operating/runbook.md#queennumbersrunningout)`;
  // The other limits on queues and groups have this code too.
  const code = kind === 'queue' || kind === 'group' ? 'bad_request' : 'state_full';
  return { kind: 'refused', code, message };
}

/** What counts against `QUEEN_MAX_PARTITIONS`. A survivor of compaction takes about as much memory as a partition. */
export function budgetedPartitions({ partitions, lanes }: State): number {
  return partitions.count + lanes.survivors.count;
}

/** The refusal of a new partition beyond that budget. */
export const PARTITIONS_FULL: Refused = {
  kind: 'refused',
  code: 'state_full',
  message:
    'the cluster has no room for another partition or Kafka key: use fewer, set queen.keys=ignore on topics with unique keys, or raise QUEEN_MAX_PARTITIONS',
};

/** Adds one to a 32-bit count of deliveries or failures, which stays at its maximum. */
export function incremented(count: number): number {
  return Math.min(count + 1, COUNT_MAX);
}
