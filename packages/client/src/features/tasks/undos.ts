// The undos that the code of a task has declared, and those that its history says are owed. One runs at a time.

import type { StepFailure } from './entries.ts';
import type { History } from './history.ts';
import type { StepRecord } from './record.ts';
import { mismatch, Step } from './step.ts';
import type { Block } from './step.ts';

/** The undos of one run. */
export class Undos {
  /** The undo that is running, or whose entry waits to be stored. */
  current: Step | undefined;
  readonly #history: History;
  /** The steps that have an undo, by name. */
  #declared: Map<string, Step> | undefined;
  /** Those of their names for which the history may lack the undo. */
  readonly #unowed = new Set<string>();
  /** The steps that have failed for good, and whose errors wait for their undos. */
  #failed: StepRecord[] = [];

  constructor(history: History) {
    this.#history = history;
  }

  add(step: Step): void {
    (this.#declared ??= new Map()).set(step.name, step);
    this.#unowed.add(step.name);
  }

  onFailed(record: StepRecord): void {
    this.#failed.push(record);
  }

  /** Returns the undo that the entry ends, if it is this run's. */
  onStored({ name }: StepRecord): Step | undefined {
    const step = this.current;
    if (step?.name !== name || step.draft === undefined) return undefined;
    this.current = undefined;
    return step;
  }

  has(name: string): boolean {
    return this.#declared?.has(name) === true;
  }

  isReached(record: StepRecord): boolean {
    return record.isDropped || this.has(record.name);
  }

  /** The newest step whose undo is owed, and which the code has not declared. */
  get unreached(): StepRecord | undefined {
    return this.#history.owed.findLast((it) => !this.isReached(it));
  }

  /** The first step whose error waits for its undo. */
  get failed(): StepRecord | undefined {
    while (this.#failed.length > 0 && this.#failed[0]!.state !== 'undoing') this.#failed.shift();
    return this.#failed[0];
  }

  /** Whether the undo of {@link failed} can start. */
  get isDue(): boolean {
    const { failed } = this;
    return failed !== undefined && this.current === undefined && failed.undo?.state !== 'waiting';
  }

  /** The stored steps that may have had an effect, and to which a deploy has added an undo. */
  get added(): StepRecord[] {
    const added: StepRecord[] = [];
    for (const name of this.#unowed) {
      const it = this.#history.steps.get(name);
      if (it?.undoState !== undefined || it?.entry.unstarted) this.#unowed.delete(name);
      else if (it?.kind === 'run' || it?.state === 'completed') added.push(it);
      else if (it?.state === 'failed') this.#unowed.delete(name);
    }
    return added;
  }

  /** Why the undo of a step cannot run. */
  blockOf(record: StepRecord): Block | undefined {
    const { name, undo } = record;
    if (!this.isReached(record))
      return mismatch(
        name,
        `the undo of the step "${name}" is due, and the code no longer reaches it: roll back`,
      );
    if (undo?.state !== 'failed') return undefined;
    const { message, stack } = undo.error!;
    const text = `the undo of the step "${name}" has failed: ${message}`;
    const error: StepFailure = { name: 'StepError', code: 'undo_failed', message: text, stack };
    return { name, steps: [name], error };
  }

  /** Begins an attempt at the undo of a step. */
  start(record: StepRecord): void {
    const { asked } = this.#declared!.get(record.name)!;
    this.current = new Step(record.name, 'undo', asked, false);
    this.current.record = record.undo;
    asked.undo!(this.current, record);
  }
}
