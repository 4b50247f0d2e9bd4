// One group of a pool, and its ready partitions by key and priority. Only a node that leads keeps those.

import type { EmptyReason, KeyPattern } from '@queen-ts/protocol';
import { SortedRows } from '../../tables/sorted-rows.ts';
import { LoadWait } from '../cold-sweep.ts';
import { RESUMED_STREAK_MAX } from '../queue-state.ts';
import type { GroupState, PoolSeat } from '../queue-state.ts';
import type { State } from '../state.ts';
import { WORK, chargeWork } from '../work.ts';
import { FlowOrder } from './flow-order.ts';
import type { PoolKeys } from './keys.ts';
import { PopRhythm } from './pop-rhythm.ts';
import { PoolMemory } from './memory.ts';
import { Priorities } from './priorities.ts';
import { ORDINALS, ReadySet } from './ready-set.ts';
import { FLOW, KEY, OUTSIDE } from './rows.ts';

/** In place of a flow, it has the ready partitions for whose flow there is no memory. They get one in turn. */
const UNPLACED = 0;

/** What a member needs of its pool. */
export interface MemberHost {
  readonly keys: PoolKeys;
  /** The sum over its members. */
  waitingFlows: number;
  countSlots(member: PoolMember, row: number, change: number): void;
  dissolve(): void;
}

export class PoolMember<Host extends MemberHost = MemberHost> implements PoolSeat {
  readonly pool: Host;
  readonly group: GroupState;
  /** Its position in the pool's definition. */
  readonly position: number;
  readonly order: FlowOrder;
  readonly loads = new LoadWait();
  readonly rhythm = new PopRhythm();
  /** As `FLOW.MISSES`, for the total, and for pops of one partition, whose flows do not last. */
  misses = 0;
  /** Whether it has claimed since it last left a reservation unused, so that its workers are known to be there. */
  isPresent = false;
  /** Whether its flows have replaced the group's ready ring. */
  isActive = false;
  /** While it is set, the slots of new leases are counted already. */
  isCounted = false;
  /** The flow that a pop is claiming from. It stays even if the claim empties it. */
  claimingFrom = 0;
  /** Whether a pop of one partition was refused since the group was woken last. */
  hasPinnedPop = false;
  /** False if its latest pop committed on delivery, so that it waits only for tokens. */
  takesSlots = true;
  /** Whether it has had a pop that takes slots, so that a flow may wait for one. */
  hasLeased = false;
  /** Whether a pop that commits on delivery may be waiting, although later ones have taken slots. */
  hasCommittingPop = false;
  /** Its turn among the members that wait for the pool's total, or 0 if it has claimed since it last waited. */
  turn = 0;
  isWaiting = false;
  /** By how many ordinals a flow is usually ahead of the others after a claim from a segment, or 0. */
  coldDistance = 0;
  /** Why the pool refused it last. */
  refusal: EmptyReason = 'empty';
  unplacedCount = 0;
  /** The ordinal from which the next of those is taken. */
  #unplacedFrom = 0;
  /** A flow takes its partitions in a circle by their ordinals, which is about the order of their segments. */
  readonly #ready = new ReadySet();
  /** Those that go first in their flow. */
  readonly #resumed = new ReadySet();
  /** Its flows that wait for their key, and the one that {@link someWaiting} returned last. */
  readonly #waiting = new SortedRows(1);
  #lastListed = 0;
  readonly #pattern: KeyPattern | undefined;
  readonly #state: State;
  readonly #priorities: Priorities;

  /** @param pattern undefined gives all partitions one key. */
  constructor(
    state: State,
    pool: Host,
    at: { group: GroupState; position: number; pattern: KeyPattern | undefined },
  ) {
    this.#state = state;
    this.#priorities = state.feature(Priorities);
    this.#pattern = at.pattern;
    this.pool = pool;
    this.group = at.group;
    this.position = at.position;
    this.order = new FlowOrder(pool.keys.flows);
  }

  get isPrivate(): boolean {
    return this.#pattern === undefined;
  }

  get hasWork(): boolean {
    return (this.order.size > 0 || this.canPlace) && !this.isWaiting;
  }

  /** Whether {@link place} would give a partition its flow. */
  get canPlace(): boolean {
    return this.unplacedCount > 0 && this.#hasRoomForFlow();
  }

  get heldBy(): EmptyReason | undefined {
    return this.isWaiting || this.waitingFlows > 0 ? this.refusal : undefined;
  }

  /** The number of its flows that wait for their key. */
  get waitingFlows(): number {
    return this.#waiting.count;
  }

  /** Up to `count` of those flows. They take turns. */
  *someWaiting(count: number): Generator<number> {
    for (let left = Math.min(count, this.#waiting.count); left > 0; left -= 1) {
      const next = this.#waiting.ceiling([this.#lastListed + 1]) ?? this.#waiting.first([]);
      if (next !== undefined) yield (this.#lastListed = next[0]!);
    }
  }

  get readyCount(): number {
    return this.#ready.count;
  }

  /** The row of the key of the partition at `row`. It is 0 if there is none and `creates` is false. */
  keyOf(row: number, creates: boolean): number {
    const name = this.#match(row);
    return this.pool.keys.find(
      name,
      this.#pattern?.from ?? 0,
      this.#pattern?.toExclusive ?? 0,
      creates,
    );
  }

  /** The name of that key, as a view. */
  keyNameOf(row: number): Uint8Array {
    return this.#match(row).subarray(this.#pattern?.from ?? 0, this.#pattern?.toExclusive ?? 0);
  }

  #match(row: number): Uint8Array {
    const { names } = this.#state.partitions;
    const [chunk, start] = [names.nameChunk(row), names.nameStart(row)];
    this.#pattern?.match(chunk, start, start + names.nameLength(row));
    return chunk;
  }

  priorityOf(row: number): number {
    return this.#priorities.of(this.group, row);
  }

  offer(ordinal: number): void {
    const row = this.group.queue.partitions.row(ordinal);
    if (row !== 0) this.#add(row, ordinal, this.unplacedCount === 0 && this.#hasRoomForFlow());
  }

  offerFirst(ordinal: number): void {
    const row = this.group.queue.partitions.row(ordinal);
    const key = this.keyOf(row, false);
    const flow = key && this.#findFlow(key, this.priorityOf(row));
    const item = flow * ORDINALS + ordinal;
    if (flow !== UNPLACED && this.#ready.ceiling(item) === item) this.#resumed.add(item);
  }

  /** Takes the partition that a flow has next, and moves its position. A resumed one leaves that as it is. */
  takeNext(flow: number, ordinal: number): void {
    const isResumed = this.#resumedOf(flow) === ordinal;
    this.group.resumedStreak = isResumed ? this.group.resumedStreak + 1 : 0;
    this.take(flow, ordinal);
    if (!isResumed) this.pool.keys.flows.set(flow, FLOW.POSITION, ordinal + 1);
  }

  /** -1 if there is none, or the others have their turn. */
  #resumedOf(flow: number): number {
    if (this.#resumed.count === 0 || this.group.resumedStreak >= RESUMED_STREAK_MAX) return -1;
    const found = this.#resumed.ceiling(flow * ORDINALS) - flow * ORDINALS;
    return found < ORDINALS ? found : -1;
  }

  /** Moves up to `count` partitions without a flow into one, until there is no room for another. */
  place(count: number): void {
    for (let left = count; left > 0 && this.unplacedCount > 0; left -= 1) {
      const ordinal = (this.#unplacedFrom = this.nextOf(UNPLACED, this.#unplacedFrom));
      const row = this.group.queue.partitions.row(ordinal);
      if (row === 0) this.#takeUnplaced(ordinal);
      else if (!this.#add(row, ordinal, this.#hasRoomForFlow())) return;
      this.#unplacedFrom = ordinal + 1;
    }
  }

  #hasRoomForFlow(): boolean {
    const { flowsMin } = this.#state.feature(PoolMemory);
    return this.order.size + this.waitingFlows < flowsMin || this.pool.keys.hasRoomForFlow;
  }

  /** Returns false if the partition is left without a flow. */
  #add(row: number, ordinal: number, mayAddFlow: boolean): boolean {
    chargeWork(this.#state, WORK.FLOW_VISIT);
    const { flows } = this.pool.keys;
    const [key, priority] = [this.keyOf(row, mayAddFlow), this.priorityOf(row)];
    const flow = mayAddFlow ? this.flowOf(key, priority) : key && this.#findFlow(key, priority);
    if (!this.#ready.add(flow * ORDINALS + ordinal)) return flow !== UNPLACED;
    if (flow === UNPLACED) this.unplacedCount += 1;
    else {
      flows.set(flow, FLOW.SIZE, flows.get(flow, FLOW.SIZE) + 1);
      this.#takeUnplaced(ordinal);
    }
    if (key !== 0) this.#removeFromOthers(key, ordinal, flow);
    if (key !== 0 && flow === UNPLACED) this.pool.keys.removeIfIdle(key);
    return flow !== UNPLACED;
  }

  #takeUnplaced(ordinal: number): void {
    if (this.unplacedCount > 0 && this.#ready.delete(ordinal)) this.unplacedCount -= 1;
  }

  forget(row: number): void {
    if (!this.isActive) return;
    const [key, ordinal] = [this.keyOf(row, false), this.#state.partitions.ordinal.get(row)];
    this.#takeUnplaced(ordinal);
    if (key === 0) return;
    this.#removeFromOthers(key, ordinal, 0);
    this.pool.keys.removeIfIdle(key);
  }

  countSlots(row: number, change: number): void {
    if (!this.isCounted) this.pool.countSlots(this, row, change);
  }

  dissolve(): void {
    this.pool.dissolve();
  }

  /** 0 if there is none. */
  #findFlow(key: number, priority: number): number {
    const { rows, flows } = this.pool.keys;
    let flow = rows.get(key, KEY.FIRST_FLOW);
    while (
      flow !== 0 &&
      (flows.get(flow, FLOW.MEMBER) !== this.position ||
        flows.get(flow, FLOW.PRIORITY) !== priority)
    )
      flow = flows.get(flow, FLOW.NEXT_OF_KEY);
    return flow;
  }

  /** The flow of a key and a priority. A new one is empty, and is in the order. */
  flowOf(key: number, priority: number): number {
    const known = this.#findFlow(key, priority);
    if (known !== 0) return known;
    const { rows, flows } = this.pool.keys;
    const first = rows.get(key, KEY.FIRST_FLOW);
    const flow = flows.add();
    flows.set(flow, FLOW.KEY, key);
    flows.set(flow, FLOW.MEMBER, this.position);
    flows.set(flow, FLOW.PRIORITY, priority);
    flows.set(flow, FLOW.NEXT_OF_KEY, first);
    rows.set(key, KEY.FIRST_FLOW, flow);
    if (first === 0) rows.set(key, KEY.SERVED_US, this.#state.nowUs);
    this.#rank(flow);
    this.order.add(flow);
    return flow;
  }

  /** The ordinal that a flow has next, from its position or from `start` on. It is -1 if the flow is empty. */
  nextOf(flow: number, start?: number): number {
    const resumed = start === undefined ? this.#resumedOf(flow) : -1;
    if (resumed >= 0) return resumed;
    const from = start ?? this.pool.keys.flows.get(flow, FLOW.POSITION);
    const base = flow * ORDINALS;
    let found = this.#ready.ceiling(base + from) - base;
    if (found >= ORDINALS) found = this.#ready.ceiling(base) - base;
    return found < ORDINALS ? found : -1;
  }

  /** Takes a partition out of a flow. The caller removes the flow once it has no more use for it. */
  take(flow: number, ordinal: number): boolean {
    const { flows } = this.pool.keys;
    if (!this.#ready.delete(flow * ORDINALS + ordinal)) return false;
    this.#resumed.delete(flow * ORDINALS + ordinal);
    flows.set(flow, FLOW.SIZE, flows.get(flow, FLOW.SIZE) - 1);
    return true;
  }

  /** The ordinals of all ready partitions. */
  *ordinals(): Generator<number> {
    const ready = this.#ready;
    for (let it = ready.ceiling(0); it < Infinity; it = ready.ceiling(it + 1)) yield it % ORDINALS;
  }

  /** Takes a flow out of the order until its key has room. */
  wait(flow: number): void {
    if (this.pool.keys.flows.get(flow, FLOW.PLACE) < 0) return;
    this.order.remove(flow, OUTSIDE.WAITING);
    this.#countWaiting(flow, 1);
  }

  /** Puts a flow back into the order. */
  resume(flow: number): void {
    if (this.pool.keys.flows.get(flow, FLOW.PLACE) === OUTSIDE.WAITING)
      this.#countWaiting(flow, -1);
    this.#rank(flow);
    this.order.add(flow);
    this.removeIfEmpty(flow);
  }

  /** Follows a change of the slots, the pass or the weight of a flow's key. */
  reorder(flow: number): void {
    if (this.pool.keys.flows.get(flow, FLOW.PLACE) < 0) return;
    this.#rank(flow);
    this.order.update(flow);
  }

  /** An empty flow that is outside the order stays, because a pop of one partition may wait with it. */
  removeIfEmpty(flow: number): void {
    const { rows, flows } = this.pool.keys;
    if (
      flows.get(flow, FLOW.SIZE) > 0 ||
      flows.get(flow, FLOW.PLACE) < 0 ||
      flow === this.claimingFrom
    )
      return;
    this.order.remove(flow, OUTSIDE.WAITING);
    const [key, next] = [flows.get(flow, FLOW.KEY), flows.get(flow, FLOW.NEXT_OF_KEY)];
    let before = rows.get(key, KEY.FIRST_FLOW);
    if (before === flow) rows.set(key, KEY.FIRST_FLOW, next);
    else {
      while (flows.get(before, FLOW.NEXT_OF_KEY) !== flow)
        before = flows.get(before, FLOW.NEXT_OF_KEY);
      flows.set(before, FLOW.NEXT_OF_KEY, next);
    }
    flows.allocator.free(flow);
  }

  /** A partition is in at most one flow of its member. */
  #removeFromOthers(key: number, ordinal: number, own: number): void {
    const { rows, flows } = this.pool.keys;
    for (
      let flow = rows.get(key, KEY.FIRST_FLOW);
      flow !== 0;
      flow = flows.get(flow, FLOW.NEXT_OF_KEY)
    )
      if (
        flow !== own &&
        flows.get(flow, FLOW.MEMBER) === this.position &&
        this.take(flow, ordinal)
      )
        return this.removeIfEmpty(flow);
  }

  #countWaiting(flow: number, change: number): void {
    this.#waiting.toggle([flow], change);
    this.pool.waitingFlows += change;
  }

  #rank(flow: number): void {
    const { keys } = this.pool;
    const key = keys.flows.get(flow, FLOW.KEY);
    keys.flows.set(flow, FLOW.LEVEL, keys.rows.get(key, KEY.LEVEL));
    keys.flows.set(flow, FLOW.PASS, keys.rows.get(key, KEY.PASS));
  }
}
