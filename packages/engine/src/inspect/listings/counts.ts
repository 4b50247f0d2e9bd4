// Message counts of one partition (wire contract §7): what the slowest named group has not acked is
// pending (queue mode counts only when no named group has a cursor), leased batches are processing,
// the rest is completed. `state/totals/` sums them per queue.

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import { seedOfGroup } from '../../messaging/groups/create.ts';
import { countUnsettled } from '../../messaging/pop-mode/unsettled.ts';
import type { Unsettled } from '../../messaging/pop-mode/unsettled.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { countWithoutCursor } from '../../state/totals/partition-tally.ts';
import type { EngineView } from '../../state/view.ts';

/** Counts of one partition; here `pending` includes what is leased. */
export interface PartitionCounts {
  readonly total: number;
  readonly pending: number;
  readonly processing: number;
  /** First offset that is pending; the tail when none is. */
  readonly from: number;
  /** First offset that the slowest group has not acked; 0 without a cursor. */
  readonly next: number;
}

/** Counts one partition. A registered group without a cursor there has not acked what its subscription covers. */
export function countPartition(view: EngineView, queue: QueueState, row: number): PartitionCounts {
  const counts = countByCursors(view, queue, row);
  const { total, leased, next } = counts;
  const from = unreadFrom(view.state, queue, row);
  const pending = Math.max(counts.pending, countWithoutCursor(view.state, row, from));
  const processing = Math.min(leased, pending);
  return { total, pending, processing, from: Math.min(from, counts.from), next };
}

/** The first offset that a registered named group without a cursor would get; the tail when there is none. */
export function unreadFrom(state: State, queue: QueueState, row: number): number {
  let from = state.partitions.tail.get(row);
  for (const group of queue.groups) {
    if (!isSubscriber(group) || state.cursors.find(row, group.number) !== 0) continue;
    from = Math.min(from, seedOfGroup(state, group, row));
  }
  return from;
}

/** Whether a named group reads every partition, those without its cursor too. */
export function isSubscriber(group: GroupState): boolean {
  return group.isRegistered && group.name !== QUEUE_MODE_GROUP;
}

/** Counts one partition by the groups that have a cursor there, as the running totals do. */
export function countByCursors(
  view: EngineView,
  queue: QueueState,
  row: number,
): Omit<PartitionCounts, 'processing'> & { readonly leased: number } {
  const { cursors, partitions } = view.state;
  let named: Unsettled | undefined;
  let queueMode: Unsettled | undefined;
  let namedPendingMax = 0;
  let leased = 0;
  for (const group of queue.groups) {
    const cursorRow = group.cursors === 0 ? 0 : cursors.find(row, group.number);
    if (cursorRow === 0) continue;
    const unsettled = countUnsettled(view, { row, cursorRow, group });
    leased += unsettled.processing;
    if (group.name === QUEUE_MODE_GROUP) {
      queueMode = unsettled;
      continue;
    }
    if (named === undefined || unsettled.next < named.next) named = unsettled;
    namedPendingMax = Math.max(namedPendingMax, unsettled.pending);
  }
  const slowest =
    named ?? queueMode ?? countUnsettled(view, { row, cursorRow: 0, group: undefined });
  const { next, from } = slowest;
  // In pop mode, the group with the lowest cursor need not have the most pending messages.
  const pending = Math.max(slowest.pending, namedPendingMax);
  const total = partitions.tail.get(row) - partitions.logStart.get(row);
  return { total, pending, leased, from, next };
}

/** Dead letters, and the retained messages that are settled and have one. */
export interface DeadLetterCounts {
  readonly letters: number;
  readonly messages: number;
}

/** Sums over partitions. */
export class CountsSum {
  total = 0;
  pending = 0;
  processing = 0;
  #isLowerBound = false;

  /** Adds one partition or queue. */
  add(counts: Omit<MessageCounts, 'completed' | 'deadLetter'>): void {
    this.#isLowerBound ||= counts.pendingIsLowerBound === true;
    this.total += counts.total;
    this.pending += counts.pending;
    this.processing += counts.processing;
  }

  /** The sums with the dead-letter count; `pending` still includes what is leased. */
  withLeased({ letters: deadLetter, messages }: DeadLetterCounts): MessageCounts {
    const { total, pending, processing } = this;
    const completed = Math.max(0, total - pending - messages);
    const counts = { total, pending, processing, completed, deadLetter };
    return this.#isLowerBound ? { ...counts, pendingIsLowerBound: true } : counts;
  }

  /** The sums with the dead-letter count; `pending` excludes what is leased. */
  withoutLeased(deadLetters: DeadLetterCounts): MessageCounts {
    const counts = this.withLeased(deadLetters);
    return { ...counts, pending: counts.pending - counts.processing };
  }
}

/** Message counts. Whether `pending` includes leased messages is documented at each use. */
export interface MessageCounts {
  /** Retained messages, acked or not. */
  readonly total: number;
  readonly pending: number;
  readonly processing: number;
  readonly completed: number;
  readonly deadLetter: number;
  /** Set if `pending` may be too low, and `completed` too high. */
  readonly pendingIsLowerBound?: true | undefined;
}
