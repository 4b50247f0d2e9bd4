// Gives each attempt of a pop its own lease id. A leader may still run an attempt that the caller
// saw fail, and then releases that claim by lease id. With a shared id, this would also release the
// claim of a later attempt.

import type { Id128, PopCommand, Subscription } from '@queen-ts/protocol';

/** The attempts of one forwarded pop, each with its own lease id. */
export class PopAttempts {
  readonly #mint: () => Id128;
  readonly #lateSubscription: (() => Subscription) | undefined;
  /** Leases of attempts that may have claimed something. */
  readonly #doubted: Id128[] = [];
  #command: PopCommand;
  #isBegun = false;

  /**
   * @param mint returns a new lease id.
   * @param lateSubscription replaces the subscription in a late attempt.
   */
  constructor(command: PopCommand, mint: () => Id128, lateSubscription?: () => Subscription) {
    this.#command = command;
    this.#mint = mint;
    this.#lateSubscription = lateSubscription;
  }

  /** Starts an attempt and returns its command. From now on it may have claimed messages. */
  begin(isLate: boolean): PopCommand {
    this.#isBegun = true;
    const subscription = isLate ? this.#lateSubscription?.() : undefined;
    return subscription === undefined ? this.#command : { ...this.#command, subscription };
  }

  /**
   * Marks the current attempt as in doubt. Returns the leases of all such attempts, which must be
   * released before the next one. That includes attempts at earlier leaders, which may lead again.
   */
  doubt(): readonly Id128[] {
    if (this.#command.autoAck || !this.#isBegun) return this.#doubted;
    this.#isBegun = false;
    this.#doubted.push(this.#command.leaseId);
    this.#command = { ...this.#command, leaseId: this.#mint() };
    return this.#doubted;
  }
}
