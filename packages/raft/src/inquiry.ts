// A started node cannot tell whether its disk is an older copy, so it asks the other voters for their positions, and
// waits a while for their answers before it votes (ADR 0114).

import type { NodeId } from './node-id.ts';
import { isOlder } from './position.ts';
import type { Position } from './position.ts';

/** A node leaves the election to a voter with a newer log for this many times as long as it waits for answers. */
const DEFERENCE_FACTOR = 3;

/** What a node has learned from the other voters since its start. */
export class Inquiry {
  /** The voters that have not answered yet. */
  readonly unanswered: Set<NodeId>;
  readonly #waitTicks: number;
  /** Each answer's last entry, and the tick until which older logs get no vote. */
  readonly #answers: { readonly last: Position; readonly untilTick: number }[] = [];
  #tick = 0;
  #hasCaughtUp = false;

  constructor(voters: readonly NodeId[], waitTicks: number) {
    this.unanswered = new Set(voters);
    this.#waitTicks = waitTicks;
  }

  /** Whether the node has only just started. */
  get isRecent(): boolean {
    return this.#tick < this.#waitTicks;
  }

  tick(): void {
    this.#tick += 1;
  }

  /** Records a voter's first answer. */
  answered(from: NodeId, last: Position): void {
    if (!this.unanswered.delete(from)) return;
    this.#answers.push({ last, untilTick: this.#tick + DEFERENCE_FACTOR * this.#waitTicks });
  }

  /** Records that the node has everything that a leader has committed. Its own log then decides its vote. */
  caughtUp(): void {
    this.#hasCaughtUp = true;
  }

  /** Whether the node may vote for a log that ends at `last`. */
  allows(last: Position): boolean {
    if (this.#hasCaughtUp) return true;
    if (this.isRecent && this.unanswered.size > 0) return false;
    return !this.#answers.some((it) => this.#tick < it.untilTick && isOlder(last, it.last));
  }
}
