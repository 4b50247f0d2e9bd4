// Nobody can renew a lease while there is no leader. So a new leader extends the leases that have run out since the
// last entry, or are about to, before it plans any command. It writes ordinary extensions.

import type { PlanContext } from '../../state/plan-context.ts';
import { chargeWork } from '../../state/work.ts';
import { readCursor } from '../groups/cursor-row.ts';
import { putCursor, putHandout } from '../groups/moves.ts';
import { hasSlotToRenew } from '../pools/members.ts';
import { readHandout } from '../pop-mode/handout-row.ts';

const SECOND_US = 1_000_000;

/** The most that a holder gets, and how long the SDK goes on without a leader. The messages of a dead one wait as long. */
const REPRIEVE_US_MAX = 30 * SECOND_US;

/** A lease with this much time left needs no more. */
const ENOUGH_US = 5 * SECOND_US;

/** The rows that one step looks at. */
const LOOKED_AT_MAX = 65_536;

/** The time without a leader, in microseconds of log time. */
export interface Vacancy {
  /** The time of the last entry before it. */
  readonly fromUs: number;
  readonly toUs: number;
}

/** The extensions after one vacancy. */
export class Reprieve {
  readonly #vacancy: Vacancy;
  #lease = 1;
  #handout = 1;
  #writesLeft = 0;

  constructor(vacancy: Vacancy) {
    this.#vacancy = vacancy;
  }

  /** Plans a bounded part. Returns whether that was the last. */
  step(context: PlanContext): boolean {
    const { state, limits } = context;
    const { fromUs, toUs } = this.#vacancy;
    if (toUs <= fromUs || state.nowUs >= toUs + REPRIEVE_US_MAX) return true;
    this.#writesLeft = limits.stepRowsMax;
    let looked = 0;
    let isDone = false;
    for (; !isDone && looked < LOOKED_AT_MAX && this.#hasRoom(context); looked += 1) {
      if (this.#lease <= state.cursors.deliveries.leases.highWater)
        this.#lease += Number(this.#extendLease(context, this.#lease));
      else if (this.#handout <= state.handouts.highWater)
        this.#extendHandout(context, this.#handout++);
      else isDone = true;
    }
    chargeWork(state, looked >> 4);
    return isDone;
  }

  #hasRoom(context: PlanContext): boolean {
    return this.#writesLeft > 0 && (context.stepBytes === 0 || context.roomBytes > 0);
  }

  /** The new end of a lease that began at `startUs`, or 0 if it keeps its own. */
  #endOf(startUs: number, endUs: number, nowUs: number): number {
    const { fromUs, toUs } = this.#vacancy;
    // An end that is whole seconds after the vacancy is one of ours.
    const isExtended = endUs > toUs && (endUs - toUs) % SECOND_US === 0;
    const isGivenUp = endUs < toUs - REPRIEVE_US_MAX;
    if (endUs <= fromUs || isGivenUp || endUs >= toUs + ENOUGH_US || isExtended) return 0;
    const lengthUs = Math.ceil((endUs - startUs) / SECOND_US) * SECOND_US;
    const laterUs = toUs + Math.min(lengthUs, REPRIEVE_US_MAX);
    return laterUs > Math.max(endUs, nowUs) ? laterUs : 0;
  }

  /** Returns false if the step is full before all cursors have left the lease's row. */
  #extendLease(context: PlanContext, lease: number): boolean {
    const { state } = context;
    const { deliveries, index } = state.cursors;
    const { leases } = deliveries;
    if (leases.size.get(lease) === 0) return true;
    const endUs = this.#endOf(leases.leasedUs.get(lease), leases.expiresUs.get(lease), state.nowUs);
    const group = endUs === 0 ? undefined : state.groups.get(leases.group.get(lease));
    if (group === undefined || group.isPopMode || group.queue.isDeleted) return true;
    for (const row of deliveries.cursorsOfRow(lease)) {
      if (!this.#hasRoom(context)) return false;
      if (!context.admitsPartition(index.partitionOf(row))) continue;
      if (!state.cursors.isLeased(row, state.nowUs) && !hasSlotToRenew(state, row)) continue;
      putCursor(context, { ...readCursor(state, row), leaseExpiresUs: endUs });
      this.#writesLeft -= 1;
    }
    return true;
  }

  #extendHandout(context: PlanContext, row: number): void {
    const { state } = context;
    const { handouts, cursors } = state;
    if (!handouts.isLive(row) || !handouts.isClaimed(row)) return;
    const [deliveredUs, beforeUs] = [handouts.deliveredUs.get(row), handouts.visibleUs.get(row)];
    const endUs = this.#endOf(deliveredUs, beforeUs, state.nowUs);
    const cursorRow = handouts.cursorOf(row);
    const group = endUs === 0 ? undefined : state.groups.get(cursors.index.groupOf(cursorRow));
    if (group?.isPopMode !== true || group.queue.isDeleted) return;
    const visibleUs = Math.min(endUs, deliveredUs + group.popOptions.maxInvisibleMs * 1000);
    if (visibleUs <= Math.max(beforeUs, state.nowUs)) return;
    if (!context.admitsPartition(cursors.index.partitionOf(cursorRow))) return;
    putHandout(context, { ...readHandout(state, row), visibleUs });
    this.#writesLeft -= 1;
  }
}
