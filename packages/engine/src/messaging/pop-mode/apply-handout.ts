// Applies hand-out effects. A pop mode cursor points at the first unsettled message, so it is
// derived from the remaining hand-outs.

import { assert } from '@queen-ts/base';
import { EXIT } from '@queen-ts/protocol';
import type { HandoutPutEffect, HandoutResetEffect, HandoutSettleEffect } from '@queen-ts/protocol';
import { groupByNumber, partitionRowByNumber } from '../../state/invariants.ts';
import type { GroupState } from '../../state/queue-state.ts';
import {
  arm,
  forgetHandout,
  noteHandout,
  noteLost,
  setHandoutLeased,
} from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';
import { CHANGE } from '../../state/totals/partition-tally.ts';

/** The group, partition and cursor of a hand-out effect. */
interface Place {
  readonly group: GroupState;
  readonly partitionRow: number;
  readonly cursorRow: number;
}

/** Replaces hand-outs, and adds those from the first fresh offset on. */
export function applyHandoutPut(state: State, effect: HandoutPutEffect): void {
  const { handouts, cursors, partitions } = state;
  const { group, partitionRow, cursorRow } = placeOf(state, effect);
  const end = effect.offset + effect.count;
  let fresh = handouts.fresh(cursorRow, cursors.next.get(cursorRow));
  assert(
    effect.offset <= fresh && end <= partitions.tail.get(partitionRow),
    () => `hand-outs [${effect.offset}, ${end}) of ${effect.partition}, fresh is ${fresh}`,
  );
  state.totals.beforeChange(partitionRow, CHANGE.CURSOR);
  group.activeUs = state.nowUs;
  for (let offset = effect.offset; offset < end; offset += 1) {
    let row = 0;
    if (offset < fresh) {
      row = handouts.find(cursorRow, offset);
      assert(row !== 0, () => `offset ${offset} of partition ${effect.partition} is settled`);
      forgetHandout(state, row, group);
    } else {
      row = handouts.append(cursorRow, offset);
      group.handouts += 1;
      fresh = offset + 1;
      handouts.setFresh(cursorRow, fresh);
    }
    handouts.put(row, effect);
    noteHandout(state, row, group);
  }
  partitions.activeUs.set(partitionRow, state.nowUs);
}

/** Settles a range of messages. */
export function applyHandoutSettle(state: State, effect: HandoutSettleEffect): void {
  const { handouts, cursors, partitions } = state;
  const { group, partitionRow, cursorRow } = placeOf(state, effect);
  const { offset: from, count, exit } = effect;
  const toExclusive = from + count;
  const fresh = handouts.fresh(cursorRow, cursors.next.get(cursorRow));
  assert(
    from <= fresh && toExclusive <= partitions.tail.get(partitionRow),
    () => `settled [${from}, ${toExclusive}) of ${effect.partition}, fresh is ${fresh}`,
  );
  state.totals.beforeChange(partitionRow, CHANGE.CURSOR);
  if (exit === EXIT.ACKED) group.activeUs = state.nowUs;
  for (let offset = from; offset < Math.min(toExclusive, fresh); offset += 1) {
    const row = handouts.find(cursorRow, offset);
    assert(row !== 0, () => `offset ${offset} of partition ${effect.partition} settles twice`);
    dropHandout(state, group, row);
  }
  moveCursor(state, cursorRow, Math.max(fresh, toExclusive));
  if (exit !== EXIT.ACKED) {
    // Removed messages reach the sweep one at a time, and an ack may settle one before it does.
    noteLost(state, cursorRow);
    group.noteExit({ partition: effect.partition, from, toExclusive, exit });
  }
  partitions.activeUs.set(partitionRow, state.nowUs);
  // An in-flight slot is free now, so more may be claimable.
  const isFreshLeft = Math.max(fresh, toExclusive) < partitions.tail.get(partitionRow);
  if (isFreshLeft || handouts.phases.ready(cursorRow) > 0) arm(state, group, partitionRow);
}

/**
 * Drops a cursor's hand-outs from an offset on, which makes their messages fresh again. If the
 * cursor must also skip earlier hand-outs, a cursor effect follows.
 */
export function applyHandoutReset(state: State, effect: HandoutResetEffect): void {
  const { group, partitionRow, cursorRow } = placeOf(state, effect);
  const { handouts, cursors } = state;
  state.totals.beforeChange(partitionRow, CHANGE.REWIND);
  const fresh = handouts.fresh(cursorRow, cursors.next.get(cursorRow));
  for (let row = handouts.last(cursorRow); row !== 0; row = handouts.last(cursorRow)) {
    if (handouts.offset.get(row) < effect.fresh) break;
    dropHandout(state, group, row);
  }
  if (effect.fresh < fresh) handouts.setFresh(cursorRow, effect.fresh);
  handouts.setTurn(cursorRow, effect.turn);
  group.forgetExits(effect.partition);
}

/** Removes the hand-outs of a cursor: all, or those below an offset. */
export function dropHandouts(
  state: State,
  group: GroupState,
  cursorRow: number,
  toExclusive = Infinity,
): void {
  const { handouts } = state;
  for (let row = handouts.first(cursorRow); row !== 0; row = handouts.first(cursorRow)) {
    if (handouts.offset.get(row) >= toExclusive) return;
    dropHandout(state, group, row);
  }
}

function dropHandout(state: State, group: GroupState, row: number): void {
  forgetHandout(state, row, group);
  setHandoutLeased(state, row, group, false);
  state.handouts.remove(row);
  group.handouts -= 1;
}

/**
 * Moves an ordered cursor over hand-outs left from pop mode. Returns its new offset, which skips
 * messages that were already settled.
 */
export function passHandouts(
  state: State,
  group: GroupState,
  cursorRow: number,
  next: number,
): number {
  const { handouts, cursors } = state;
  if (handouts.open(cursorRow) === 0) return next;
  const fresh = handouts.fresh(cursorRow, cursors.next.get(cursorRow));
  dropHandouts(state, group, cursorRow, next);
  const first = handouts.first(cursorRow);
  return first === 0 ? Math.max(next, fresh) : handouts.offset.get(first);
}

function moveCursor(state: State, cursorRow: number, fresh: number): void {
  const { handouts, cursors } = state;
  const first = handouts.first(cursorRow);
  if (first !== 0) handouts.setFresh(cursorRow, fresh);
  cursors.next.set(cursorRow, first === 0 ? fresh : handouts.offset.get(first));
}

function placeOf(
  state: State,
  effect: { readonly partition: number; readonly group: number },
): Place {
  const partitionRow = partitionRowByNumber(state, effect.partition);
  const group = groupByNumber(state, effect.group);
  const cursorRow = state.cursors.find(partitionRow, effect.group);
  assert(
    cursorRow !== 0,
    () => `no cursor of group ${effect.group} in partition ${effect.partition}`,
  );
  return { group, partitionRow, cursorRow };
}
