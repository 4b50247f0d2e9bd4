// Plans the claims of a pop mode group: redeliveries and fresh messages, up to the in-flight
// limits. Other workers may hold messages of the same partition.

import { assert } from '@queen-ts/base';
import { EFFECT, EXIT, POP_OPTION_RULES, ZERO_ID } from '@queen-ts/protocol';
import type {
  BlockSpan,
  ClaimedHandouts,
  EmptyReason,
  HandoutPutEffect,
  PopCommand,
} from '@queen-ts/protocol';
import { newCursor } from '../../state/cursors.ts';
import { HANDED_OUT_MAX } from '../../state/limits.ts';
import { incremented } from '../../state/numbers.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { arm } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';
import { hashPair } from '../../tables/hash.ts';
import { readCursor, released } from '../groups/cursor-row.ts';
import { putCursor, putHandout, settleHandouts } from '../groups/moves.ts';
import { passNextSkipped, passSkipped, stopAtHeld } from '../groups/skipping.ts';
import { seedOfTarget, visibleEnd } from '../pop/claiming.ts';
import type { Claiming, ClaimTarget } from '../pop/claiming.ts';
import { holdsForeignKey } from '../pop/foreign-key.ts';
import { claimEnd, keptOffsets, takeOffsets } from '../pop/gaps.ts';
import { keepGuarded, withMarks } from '../pop/job-claims.ts';
import { reserveSolo } from '../pop/solo.ts';
import { takeSpans } from '../pop/spans.ts';
import { batchChargeMax, mustBeAlone } from './delivery-limit.ts';
import { cappedCount, handoutRoomOf } from './handout-room.ts';
import { isLeased, readHandout } from './handout-row.ts';
import { findReady } from './ready.ts';

const US_PER_MS = 1000;

/** How many messages a claim may take, and which limit applies. */
interface Room {
  /** The total number of messages, and how many of them may be fresh. */
  readonly messages: number;
  readonly fresh: number;
  /** Where the fresh messages end, if there are any. */
  readonly freshEnd: number;
  /** The limit that is reached first. */
  readonly reason: EmptyReason;
}

/** The messages that a claim took, with fresh ones last. */
interface Taken {
  readonly spans: BlockSpan[];
  /** Offsets in order. */
  readonly offsets: number[];
  /** Whether something did not fit. */
  readonly isCut: boolean;
}

/**
 * Claims from one partition. Returns undefined on success, or the reason why it claimed nothing. A number says that it
 * has passed so many skipped or held offsets instead, and must be called again.
 */
export function claimShared(
  context: PlanContext,
  claiming: Claiming,
  target: ClaimTarget,
): EmptyReason | number | undefined {
  const { state } = context;
  const { group, row } = target;
  if (claiming.messageCount >= HANDED_OUT_MAX) {
    claiming.partitionsLeft = 0;
    arm(state, group, row);
    return 'empty';
  }
  const cursorRow = ensureCursor(context, target);
  const freshFrom = state.handouts.fresh(cursorRow, state.cursors.next.get(cursorRow));
  if (passOver(context, target, freshFrom)) return 1;
  const room = roomFor(context, claiming, target, cursorRow);
  if (room.messages <= 0) return blocked(target, room.reason);
  claiming.messagesLeft = Math.min(claiming.messagesLeft, HANDED_OUT_MAX - claiming.messageCount);
  const budget = Math.min(claiming.messagesLeft, room.messages);
  // Split the budget evenly between redeliveries and fresh messages, so that neither starves the
  // other. Either side may use what the other leaves.
  const half = budget === 1 && isFreshTurn(state, claiming, target, cursorRow) ? 1 : budget >>> 1;
  const wantedReady = budget - Math.min(room.fresh, half);
  const ready = findReady(state, { group, cursorRow }, wantedReady);
  if (ready.length < wantedReady && state.handouts.phases.ready(cursorRow) > ready.length) {
    // The scan limit was reached. The next call resumes where this one stopped.
    claiming.isCut = true;
    claiming.scansLeft = 0;
    arm(state, group, row);
  }
  const dropped =
    target.queue.jobCount &&
    ready.filter((it) => passOver(context, target, state.handouts.offset.get(it))).length;
  if (dropped > 0) return dropped;
  if (!claiming.command.autoAck && !isolate(state, claiming, target, ready)) return 'empty';
  const freshCount = Math.min(room.fresh, Math.min(budget, claiming.messagesLeft) - ready.length);
  if (ready.length + freshCount === 0) return blocked(target, room.reason);
  const offsets = ready.map((it) => state.handouts.offset.get(it));
  const freshTo = addFresh(
    context,
    claiming,
    { target, offsets },
    { from: freshFrom, toExclusive: room.freshEnd, countMax: freshCount },
  );
  const mayEndJobs = target.queue.jobCount > 0 && claiming.command.autoAck;
  if (mayEndJobs && offsets.some((it) => keepGuarded(context, target, it, it + 1))) return 1;
  const isShortened = target.queue.jobCount > 0 && keepFitting(context, target, offsets);
  const taken = take(
    context,
    claiming,
    { row, offsets },
    freshTo - freshFrom > offsets.length - ready.length ? ready.length : Infinity,
  );
  if (holdsForeignKey(state, claiming.command, row, taken.spans)) {
    arm(state, group, row);
    claiming.isForeign = true;
    claiming.partitionsLeft = 0;
    return 'empty';
  }
  claimTaken(context, claiming, { target, cursorRow }, taken);
  if (isShortened || !context.hasRoom()) claiming.bytesLeft = 0;
  // Mark the partition as ready again if this claim may have left messages for another worker.
  const { skips } = state;
  const isAtGap =
    freshCount > 0 && (skips.isSkipped(target, freshTo) || skips.isHeld(target, freshTo));
  if (claiming.messagesLeft === 0 || taken.isCut || isShortened || isAtGap) arm(state, group, row);
  return undefined;
}

/**
 * Whether a claim of one message prefers a fresh one. Redeliveries come first, unless more are ready
 * than the default of `maxUnsettled`. Then every second pop does, chosen by its lease id.
 */
function isFreshTurn(
  { handouts }: State,
  { command: { leaseId } }: Claiming,
  { group }: ClaimTarget,
  cursorRow: number,
): boolean {
  const isMany = handouts.phases.ready(cursorRow) > POP_OPTION_RULES.maxUnsettled.fallback;
  return isMany && group.unsettledMax === Infinity && hashPair(0, leaseId[2], leaseId[3]) % 2 === 0;
}

/** Adds the offsets of fresh messages that are not skipped, and returns their end. */
function addFresh(
  context: PlanContext,
  claiming: Claiming,
  { target, offsets }: { readonly target: ClaimTarget; readonly offsets: number[] },
  fresh: Readonly<Record<'from' | 'toExclusive' | 'countMax', number>>,
): number {
  const { from, countMax } = fresh;
  const end = from + countMax;
  const kept = keptOffsets(context, claiming, target, fresh);
  if (kept !== undefined) return offsets[offsets.push(...kept) - 1]! + 1;
  for (let offset = from; offset < end; offset += 1) offsets.push(offset);
  return end;
}

/** Drops the last offsets if the entry has no room for their jobs' records. Returns whether it did. */
function keepFitting(context: PlanContext, target: ClaimTarget, offsets: number[]): boolean {
  const room = { bytes: context.roomBytes };
  let kept = 0;
  for (const { from, count } of runsOf(offsets, () => true)) {
    kept += context.jobs.fittingEnd(target, from, from + count, room) - from;
    if (room.bytes <= 0) break;
  }
  return offsets.splice(kept).length > 0;
}

/** Settles a skipped offset, or sets a held one aside. Returns false for any other. */
function passOver(context: PlanContext, target: ClaimTarget, offset: number): boolean {
  return passSkipped(context, target, offset) || stopAtHeld(context, target, offset);
}

function claimTaken(
  context: PlanContext,
  claiming: Claiming,
  { target, cursorRow }: { readonly target: ClaimTarget; readonly cursorRow: number },
  taken: Taken,
): void {
  const { state } = context;
  const { row } = target;
  const handouts = handOut(context, claiming, { target, cursorRow, offsets: taken.offsets });
  const marks =
    target.queue.jobCount > 0
      ? context.jobs.delivered(target, taken.spans, claiming.command.autoAck ? 'autoAck' : 'lease')
      : undefined;
  const { partitions } = state;
  const claim = {
    queue: target.queue.name,
    partition: partitions.names.nameText(row),
    partitionNumber: partitions.number.get(row),
    deliveryAttempt: handouts?.attempts[0] ?? 1,
    spans: taken.spans,
    ...(handouts !== undefined && { handouts }),
  };
  claiming.claims.push(withMarks(claim, marks));
  claiming.messageCount += taken.offsets.length;
  claiming.messagesLeft -= taken.offsets.length;
  if (taken.isCut) claiming.bytesLeft = 0;
  claiming.partitionsLeft -= 1;
  passNextSkipped(context, target);
}

/**
 * Trims `ready` so that a message that must be delivered alone is either its only item or left out.
 * Returns false when the partition has to wait for the next pop.
 */
function isolate(state: State, claiming: Claiming, target: ClaimTarget, ready: number[]): boolean {
  const position = ready.findIndex((row) => mustBeAlone(state, target.group, row));
  if (position < 0) return true;
  const keptCount = position > 0 ? position : Number(reserveSolo(state, claiming, target));
  ready.length = keptCount;
  if (position > 0) arm(state, target.group, target.row);
  return keptCount > 0;
}

/**
 * Validates a pop against its pop mode group, whether or not messages are available. Returns the
 * error text.
 */
export function problemOf({ shared }: PopCommand, group: GroupState): string | undefined {
  if (shared?.problem !== undefined) return shared.problem;
  const { maxInvisibleMs, shareWorkers } = group.popOptions;
  if (shared?.invisibleMs !== undefined && shared.invisibleMs > maxInvisibleMs) {
    return `invisibleMs must be at most ${maxInvisibleMs}, the maxInvisibleMs of this group`;
  }
  if (shareWorkers === 0 || shared?.worker !== undefined) return undefined;
  return 'workerId is missing: this group limits how many workers share a partition';
}

/** Returns the group's cursor row. A new cursor never starts before the first retained message. */
export function ensureCursor(context: PlanContext, target: ClaimTarget): number {
  const { state } = context;
  const { group, row } = target;
  const { cursors, partitions, handouts } = state;
  const partition = partitions.number.get(row);
  const logStart = partitions.logStart.get(row);
  const known = cursors.find(row, group.number);
  if (known === 0) {
    const next = Math.max(seedOfTarget(state, target), logStart);
    putCursor(context, newCursor(partition, group.number, next));
    return cursors.find(row, group.number);
  }
  // An expired lease from before the change of mode must not accept a late ack after a change back.
  if (cursors.hasLease(known)) putCursor(context, released(readCursor(state, known)));
  const fresh = handouts.fresh(known, cursors.next.get(known));
  if (fresh < logStart) {
    group.count('retention', logStart - fresh);
    settleHandouts(context, {
      kind: EFFECT.HANDOUT_SETTLE,
      partition,
      group: group.number,
      offset: fresh,
      count: logStart - fresh,
      exit: EXIT.RETENTION,
    });
  }
  return known;
}

function roomFor(
  context: PlanContext,
  claiming: Claiming,
  target: ClaimTarget,
  cursorRow: number,
): Room {
  const { command } = claiming;
  const { state } = context;
  const { group, queue, row } = target;
  const { handouts, cursors } = state;
  const { maxInFlight, shareWorkers } = group.popOptions;
  const open = cappedCount(state, group, cursorRow);
  const leased = handouts.leased(cursorRow);
  const nothing = (reason: EmptyReason): Room => ({ messages: 0, fresh: 0, freshEnd: 0, reason });
  if (!command.autoAck && leased >= maxInFlight) return nothing('inflight_cap');
  if (shareWorkers > 0 && !mayShare(context, cursorRow, shareWorkers, command.shared?.worker)) {
    const ordinal = state.partitions.ordinal.get(row);
    if (group.isRegistered && (ordinal < group.walkFrom || group.seat?.isActive))
      claiming.passedOver.push([group, ordinal]);
    return nothing('share_limit');
  }
  const messages = command.autoAck ? Infinity : maxInFlight - leased;
  const none = (reason: EmptyReason): Room => ({ messages, fresh: 0, freshEnd: 0, reason });
  const fresh = handouts.fresh(cursorRow, cursors.next.get(cursorRow));
  const visibleTo = visibleEnd(state, queue, { row, from: fresh });
  const idle = handouts.open(cursorRow) > leased ? 'delayed' : leased > 0 ? 'leased' : 'empty';
  if (fresh >= state.partitions.tail.get(row)) return none(idle);
  if (visibleTo < 0) return none('window');
  if (visibleTo <= fresh) return none('delayed');
  const orderedTo = group.keepsOrder ? endInOrder(state, target, cursorRow, fresh) : Infinity;
  if (orderedTo <= fresh) return none(idle);
  const end = claimEnd(state, target, fresh, Math.min(visibleTo, orderedTo), claiming.messagesLeft);
  if (group.consumption.drain !== undefined) return none('draining');
  if (command.autoAck) return { messages, fresh: end - fresh, freshEnd: end, reason: idle };
  if (open >= group.unsettledMax) return none('unsettled_cap');
  const room = Math.max(0, handoutRoomOf(state, group, open));
  if (room < Math.min(end - fresh, messages, claiming.messagesLeft)) {
    context.capped.set(group, Math.min(open + room, context.capped.get(group) ?? Infinity));
  }
  if (room === 0) return none('node_cap');
  const free = Math.min(group.unsettledMax - open, room);
  return { messages, fresh: Math.min(end - fresh, free), freshEnd: end, reason: idle };
}

/**
 * Where the fresh messages end that a task may get which has become ordered. Its older jobs go on side by side, because
 * one may wait for another. A newer one waits until its partition has no other.
 */
function endInOrder(
  { blocks, handouts, partitions }: State,
  { group, row }: ClaimTarget,
  cursorRow: number,
  fresh: number,
): number {
  const sinceUs = group.task!.orderedSinceUs!;
  if (partitions.lastAppendUs.get(row) < sinceUs) return Infinity;
  const newFrom = blocks.firstSince(row, sinceUs)?.baseOffset ?? Infinity;
  return Math.max(newFrom, handouts.open(cursorRow) === 0 ? fresh + 1 : fresh);
}

/** Whether a worker may join those that hold messages of the partition, under `shareWorkers`. */
function mayShare(
  { state }: PlanContext,
  cursorRow: number,
  workersMax: number,
  worker: number | undefined,
): boolean {
  const { handouts } = state;
  if (handouts.leased(cursorRow) < workersMax) return true;
  const { phases } = handouts;
  const workers = new Set<number>();
  for (let row = phases.firstLeased(cursorRow); row !== 0; row = phases.nextLeased(row)) {
    if (!isLeased(state, row)) continue;
    const holder = handouts.worker.get(row);
    if (holder === worker) return true;
    workers.add(holder);
  }
  return workers.size < workersMax;
}

/** Records why the group gets nothing, for later pops that find its ready ring empty. */
function blocked({ group }: ClaimTarget, reason: EmptyReason): EmptyReason {
  group.blockedBy = reason;
  return reason;
}

/**
 * Finds the messages in the log, as many as fit.
 * @param gapsFrom the position from which only skipped offsets lie between the offsets.
 */
function take(
  context: PlanContext,
  claiming: Claiming,
  { row, offsets }: { readonly row: number; readonly offsets: readonly number[] },
  gapsFrom: number,
): Taken {
  const { state, limits } = context;
  const { headersReadMax } = limits;
  const spans: BlockSpan[] = [];
  let count = 0;
  while (count < offsets.length && (count === 0 || claiming.bytesLeft > 0)) {
    const from = offsets[count]!;
    let toExclusive = from + 1;
    for (let i = count + 1; offsets[i] === toExclusive; i += 1) toExclusive += 1;
    if (count >= gapsFrom) toExclusive = offsets.at(-1)! + 1;
    const part =
      count >= gapsFrom
        ? takeOffsets(context, claiming, row, offsets.slice(count))
        : takeSpans(state, { row, from, toExclusive, headersReadMax }, claiming.bytesLeft);
    spans.push(...part.spans);
    claiming.bytesLeft -= part.sizeBytes;
    count += part.toExclusive - from - (part.leftOut ?? 0);
    if (part.toExclusive < toExclusive) break;
  }
  return { spans, offsets: offsets.slice(0, count), isCut: count < offsets.length };
}

/** Leases the messages, or settles them for `autoAck`. Returns the fields of their receipts. */
function handOut(
  context: PlanContext,
  claiming: Claiming,
  taken: {
    readonly target: ClaimTarget;
    readonly cursorRow: number;
    readonly offsets: readonly number[];
  },
): ClaimedHandouts | undefined {
  const { state } = context;
  const { command } = claiming;
  const { target, cursorRow, offsets } = taken;
  const partition = state.partitions.number.get(target.row);
  const group = target.group.number;
  if (command.autoAck) {
    target.group.count('acked', offsets.length);
    const settled = { kind: EFFECT.HANDOUT_SETTLE, partition, group, exit: EXIT.ACKED };
    for (const { from, count } of runsOf(offsets, () => true)) {
      passGap(context, taken, from);
      settleHandouts(context, { ...settled, offset: from, count });
    }
    return undefined;
  }
  const { handouts, nowUs } = state;
  const heldUntilUs = nowUs + target.group.popOptions.maxInvisibleMs * US_PER_MS;
  claiming.heldUntilUs = Math.max(claiming.heldUntilUs, heldUntilUs);
  const fields = {
    claimId: command.leaseId,
    attemptId: command.shared?.attemptId ?? ZERO_ID,
    generation: 0,
    visibleUs: nowUs + windowMs(taken.target, command) * US_PER_MS,
    deliveredUs: nowUs,
    worker: command.shared?.worker ?? 0,
  };
  const fresh = handouts.fresh(cursorRow, state.cursors.next.get(cursorRow));
  const isAlike = (offset: number): boolean => {
    if (offset > fresh) return true;
    const row = handouts.find(cursorRow, offset);
    const before = handouts.find(cursorRow, offset - 1);
    return row === 0 || before === 0 ? row === before : areAlike(context, before, row);
  };
  for (const { from, count } of runsOf(offsets, isAlike)) {
    passGap(context, taken, from);
    const row = handouts.find(cursorRow, from);
    target.group.count(row === 0 ? 'delivered' : 'redelivered', count);
    const effect: HandoutPutEffect =
      row === 0
        ? {
            kind: EFFECT.HANDOUT_PUT,
            partition,
            group,
            offset: from,
            count,
            ...fields,
            attempt: 1,
            charged: 1,
            failures: 0,
            firstUs: nowUs,
            error: '',
          }
        : redelivery({ ...readHandout(state, row), count }, fields);
    const chargeMax = batchChargeMax(target.group, effect.failures);
    const isLimited = effect.charged > chargeMax;
    putHandout(context, isLimited ? { ...effect, charged: chargeMax } : effect);
    if (isLimited) claiming.limited = { cursorRow, handoutRow: handouts.find(cursorRow, from) };
  }
  return receiptFieldsOf(state, cursorRow, offsets);
}

/** Settles the skipped offsets between the messages that were handed out and the next run. */
function passGap(
  context: PlanContext,
  { target, cursorRow }: { readonly target: ClaimTarget; readonly cursorRow: number },
  toExclusive: number,
): void {
  if (target.queue.jobCount === 0) return;
  const { handouts, cursors } = context.state;
  const fresh = handouts.fresh(cursorRow, cursors.next.get(cursorRow));
  if (fresh < toExclusive)
    assert(passSkipped(context, target, fresh), 'a claim leaves out a message that is not skipped');
}

function redelivery(
  handout: HandoutPutEffect,
  fields: Partial<HandoutPutEffect>,
): HandoutPutEffect {
  const { attempt, charged } = handout;
  return { ...handout, ...fields, attempt: incremented(attempt), charged: incremented(charged) };
}

/**
 * The visibility timeout of a delivery, in milliseconds. Clients that send `leaseSeconds` may not
 * know about pop mode, so it is clamped to the group's maximum. `problemOf` has already refused an
 * `invisibleMs` above that.
 */
function windowMs({ group }: ClaimTarget, { shared, leaseSeconds }: PopCommand): number {
  const { invisibleMs, maxInvisibleMs } = group.popOptions;
  const askedMs = shared?.invisibleMs ?? (leaseSeconds > 0 ? leaseSeconds * 1000 : invisibleMs);
  return Math.min(askedMs, maxInvisibleMs);
}

/** Runs of consecutive offsets; `isAlike` says whether an offset may join the one before it. */
export function* runsOf(
  offsets: readonly number[],
  isAlike: (offset: number) => boolean,
): Generator<{ readonly from: number; readonly count: number }> {
  let from = offsets[0]!;
  let count = 0;
  // The caller modifies the rows of each run, so compare an offset before yielding the run that
  // precedes it.
  for (const offset of offsets) {
    if (count > 0 && (offset !== from + count || !isAlike(offset))) {
      yield { from, count };
      from = offset;
      count = 0;
    }
    count += 1;
  }
  if (count > 0) yield { from, count };
}

function areAlike({ state }: PlanContext, a: number, b: number): boolean {
  const { attempt, charged, failures, firstUs } = state.handouts;
  return (
    attempt.get(a) === attempt.get(b) &&
    charged.get(a) === charged.get(b) &&
    failures.get(a) === failures.get(b) &&
    firstUs.get(a) === firstUs.get(b) &&
    state.handouts.fields(a).error === state.handouts.fields(b).error
  );
}

/** The receipt fields of some hand-outs of a cursor. */
export function receiptFieldsOf(
  state: State,
  cursorRow: number,
  offsets: readonly number[],
): ClaimedHandouts {
  const { handouts, cursors, groups } = state;
  const group = cursors.index.groupOf(cursorRow);
  const shown = {
    group,
    epoch: groups.get(group)!.consumption.epoch,
    turn: handouts.turn(cursorRow),
    attempts: new Uint32Array(offsets.length),
    generations: new Uint32Array(offsets.length),
    failures: new Uint32Array(offsets.length),
    deliveredUs: new Float64Array(offsets.length),
    visibleUs: new Float64Array(offsets.length),
  };
  for (const [i, offset] of offsets.entries()) {
    const row = handouts.find(cursorRow, offset);
    shown.attempts[i] = handouts.attempt.get(row);
    shown.generations[i] = handouts.generation.get(row);
    shown.failures[i] = handouts.failures.get(row);
    shown.deliveredUs[i] = handouts.deliveredUs.get(row);
    shown.visibleUs[i] = handouts.visibleUs.get(row);
  }
  return shown;
}
