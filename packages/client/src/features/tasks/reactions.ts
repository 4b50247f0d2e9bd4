// Follows which outcomes the code of a task has reacted to, so that a `catch` can compensate after a cancellation.

import type { Cancellation } from './record.ts';
import type { Step } from './step.ts';

/** The reactions of one run. */
export class Reactions {
  /** The steps whose outcome the code has got since it last asked for one. */
  latest: Step[] = [];
  /** The cancellation that the code has reacted to. Further steps compensate, and are not rejected. */
  answered: Cancellation | undefined;
  /** A step that had failed before, and whose promise the code has come to since then. */
  #revisited: Step | undefined;
  #isCompensating = false;

  /** Whether a cancellation has kept the code from its usual end. */
  get isInterrupted(): boolean {
    const step = this.#revisited ?? this.latest.at(-1);
    return (step?.record!.cancellation ?? this.answered) !== undefined;
  }

  /** Returns whether the code is reacting to the failure of a step that was no compensation. */
  onAsk(): boolean {
    if (this.#revisited !== undefined) this.latest.push(this.#revisited);
    this.#revisited = undefined;
    if (this.latest.length > 0) {
      // A rejection may have gone to the loser of a race, so it counts only if this step directly follows it.
      this.answered = this.latest.at(-1)!.record!.cancellation ?? this.answered;
      this.#isCompensating = this.latest.some(callsForCompensation);
      this.latest = [];
    }
    return this.#isCompensating;
  }

  onDeliver(step: Step): void {
    this.#revisited = undefined;
    this.latest.push(step);
  }

  onRead(failed: Step): void {
    this.#revisited = failed;
  }
}

/** A loop that tries a step again after each failure must not outlast a cancellation. */
function callsForCompensation({ record, isCancellable }: Step): boolean {
  return isCancellable && record!.error !== undefined && record!.cancellation === undefined;
}
