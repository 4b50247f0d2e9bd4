// Limits the bytes of this node's requests that are in flight to the leader. Each priority has its own
// budget, so that a backlog of pushes leaves room for acks.

import { Shares } from '@queen-ts/base';
import type { Caller } from '@queen-ts/base';
import type { Priority } from '@queen-ts/protocol';
import { queueFull } from '../broker/refusals.ts';

/** The budget of each priority, in bytes. A single larger request is still admitted. */
export type ForwardLimits = Readonly<Record<Priority, number>>;

const MEBIBYTE = 1024 * 1024;

/** The default budgets. */
export const FORWARD_LIMITS_DEFAULT: ForwardLimits = {
  settle: 16 * MEBIBYTE,
  pop: 32 * MEBIBYTE,
  store: 48 * MEBIBYTE,
};

/** Accounts for forwarded requests in flight. */
export class ForwardBudget {
  readonly #byPriority: Readonly<Record<Priority, Shares>>;

  constructor({ settle, pop, store }: ForwardLimits) {
    this.#byPriority = {
      settle: new Shares(settle),
      pop: new Shares(pop),
      store: new Shares(store),
    };
  }

  /** The bytes in flight in all priorities. */
  get usedBytes(): number {
    return this.#byPriority.settle.used + this.#byPriority.pop.used + this.#byPriority.store.used;
  }

  /** Runs `send` with `size` bytes of the caller's share of the priority. Throws `overloaded` when there is no room. */
  async within<T>(
    priority: Priority,
    size: number,
    send: () => Promise<T>,
    caller?: Caller,
  ): Promise<T> {
    const shares = this.#byPriority[priority];
    if (!shares.fits(caller, size)) throw queueFull();
    shares.take(caller, size);
    try {
      return await send();
    } finally {
      shares.giveBack(caller, size);
    }
  }
}
