// Claims for a group of a pool: from its flows in their order, and within the limits of each key and of the total.

import type { EmptyReason } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { TOTAL } from '../../state/pools/keys.ts';
import type { Member, Room } from '../../state/pools/pool.ts';
import { FLOW } from '../../state/pools/rows.ts';
import { RunningPools } from '../../state/pools/running.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { wakeGroup } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';
import { chargeWork, WORK } from '../../state/work.ts';
import { claimAtMost } from '../flow-control/throttle.ts';
import { mayClaimMore } from '../pop/budget.ts';
import { cutPop, walk } from '../pop/candidates.ts';
import { mayClaim } from '../pop/claim.ts';
import type { Claiming, ClaimTarget } from '../pop/claiming.ts';
import { isColdFor } from '../pop/cold.ts';
import { FirstDeliveries } from '../pop/first-deliveries.ts';
import { chargeColdTurn } from './cold-pace.ts';
import { LoadingFlows } from './cold.ts';

/** The partitions that a pop walks before it claims, so that a small backlog is in fair order from the first pop on. */
const WALKED_PER_POP = 2048;

/** The most waiting flows that a pop examines because it needs no slot. */
const EXAMINED_MAX = 256;

const IDLE_BYTES_MAX = 256 * 1024;

/** Claims from one partition. It returns why it found nothing. */
type ClaimRow = (firsts: FirstDeliveries, row: number) => EmptyReason | undefined;

/** Claims from ready partitions. Returns what held the last one back that had messages. */
export function claimFlows(
  context: PlanContext,
  claiming: Claiming,
  member: Member,
  claimRow: ClaimRow,
): EmptyReason | undefined {
  context.state.feature(RunningPools).activate(member);
  walk(context.state, member.group, WALKED_PER_POP);
  member.place(WALKED_PER_POP);
  const pop = new PoolPop(context, claiming, member, claimRow);
  pop.claimSolo();
  const hasResumed =
    !member.takesSlots && member.hasLeased && resumeFullKeys(context.state, member);
  pop.claimInOrder();
  // The pops that take slots must ask again, because only a refusal makes a flow wait for one.
  if (hasResumed && member.order.size > 0) wakeGroup(context.state, member.group);
  const reason = pop.finish();
  // Rows are only ever reused, so a pool that had a large backlog starts anew once it is idle.
  const { keys } = member.pool;
  if (keys.bytes > IDLE_BYTES_MAX && keys.rows.allocator.liveCount === 0) member.dissolve();
  return reason;
}

/** Puts flows back into the order whose keys have no free slot, for a pop that takes none. Returns whether it found any. */
function resumeFullKeys(state: State, member: Member): boolean {
  const { keys } = member.pool;
  const examined = [...member.someWaiting(EXAMINED_MAX)];
  chargeWork(state, examined.length * WORK.FLOW_VISIT);
  const full = examined.filter(
    (it) => keys.flows.get(it, FLOW.SIZE) > 0 && keys.freeSlots(keys.flows.get(it, FLOW.KEY)) <= 0,
  );
  for (const flow of full) member.resume(flow);
  return full.length > 0;
}

/** Claims from the one partition that a pop names. */
export function claimPinnedInPool(
  context: PlanContext,
  claiming: Claiming,
  { member, row }: Pick<ClaimTarget, 'row'> & { readonly member: Member },
  claimRow: ClaimRow,
): EmptyReason | undefined {
  const pop = new PoolPop(context, claiming, member, claimRow);
  const before = claiming.claims.length;
  if (!pop.claimNamed(row)) member.hasPinnedPop = true;
  const reason = pop.finish();
  return claiming.claims.length > before ? undefined : (reason ?? 'empty');
}

/** Whether all messages of a partition are with workers or wait. Whatever ends that offers the partition again. */
function isDrained(
  { cursors, handouts, partitions }: State,
  group: GroupState,
  row: number,
): boolean {
  const cursorRow = cursors.find(row, group.number);
  if (cursorRow === 0) return false;
  if (!group.isPopMode) return cursors.isStopped(cursorRow);
  return (
    handouts.phases.ready(cursorRow) === 0 &&
    handouts.fresh(cursorRow, cursors.next.get(cursorRow)) >= partitions.tail.get(row)
  );
}

/** What one pop takes for one group. */
class PoolPop {
  readonly #context: PlanContext;
  readonly #claiming: Claiming;
  readonly #member: Member;
  readonly #claimRow: ClaimRow;
  readonly #firsts: FirstDeliveries;
  readonly #slotsPerMessage: 0 | 1 | undefined;
  readonly #loading: LoadingFlows;
  #reason: EmptyReason | undefined;

  constructor(context: PlanContext, claiming: Claiming, member: Member, claimRow: ClaimRow) {
    this.#context = context;
    this.#claiming = claiming;
    this.#member = member;
    this.#claimRow = claimRow;
    this.#firsts = new FirstDeliveries(context, claiming, member.group);
    this.#loading = new LoadingFlows(context.state, claiming, member);
    this.#slotsPerMessage = claiming.command.autoAck ? 0 : member.group.isPopMode ? 1 : undefined;
    member.takesSlots = !claiming.command.autoAck;
    member.hasLeased ||= member.takesSlots;
    member.hasCommittingPop ||= !member.takesSlots;
    member.rhythm.notePop(context.state.nowUs);
  }

  /** A partition that must be delivered in a pop of its own goes first. */
  claimSolo(): void {
    const { group } = this.#member;
    const { soloOrdinal, queue } = group;
    if (soloOrdinal < 0 || this.#claiming.claims.length > 0 || !this.#context.letters.hasRoom)
      return;
    group.soloOrdinal = -1;
    const row = soloOrdinal < queue.partitions.end ? queue.partitions.row(soloOrdinal) : 0;
    if (row !== 0) this.claimNamed(row);
  }

  /** Returns false if the pool has refused it. */
  claimNamed(row: number): boolean {
    const member = this.#member;
    // A partition without messages must not wait for room, and get it kept.
    const { state } = this.#context;
    const mayHaveAny = mayClaim(state, member.group, row) && !isDrained(state, member.group, row);
    if (!mayHaveAny && this.#isIdle(row)) return true;
    const key = member.keyOf(row, true);
    const flow = member.flowOf(key, member.priorityOf(row));
    const total = member.pool.admitToTotal(member, flow, this.#slotsPerMessage);
    const room = typeof total === 'number' ? this.#admitToKey(flow, total) : total;
    if (typeof room === 'number') this.#claim(flow, row, room);
    else this.#reason = room;
    this.#release(flow, key);
    return typeof room === 'number';
  }

  /** Runs a claim that can take nothing, for its reason and for the cursor that it may store. */
  #isIdle(row: number): boolean {
    const { state } = this.#context;
    const cursorRow = state.cursors.find(row, this.#member.group.number);
    const { logStart, tail } = state.partitions;
    const isIdle = cursorRow !== 0 || logStart.get(row) === tail.get(row);
    if (isIdle) this.#reason = this.#claimRow(this.#firsts, row);
    return isIdle;
  }

  claimInOrder(): void {
    const { state, letters } = this.#context;
    const [claiming, member] = [this.#claiming, this.#member];
    const { pool, order, group } = member;
    const claimsBefore = claiming.claims.length;
    while (
      mayClaimMore(claiming) &&
      (order.size > 0 || member.canPlace || group.walkFrom < group.queue.partitions.end)
    ) {
      const isSpent = claiming.scansLeft <= 0 || state.blocks.waits.isStalled || !letters.hasRoom;
      if (isSpent || this.#loading.isFull) return void cutPop(state, claiming, group);
      if (order.size === 0) {
        // The cursors of first deliveries move only at the end, so the walk would offer their partitions again.
        if (claiming.claims.length > claimsBefore) return void cutPop(state, claiming, group);
        const missed = walk(state, group, WALKED_PER_POP);
        member.place(WALKED_PER_POP);
        // Partitions that have joined a flow outside the order are of no use to this pop either.
        claiming.scansLeft -= order.size === 0 ? WALKED_PER_POP : missed;
        continue;
      }
      const flow = order.first;
      if (this.#dropDrained(flow)) continue;
      const total = pool.admitToTotal(member, flow, this.#slotsPerMessage);
      if (typeof total !== 'number') return void (this.#reason = total);
      const room = this.#admitToKey(flow, total);
      if (typeof room === 'number') this.#claimNext(flow, room);
      else {
        this.#reason = room;
        claiming.scansLeft -= 1;
      }
    }
  }

  /** Takes the next partition out of a flow if it has nothing to wait for room with. */
  #dropDrained(flow: number): boolean {
    const member = this.#member;
    const { isPopMode, queue } = member.group;
    const ordinal = isPopMode || queue.jobCount > 0 ? member.nextOf(flow) : -1;
    const row = ordinal < 0 ? 0 : queue.partitions.row(ordinal);
    if (row === 0 || !isDrained(this.#context.state, member.group, row)) return false;
    this.#claiming.scansLeft -= 1;
    member.forget(row);
    const reason = this.#claimRow(this.#firsts, row);
    if (reason !== 'empty') this.#reason = reason;
    return true;
  }

  #admitToKey(flow: number, total: number): Room {
    const room = this.#member.pool.admitToKey(this.#member, flow, this.#slotsPerMessage);
    return typeof room === 'number' ? Math.min(room, total) : room;
  }

  #claimNext(flow: number, room: number): void {
    const [claiming, member] = [this.#claiming, this.#member];
    const { flows } = member.pool.keys;
    const ordinal = member.nextOf(flow);
    const row = member.group.queue.partitions.row(ordinal);
    if (member.priorityOf(row) !== flows.get(flow, FLOW.PRIORITY)) {
      // The group has passed its message with that priority.
      claiming.scansLeft -= 1;
      return member.offer(ordinal);
    }
    if (this.#loading.deferBehindHigher(flow)) return;
    const isCold = isColdFor(this.#context.state, member.group, row);
    if (isCold && this.#loading.defer(flow, ordinal)) return;
    member.takeNext(flow, ordinal);
    // In pop mode one partition could fill the whole batch, so the keys take it in parts.
    const isShared = member.group.isPopMode && member.order.size > 1;
    const part = isShared ? Math.ceil(claiming.messagesLeft / (2 * member.order.size)) : Infinity;
    const key = flows.get(flow, FLOW.KEY);
    this.#claim(flow, row, Math.min(room, part), isCold);
    this.#release(flow, key);
  }

  /** Takes all that the claim needs, or nothing. */
  #claim(flow: number, row: number, room: number, isCold = false): void {
    const [claiming, member] = [this.#claiming, this.#member];
    const { pool } = member;
    const key = pool.keys.flows.get(flow, FLOW.KEY);
    const leasesBefore = this.#firsts.pendingLeases;
    member.claimingFrom = flow;
    const { reason, count } = claimAtMost(claiming, room, () => this.#claimRow(this.#firsts, row));
    if (reason !== undefined && reason !== 'empty') this.#reason = reason;
    if (count > 0) {
      // Pop mode offers a partition again after a claim, even if it has nothing left.
      if (member.group.isPopMode && isDrained(this.#context.state, member.group, row))
        member.forget(row);
      if (this.#firsts.pendingLeases > leasesBefore) pool.addSlots(key, 1, true);
      this.#takeFrom(key, count);
      this.#takeFrom(TOTAL, count);
      claiming.sharesSlots ||=
        this.#slotsPerMessage !== 0 && pool.keys.rows.allocator.liveCount > 1;
      const turns = isCold ? chargeColdTurn(member, flow) : 1;
      pool.claimed(member, flow, count * turns, this.#slotsPerMessage !== 0);
    }
    member.claimingFrom = 0;
  }

  /** Takes the tokens of a key or of the total, and notes whether that limits slots. */
  #takeFrom(key: number, count: number): void {
    const { keys } = this.#member.pool;
    const effect = keys.takeTokens(key, count);
    if (effect !== undefined) this.#context.emit(effect);
    if (this.#slotsPerMessage !== 0 && keys.concurrencyOf(key) !== undefined)
      this.#claiming.holdsSlots = true;
  }

  #release(flow: number, key: number): void {
    const { keys } = this.#member.pool;
    if (keys.flows.allocator.isLive(flow)) this.#member.removeIfEmpty(flow);
    if (keys.rows.allocator.isLive(key)) keys.removeIfIdle(key);
  }

  finish(): EmptyReason | undefined {
    const [claiming, member] = [this.#claiming, this.#member];
    member.isCounted = true;
    try {
      this.#firsts.finish();
    } finally {
      member.isCounted = false;
    }
    if (this.#loading.resume()) this.#context.isPopLoading = claiming.isCut = true;
    member.pool.finishPop(member);
    return this.#reason;
  }
}
