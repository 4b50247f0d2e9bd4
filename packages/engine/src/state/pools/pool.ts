// One pool at work (ADR 0106): it counts slots, decides what a flow may claim, and wakes the groups that wait.
//
// A flow that its key refuses leaves its member's order, and a member that the pool's total refuses waits as a whole.
// When there is room again, one slot and one token are kept for the best of those that wait. Otherwise an ack that
// comes with a pop would always take its own slot again, and starve the other queues. If that room stays unused,
// it is open to all, because a chain of reservations could keep workers that poll from ever meeting their own.

import type { EmptyReason } from '@queen-ts/protocol';
import { SortedRows } from '../../tables/sorted-rows.ts';
import type { PoolTimers } from '../flow-controls.ts';
import { startWalk, wakeGroup } from '../readiness.ts';
import type { State } from '../state.ts';
import { compareFlows } from './flow-order.ts';
import { TOTAL } from './keys.ts';
import type { PoolKeys } from './keys.ts';
import type { MemberHost, PoolMember } from './member.ts';
import { afterMiss } from './pop-rhythm.ts';
import { FLOW, KEY, OUTSIDE } from './rows.ts';

/** The most keys whose timers one call ends. */
const TIMERS_AT_ONCE = 4096;

export type Member = PoolMember<Pool>;

/** How many messages a claim may take, or why it may take none. */
export type Room = number | EmptyReason;

export class Pool implements MemberHost, PoolTimers {
  readonly keys: PoolKeys;
  /** By position in the definition. A group that does not exist has no member. */
  readonly members: (Member | undefined)[] = [];
  isDissolved = false;
  waitingFlows = 0;
  /** (time, key), with {@link TOTAL} for the pool's own. */
  readonly #timers = new SortedRows(2);
  readonly #state: State;
  readonly #number: number;
  /** The member for which room of the total is kept, and when that or the lack of tokens ends. */
  #reservedFor: Member | undefined;
  #totalDueUs = 0;
  #isTotalOpen = false;
  #waitingMembers = 0;
  #turns = 0;

  constructor(state: State, keys: PoolKeys) {
    this.#state = state;
    this.keys = keys;
    this.#number = state.flow.addPool(this);
  }

  /** Gives the groups their ready rings back. The next pop builds the pool anew. */
  dissolve(): void {
    this.isDissolved = true;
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
    this.#offerKey(key, this.#state.nowUs);
    this.#offerTotal(this.#state.nowUs);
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
    const room = this.#room(TOTAL, slotsPerMessage, this.#keptOfTotal(member, flow));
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
        : this.#room(key, slotsPerMessage, this.#keptOfKey(member, flow));
    if (typeof room === 'number') return room;
    member.refusal = room;
    this.#waitForKey(member, flow);
    this.#endReservation(member, key);
    this.#offerKey(key, nowUs);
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
    keys.rows.set(key, KEY.IS_OPEN, 0);
    this.#isTotalOpen = false;
    this.#reorder(key);
    keys.flows.set(flow, FLOW.TURN, 0);
    keys.flows.set(flow, FLOW.MISSES, 0);
    member.turn = member.misses = 0;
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
    this.#endReservation(member, key);
    this.#offerKey(key, nowUs);
    if (member.readyCount > 0 && isFull(TOTAL)) {
      member.refusal = lacksSlots(TOTAL) ? 'inflight_limit' : 'rate_limit';
      this.#waitForTotal(member);
    } else this.finishPop(member);
  }

  /** Call it when a member has had its chance at the room that was kept for it. */
  finishPop(member: Member): void {
    if (this.#reservedFor === member) this.#schedule(TOTAL, 0);
    this.#offerTotal(this.#state.nowUs);
  }

  /** Call it when the override, the pause or the tokens of a key have changed. */
  reviewKey(key: number): void {
    this.#reorder(key);
    this.#schedule(key, 0);
    this.#offerKey(key, this.#state.nowUs);
    this.reviewTotal();
    this.keys.removeIfIdle(key);
  }

  reviewTotal(): void {
    this.#wakeCommitting();
    this.#schedule(TOTAL, 0);
    this.#offerTotal(this.#state.nowUs);
  }

  endTimers(nowUs: number): void {
    for (let left = TIMERS_AT_ONCE; left > 0; left -= 1) {
      const [dueUs = Infinity, key = 0] = this.#timers.first([]) ?? [];
      if (dueUs > nowUs) break;
      this.#openIfReserved(key);
      this.#schedule(key, 0);
      if (key === TOTAL) this.#offerTotal(nowUs);
      else {
        this.#offerKey(key, nowUs);
        this.keys.removeIfIdle(key);
      }
    }
    this.#wakeCommitting();
    const next = this.#timers.first([]);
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
  #openIfReserved(key: number): void {
    const { keys } = this;
    if (key === TOTAL) {
      if (this.#reservedFor === undefined) return;
      this.#reservedFor.turn = 0;
      this.#reservedFor.misses = afterMiss(this.#reservedFor.misses);
      this.#isTotalOpen = true;
      return;
    }
    const position = keys.rows.get(key, KEY.RESERVED_FOR) - 1;
    if (position < 0) return;
    keys.rows.set(key, KEY.IS_OPEN, 1);
    const own = keys.flowsOf(key).filter((it) => keys.flows.get(it, FLOW.MEMBER) === position);
    for (const flow of own) {
      keys.flows.set(flow, FLOW.TURN, 0);
      keys.flows.set(flow, FLOW.MISSES, afterMiss(keys.flows.get(flow, FLOW.MISSES)));
    }
    const member = this.members[position]!;
    if (!member.isActive) member.misses = afterMiss(member.misses);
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

  /** A higher priority overrules a reservation, and a lower one gets nothing during it. */
  #keptOfKey(member: Member, flow: number): number {
    const { rows, flows } = this.keys;
    const key = flows.get(flow, FLOW.KEY);
    const reservedFor = rows.get(key, KEY.RESERVED_FOR);
    if (reservedFor === 0 || reservedFor === member.position + 1) return 0;
    const lead = flows.get(flow, FLOW.PRIORITY) - rows.get(key, KEY.RESERVED_PRIORITY);
    return lead > 0 ? 0 : lead === 0 ? 1 : Infinity;
  }

  /** The same by the slots that the two keys hold, and within one key by priority. */
  #keptOfTotal(member: Member, flow: number): number {
    const { flows } = this.keys;
    if (this.#reservedFor === undefined || this.#reservedFor === member) return 0;
    const other = this.#reservedFor.order.first;
    if (other === 0) return 1;
    const isSameKey = flows.get(flow, FLOW.KEY) === flows.get(other, FLOW.KEY);
    const lead = isSameKey
      ? flows.get(flow, FLOW.PRIORITY) - flows.get(other, FLOW.PRIORITY)
      : flows.get(other, FLOW.LEVEL) - flows.get(flow, FLOW.LEVEL);
    return lead > 0 && isSameKey ? 0 : lead >= 0 ? 1 : Infinity;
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

  #endReservation(member: Member, key: number): void {
    if (this.keys.rows.get(key, KEY.RESERVED_FOR) === member.position + 1) this.#schedule(key, 0);
  }

  #hasSlotFor(key: number, member: Member): boolean {
    return !member.takesSlots || this.keys.freeSlots(key) > 0;
  }

  /** Whether a key or the total has a token and no pause. If only time is missing, it sets the timer. */
  #isReady(key: number, nowUs: number): boolean {
    const { keys } = this;
    const pauseEndUs = key === TOTAL ? 0 : keys.pauseEndUs(key);
    if (pauseEndUs === Infinity) return false;
    const readyUs = Math.max(pauseEndUs, keys.bucketOf(key, nowUs)?.readyUs ?? 0);
    this.#schedule(key, readyUs > nowUs ? readyUs : 0);
    if (readyUs <= nowUs) return true;
    for (const member of this.#membersWaitingFor(key))
      member.refusal = pauseEndUs > nowUs ? 'delayed' : 'rate_limit';
    return false;
  }

  /** These two leave out those that lack a slot. */
  #membersWaitingFor(key: number): Member[] {
    if (key === TOTAL)
      return this.members.filter(
        (it): it is Member => it?.isWaiting === true && this.#hasSlotFor(TOTAL, it),
      );
    return this.#waitingFlows(key).map((it) => this.members[this.keys.flows.get(it, FLOW.MEMBER)]!);
  }

  #waitingFlows(key: number): number[] {
    const { keys } = this;
    return keys
      .flowsOf(key)
      .filter(
        (it) =>
          keys.flows.get(it, FLOW.PLACE) === OUTSIDE.WAITING &&
          this.#hasSlotFor(key, this.members[keys.flows.get(it, FLOW.MEMBER)]!),
      );
  }

  /** Gives the room of a key to the group of its best waiting flow: the highest priority, then the longest wait. */
  #offerKey(key: number, nowUs: number): void {
    const { rows, flows } = this.keys;
    if (this.waitingFlows === 0 || rows.get(key, KEY.RESERVED_FOR) !== 0) return;
    const waiting = this.#waitingFlows(key);
    if (waiting.length === 0 || !this.#isReady(key, nowUs)) return;
    if (rows.get(key, KEY.IS_OPEN) === 1) return this.#resume(waiting);
    const best = waiting.reduce((a, b) =>
      (flows.get(b, FLOW.PRIORITY) - flows.get(a, FLOW.PRIORITY) ||
        flows.get(a, FLOW.TURN) - flows.get(b, FLOW.TURN)) > 0
        ? b
        : a,
    );
    const member = this.members[flows.get(best, FLOW.MEMBER)]!;
    if (this.members.length > 1) {
      const misses = member.isActive ? flows.get(best, FLOW.MISSES) : member.misses;
      this.#schedule(key, nowUs + member.rhythm.reservedUs(misses));
      rows.set(key, KEY.RESERVED_FOR, member.position + 1);
      rows.set(key, KEY.RESERVED_PRIORITY, flows.get(best, FLOW.PRIORITY));
    }
    this.#resume(waiting.filter((it) => flows.get(it, FLOW.MEMBER) === member.position));
  }

  #resume(waiting: readonly number[]): void {
    const members = waiting.map((it) => this.members[this.keys.flows.get(it, FLOW.MEMBER)]!);
    for (const [i, flow] of waiting.entries()) members[i]!.resume(flow);
    for (const member of new Set(members)) this.#wake(member);
  }

  /** Gives the room of the total to the waiting member whose next flow comes first. */
  #offerTotal(nowUs: number): void {
    if (this.#waitingMembers === 0 || this.#reservedFor !== undefined) return;
    const waiting = this.#membersWaitingFor(TOTAL);
    if (waiting.length === 0 || !this.#isReady(TOTAL, nowUs)) return;
    if (this.#isTotalOpen) {
      for (const member of waiting) this.#stopWaiting(member);
      for (const member of waiting) this.#wake(member);
      return;
    }
    const best = waiting.reduce((a, b) => {
      const [left, right] = [a.order.first, b.order.first];
      return ((left && right && compareFlows(this.keys.flows, left, right)) || a.turn - b.turn) > 0
        ? b
        : a;
    });
    this.#stopWaiting(best);
    if (this.members.length > 1) {
      this.#schedule(TOTAL, nowUs + best.rhythm.reservedUs(best.misses));
      this.#reservedFor = best;
    }
    this.#wake(best);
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

  /** Sets the one timer of a key or of the total, and ends its reservation. 0 stands for none. */
  #schedule(key: number, dueUs: number): void {
    const { rows } = this.keys;
    const oldUs = key === TOTAL ? this.#totalDueUs : rows.get(key, KEY.DUE_US);
    if (key === TOTAL) [this.#totalDueUs, this.#reservedFor] = [dueUs, undefined];
    else {
      rows.set(key, KEY.DUE_US, dueUs);
      rows.set(key, KEY.RESERVED_FOR, 0);
    }
    if (oldUs === dueUs) return;
    if (oldUs !== 0) this.#timers.delete([oldUs, key]);
    if (dueUs === 0) return;
    this.#timers.add([dueUs, key]);
    if (this.#timers.first([])![0] === dueUs)
      this.#state.flow.poolWaits.schedule(this.#number, dueUs);
  }

  #reorder(key: number, freed = 0): void {
    const { rows, flows } = this.keys;
    rows.set(key, KEY.LEVEL, this.keys.levelOf(key, freed));
    for (let it = rows.get(key, KEY.FIRST_FLOW); it !== 0; it = flows.get(it, FLOW.NEXT_OF_KEY))
      this.members[flows.get(it, FLOW.MEMBER)]!.reorder(it);
  }
}
