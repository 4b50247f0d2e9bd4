// The totals of every queue and of every group in it, for metrics and listings. No partition is visited
// unless it has messages in flight.

import { groupExists } from '../../messaging/groups/create.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { visibleQueues } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { countedQueues, countGroup, countQueue, knownCounts, expectsNoWorker } from './backlog.ts';
import { flushTotals } from './flush.ts';
import {
  ageSeconds,
  cursorLag,
  findOldestBesideParents,
  findOldestUs,
  groupsWithUnread,
  queueLag,
  unreadLag,
} from './lag.ts';
import { durableReaders, hasDurableJobs, mayHaveParents } from './parents.ts';

/** The age of a backlog. A durable job counts from when it last went on, and not while it waits. */
export interface Lag {
  /** Time of the oldest pending message in microseconds; 0 when nothing is pending. */
  readonly oldestUs: number;
  /** Its age; 0 when nothing is pending. */
  readonly lagSeconds: number;
}

/** The age of a group's backlog. */
export interface GroupLag extends Lag {
  /** Set if the oldest message is a job that waits for its children: the age without such jobs and what they block. */
  readonly lagWithoutParentsSeconds?: number;
}

/** One group of one queue. */
export interface GroupTotals extends GroupLag {
  readonly group: string;
  /** Set for a deleted group that has left dead letters. */
  readonly isDeleted?: true;
  readonly mode: 'ordered' | 'pop';
  readonly cursors: number;
  /** Messages that are not settled: those in flight too, and those in partitions without a cursor. */
  readonly pending: number;
  readonly inFlight: number;
  readonly deadLetters: number;
  readonly partitionsWithLag: number;
}

/** One queue. */
export interface QueueTotals extends Lag {
  readonly tenant: string;
  readonly queue: string;
  readonly namespace: string;
  readonly task: string;
  readonly partitions: number;
  readonly retained: number;
  readonly retainedBytes: number;
  readonly deadLetters: number;
  readonly deadLetterBytes: number;
  /** Messages that the slowest group of each partition has not settled, including those in flight. */
  readonly pending: number;
  readonly inFlight: number;
  readonly partitionsWithLag: number;
  /** Groups that are registered or have a cursor or a dead letter, oldest first. */
  readonly groups: readonly GroupTotals[];
}

const NO_BACKLOG = { pending: 0, partitionsWithLag: 0, oldestUs: 0, lagSeconds: 0 } as const;

/** Which queues to read. */
export interface TotalsFilter {
  /** Ignores the caller's tenant and grants: for metrics of the whole node. */
  readonly allTenants?: boolean;
  /** Only the caller's queue of this name. */
  readonly queue?: string;
}

/** Reads the totals of queues and their groups, oldest queue first. */
export function* readTotals(
  view: EngineView,
  filter: TotalsFilter = {},
): Read<readonly QueueTotals[]> {
  const isAll = filter.allTenants === true && filter.queue === undefined;
  const queues = isAll ? view.state.queues.values() : yield* visibleQueues(view, filter.queue);
  const totals: QueueTotals[] = [];
  for (const queue of queues) {
    if (queue.isDeleted || queue.isHidden) continue;
    const groups = new Map<string, GroupTotals>();
    for (const group of queue.withHidden.flatMap((it) => it.groups)) {
      const isInUse = group.isRegistered || group.cursors > 0 || group.deadLetters > 0;
      if (isInUse) {
        // A deleted group may have left dead letters under the same name, with or without a filter.
        const other = groups.get(group.name);
        const own = yield* readGroupTotals(view, group);
        const deadLetters = own.deadLetters + (other?.deadLetters ?? 0);
        groups.set(
          group.name,
          other ? { ...(group.queue.isReader ? own : other), deadLetters } : own,
        );
      }
      if (view.spend(16)) yield;
    }
    const { oldestUs, lagSeconds } = yield* readQueueLag(view, queue);
    const { pending, processing, partitions } =
      knownCounts(view, queue) ?? (yield* countQueue(view, queue));
    totals.push({
      tenant: queue.tenant,
      queue: queue.name,
      namespace: queue.options.namespace,
      task: queue.options.task,
      partitions: queue.partitions.count,
      retained: queue.retainedMessages,
      retainedBytes: queue.retainedBytes,
      deadLetters: queue.allDeadLetters,
      deadLetterBytes: queue.withHidden.reduce((sum, it) => sum + it.deadLetterBytes, 0),
      pending,
      inFlight: processing,
      partitionsWithLag: partitions,
      oldestUs,
      lagSeconds,
      groups: [...groups.values()],
      ...(expectsNoWorker(view, queue) && NO_BACKLOG),
    });
    if (view.spend(16)) yield;
  }
  return totals;
}

/** Reads the totals of one group. */
export function* readGroupTotals(view: EngineView, group: GroupState): Read<GroupTotals> {
  const lag = yield* readGroupLag(view, group);
  const { pending, processing, partitions } = yield* countGroup(view, group);
  return {
    group: group.name,
    ...(isOnlyDeadLetters(view, group) && { isDeleted: true }),
    mode: group.isPopMode ? 'pop' : 'ordered',
    cursors: group.cursors,
    pending,
    inFlight: processing,
    deadLetters: group.deadLetters,
    partitionsWithLag: partitions,
    ...lag,
  };
}

function isOnlyDeadLetters(view: EngineView, group: GroupState): boolean {
  return group.deadLetters > 0 && !groupExists(view.state, group);
}

/** Reads the age of a group's oldest pending message. */
export function* readGroupLag(view: EngineView, group: GroupState): Read<GroupLag> {
  const atCursorsUs = yield* findOldestUs(view, cursorLag(view, group));
  const unreadUs = yield* findOldestUs(view, unreadLag(view, group));
  const lag = lagOf(view, Math.min(atCursorsUs, unreadUs));
  if (unreadUs <= atCursorsUs || !mayHaveParents(view, group)) return lag;
  const otherUs = Math.min(yield* findOldestBesideParents(view, group), unreadUs);
  if (otherUs <= atCursorsUs) return lag;
  const shown = hasDurableJobs(view, group) ? lagOf(view, otherUs) : lag;
  return { ...shown, lagWithoutParentsSeconds: ageSeconds(view, otherUs) };
}

/** Reads the age of a queue's oldest pending message. */
export function* readQueueLag(view: EngineView, queue: QueueState): Read<Lag> {
  if (view.state.totals.dirtyCount > 0) yield* flushTotals(view);
  let oldestUs = Infinity;
  for (const it of countedQueues(queue)) {
    const readers = durableReaders(view, it);
    for (const group of readers)
      oldestUs = Math.min(oldestUs, (yield* readGroupLag(view, group)).oldestUs || Infinity);
    if (readers.length > 0) continue;
    oldestUs = Math.min(oldestUs, yield* findOldestUs(view, queueLag(view, it)));
    for (const group of groupsWithUnread(it)) {
      oldestUs = Math.min(oldestUs, yield* findOldestUs(view, unreadLag(view, group)));
    }
  }
  return lagOf(view, oldestUs);
}

/** The lag for the time of the oldest pending message, which is Infinity when there is none. */
export function lagOf(view: EngineView, us: number): Lag {
  return { oldestUs: us === Infinity ? 0 : us, lagSeconds: ageSeconds(view, us) };
}
