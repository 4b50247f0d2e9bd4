// Computes a message's status over all groups (wire contract §10.1).

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import { isCancelledAt } from '../../features/jobs/cancelled.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { hasCancelledIn } from '../../state/totals/partition-tally.ts';
import { eachDeadLetter } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { unreadFrom } from '../listings/counts.ts';

/** The statuses of a message, in order of precedence. */
export const MESSAGE_STATUSES = ['dead_letter', 'completed', 'processing', 'pending'] as const;
export type MessageStatus = (typeof MESSAGE_STATUSES)[number];

/** Where one group stands in the message's partition. */
export interface MessageGroup {
  readonly name: string;
  /** Last acked offset, -1 for none. */
  readonly committed: number;
  readonly isConsumed: boolean;
  /**
   * End of the live lease on the partition or, in pop mode, on the message; undefined without one.
   */
  readonly leaseExpiresUs: number | undefined;
}

/** The groups of a partition with a cursor, as seen from the message at an offset. */
export function groupsAt(view: EngineView, row: number, offset: number): MessageGroup[] {
  const { cursors, handouts } = view.state;
  const groups: MessageGroup[] = [];
  for (const group of view.state.queueOf(row)?.groups ?? []) {
    const cursor = group.cursors === 0 ? 0 : cursors.find(row, group.number);
    if (cursor === 0) continue;
    const next = cursors.next.get(cursor);
    const handout = handouts.open(cursor) === 0 ? 0 : handouts.find(cursor, offset);
    const isLeased = cursors.isLeased(cursor, view.nowUs);
    groups.push({
      name: group.name,
      committed: next - 1,
      isConsumed: next > offset || (handout === 0 && offset < handouts.fresh(cursor, next)),
      leaseExpiresUs: isLeased
        ? cursors.deliveries.leaseExpiresUs.get(cursor)
        : leaseEndOf(view, group, handout),
    });
  }
  return groups;
}

/** End of the visibility timeout of a hand-out that a worker holds; otherwise undefined. */
function leaseEndOf(
  { state, nowUs }: EngineView,
  group: GroupState,
  handout: number,
): number | undefined {
  // No worker holds the hand-outs that an ordered group inherited from pop mode.
  if (handout === 0 || !group.isPopMode || !state.handouts.isClaimed(handout)) return undefined;
  const endUs = state.handouts.visibleUs.get(handout);
  return endUs > nowUs ? endUs : undefined;
}

/** What a group has settled and leased in a partition. */
interface GroupProgress {
  readonly name: string;
  /** Messages below are settled. */
  readonly next: number;
  /** Whether it has a lease in the partition, which counts for all of it. */
  readonly isLeased: boolean;
  /** Messages from `next` up to this offset are settled, except those in `taken`. */
  readonly fresh: number;
  /**
   * The hand-outs by offset, and whether a worker holds each. In pop mode every message has its own
   * lease.
   */
  readonly taken: ReadonlyMap<number, boolean> | undefined;
  /** Whether the message at an offset is a job that is cancelled for the group. */
  readonly isCancelled: (offset: number) => boolean;
}

/** Everything that decides about the statuses of one partition, looked up once. */
export interface PartitionStatus {
  readonly groups: readonly GroupProgress[];
  /** The groups that decide whether a message is completed. */
  readonly deciding: readonly GroupProgress[];
  /** From this offset on, a registered group without a cursor here has yet to read the messages. */
  readonly unreadFrom: number;
  /** Number of the newest dead letter by offset; undefined when there are none. */
  readonly deadLetters: ReadonlyMap<number, number> | undefined;
}

/**
 * Collects what {@link statusAt} needs. Named groups decide if there are any, otherwise queue mode
 * does. A lease counts for the whole partition.
 */
export function* partitionStatus(view: EngineView, partition: number): Read<PartitionStatus> {
  const deadLetters = yield* deadLettersOf(view, partition);
  const row = view.state.partitions.numbers.get(partition);
  const groups = row === 0 ? [] : progressOfGroups(view, row);
  const named = groups.filter((group) => group.name !== QUEUE_MODE_GROUP);
  const queue = row === 0 ? undefined : view.state.queueOf(row);
  return {
    groups,
    deciding: named.length > 0 ? named : groups,
    unreadFrom: queue === undefined ? 0 : unreadFrom(view.state, queue, row),
    deadLetters,
  };
}

function progressOfGroups(view: EngineView, row: number): GroupProgress[] {
  const { cursors, handouts } = view.state;
  const reaches: GroupProgress[] = [];
  const hasCancelled = hasCancelledIn(view.state, row);
  for (const group of view.state.queueOf(row)?.groups ?? []) {
    const cursor = group.cursors === 0 ? 0 : cursors.find(row, group.number);
    if (cursor === 0) continue;
    const next = cursors.next.get(cursor);
    reaches.push({
      name: group.name,
      next,
      isLeased: cursors.isLeased(cursor, view.nowUs),
      fresh: handouts.fresh(cursor, next),
      taken: handouts.open(cursor) === 0 ? undefined : takenOf(view, group, cursor),
      isCancelled: (offset) => hasCancelled && isCancelledAt(view.state, { group, row }, offset),
    });
  }
  return reaches;
}

function takenOf(
  view: EngineView,
  group: GroupState,
  cursor: number,
): ReadonlyMap<number, boolean> {
  const { handouts } = view.state;
  view.charge(handouts.open(cursor) * 2);
  const taken = new Map<number, boolean>();
  for (let it = handouts.first(cursor); it !== 0; it = handouts.next(it)) {
    taken.set(handouts.offset.get(it), leaseEndOf(view, group, it) !== undefined);
  }
  return taken;
}

/** Status of the message at an offset of that partition. */
export function statusAt(partition: PartitionStatus, offset: number): MessageStatus {
  const { groups, deciding, deadLetters } = partition;
  if (deadLetters?.has(offset) === true) return 'dead_letter';
  const isRead = deciding.length > 0 && offset < partition.unreadFrom;
  if (isRead && deciding.every((group) => isSettled(group, offset))) return 'completed';
  const isLeased = groups.some((group) => group.isLeased || group.taken?.get(offset) === true);
  return isLeased ? 'processing' : 'pending';
}

function isSettled({ next, fresh, taken, isCancelled }: GroupProgress, offset: number): boolean {
  if (offset > next && offset >= fresh && isCancelled(offset)) return true;
  return offset < next || (taken !== undefined && offset < fresh && !taken.has(offset));
}

function* deadLettersOf(
  view: EngineView,
  partition: number,
): Read<ReadonlyMap<number, number> | undefined> {
  const { deadLetters } = view.state;
  let numbers: Map<number, number> | undefined;
  for (const letter of eachDeadLetter(view, partition)) {
    if (letter === undefined) {
      yield;
      continue;
    }
    numbers ??= new Map();
    const offset = deadLetters.offset.get(letter);
    // They come newest first.
    if (!numbers.has(offset)) numbers.set(offset, deadLetters.number.get(letter));
  }
  return numbers;
}
