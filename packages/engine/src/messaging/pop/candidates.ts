// The order in which a pop tries a group's partitions. The ready ring, the walk that fills it and the sweep of cold
// partitions take turns, so that none starves another.

import type { PlanContext } from '../../state/plan-context.ts';
import { RESUMED_STREAK_MAX } from '../../state/queue-state.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { chargeWork } from '../../state/work.ts';
import { mayClaim } from './claim.ts';
import type { Claiming } from './claiming.ts';
import { deferCold, prefetchResumed, prefetchSweep } from './cold.ts';

/** The partitions that a walk examines at a time, while the ring is empty and while it is not. */
const WALK_STEPS = { EMPTY: 64, BUSY: 4 } as const;

/** The most partitions that a pop moves from the ring to the sweep before it turns to the sweep. */
const DEFERRED_MAX = 4096;

/** The partitions that one pop tries for one group. Each comes at most once, unless a claim makes it ready again. */
export class Candidates {
  /** Whether a resumed partition may still follow. Those come only at the start. */
  isAtStart = true;
  readonly #context: PlanContext;
  readonly #claiming: Claiming;
  readonly #group: GroupState;
  #deferralsLeft = DEFERRED_MAX;
  /** How many more partitions of the sweep are prefetched. */
  #prefetched = 0;
  #isLoading = false;
  /** How many more resumed partitions are prefetched. */
  #resumedPrefetched = 0;
  /** While the pop has this many claims, a partition that is not resumed has its turn. */
  readonly #othersTurnAt: number;

  constructor(context: PlanContext, claiming: Claiming, group: GroupState) {
    this.#context = context;
    this.#claiming = claiming;
    this.#group = group;
    this.#othersTurnAt = group.resumedStreak >= RESUMED_STREAK_MAX ? claiming.claims.length : -1;
  }

  /** The next partition row. It is 0 if there is none, or if the pop has used up a budget or must wait for the disk. */
  next(): number {
    const { letters } = this.#context;
    const claiming = this.#claiming;
    const group = this.#group;
    const { partitions } = group.queue;
    if (group.soloOrdinal >= 0 && claiming.claims.length === 0 && letters.hasRoom) {
      const row = group.soloOrdinal < partitions.end ? partitions.row(group.soloOrdinal) : 0;
      group.soloOrdinal = -1;
      if (row !== 0) return row;
    }
    this.isAtStart &&= (group.resumed?.size ?? 0) > 0;
    if (this.isAtStart) {
      const other = claiming.claims.length === this.#othersTurnAt ? this.#takeOther() : 0;
      const row = other || this.#takeResumed();
      if (row !== 0) return row;
      if (this.#isLoading) return cutPop(this.#context.state, claiming, group);
      this.isAtStart = false;
    }
    return this.#takeOther();
  }

  #takeOther(): number {
    const { state, letters } = this.#context;
    const claiming = this.#claiming;
    const group = this.#group;
    const { partitions } = group.queue;
    for (;;) {
      if (group.walkFrom < partitions.end) claiming.scansLeft -= walk(state, group);
      if (!group.mayHaveWork) return 0;
      if (claiming.scansLeft <= 0 || state.blocks.waits.isStalled || !letters.hasRoom)
        return cutPop(state, claiming, group);
      const hasRing = group.ready.size > 0 && (this.#deferralsLeft > 0 || group.coldCount === 0);
      const isCold = group.coldCount > 0 && (!hasRing || group.cold!.hasTurn);
      if (!isCold && !hasRing) continue;
      const row = isCold ? this.#takeCold() : this.#takeWarm();
      if (this.#isLoading) return cutPop(state, claiming, group);
      if (row === 0) continue;
      group.resumedStreak = 0;
      if (group.cold !== undefined) group.cold.hasTurn = !isCold;
      return row;
    }
  }

  #takeResumed(): number {
    const group = this.#group;
    const resumed = group.resumed!;
    const { state, letters } = this.#context;
    if (state.blocks.waits.isStalled || !letters.hasRoom || this.#isLoading) return 0;
    for (; resumed.size > 0 && this.#claiming.scansLeft > 0; this.#claiming.scansLeft -= 1) {
      this.#resumedPrefetched ||= prefetchResumed(this.#context, this.#claiming, group);
      if (this.#resumedPrefetched === 0) {
        this.#isLoading = true;
        return 0;
      }
      this.#resumedPrefetched -= 1;
      const row = group.queue.partitions.row(resumed.shift());
      if (row === 0) continue;
      group.resumedStreak += 1;
      return row;
    }
    return 0;
  }

  #takeWarm(): number {
    const group = this.#group;
    const ordinal = group.ready.shift();
    const row = group.queue.partitions.row(ordinal);
    if (row === 0) this.#claiming.scansLeft -= 1;
    if (row === 0 || !deferCold(this.#context.state, group, row)) return row;
    group.ready.reserve(ordinal);
    if (--this.#deferralsLeft < 0) this.#claiming.scansLeft -= 1;
    return 0;
  }

  #takeCold(): number {
    const { partitions } = this.#context.state;
    const claiming = this.#claiming;
    const group = this.#group;
    this.#prefetched ||= prefetchSweep(this.#context, claiming, group);
    this.#isLoading = this.#prefetched === 0;
    if (this.#isLoading) return 0;
    this.#prefetched -= 1;
    const row = partitions.numbers.get(group.cold!.take());
    group.ready.unreserve(partitions.ordinal.get(row));
    return row;
  }
}

/** Ends a pop with partitions left, and wakes the pops that wait. */
export function cutPop(state: State, claiming: Claiming, group: GroupState): 0 {
  claiming.isCut = true;
  if (state.isSignalling) state.signals.armed(group.number, 0);
  return 0;
}

/** Examines the group's next few partitions, and adds those with messages to its ring or its pool. Returns how many had none. */
export function walk(
  state: State,
  group: GroupState,
  steps: number = group.ready.size === 0 ? WALK_STEPS.EMPTY : WALK_STEPS.BUSY,
): number {
  const { partitions } = group.queue;
  const from = group.walkFrom;
  const seat = group.seat?.isActive ? group.seat : undefined;
  const toExclusive = Math.min(from + steps, partitions.end);
  group.walkFrom = toExclusive;
  let missed = 0;
  for (let ordinal = from; ordinal < toExclusive; ordinal += 1) {
    const row = partitions.row(ordinal);
    if (row === 0 || !mayClaim(state, group, row)) missed += 1;
    else if (seat === undefined) group.ready.push(ordinal);
    else seat.offer(ordinal);
  }
  if (seat !== undefined) chargeWork(state, (toExclusive - from) / 2);
  return missed;
}
