// Computes a message's status over all groups (wire contract §10.1).

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import { openRecord } from '../../messaging/dead-letters/record.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { eachDeadLetter, sameNameRow } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { unreadFrom } from '../listings/counts.ts';
import { findOriginals } from '../routing/find-originals.ts';
import { copyIn, readCopy } from '../routing/message-ids.ts';
import type { Copy } from '../routing/message-ids.ts';
import { countedQueues } from '../totals/backlog.ts';
import { isSettled, progressOfFiltered, progressOfGroups, routedEnd } from './group-progress.ts';
import type { GroupProgress } from './group-progress.ts';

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

/** Everything that decides about the statuses of one partition, looked up once. */
export interface PartitionStatus {
  readonly state: State;
  readonly number: number;
  /** The groups with a cursor, and the filtered groups. */
  readonly groups: readonly GroupProgress[];
  /** The groups that decide whether a message is completed. */
  readonly deciding: readonly GroupProgress[];
  /** From this offset on, a reader that is not among those groups has yet to read the messages. */
  readonly unreadFrom: number;
  /** Number of the newest dead letter by offset. */
  readonly deadLetters: ReadonlyMap<number, number>;
}

/**
 * Collects what {@link statusAt} needs. Named groups decide if there are any, otherwise queue mode
 * does. Filtered groups always decide, and reading queues do if no group reads the queue.
 */
export function* partitionStatus(view: EngineView, number: number): Read<PartitionStatus> {
  const { state } = view;
  const queue = state.queueOf(state.partitions.numbers.get(number));
  const filtered: GroupProgress[] = [];
  for (const hidden of queue?.routing?.filtered.values() ?? []) {
    const progress = yield* progressOfFiltered(view, number, hidden);
    if (progress !== undefined) filtered.push(progress);
    if (view.spend(8)) yield;
  }
  const deadLetters = new Map<number, number>();
  for (const it of queue?.withHidden ?? []) yield* addDeadLetters(view, number, it, deadLetters);
  const row = state.partitions.numbers.get(number);
  const own = progressOfGroups(view, row);
  const named = own.filter(({ group }) => group.name !== QUEUE_MODE_GROUP);
  return {
    state,
    number,
    groups: [...own, ...filtered],
    deciding: [...(named.length > 0 ? named : own), ...filtered],
    unreadFrom: queue === undefined || row === 0 ? 0 : readEnd(state, queue, row, own.length > 0),
    deadLetters,
  };
}

function readEnd(state: State, queue: QueueState, row: number, hasCursor: boolean): number {
  if (!countedQueues(queue).includes(queue)) return routedEnd(state, queue, row);
  return hasCursor ? unreadFrom(state, queue, row) : 0;
}

/** Status of the message at an offset of that partition. A lease counts for the whole partition. */
export function statusAt(partition: PartitionStatus, offset: number): MessageStatus {
  const { state, groups, deciding } = partition;
  if (partition.deadLetters.has(offset)) return 'dead_letter';
  const row = state.partitions.numbers.get(partition.number);
  if (offset < partition.unreadFrom && deciding.every((it) => isSettled(state, row, it, offset)))
    return 'completed';
  return groups.some((it) => leaseEndAt(it, offset) !== undefined) ? 'processing' : 'pending';
}

/** Where messages of some status can be. {@link statusAt} decides about each. */
export interface Candidates {
  readonly from: number;
  readonly toExclusive: number;
  /** Offsets that may be outside of that range, with repeats. A search is quickest if each list has its highest first. */
  readonly scattered: readonly Iterable<number>[];
}

/** Narrows a search by status to the offsets that cursors, hand-outs and dead letters leave possible. */
export function candidatesOf(partition: PartitionStatus, wanted: MessageStatus): Candidates {
  const { groups, deciding, deadLetters } = partition;
  if (wanted === 'dead_letter') return { from: 0, toExclusive: 0, scattered: [deadLetters.keys()] };
  const endOf = (own: (group: GroupProgress) => number): number =>
    deciding.reduce((end, it) => Math.min(end, own(it)), partition.unreadFrom);
  if (wanted === 'completed') {
    const toExclusive = endOf((it) => (it.hasSkipped ? Infinity : Math.max(it.next, it.fresh)));
    return { from: 0, toExclusive, scattered: [] };
  }
  // An ordered group's lease makes every open message `processing`. Without one, only hand-outs are.
  const isLeased = groups.some((it) => it.leaseExpiresUs !== undefined);
  if (wanted === 'pending' && isLeased) return { from: 0, toExclusive: 0, scattered: [] };
  return {
    from: endOf((it) => Math.max(it.next, it.fresh)),
    toExclusive: wanted === 'pending' || isLeased ? Infinity : 0,
    scattered: groups.map((it) => it.taken.keys()),
  };
}

/** The groups of a partition, as seen from the message at an offset. */
export function groupsAt({ groups }: PartitionStatus, offset: number): MessageGroup[] {
  return groups.map((it) => ({
    name: it.group.name,
    committed: it.next - 1,
    isConsumed: offset < it.next || (offset < it.fresh && !it.taken.has(offset)),
    leaseExpiresUs: leaseEndAt(it, offset),
  }));
}

function leaseEndAt({ leaseExpiresUs, taken }: GroupProgress, offset: number): number | undefined {
  return leaseExpiresUs ?? taken.get(offset);
}

/** Adds the dead letters that `owner`, which is the partition's queue or a hidden one, has of its messages. */
function* addDeadLetters(
  view: EngineView,
  partition: number,
  owner: QueueState,
  byOffset: Map<number, number>,
): Read<void> {
  const { state } = view;
  const { deadLetters, partitions } = state;
  const source = partitions.numbers.get(partition);
  const row = source === 0 || owner.deadLetters === 0 ? 0 : sameNameRow(view, owner, source);
  if (row === 0) return;
  const number = partitions.number.get(row);
  const letters: { readonly number: number; readonly offset: number }[] = [];
  const note = (offset: number, letter: number): void =>
    void byOffset.set(offset, Math.max(letter, byOffset.get(offset) ?? 0));
  for (const it of eachDeadLetter(view, number)) {
    if (it === undefined) yield;
    else if (number === partition) note(deadLetters.offset.get(it), deadLetters.number.get(it));
    else letters.push({ number: deadLetters.number.get(it), offset: deadLetters.offset.get(it) });
  }
  if (number === partition) return;
  const copies: (Copy | undefined)[] = [];
  for (const it of letters)
    copies.push((yield* readCopy(view, number, it.offset)) ?? filedCopy(state, it.number));
  const offsets = yield* findOriginals(view, { source: partition, hidden: number }, copies);
  for (const [i, offset] of offsets.entries()) {
    if (offset !== undefined) note(offset, letters[i]!.number);
    if (view.spend(2)) yield;
  }
}

/** A dead letter outlives its message. */
function filedCopy(state: State, number: number): Copy | undefined {
  const row = state.deadLetters.numbers.get(number);
  return row === 0 ? undefined : copyIn(openRecord(state, row), 0);
}
