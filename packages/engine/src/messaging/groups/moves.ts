// Emits the effects on one cursor or its hand-outs, and tells the jobs which messages they pass or give back.

import type {
  CursorDeleteEffect,
  CursorPutEffect,
  HandoutPutEffect,
  HandoutResetEffect,
  HandoutSettleEffect,
} from '@queen-ts/protocol';
import { EXIT } from '@queen-ts/protocol';
import type { GroupAt, MovedRange } from '../../state/job-hooks.ts';
import type { MoveEffect, PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { isConflated } from '../pop/leases.ts';
import { seedOfGroup } from './create.ts';

const NONE: readonly MovedRange[] = [];

/** Writes a cursor. It skips the messages that it passes, and gives back those of a lease that it ends. */
export function putCursor(context: PlanContext, effect: CursorPutEffect): void {
  const { state } = context;
  const at = withJobs(state, effect);
  if (at === undefined) return context.emitMove(effect);
  const { cursors } = state;
  const cursorRow = cursors.find(at.row, effect.group);
  const next = cursorRow === 0 ? seedOfGroup(state, at.group, at.row) : cursors.next.get(cursorRow);
  const from = Math.max(next, state.partitions.logStart.get(at.row));
  const ranges: MovedRange[] = [{ cause: 'skipped', from, toExclusive: effect.next }];
  const endsLease =
    cursorRow !== 0 &&
    cursors.hasLease(cursorRow) &&
    cursors.leaseId(cursorRow).some((word, i) => word !== effect.leaseId[i]);
  if (endsLease) {
    const [leasedFrom, toExclusive] = leasedRange(state, at.group, cursorRow);
    const cause = cursors.isLeased(cursorRow, state.nowUs) ? 'released' : 'timedOut';
    ranges.push({ cause, from: Math.max(leasedFrom, effect.next), toExclusive });
  }
  move(context, effect, at, ranges);
}

/** Deletes a cursor, or resets its hand-outs. That ends all its deliveries. */
export function revokeCursor(
  context: PlanContext,
  effect: CursorDeleteEffect | HandoutResetEffect,
): void {
  const { cursors, handouts } = context.state;
  const at = withJobs(context.state, effect);
  if (at === undefined) return context.emitMove(effect);
  const cursorRow = cursors.find(at.row, effect.group);
  const from = cursors.next.get(cursorRow);
  const toExclusive = Math.max(
    handouts.fresh(cursorRow, from),
    cursors.deliveries.leaseToExclusive.get(cursorRow),
  );
  move(context, effect, at, [{ cause: 'revoked', from, toExclusive }]);
}

/** Writes hand-outs. Without a claim, their messages are given back. */
export function putHandout(context: PlanContext, effect: HandoutPutEffect): void {
  const at = withJobs(context.state, effect);
  if (at === undefined) return context.emitMove(effect);
  const { offset, count, claimId } = effect;
  const cause = claimId.every((word) => word === 0) ? 'handedBack' : 'handedOut';
  move(context, effect, at, [{ cause, from: offset, toExclusive: offset + count }]);
}

/** Settles messages in pop mode. An ack or a dead letter has told its job already. */
export function settleHandouts(context: PlanContext, effect: HandoutSettleEffect): void {
  const at = withJobs(context.state, effect);
  if (at === undefined) return context.emitMove(effect);
  const { offset: from, count, exit } = effect;
  move(
    context,
    effect,
    at,
    exit === EXIT.DROPPED ? [{ cause: 'skipped', from, toExclusive: from + count }] : NONE,
  );
}

/** The messages that a cursor's lease has delivered, and that are not settled. */
export function leasedRange(
  state: State,
  group: GroupState,
  cursorRow: number,
): [from: number, toExclusive: number] {
  const { cursors } = state;
  const end = cursors.deliveries.leaseToExclusive.get(cursorRow);
  return [
    end > 0 && isConflated(state, group, cursorRow) ? end - 1 : cursors.heldFrom(cursorRow),
    end,
  ];
}

/** The group and partition of an effect, if their queue has jobs. */
function withJobs(state: State, effect: MoveEffect): GroupAt | undefined {
  const group = state.jobCount === 0 ? undefined : state.groups.get(effect.group);
  if (!group?.queue.jobCount || group.queue.isDeleted) return undefined;
  return { group, row: state.partitions.numbers.get(effect.partition) };
}

function move(
  context: PlanContext,
  effect: MoveEffect,
  { group, row }: GroupAt,
  ranges: readonly MovedRange[],
): void {
  context.emitMove(effect);
  context.jobs.moved(row, group, ranges);
}
