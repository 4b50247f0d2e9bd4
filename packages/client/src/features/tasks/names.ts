// Gives each step of a run its name in the history, and refuses the repeats that a replay could mix up.

import type { History } from './history.ts';
import type { StepRecord } from './record.ts';
import { mismatch } from './step.ts';
import type { Block, Step } from './step.ts';

const CURE = "put the item's key into the name, as in `charge ${order.id}`";

/** The uses of one name in the code. */
interface Uses {
  latest: Step;
  count: number;
  /** The counts up to this one are taken. */
  takenTo: number;
  hasUndo: boolean;
  /** Whether another step has been open at the same time as one of them. */
  hasOverlapped: boolean;
  /** Whether the only call of this name has got a stored result although its input has changed. */
  hasChanged: boolean;
}

/** The names of one run. */
export class Names {
  readonly #history: History;
  readonly #taken = new Set<string>();
  readonly #uses = new Map<string, Uses>();
  /** For each input, how many of its stored calls are taken. */
  #callCounts: Map<string, number> | undefined;
  /** The latest step that was asked for while no other was open. */
  #alone: Step | undefined;

  constructor(history: History) {
    this.#history = history;
  }

  get count(): number {
    return this.#taken.size;
  }

  /** Whether the code has asked for the step of this name in the history. */
  has(name: string): boolean {
    return this.#taken.has(name);
  }

  /** Counts a use, and sets the step's `refusal` if its name may not repeat. `open` has the other steps. */
  use(step: Step, open: ReadonlyMap<string, Step>): Block | undefined {
    const { given, kind } = step;
    let uses = this.#uses.get(given);
    if (uses === undefined) {
      const flags = { hasUndo: false, hasOverlapped: false, hasChanged: false };
      this.#uses.set(given, (uses = { latest: step, count: 0, takenTo: 0, ...flags }));
    }
    const earlier = uses.latest;
    if (open.size > 0) {
      uses.hasOverlapped = true;
      if (this.#alone !== undefined) this.#uses.get(this.#alone.given)!.hasOverlapped = true;
    }
    this.#alone = open.size === 0 ? step : undefined;
    uses.latest = step;
    uses.count += 1;
    uses.hasUndo ||= step.asked.undo !== undefined;
    if (uses.count === 1) return undefined;
    if (uses.hasChanged) return this.ambiguity(earlier);
    const isMixable = kind === 'run' && uses.hasOverlapped && !this.#history.hasOldRepeat(given);
    if (!isMixable && !uses.hasUndo) return undefined;
    step.refusal = isMixable
      ? `its name repeats while other steps are open, so a replay could mix up their results: ${CURE}`
      : `its name repeats, and a step of that name has an undo: ${CURE}`;
    // Each of them may be about to get the other's result.
    const stored = this.#history.steps.get(this.#nextName(uses));
    if (isMixable && open.get(earlier.name) === earlier) earlier.mixup = step.refusal;
    const isRefused = stored?.error?.code === 'step_refused';
    const isAtRisk = stored !== undefined || (open.get(earlier.name) === earlier && earlier.record);
    if (isRefused || !isAtRisk) return undefined;
    const steps = [earlier.name, ...(stored ? [stored.name] : [])];
    return mismatch(given, `the step "${given}" is stored, and now ${step.refusal}`, steps);
  }

  /**
   * Sets the step's name. A call takes that of the stored call with its input. False if another call may yet claim
   * the next stored name.
   * @param hasSettled whether the code has asked for all steps that it can now.
   */
  assign(step: Step, hasSettled: boolean): boolean {
    const { steps } = this.#history;
    const { input } = step.asked;
    const uses = this.#uses.get(step.given)!;
    const own = input === undefined ? undefined : this.#freeCall(input);
    const name = own?.name ?? this.#nextName(uses);
    const storedInput = steps.get(name)?.entry.input;
    if (own === undefined && step.kind === 'call' && storedInput !== undefined) {
      const isOnly = uses.count === 1 && name === step.given && !steps.has(`${name}#2`);
      if (!isOnly || !hasSettled) return false;
      uses.hasChanged = true;
    }
    step.name = name;
    this.#taken.add(name);
    return true;
  }

  /** The block for a call that {@link assign} cannot name. */
  ambiguity({ given }: Step): Block {
    const isOfName = (name: string): boolean => name === given || name.startsWith(`${given}#`);
    const { hasChanged } = this.#uses.get(given)!;
    const steps = [...this.#history.steps.keys()].filter(
      (it) => isOfName(it) && (hasChanged || !this.has(it)),
    );
    const message = `several calls are named "${given}", and their inputs no longer match the stored ones: roll back, and ${CURE}`;
    return mismatch(given, message, steps);
  }

  #freeCall(input: string): StepRecord | undefined {
    const calls = this.#history.callsByInput.get(input);
    let at = this.#callCounts?.get(input) ?? 0;
    while (at < calls.length && (calls[at]!.isDropped || this.has(calls[at]!.name))) at += 1;
    if (at > 0) (this.#callCounts ??= new Map()).set(input, at);
    return calls[at];
  }

  #nextName(uses: Uses): string {
    const { given } = uses.latest;
    for (; ; uses.takenTo += 1) {
      const name = uses.takenTo === 0 ? given : `${given}#${uses.takenTo + 1}`;
      if (!this.#taken.has(name)) return name;
    }
  }
}
