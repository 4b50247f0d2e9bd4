// Pops of a pool's flows whose next partitions are in segments (ADR 0106). A pop is one round of prefetching, however
// many flows it visits, so what it requests fits the cache and is still there when it is planned again.

import type { Member } from '../../state/pools/pool.ts';
import { FLOW, OUTSIDE } from '../../state/pools/rows.ts';
import type { State } from '../../state/state.ts';
import type { Claiming } from '../pop/claiming.ts';
import { prefetchNext } from '../pop/cold.ts';

/** The flows that wait for the disk share so many more requests for their next partitions. */
const LOOK_AHEAD = 64;

/** The most flows that one pop passes because they wait for the disk. */
const LOADING_MAX = 32;

/** The flows that one pop passes. */
export class LoadingFlows {
  readonly #state: State;
  readonly #claiming: Claiming;
  readonly #member: Member;
  readonly #flows: number[] = [];
  #isRoundStarted = false;

  constructor(state: State, claiming: Claiming, member: Member) {
    this.#state = state;
    this.#claiming = claiming;
    this.#member = member;
  }

  get isFull(): boolean {
    return this.#flows.length === LOADING_MAX;
  }

  /** Takes a flow out of the order if its next partition, which is cold, must be read first. Returns whether it did. */
  defer(flow: number, ordinal: number): boolean {
    const { loads } = this.#member;
    const prefetch = (): boolean => this.#prefetch(flow, ordinal);
    // Only the first flow counts its waits, so it gets its turn even if the cache is too small.
    const mustWait = this.#isRoundStarted
      ? !prefetch()
      : loads.mustWait(this.#state.payload.stored!, prefetch);
    this.#isRoundStarted = true;
    if (mustWait) this.#pass(flow);
    return mustWait;
  }

  /** Takes a flow out of the order if a higher priority of its key waits for the disk. Returns whether it did. */
  deferBehindHigher(flow: number): boolean {
    if (this.#flows.length === 0) return false;
    const { flows } = this.#member.pool.keys;
    const isBehind = this.#flows.some(
      (it) =>
        flows.get(it, FLOW.KEY) === flows.get(flow, FLOW.KEY) &&
        flows.get(it, FLOW.PRIORITY) > flows.get(flow, FLOW.PRIORITY),
    );
    if (isBehind) this.#pass(flow);
    return isBehind;
  }

  /** Puts the flows back into the order. Returns whether there were any. */
  resume(): boolean {
    for (const flow of this.#flows) this.#member.resume(flow);
    return this.#flows.length > 0;
  }

  #pass(flow: number): void {
    this.#member.order.remove(flow, OUTSIDE.LOADING);
    this.#flows.push(flow);
  }

  #prefetch(flow: number, ordinal: number): boolean {
    const member = this.#member;
    const { group, order, pool } = member;
    const request = (it: number): boolean =>
      prefetchNext(this.#state, this.#claiming, group, group.queue.partitions.row(it));
    if (request(ordinal)) return true;
    const share = Math.floor(LOOK_AHEAD / (order.size + this.#flows.length));
    const count = Math.min(share, pool.keys.flows.get(flow, FLOW.SIZE) - 1);
    for (let i = 0, next = ordinal; i < count; i += 1)
      request((next = member.nextOf(flow, next + 1)));
    return false;
  }
}
