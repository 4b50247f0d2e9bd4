// Pops of messages that are in segments (ADR 0069). Such partitions leave the ready ring for the group's sweep, and a
// pop claims from the sweep only once the pages that it will read are in memory.

import { ColdSweep } from '../../state/cold-sweep.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import type { Claiming, ClaimTarget } from './claiming.ts';

/** The most partitions that one round of prefetching visits. */
const PREFETCHED_MAX = 2048;

/** After a miss, so many more partitions are requested, so that small pops share their waits. */
const LOOK_AHEAD = 16;

/** A pop that has claimed something cannot wait. It reads so small a rest synchronously, instead of leaving it out. */
const SMALL_REST = { PARTITIONS: 16, MESSAGES: 256 } as const;

/** The ordinals of the resumed partitions of one round of prefetching. */
const PEEKED = new Uint32Array(256);

/** Whether a group's next message in a partition is in a segment. */
export function isColdFor(state: State, group: GroupState, row: number): boolean {
  return (
    state.payload.stored !== undefined && state.blocks.isCold(row, nextOffset(state, group, row))
  );
}

/** Requests what a pop may take from a partition. Returns whether that is in memory. */
export function prefetchNext(
  state: State,
  claiming: Claiming,
  group: GroupState,
  row: number,
): boolean {
  return prefetchPartition(state, claiming, row, nextOffset(state, group, row));
}

/** Moves a ready partition to the group's sweep if its next message is in a segment. Returns whether it did. */
export function deferCold(state: State, group: GroupState, row: number): boolean {
  const isCold = isColdFor(state, group, row);
  if (isCold) (group.cold ??= new ColdSweep()).partitions.add(state.partitions.number.get(row));
  return isCold;
}

/**
 * Prefetches what the rest of a pop may take from the sweep. Returns how many partitions it may take now; with 0 the
 * pop is marked as loading.
 */
export function prefetchSweep(context: PlanContext, claiming: Claiming, group: GroupState): number {
  const { state } = context;
  const { stored } = state.payload;
  const sweep = group.cold!;
  const size = Math.min(sweep.partitions.size, PREFETCHED_MAX);
  if (stored === undefined) return size;
  let count = 0;
  const prefetch = (): boolean => {
    let { messagesLeft } = claiming;
    let [isCached, extra] = [true, LOOK_AHEAD];
    for (let number = sweep.position; count < size; count += 1) {
      const isEnough = messagesLeft <= 0 || count >= claiming.partitionsLeft;
      if (isEnough && (isCached || extra-- === 0)) break;
      number = sweep.after(number);
      const row = state.partitions.numbers.get(number);
      const from = nextOffset(state, group, row);
      if (!prefetchPartition(state, claiming, row, from)) isCached = false;
      messagesLeft -= state.partitions.tail.get(row) - from;
    }
    return isCached;
  };
  if (!sweep.wait.isLoading(stored) && !sweep.wait.mustWait(stored, prefetch)) return count;
  if (claiming.claims.length > 0 && isSmallRest(state, claiming, group)) return size;
  context.isPopLoading = claiming.isCut = true;
  return 0;
}

/**
 * Prefetches for the next resumed partitions, of which there is at least one. Returns how many a pop may take now; with
 * 0 the pop is marked as loading.
 */
export function prefetchResumed(
  context: PlanContext,
  claiming: Claiming,
  group: GroupState,
): number {
  const { state } = context;
  const { stored } = state.payload;
  const resumed = group.resumed!;
  if (stored === undefined) return resumed.size;
  const wanted = Math.max(1, Math.min(claiming.partitionsLeft, claiming.messagesLeft));
  const count = resumed.peek(PEEKED, Math.min(wanted, PEEKED.length));
  const cold: number[] = [];
  for (let i = 0; i < count; i += 1) {
    const row = group.queue.partitions.row(PEEKED[i]!);
    if (row !== 0 && isColdFor(state, group, row)) cold.push(row);
  }
  if (cold.length === 0) return count;
  const { wait } = (group.cold ??= new ColdSweep());
  const prefetch = (): boolean =>
    cold.filter((row) => !prefetchNext(state, claiming, group, row)).length === 0;
  if (!wait.isLoading(stored) && !wait.mustWait(stored, prefetch)) return count;
  context.isPopLoading = claiming.isCut = true;
  return 0;
}

/** Whether a pop and all that is left in the sweep are within {@link SMALL_REST}. */
function isSmallRest(state: State, { claims }: Claiming, group: GroupState): boolean {
  const { partitions } = group.cold!;
  if (claims.length + partitions.size > SMALL_REST.PARTITIONS) return false;
  let messages = 0;
  for (let number = partitions.next(0); number >= 0; number = partitions.next(number + 1)) {
    const row = state.partitions.numbers.get(number);
    messages += state.partitions.tail.get(row) - nextOffset(state, group, row);
  }
  return messages <= SMALL_REST.MESSAGES;
}

/** Prefetches for a pop of one partition. Returns whether the pop must wait, and then marks it as loading. */
export function waitsForPartition(
  context: PlanContext,
  claiming: Claiming,
  { group, row, seed }: ClaimTarget,
): boolean {
  const { state } = context;
  const { stored } = state.payload;
  if (stored === undefined) return false;
  const from = nextOffset(state, group, row, seed);
  if (!state.blocks.isCold(row, from)) return false;
  const { wait } = (group.cold ??= new ColdSweep());
  const mustWait = wait.mustWait(stored, () => prefetchPartition(state, claiming, row, from));
  return (context.isPopLoading = claiming.isCut = mustWait);
}

function prefetchPartition(state: State, claiming: Claiming, row: number, from: number): boolean {
  const offset = Math.min(state.partitions.tail.get(row), from + claiming.messagesLeft);
  return state.blocks.prefetch(row, from, {
    offset,
    us: Infinity,
    payloadBytes: claiming.bytesLeft,
  });
}

/** The offset of a group's next fresh message, as far as that is known without a read. */
function nextOffset(state: State, group: GroupState, row: number, seed?: number): number {
  const { cursors, partitions, handouts, blocks } = state;
  const cursorRow = cursors.find(row, group.number);
  const tail = partitions.tail.get(row);
  const isLate = cursorRow === 0 && group.fromUs > (state.payload.stored?.movedUs ?? 0);
  const next =
    cursorRow === 0
      ? (seed ?? (isLate ? tail : 0))
      : handouts.fresh(cursorRow, cursors.next.get(cursorRow));
  const first = group.conflation ? tail - blocks.tails.count(row) : partitions.logStart.get(row);
  return Math.max(next, first);
}
