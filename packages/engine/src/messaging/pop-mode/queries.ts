// Reads of a group's consumption mode and its in-flight messages.

import { resolvePopOptions, TASK_GROUP } from '@queen-ts/protocol';
import type {
  ConfigureOutcome,
  Consumption,
  ReceiptKey,
  ResolvedPopOptions,
} from '@queen-ts/protocol';
import { IN_ORDER } from '../../state/queue-state.ts';
import type { GroupState, KnownTask, QueueState } from '../../state/queue-state.ts';
import { readyUs } from '../../state/readiness.ts';
import { BLOCK_READ_UNITS, eachPartition, lagSeconds } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { openError } from '../ack/error-text.ts';
import { transactionIdOf } from '../dead-letters/record.ts';
import { seedOfGroup } from '../groups/create.ts';
import { openBlock } from '../stored-blocks.ts';
import { capOf, cappedCount } from './handout-room.ts';
import type { Cap } from './handout-room.ts';
import { largerHold, retentionHoldOf } from './retention-hold.ts';
import type { RetentionHold } from './retention-hold.ts';
import { countHandouts, countUnsettled, liveLeases } from './unsettled.ts';

/** Counts of messages that were delivered. */
export interface InFlightCounts {
  readonly leased: number;
  /** Messages that were returned or timed out, and await redelivery. */
  readonly waiting: number;
  /** Settled messages that follow an unsettled one. */
  readonly holes: number;
  /** Number of partitions where any of these counts is above 0. */
  readonly partitions: number;
  /** Latest end of a lease, in microseconds; 0 without one. */
  readonly latestDeadlineUs: number;
}

/** How a group consumes a queue. */
export interface GroupMode {
  readonly consumption: Consumption;
  readonly options: ResolvedPopOptions;
  readonly inFlight: InFlightCounts;
  readonly task: KnownTask | undefined;
}

/** Reads how a group consumes; undefined when there is no such queue. The group need not exist. */
export function* readGroupMode(
  view: EngineView,
  at: { readonly queue: string; readonly group: string },
): Read<GroupMode | undefined> {
  const queue = view.queueNamed(at.queue, at.group);
  if (queue === undefined) return undefined;
  const group = queue.groupByName(at.group);
  const consumption = group?.consumption ?? IN_ORDER;
  const inFlight = yield* countInFlight(view, queue, group);
  const options = resolvePopOptions(consumption.options, (group ?? queue).options);
  const task = at.group === TASK_GROUP ? queue.base.task : undefined;
  return { consumption, options, inFlight, task };
}

interface QueueSettings extends Pick<ConfigureOutcome, 'queueId' | 'options'> {
  readonly isReader: boolean;
  readonly hasOtherUse: boolean;
  readonly task: KnownTask | undefined;
}

/** The id and the options of a queue; undefined when there is none. */
export function* readQueueSettings(
  view: EngineView,
  name: string,
): Read<QueueSettings | undefined> {
  if (view.spend(1)) yield;
  const queue = view.queueNamed(name);
  if (queue === undefined) return undefined;
  const { id: queueId, options, isReader, task } = queue;
  return { queueId, options, isReader, hasOtherUse: hasOtherUse(queue), task };
}

/** Whether a queue has groups or messages that belong to no task. */
export function hasOtherUse(queue: QueueState): boolean {
  const groups = queue.groups.filter((it) => it.isRegistered || it.cursors > 0);
  return (
    groups.some((it) => it.name !== TASK_GROUP) ||
    (groups.length === 0 && queue.retainedMessages > 0 && queue.jobCount === 0)
  );
}

function* countInFlight(
  view: EngineView,
  queue: QueueState,
  group: GroupState | undefined,
): Read<InFlightCounts> {
  const sum = { leased: 0, waiting: 0, holes: 0, partitions: 0, latestDeadlineUs: 0 };
  const isIdle = group === undefined || (group.handouts === 0 && group.leases === 0);
  if (isIdle) return sum;
  yield* eachPartition(view, queue, (row) => {
    const counts = inFlightOf(view, group, row);
    if (counts === undefined) return;
    sum.leased += counts.leased;
    sum.waiting += counts.waiting;
    sum.holes += counts.holes;
    sum.partitions += 1;
    sum.latestDeadlineUs = Math.max(sum.latestDeadlineUs, counts.latestDeadlineUs);
  });
  return sum;
}

/** What is in flight in one partition; undefined when nothing is. */
function inFlightOf(
  view: EngineView,
  group: GroupState,
  row: number,
): Omit<InFlightCounts, 'partitions'> | undefined {
  const { state } = view;
  const { cursors, handouts } = state;
  const cursorRow = cursors.find(row, group.number);
  if (cursorRow === 0) return undefined;
  const next = cursors.next.get(cursorRow);
  const open = handouts.open(cursorRow);
  const holes = handouts.settledAhead(cursorRow, next);
  if (!group.isPopMode) {
    // No worker holds the messages left unsettled by pop mode: they are delivered in order.
    const leased = countUnsettled(view, { row, cursorRow, group }).processing;
    if (leased + holes === 0) return undefined;
    const latestDeadlineUs = leased === 0 ? 0 : cursors.deliveries.leaseExpiresUs.get(cursorRow);
    return { leased, waiting: 0, holes, latestDeadlineUs };
  }
  if (open === 0) return undefined;
  const { leased, latestDeadlineUs } = liveLeases(view, cursorRow);
  return { leased, waiting: open - leased, holes, latestDeadlineUs };
}

/** States of a message in flight: `ready` waits for nothing but a pop. */
export const IN_FLIGHT_STATES = ['leased', 'waiting', 'ready'] as const;
export type InFlightState = (typeof IN_FLIGHT_STATES)[number];

/** Which messages to list, and where to resume. */
export interface InFlightFilter {
  readonly queue: string;
  readonly group: string;
  /** Undefined means all. */
  readonly partition: string | undefined;
  readonly state: InFlightState | undefined;
  readonly limit: number;
  /** The last message of the previous page. */
  readonly after: { readonly partition: number; readonly offset: number } | undefined;
}

/** One message in flight. */
export interface InFlightMessage {
  readonly partition: string;
  readonly partitionNumber: number;
  readonly offset: number;
  readonly transactionId: string;
  readonly state: InFlightState;
  readonly attempt: number;
  readonly failures: number;
  /** Hash of the worker's name; 0 without one. */
  readonly worker: number;
  readonly deliveredUs: number;
  readonly visibleUs: number;
  readonly error: string;
}

/** The number of partitions in which a cap holds messages back, and one of them. */
interface Capped {
  readonly partitions: number;
  readonly partition: string;
  readonly cap: Cap;
}

/** A page of messages in flight, by partition and offset. */
export interface InFlightList {
  readonly counts: InFlightCounts;
  /** Age of the oldest message that is not settled, in seconds; 0 without one. */
  readonly oldestSeconds: number;
  /** The sum of the group's holds, and the largest. */
  readonly retentionHolds?: { readonly bytes: number; readonly largest: RetentionHold } | undefined;
  readonly capped?: Capped | undefined;
  readonly items: readonly InFlightMessage[];
  readonly isLast: boolean;
}

/** Lists the in-flight messages of a pop mode group. Undefined when there is no such queue. */
export function* readInFlight(
  view: EngineView,
  filter: InFlightFilter,
): Read<InFlightList | undefined> {
  const { state } = view;
  const queue = view.queueNamed(filter.queue, filter.group);
  if (queue === undefined) return undefined;
  const group = queue.groupByName(filter.group);
  const counts = yield* countInFlight(view, queue, group);
  const rows: number[] = [];
  let oldestSeconds = 0;
  let heldBytes = 0;
  let largest: RetentionHold | undefined;
  if (group?.isPopMode === true && group.handouts > 0) {
    yield* eachPartition(view, queue, (row) => {
      const cursorRow = state.cursors.find(row, group.number);
      if (state.handouts.open(cursorRow) === 0) return;
      const from = Math.max(state.cursors.next.get(cursorRow), state.partitions.logStart.get(row));
      if (from < state.partitions.tail.get(row)) {
        oldestSeconds = Math.max(oldestSeconds, lagSeconds(view, row, from));
      }
      const hold = retentionHoldOf(view, cursorRow);
      heldBytes += hold?.bytes ?? 0;
      largest = largerHold(largest, hold);
      const { partition, after } = filter;
      const isWanted =
        partition === undefined || state.partitions.names.nameText(row) === partition;
      const number = state.partitions.number.get(row);
      if (isWanted && number >= (after?.partition ?? 0)) rows.push(number);
    });
  }
  const items: InFlightMessage[] = [];
  for (const number of rows.toSorted((a, b) => a - b)) {
    yield* listPartition(view, filter, { number, group: group!, items });
    if (items.length > filter.limit) break;
  }
  const isLast = items.length <= filter.limit;
  const retentionHolds = largest && { bytes: heldBytes, largest };
  const capped = group?.isPopMode === true ? yield* findCapped(view, group) : undefined;
  const page = items.slice(0, filter.limit);
  return { counts, oldestSeconds, retentionHolds, capped, items: page, isLast };
}

/** It prefers to name a cap other than `maxInFlight`, which busy workers reach in normal use. */
function* findCapped(view: EngineView, group: GroupState): Read<Capped | undefined> {
  const { state } = view;
  const isClear = group.handouts === 0 && !capOf(state, group, { open: 0, leased: 0 });
  if (isClear) return undefined;
  let partitions = 0;
  let named: Omit<Capped, 'partitions'> | undefined;
  yield* eachPartition(view, group.queue, (row) => {
    const cap = holdingCap(view, group, row);
    if (cap === undefined) return;
    partitions += 1;
    if (named === undefined || (named.cap.name === 'maxInFlight' && cap.name !== 'maxInFlight')) {
      named = { partition: state.partitions.names.nameText(row), cap };
    }
  });
  return named && { partitions, ...named };
}

/** The cap that a partition of a pop mode group has reached, if it holds a message back. */
export function holdingCap(view: EngineView, group: GroupState, row: number): Cap | undefined {
  const { state } = view;
  const { cursors, handouts, partitions } = state;
  const cursorRow = cursors.find(row, group.number);
  const { leased, ready } = countHandouts(view, cursorRow, group);
  const cap = capOf(state, group, { open: cappedCount(state, group, cursorRow), leased });
  if (cap === undefined || (cap.name === 'maxInFlight' && ready > 0)) return cap;
  const next = cursorRow === 0 ? seedOfGroup(state, group, row) : cursors.next.get(cursorRow);
  const fresh = Math.max(handouts.fresh(cursorRow, next), partitions.logStart.get(row));
  return fresh < partitions.tail.get(row) ? cap : undefined;
}

/** Adds a partition's matching messages, until `items` has one more than the page limit. */
function* listPartition(
  view: EngineView,
  filter: InFlightFilter,
  at: {
    readonly number: number;
    readonly group: GroupState;
    readonly items: InFlightMessage[];
  },
): Read<void> {
  const { state } = view;
  const { partitions, cursors, handouts } = state;
  const { number, group, items } = at;
  // Resume by offset: a hand-out may be settled between two slices, and its row reused.
  let before = filter.after?.partition === number ? filter.after.offset : -1;
  while (items.length <= filter.limit) {
    const row = partitions.numbers.get(number);
    const it = row === 0 ? 0 : handouts.firstFrom(cursors.find(row, group.number), before + 1);
    if (it === 0) return;
    before = handouts.offset.get(it);
    const visibleUs = readyUs(state, it, group);
    const shown = stateOf(view, it, visibleUs);
    const isWanted = filter.state === undefined || filter.state === shown;
    if (isWanted) items.push(messageOf(view, { row, it, shown, visibleUs }));
    if (view.spend(isWanted ? BLOCK_READ_UNITS : 4)) yield;
  }
}

function stateOf({ state, nowUs }: EngineView, it: number, visibleUs: number): InFlightState {
  if (visibleUs <= nowUs) return 'ready';
  const { handouts } = state;
  return handouts.isClaimed(it) && handouts.visibleUs.get(it) > nowUs ? 'leased' : 'waiting';
}

function messageOf(
  { state }: EngineView,
  at: {
    readonly row: number;
    readonly it: number;
    readonly shown: InFlightState;
    readonly visibleUs: number;
  },
): InFlightMessage {
  const { partitions, handouts, blocks } = state;
  const { row, it } = at;
  const offset = handouts.offset.get(it);
  const isStored = offset >= partitions.logStart.get(row);
  const record = isStored ? blocks.firstAtOrAfter(row, offset) : undefined;
  let transactionId = '';
  if (record !== undefined) {
    const block = openBlock(state, record);
    const ordinal = offset - record.baseOffset;
    const { bytes, spans } = block.frame(ordinal);
    transactionId = transactionIdOf(bytes, spans, block.messageId(ordinal));
  }
  const { attempt, failures, worker, deliveredUs, error } = handouts.fields(it);
  return {
    partition: partitions.names.nameText(row),
    partitionNumber: partitions.number.get(row),
    offset,
    transactionId,
    state: at.shown,
    attempt,
    failures,
    worker,
    deliveredUs,
    visibleUs: at.visibleUs,
    error: openError(state, state.queueOf(row)!.tenant, error),
  };
}

/** Reads the keys of receipts. */
export function* readReceiptKeys(view: EngineView): Read<readonly ReceiptKey[]> {
  if (view.spend(1)) yield;
  return view.state.receiptKeys;
}
