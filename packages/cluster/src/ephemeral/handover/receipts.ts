// A receiver's decisions on transfers, so that a repeated transfer gets the first answer. A sender has at most one
// undecided transfer for each receiver, so the receiver remembers only the newest of each sending process.

import type { NodeId } from '@queen-ts/raft';
import type { Receipt, TransferId } from '../calls.ts';

/** The most sending processes remembered. Beyond it, the one whose last transfer is oldest is forgotten. */
export const SENDERS_MAX = 256;

interface Decision {
  readonly from: NodeId;
  readonly id: TransferId;
  /** Undefined if the transfer was refused. */
  readonly lostCount: number | undefined;
}

/** Decides on each transfer once. */
export class Receipts {
  /** By the sender's epoch, oldest first. */
  readonly #newest = new Map<string, Decision>();

  /**
   * Calls `store` unless the transfer is a repeat. A refusal is final too, because the sender then sends the messages elsewhere.
   * @returns the first result of `store`: how many messages did not fit, or undefined for a refusal.
   */
  once(from: NodeId, id: TransferId, store: () => number | undefined): number | undefined {
    const known = this.#newest.get(id.epoch);
    if (known?.id.sequence === id.sequence) return known.lostCount;
    // This is a late attempt of a transfer that the sender has finished.
    if (known !== undefined && known.id.sequence > id.sequence) return undefined;
    const lostCount = store();
    this.#newest.delete(id.epoch);
    this.#newest.set(id.epoch, { from, id, lostCount });
    if (this.#newest.size > SENDERS_MAX) this.#newest.delete(this.#newest.keys().next().value!);
    return lostCount;
  }

  /** The stored transfers whose response a member may still lack. */
  of(member: NodeId): Receipt[] {
    return [...this.#newest.values()].flatMap(({ from, id, lostCount }) =>
      from === member && lostCount !== undefined ? [{ id, lostCount }] : [],
    );
  }
}
