// One pool at work (ADR 0106): it counts slots, decides what a flow may claim, and wakes the groups that wait.
//
// A flow that its key refuses leaves its member's order, and a member that the pool's total refuses waits as a whole.
// When there is room again, one slot and one token are kept for the best of those that wait. Otherwise an ack that
// comes with a pop would always take its own slot again, and starve the other queues. If that room stays unused,
// it is open to all, because a chain of reservations could keep workers that poll from ever meeting their own.

import type { EmptyReason } from '@queen-ts/protocol';
import type { PoolTimers } from '../flow-controls.ts';
import { startWalk, wakeGroup } from '../readiness.ts';
import type { State } from '../state.ts';
import { compareFlows } from './flow-order.ts';
import { TOTAL } from './keys.ts';
import type { PoolKeys } from './keys.ts';
import type { MemberHost, PoolMember } from './member.ts';
import { afterMiss } from './pop-rhythm.ts';
import { Reservations } from './reservations.ts';
import { FLOW, KEY, OUTSIDE } from './rows.ts';

/** The most keys whose timers one call ends. */
const TIMERS_AT_ONCE = 4096;

export type Member = PoolMember<Pool>;

/** How many messages a claim may take, or why it may take none. */
export type Room = number | EmptyReason;

/** A group that waits for a key with one of its flows, or for the total with its first. That is 0 if it has none. */
interface Waiter {
  readonly member: Member;
  readonly flow: number;
}

export class Pool implements MemberHost, PoolTimers {
  readonly keys: PoolKeys;
  /** By position in the definition. A group that does not exist has no member. */
  readonly members: (Member | undefined)[] = [];
  isDissolved = false;
  waitingFlows = 0;
  readonly #reservations: Reservations;
  readonly #state: State;
  readonly #number: number;
  #waitingMembers = 0;
  #turns = 0;

  constructor(state: State, keys: PoolKeys) {
    this.#state = state;
    this.keys = keys;
    this.#number = state.flow.addPool(this);
    this.#reservations = new Reservations(keys.rows, (dueUs) =>
      state.flow.poolWaits.schedule(this.#number, dueUs),
    );
  }

  /** Gives the groups their ready rings back. The next pop builds the pool anew. */
  dissolve(): void {
    this.isDissolved = true;
    this.keys.release();
    this.#state.flow.removePool(this.#number);
    for (const member of this.members) {
      if (member === undefined) continue;
      member.group.seat = undefined;
      if (member.isActive) startWalk(this.#state, member.group);
      else wakeGroup(this.#state, member.group);
    }
  }

  countSlots(member: PoolMember, row: number, change: number): void {
    const key = member.keyOf(row, true);
    this.addSlots(key, change);
    if (change > 0) return;
    this.#offer(key);
    this.#offer(TOTAL);
    this.keys.removeIfIdle(key);
  }

  /** @param isClaiming whether {@link claimed} follows, which puts the key's flows in order. */
  addSlots(key: number, change: number, isClaiming = false): void {
    const { keys } = this;
    keys.slots += change;
    keys.rows.set(key, KEY.SLOTS, keys.rows.get(key, KEY.SLOTS) + change);
    if (!isClaiming) this.#reorder(key, Math.max(0, -change));
  }

  /**
   * What the pool's total allows a flow. If that is nothing, its member waits.
   * @param slotsPerMessage 1 in pop mode, 0 for a pop that commits on delivery, and undefined if the claim takes one slot.
   */
  admitToTotal(member: Member, flow: number, slotsPerMessage: 0 | 1 | undefined): Room {
    const { total } = this.keys.limits;
    if ((total.concurrency ?? total.rate) === undefined) return Infinity;
    const room = this.#room(TOTAL, slotsPerMessage, this.#keptFrom(TOTAL, member, flow));
    if (typeof room === 'number') return room;
    member.refusal = room;
    this.#waitForTotal(member);
    return room;
  }

  /** The same for the flow's key. If that is nothing, the flow waits. */
  admitToKey(member: Member, flow: number, slotsPerMessage: 0 | 1 | undefined): Room {
    const { keys } = this;
    const { nowUs } = this.#state;
    const key = keys.flows.get(flow, FLOW.KEY);
    // The reason `paused` would tell a worker that its whole group is paused.
    const room =
      keys.pauseEndUs(key) > nowUs
        ? 'delayed'
        : this.#room(key, slotsPerMessage, this.#keptFrom(key, member, flow));
    if (typeof room === 'number') return room;
    member.refusal = room;
    this.#waitForKey(member, flow);
    this.#passOn(key, member);
    return room;
  }

  /**
   * Call it after a flow has claimed, once its slots and tokens are taken.
   * @param cost in messages.
   */
  claimed(member: Member, flow: number, cost: number, takesSlots: boolean): void {
    const { keys } = this;
    const { nowUs } = this.#state;
    const key = keys.flows.get(flow, FLOW.KEY);
    keys.pass = Math.max(keys.pass, keys.rows.get(key, KEY.PASS));
    keys.rows.set(key, KEY.PASS, keys.pass + cost / keys.weightOf(key));
    keys.rows.set(key, KEY.SERVED_US, nowUs);
    this.#reservations.noteClaim(key);
    this.#reservations.noteClaim(TOTAL);
    this.#reorder(key);
    keys.flows.set(flow, FLOW.TURN, 0);
    keys.flows.set(flow, FLOW.MISSES, 0);
    member.turn = member.misses = 0;
    member.isPresent = true;
    // Its parked pops must ask again, because only a refusal makes it wait for the total.
    if (member.isWaiting) this.#wake(member);
    this.#stopWaiting(member);
    if (this.members.length === 1) return;
    // This group has workers, so it competes for the next room without being refused first.
    const lacksSlots = (it: number): boolean => takesSlots && keys.freeSlots(it) <= 0;
    const isFull = (it: number): boolean =>
      lacksSlots(it) || keys.bucketOf(it, nowUs)?.tokens === 0;
    if (keys.flows.get(flow, FLOW.SIZE) > 0 && isFull(key)) {
      member.refusal = lacksSlots(key) ? 'inflight_limit' : 'rate_limit';
      this.#waitForKey(member, flow);
    }
    this.#passOn(key, member);
    if (member.readyCount > 0 && isFull(TOTAL)) {
      member.refusal = lacksSlots(TOTAL) ? 'inflight_limit' : 'rate_limit';
      this.#waitForTotal(member);
    } else this.finishPop(member);
  }

  /** Call it when a member has had its chance at the room that was kept for it. */
  finishPop(member: Member): void {
    this.#passOn(TOTAL, member);
  }

  /** Call it when the override, the pause or the tokens of a key have changed. */
  reviewKey(key: number): void {
    this.#reorder(key);
    this.#reservations.reset(key);
    this.#offer(key);
    this.reviewTotal();
    this.keys.removeIfIdle(key);
  }

  reviewTotal(): void {
    this.#wakeCommitting();
    this.#reservations.reset(TOTAL);
    this.#offer(TOTAL);
  }

  endTimers(nowUs: number): void {
    for (let left = TIMERS_AT_ONCE; left > 0; left -= 1) {
      const [dueUs = Infinity, key = 0] = this.#reservations.firstTimer ?? [];
      if (dueUs > nowUs) break;
      const unused = this.#reservations.expire(key);
      if (unused !== undefined) this.#countMiss(key, this.members[unused.position]!);
      this.#offer(key, nowUs);
      if (key !== TOTAL) this.keys.removeIfIdle(key);
    }
    this.#wakeCommitting();
    const next = this.#reservations.firstTimer;
    if (next !== undefined) this.#state.flow.poolWaits.schedule(this.#number, next[0]!);
  }

  /** Tokens or the end of a pause may serve such a pop, even if its group's flows go on waiting for slots. */
  #wakeCommitting(): void {
    for (const member of this.members) {
      if (member?.hasCommittingPop !== true || !member.takesSlots) continue;
      member.hasCommittingPop = false;
      wakeGroup(this.#state, member.group);
    }
  }

  /** The group that has left its reservation unused loses its turn. */
  #countMiss(key: number, member: Member): void {
    const { flows } = this.keys;
    member.isPresent = false;
    if (key === TOTAL || !member.isActive) member.misses = afterMiss(member.misses);
    if (key === TOTAL) return void (member.turn = 0);
    for (const flow of this.keys.flowsOf(key)) {
      if (flows.get(flow, FLOW.MEMBER) !== member.position) continue;
      flows.set(flow, FLOW.TURN, 0);
      flows.set(flow, FLOW.MISSES, afterMiss(flows.get(flow, FLOW.MISSES)));
    }
  }

  /** @param kept how many slots and tokens are kept for another group. */
  #room(key: number, slotsPerMessage: 0 | 1 | undefined, kept: number): Room {
    const { keys } = this;
    const slots = slotsPerMessage === 0 ? Infinity : keys.freeSlots(key);
    if (slots !== Infinity && slots <= kept) return 'inflight_limit';
    const tokens = keys.bucketOf(key, this.#state.nowUs)?.tokens ?? Infinity;
    if (tokens !== Infinity && tokens <= kept) return 'rate_limit';
    const room = slotsPerMessage === 1 ? Math.min(slots, tokens) : tokens;
    return room === Infinity ? room : room - kept;
  }

  /**
   * The slots and tokens that a flow must leave to another group. A higher priority of the same key need leave none.
   * A flow that comes later leaves all, or groups that free their slots in batches would never reach their shares.
   */
  #keptFrom(key: number, member: Member, flow: number): number {
    const kept = this.#reservations.keptOf(key);
    if (kept === undefined || kept.position === member.position) return 0;
    const { flows } = this.keys;
    const { order, isPresent } = this.members[kept.position]!;
    const rival = key === TOTAL ? order.first : flow;
    if (rival === 0) return 1;
    const isSameKey = flows.get(flow, FLOW.KEY) === flows.get(rival, FLOW.KEY);
    const priority = key === TOTAL ? flows.get(rival, FLOW.PRIORITY) : kept.priority;
    const lead = isSameKey
      ? flows.get(flow, FLOW.PRIORITY) - priority
      : flows.get(rival, FLOW.LEVEL) - flows.get(flow, FLOW.LEVEL);
    return lead > 0 && isSameKey ? 0 : lead < 0 && isPresent ? Infinity : 1;
  }

  #waitForKey(member: Member, flow: number): void {
    const { flows } = this.keys;
    if (flows.get(flow, FLOW.TURN) === 0) flows.set(flow, FLOW.TURN, ++this.#turns);
    member.wait(flow);
  }

  #waitForTotal(member: Member): void {
    member.turn ||= ++this.#turns;
    this.#waitingMembers += Number(!member.isWaiting);
    member.isWaiting = true;
    this.finishPop(member);
  }

  #stopWaiting(member: Member): void {
    this.#waitingMembers -= Number(member.isWaiting);
    member.isWaiting = false;
  }

  /** Call it when a member has had its chance at the room of a key or of the total. */
  #passOn(key: number, member: Member): void {
    this.#reservations.release(key, member.position);
    this.#offer(key);
  }

  /** Call it when a key or the total may have room for those that wait. */
  #offer(key: number, nowUs = this.#state.nowUs): void {
    const waitingCount = key === TOTAL ? this.#waitingMembers : this.waitingFlows;
    if (waitingCount === 0) return;
    if (this.#reservations.keptOf(key) === undefined) this.#reserve(key, nowUs);
    const kept = this.#reservations.keptOf(key);
    if (kept === undefined || this.members[kept.position]!.isPresent) return;
    // The rest of the room must not wait for workers that may never come.
    if (typeof this.#room(key, 1, 1) === 'number') this.#resume(key, this.#waitersFor(key));
  }

  /** Keeps the room for the best group that waits, or if it is open gives it to all. */
  #reserve(key: number, nowUs: number): void {
    const waiters = this.#waitersFor(key);
    if (waiters.length === 0 || !this.#isReady(key, waiters, nowUs)) return;
    if (this.#reservations.isOpen(key)) return this.#resume(key, waiters);
    const { flows } = this.keys;
    const { member, flow } = waiters.reduce((a, b) => (this.#compare(key, a, b) > 0 ? b : a));
    if (this.members.length > 1) {
      const misses =
        key !== TOTAL && member.isActive ? flows.get(flow, FLOW.MISSES) : member.misses;
      const kept = { position: member.position, priority: flows.get(flow, FLOW.PRIORITY) };
      this.#reservations.keep(key, kept, nowUs + member.rhythm.reservedUs(misses));
    }
    const own = waiters.filter((it) => it.member === member);
    this.#resume(key, own);
  }

  /** It leaves out those that lack a slot. */
  #waitersFor(key: number): Waiter[] {
    const { keys, members } = this;
    const waiters: Waiter[] =
      key === TOTAL
        ? members.flatMap((member) =>
            member?.isWaiting ? { member, flow: member.order.first } : [],
          )
        : keys
            .flowsOf(key)
            .filter((flow) => keys.flows.get(flow, FLOW.PLACE) === OUTSIDE.WAITING)
            .map((flow) => ({ member: members[keys.flows.get(flow, FLOW.MEMBER)]!, flow }));
    return keys.freeSlots(key) > 0 ? waiters : waiters.filter((it) => !it.member.takesSlots);
  }

  /** Whether a key or the total has a token and no pause. If only time is missing, it sets the timer. */
  #isReady(key: number, waiters: readonly Waiter[], nowUs: number): boolean {
    const { keys } = this;
    const pauseEndUs = key === TOTAL ? 0 : keys.pauseEndUs(key);
    if (pauseEndUs === Infinity) return false;
    const readyUs = Math.max(pauseEndUs, keys.bucketOf(key, nowUs)?.readyUs ?? 0);
    this.#reservations.reset(key, readyUs > nowUs ? readyUs : 0);
    if (readyUs <= nowUs) return true;
    for (const { member } of waiters)
      member.refusal = pauseEndUs > nowUs ? 'delayed' : 'rate_limit';
    return false;
  }

  /** By the fair order for the total, and by priority for a key. Then the longest wait comes first. */
  #compare(key: number, a: Waiter, b: Waiter): number {
    const { flows } = this.keys;
    if (key === TOTAL)
      return (
        (a.flow && b.flow && compareFlows(flows, a.flow, b.flow)) || a.member.turn - b.member.turn
      );
    return (
      flows.get(b.flow, FLOW.PRIORITY) - flows.get(a.flow, FLOW.PRIORITY) ||
      flows.get(a.flow, FLOW.TURN) - flows.get(b.flow, FLOW.TURN)
    );
  }

  #resume(key: number, waiters: readonly Waiter[]): void {
    for (const { member, flow } of waiters) {
      if (key === TOTAL) this.#stopWaiting(member);
      else member.resume(flow);
    }
    for (const member of new Set(waiters.map((it) => it.member))) this.#wake(member);
  }

  /** Naming a partition spares the pops that wait for other single partitions. */
  #wake(member: Member): void {
    const state = this.#state;
    const { group, order, hasPinnedPop } = member;
    const ordinal = hasPinnedPop || order.size === 0 ? -1 : member.nextOf(order.first);
    member.hasPinnedPop &&= member.isWaiting || member.waitingFlows > 0;
    if (ordinal < 0) return wakeGroup(state, group);
    group.notifyWatches();
    const partition = state.partitions.number.get(group.queue.partitions.row(ordinal));
    if (state.isSignalling) state.signals.armed(group.number, partition);
  }

  #reorder(key: number, freed = 0): void {
    const { rows, flows } = this.keys;
    rows.set(key, KEY.LEVEL, this.keys.levelOf(key, freed));
    for (let it = rows.get(key, KEY.FIRST_FLOW); it !== 0; it = flows.get(it, FLOW.NEXT_OF_KEY))
      this.members[flows.get(it, FLOW.MEMBER)]!.reorder(it);
  }
}
