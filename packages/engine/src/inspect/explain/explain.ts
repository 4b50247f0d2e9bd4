// Explains one group in one partition: its position, lease and failures, and what it waits for.

import { encodeUtf8 } from '@queen-ts/base';
import type { Id128, ScopedPause } from '@queen-ts/protocol';
import { headOffsetOf } from '../../features/repair/head.ts';
import { failuresAt } from '../../messaging/ack/failures.ts';
import { openError } from '../../messaging/ack/error-text.ts';
import { DeliveryNotes } from '../../messaging/delivery-notes/state.ts';
import { readCursor } from '../../messaging/groups/cursor-row.ts';
import { groupsOfPool, poolPlaceOf } from '../../messaging/pools/queries.ts';
import type { PoolPlace } from '../../messaging/pools/queries.ts';
import * as shared from '../../messaging/pop-mode/delivery-limit.ts';
import { mustBeAlone } from '../../messaging/pop/expiries.ts';
import { retentionHoldOf } from '../../messaging/pop-mode/retention-hold.ts';
import type { RetentionHold } from '../../messaging/pop-mode/retention-hold.ts';
import { pauseAt } from '../../state/partition-pauses.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { eachDeadLetter, partitionRow } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { countInFlight } from '../totals/backlog.ts';
import { describePartition } from './wait.ts';
import type { GroupPartition, Reader } from './wait.ts';

/** The newest lease of an ordered group, until the next claim or ack replaces it. */
export interface LeaseView {
  readonly id: Id128;
  readonly expiresUs: number;
  readonly from: number;
  readonly toExclusive: number;
  readonly isExpired: boolean;
}

/** The delivery history of the oldest pending message. */
export interface Failures {
  readonly deliveries: number;
  /** `failed` acks. */
  readonly failed: number;
  /** For ordered groups, the offset of the last message that failed together with it every time. */
  readonly failedToOffset?: number | undefined;
  /** Deliveries that ended otherwise: the lease expired, or the ack was `retry`. */
  readonly expired: number;
  /** The last error that an ack gave for it. Only ordered groups keep the stack. */
  readonly lastError: string | undefined;
  readonly lastErrorStack?: string | undefined;
}

/** The worker that last received the oldest pending message, while that delivery is not settled. */
interface Holder {
  /** Undefined when the pop had no `workerId`, or the name was not kept. */
  readonly worker: string | undefined;
  readonly sinceUs: number;
  /** It stops growing when the lease ends. */
  readonly ageSeconds: number;
}

/** One group in one partition. */
export interface Explanation extends GroupPartition {
  /** False when the group has never popped from the queue. */
  readonly isKnownGroup: boolean;
  /** The message that a repair would act on. */
  readonly headOffset: number | undefined;
  /** The pause of the queue or the group, whatever the partition waits for. */
  readonly pause: ScopedPause | undefined;
  readonly pool?: PoolPlace | undefined;
  readonly lease: LeaseView | undefined;
  readonly holder: Holder | undefined;
  readonly failures: Failures;
  /** Whether the oldest pending message may have crashed a worker. */
  readonly isSuspect?: boolean;
  readonly retentionHold: RetentionHold | undefined;
  /** Dead letters of the group in the partition. */
  readonly deadLetters: number;
  /** The offsets of the newest of those, and of the messages that repairs have skipped. */
  readonly deadLetterOffsets?: readonly number[] | undefined;
  readonly skippedOffsets?: readonly number[] | undefined;
}

const LISTED_OFFSETS_MAX = 1000;

const US_PER_SECOND = 1_000_000;

const NO_FAILURES: Failures = { deliveries: 0, failed: 0, expired: 0, lastError: undefined };

/**
 * Explains a partition for a group, which need not exist; returns a string if the queue or
 * partition is missing.
 */
export function* readExplanation(
  view: EngineView,
  at: { readonly queue: string; readonly group: string; readonly partition: string },
): Read<Explanation | 'no queue' | 'no partition'> {
  const { partitions, cursors } = view.state;
  const queue = view.queueNamed(at.queue, at.group);
  if (queue === undefined) return 'no queue';
  const found = partitionRow(view, queue, encodeUtf8(at.partition));
  if (found === 0) return 'no partition';
  const number = partitions.number.get(found);
  const reader = yield* readReader(view, queue, at.group);
  const { group } = reader;
  const offsets: number[] = [];
  const deadLetters = yield* countDeadLetters(view, group, number, offsets);
  const row = partitions.numbers.get(number);
  if (queue.isDeleted) return 'no queue';
  if (row === 0) return 'no partition';
  const cursorRow = group === undefined ? 0 : cursors.find(row, group.number);
  const described = describePartition(view, reader, row);
  const failuresOf = group?.isPopMode === true ? sharedFailures : orderedFailures;
  const skipped =
    group &&
    view.state
      .feature(DeliveryNotes)
      .skipped(queue.tenant, { group: group.number, partition: number }, LISTED_OFFSETS_MAX);
  const pool = poolPlaceOf(view, { ...at, hasLeases: reader.hasLeases });
  const isTried = cursorRow !== 0 && described.pending > 0;
  const head = group && headOffsetOf(view.state, group, row);
  return {
    ...described,
    isKnownGroup: group !== undefined,
    headOffset: head === 'unknown' ? undefined : head,
    pause: pauseAt(view.state, { queue, group, row }, view.nowUs),
    pool,
    lease: cursorRow === 0 ? undefined : leaseOf(view, cursorRow),
    holder: isTried ? holderOf(view, reader, cursorRow) : undefined,
    retentionHold: isTried ? retentionHoldOf(view, cursorRow) : undefined,
    failures: isTried ? failuresOf(view, cursorRow, queue.tenant) : NO_FAILURES,
    isSuspect: isTried && hasSuspect(view, group!, cursorRow),
    deadLetters,
    deadLetterOffsets: offsets.length > 0 ? offsets : undefined,
    skippedOffsets: skipped?.length ? skipped : undefined,
  };
}

/** Resolves a group's name in a queue. */
export function* readReader(view: EngineView, queue: QueueState, name: string): Read<Reader> {
  const group = queue.groupByName(name);
  const hasInFlight = group !== undefined && (yield* countInFlight(view, group)) > 0;
  let hasLeases = hasInFlight;
  for (const other of groupsOfPool(view, queue.base.name, name))
    hasLeases ||= other !== group && (yield* countInFlight(view, other)) > 0;
  return { queue, name, group, hasInFlight, hasLeases };
}

function* countDeadLetters(
  view: EngineView,
  group: GroupState | undefined,
  partition: number,
  offsets: number[],
): Read<number> {
  if (group === undefined || group.deadLetters === 0) return 0;
  let count = 0;
  for (const letter of eachDeadLetter(view, partition)) {
    if (letter === undefined) yield;
    else if (
      view.state.deadLetters.group.get(letter) === group.number &&
      ++count <= LISTED_OFFSETS_MAX
    )
      offsets.push(view.state.deadLetters.offset.get(letter));
  }
  return count;
}

function leaseOf({ state: { cursors }, nowUs }: EngineView, row: number): LeaseView | undefined {
  if (!cursors.hasLease(row)) return undefined;
  const { leaseExpiresUs, leaseFrom, leaseToExclusive } = cursors.deliveries;
  return {
    id: cursors.leaseId(row),
    expiresUs: leaseExpiresUs.get(row),
    from: leaseFrom.get(row),
    toExclusive: leaseToExclusive.get(row),
    isExpired: !cursors.isLeased(row, nowUs),
  };
}

function holderOf(
  { state, nowUs }: EngineView,
  { queue, group }: Reader,
  cursorRow: number,
): Holder | undefined {
  const { handouts, cursors } = state;
  const first = handouts.first(cursorRow);
  const isPopMode = group?.isPopMode === true;
  if (isPopMode && (first === 0 || !handouts.isClaimed(first))) return undefined;
  const sinceUs = isPopMode
    ? handouts.deliveredUs.get(first)
    : cursors.deliveries.leasedUs.get(cursorRow);
  if (sinceUs === 0) return undefined;
  const hash = isPopMode ? handouts.worker.get(first) : cursors.deliveries.worker.get(cursorRow);
  const worker = state.feature(DeliveryNotes).workerName(queue.tenant, hash);
  const endUs = isPopMode
    ? handouts.visibleUs.get(first)
    : cursors.deliveries.leaseExpiresUs.get(cursorRow);
  const heldUs = Math.max(0, Math.min(nowUs, endUs) - sinceUs);
  return { worker, sinceUs, ageSeconds: Math.round(heldUs / US_PER_SECOND) };
}

function hasSuspect({ state, nowUs }: EngineView, group: GroupState, cursorRow: number): boolean {
  const { cursors, handouts, partitions } = state;
  if (group.isPopMode) {
    const first = handouts.first(cursorRow);
    if (first === 0) return false;
    const isHeld = handouts.isClaimed(first) && handouts.visibleUs.get(first) > nowUs;
    return (isHeld ? shared.isSuspect : shared.mustBeAlone)(state, group, first);
  }
  const cursor = readCursor(state, cursorRow);
  const row = cursors.index.partitionOf(cursorRow);
  const offset = group.conflation
    ? partitions.tail.get(row) - 1
    : Math.max(cursor.next, partitions.logStart.get(row));
  const hasExpired = offset < cursor.leaseToExclusive && !cursors.isLeased(cursorRow, nowUs);
  return mustBeAlone(group, cursor, offset, Number(hasExpired));
}

function orderedFailures(
  { state, nowUs }: EngineView,
  cursorRow: number,
  tenant: string,
): Failures {
  const cursor = readCursor(state, cursorRow);
  const logStart = state.partitions.logStart.get(state.cursors.index.partitionOf(cursorRow));
  const offset = Math.max(cursor.next, logStart);
  const failed = failuresAt(cursor, offset);
  const live = Number(state.cursors.isLeased(cursorRow, nowUs));
  const deliveries = Math.max(cursor.attemptCount, failed + live);
  const noted = state.feature(DeliveryNotes).lastError(state, tenant, cursor, offset);
  const expired = deliveries - failed - live;
  const failedEnd = failed === 0 ? 0 : (cursor.retries?.failedToExclusive ?? 0);
  return {
    failedToOffset: failedEnd === 0 ? undefined : failedEnd - 1,
    deliveries,
    failed,
    expired,
    lastError: noted?.error,
    lastErrorStack: noted?.errorStack,
  };
}

function sharedFailures({ state, scope, nowUs }: EngineView, cursorRow: number): Failures {
  const { handouts } = state;
  const first = handouts.first(cursorRow);
  if (first === 0) return NO_FAILURES;
  const { attempt, failures, visibleUs, error } = handouts.fields(first);
  if (handouts.isStopped(first)) return NO_FAILURES;
  const live = Number(handouts.isClaimed(first) && visibleUs > nowUs);
  return {
    deliveries: attempt,
    failed: failures,
    expired: Math.max(0, attempt - failures - live),
    lastError: error === '' ? undefined : openError(state, scope.tenant, error),
  };
}
