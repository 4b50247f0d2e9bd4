// A group's position in one partition, and what its next delivery waits for. The checks follow the
// order of a claim (`messaging/pop/claim.ts`, `messaging/pop-mode/claim.ts`), but use no timers, so
// every member gives the same result.

import type { Rate } from '@queen-ts/protocol';
import { HELD_US } from '@queen-ts/protocol';
import { seedOfGroup } from '../../messaging/groups/create.ts';
import { keyUseAt } from '../../messaging/pools/queries.ts';
import type { PartitionOfGroup } from '../../messaging/pools/queries.ts';
import type { Cap } from '../../messaging/pop-mode/handout-room.ts';
import { holdingCap } from '../../messaging/pop-mode/queries.ts';
import { countHandouts, countKept, countUnsettled } from '../../messaging/pop-mode/unsettled.ts';
import type { HandoutCounts } from '../../messaging/pop-mode/unsettled.ts';
import { windowEndUs } from '../../messaging/pop/claiming.ts';
import { inFlightOf } from '../../state/flow-controls.ts';
import { pauseAt } from '../../state/partition-pauses.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { countWithoutCursor } from '../../state/totals/partition-tally.ts';
import type { EngineView } from '../../state/view.ts';
import { lagStartUs } from '../totals/parents.ts';
import { lagOf } from '../totals/queries.ts';
import type { Lag } from '../totals/queries.ts';

/** A group without a claim, an ack or a lease for this long counts as having no consumer. */
export const NO_CONSUMER_SECONDS = 30;

/** A message younger than this may be on its way to a long poll. */
const DELIVERY_SECONDS = 2;

/** Why the next message of a partition has not been delivered. */
export const WAIT_REASONS = [
  'empty',
  'subscription_start',
  'paused',
  'mode_change',
  'leased',
  'backoff',
  'children',
  'window',
  'delayed',
  'receipts',
  'rate_limit',
  'inflight_limit',
  'no_consumer',
  'ready',
] as const;
export type WaitReason = (typeof WAIT_REASONS)[number];

/** A group of a queue; `group` is undefined when the queue does not know it. */
export interface Reader {
  readonly queue: QueueState;
  readonly name: string;
  readonly group: GroupState | undefined;
  /** Whether the group has messages in flight anywhere in the queue. */
  readonly hasInFlight: boolean;
  /** The same for any group of its pool. */
  readonly hasLeases: boolean;
}

/** A group in one partition. */
export interface GroupPartition extends Lag {
  readonly partition: string;
  readonly partitionNumber: number;
  /** First offset that is not settled; undefined without a cursor. */
  readonly cursor: number | undefined;
  readonly logStart: number;
  readonly tail: number;
  /** Includes what is in flight. */
  readonly pending: number;
  readonly inFlight: number;
  /** Pending messages that no lease, backoff, delay or window holds. */
  readonly ready: number;
  readonly reason: WaitReason;
  /** When the wait will end without any action, in microseconds; 0 when that is unknown. */
  readonly untilUs: number;
  /** Undefined for an ordered group. */
  readonly receipts: Pick<HandoutCounts, 'leased' | 'waiting' | 'ready'> | undefined;
  /** The cap of pop mode that holds messages back, whatever `reason` is. */
  readonly cap?: Cap | undefined;
  /** Whether `reason` is a limit or a pause of the group's pool. */
  readonly isHeldByPool?: boolean;
}

interface Wait {
  readonly reason: WaitReason;
  readonly untilUs: number;
}

/** Messages that were never handed out: how many are deliverable, and what holds them if none is. */
interface Visible {
  readonly count: number;
  readonly hold: Wait | undefined;
}

/** Describes a group in one partition. A group without a subscription counts from the log start. */
export function describePartition(view: EngineView, reader: Reader, row: number): GroupPartition {
  const { state } = view;
  const { partitions, cursors } = state;
  const { queue, group } = reader;
  const cursorRow = group === undefined ? 0 : cursors.find(row, group.number);
  const unsettled = countUnsettled(view, { row, cursorRow, group });
  const isSeeded = cursorRow === 0 && group?.isRegistered === true;
  const from = isSeeded ? seedOfGroup(state, group, row) : unsettled.from;
  const tail = partitions.tail.get(row);
  const pending = isSeeded ? countWithoutCursor(state, row, from, { group }) : unsettled.pending;
  const lag = lagOf(
    view,
    pending === 0 ? Infinity : lagStartUs(view, group, row, state.blocks.createdUs(row, from)),
  );
  const handouts = group?.isPopMode === true ? countHandouts(view, cursorRow, group) : undefined;
  const cap = group && handouts && holdingCap(view, group, row);
  const fresh = handouts ? Math.max(from, state.handouts.fresh(cursorRow, from)) : from;
  const visible = visibleFrom(view, queue, row, fresh);
  const isHeld = group !== undefined && state.skips.isHeld({ group, row }, from);
  const hold = handouts
    ? undefined
    : (cursorHold(view, cursorRow) ?? (isHeld ? backoffWait(HELD_US) : undefined));
  const freshReady = countKept(view, { row, cursorRow, group }, fresh, fresh + visible.count);
  const ready = hold ? 0 : Math.min(pending, freshReady + (handouts?.ready ?? 0));
  const pause = pauseAt(state, { queue, group, row }, view.nowUs);
  let wait: Wait | undefined;
  if (pending === 0) wait = idleWait(view, isSeeded ? group : undefined, row);
  else if (hold?.reason === 'leased') wait = hold;
  else if (pause !== undefined) wait = { reason: 'paused', untilUs: pause.untilUs ?? 0 };
  else if (state.maintenance.popPaused) wait = { reason: 'paused', untilUs: 0 };
  else if (group && handouts) wait = popModeWait(group, handouts, visible, cap);
  else wait = modeChange(group) ?? hold ?? visible.hold;
  wait ??= group && limitWait(view, reader, group, row);
  const partition = partitions.names.nameText(row);
  wait ??= poolWait(view, {
    queue: queue.base.name,
    group: reader.name,
    partition,
    hasLeases: reader.hasLeases,
  });
  return {
    partition,
    partitionNumber: partitions.number.get(row),
    cursor: cursorRow === 0 ? undefined : unsettled.next,
    logStart: partitions.logStart.get(row),
    tail,
    pending,
    inFlight: unsettled.processing,
    ready,
    ...lag,
    ...(wait ?? { reason: hasConsumer(view, reader, lag) ? 'ready' : 'no_consumer', untilUs: 0 }),
    receipts: handouts && {
      leased: handouts.leased,
      waiting: handouts.waiting,
      ready: handouts.ready,
    },
    cap,
  };
}

/** The reason when nothing is pending. Pass `group` if its subscription's start may be that reason. */
function idleWait({ state, nowUs }: EngineView, group: GroupState | undefined, row: number): Wait {
  const startUs = group?.tally.unread?.startUs ?? 0;
  if (startUs > nowUs) return { reason: 'subscription_start', untilUs: startUs };
  const isSkipping = startUs > 0 && state.blocks.tails.retained(row) > 0;
  return { reason: isSkipping ? 'subscription_start' : 'empty', untilUs: 0 };
}

function cursorHold(
  { state: { cursors }, nowUs }: EngineView,
  cursorRow: number,
): Wait | undefined {
  if (cursorRow === 0) return undefined;
  if (cursors.isLeased(cursorRow, nowUs)) {
    return { reason: 'leased', untilUs: cursors.deliveries.leaseExpiresUs.get(cursorRow) };
  }
  const untilUs = cursors.backoffUntilUs(cursorRow);
  return untilUs > nowUs ? backoffWait(untilUs) : undefined;
}

function backoffWait(untilUs: number): Wait {
  return untilUs === HELD_US ? { reason: 'children', untilUs: 0 } : { reason: 'backoff', untilUs };
}

/** The limit that holds back a message that could be delivered otherwise. */
function limitWait(
  { state, nowUs }: EngineView,
  { hasInFlight }: Reader,
  group: GroupState,
  row: number,
): Wait | undefined {
  const { flow, partitions } = state;
  const { rate, partitionRate, maxInFlight = Infinity } = flow.limitsOf(group);
  const readyAt = (partition: number, it: Rate | undefined): number =>
    it === undefined ? 0 : flow.buckets.get(group.number, partition, it, nowUs).readyUs;
  const untilUs = Math.max(readyAt(0, rate), readyAt(partitions.number.get(row), partitionRate));
  if (untilUs > nowUs) return { reason: 'rate_limit', untilUs };
  // The count includes leases that have expired since the last entry.
  const isFull = hasInFlight && inFlightOf(group) >= maxInFlight;
  return isFull ? { reason: 'inflight_limit', untilUs: 0 } : undefined;
}

const POOL_REASONS = {
  paused: 'paused',
  concurrency: 'inflight_limit',
  totalConcurrency: 'inflight_limit',
  rate: 'rate_limit',
  totalRate: 'rate_limit',
} as const;

function poolWait(
  view: EngineView,
  at: PartitionOfGroup,
): (Wait & { readonly isHeldByPool: true }) | undefined {
  const { heldBy, pause } = keyUseAt(view, at)?.use ?? {};
  return (
    heldBy && { reason: POOL_REASONS[heldBy], untilUs: pause?.untilUs ?? 0, isHeldByPool: true }
  );
}

function modeChange(group: GroupState | undefined): Wait | undefined {
  return group?.consumption.drain === undefined ? undefined : { reason: 'mode_change', untilUs: 0 };
}

function visibleFrom(view: EngineView, queue: QueueState, row: number, from: number): Visible {
  const { state, nowUs } = view;
  const tail = state.partitions.tail.get(row);
  if (from >= tail) return { count: 0, hold: undefined };
  const endUs = windowEndUs(state, queue, { row, from }, nowUs);
  if (endUs > nowUs) return { count: 0, hold: { reason: 'window', untilUs: endUs } };
  const { delayUs } = queue;
  const young = delayUs === 0 ? undefined : state.blocks.firstSince(row, nowUs - delayUs + 1);
  const count = (young?.baseOffset ?? tail) - from;
  if (count > 0) return { count, hold: undefined };
  const untilUs = state.blocks.createdUs(row, from) + delayUs;
  return { count: 0, hold: { reason: 'delayed', untilUs } };
}

/** What a group in pop mode waits for; undefined when a pop would get something. */
function popModeWait(
  group: GroupState,
  { leased, waiting, ready, leaseEndUs, backoffEndUs }: HandoutCounts,
  visible: Visible,
  cap: Cap | undefined,
): Wait | undefined {
  const receipts: Wait = { reason: 'receipts', untilUs: leased === 0 ? 0 : leaseEndUs };
  if (leased >= group.popOptions.maxInFlight) return receipts;
  if (ready > 0) return undefined;
  if (visible.hold !== undefined) return visible.hold;
  if (visible.count > 0 && group.consumption.drain !== undefined) return modeChange(group);
  if (visible.count > 0 && cap === undefined) return undefined;
  return leased === 0 && waiting > 0 ? backoffWait(backoffEndUs) : receipts;
}

function hasConsumer({ nowUs }: EngineView, { group, hasInFlight }: Reader, lag: Lag): boolean {
  if (group === undefined) return false;
  const idleUs = nowUs - Math.max(group.activeUs, group.registeredUs);
  return (
    hasInFlight || idleUs < NO_CONSUMER_SECONDS * 1_000_000 || lag.lagSeconds < DELIVERY_SECONDS
  );
}
