// A step that the code of a task has asked for.

import type { Draft, StepFailure, StepKind } from './entries.ts';
import type { Cancellation, StepRecord } from './record.ts';

/** What a step is asked for with, beside its kind and name. */
export interface Asked {
  /** Begins an attempt, which leads to a draft. */
  readonly start: (step: Step) => void;
  /** Begins an attempt at the undo of `record`. */
  readonly undo?: ((undo: Step, record: StepRecord) => void) | undefined;
  readonly isCancellable?: boolean | undefined;
  /** Those of a wait. */
  readonly events?: readonly string[];
  /** The hash of a call's name, task and input. */
  readonly input?: string | undefined;
}

/** Why a job cannot go on. A forced retry drops the stored `steps`. */
export interface Block {
  readonly name: string | undefined;
  readonly steps: readonly string[];
  readonly error: StepFailure;
}

/** The code does not fit the history. */
export function mismatch(name: string | undefined, message: string, steps?: string[]): Block {
  const error = { name: 'StepError', code: 'history_mismatch', message };
  return { name, steps: steps ?? (name === undefined ? [] : [name]), error };
}

/** The promise of a step. It tells when the code comes to an outcome that it has been given. */
export class StepPromise extends Promise<unknown> {
  onRead: (() => void) | undefined;

  static {
    // `await`, `then` and `Promise.all` all read this, and then take it as a plain promise.
    void Object.defineProperty(this.prototype, 'constructor', {
      get(this: StepPromise) {
        this.onRead?.();
        return Promise;
      },
    });
  }
}

/** A step in one run of the code, or an attempt at its undo. */
export class Step {
  /** The name in the code, and the name in the history, which has the count of a repeat. */
  readonly given: string;
  name: string;
  readonly kind: StepKind | 'undo';
  readonly asked: Asked;
  readonly isCancellable: boolean;
  readonly promise: StepPromise;
  resolve!: (result: unknown) => void;
  reject!: (error: unknown) => void;
  record: StepRecord | undefined;
  /** How many outcomes the code had got when it asked for this step. */
  askedAfter = 0;
  /** It fails the step, unless an attempt that is running succeeds. */
  cancellation: Cancellation | undefined;
  /** It fails the step in place of its first attempt. */
  refusal: string | undefined;
  /** It fails the step even if that succeeds, since the result may be that of another use of its name. */
  mixup: string | undefined;
  /** The entry that waits to be stored, and its JSON. */
  draft: Draft | undefined;
  text = '';

  constructor(name: string, kind: Step['kind'], asked: Asked, isCancellable: boolean) {
    this.given = this.name = name;
    this.kind = kind;
    this.asked = asked;
    this.isCancellable = isCancellable;
    this.promise = new StepPromise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  /** Makes the code get what `map` returns for the result, which may be a promise. */
  derive(map: (result: unknown) => unknown): Promise<unknown> {
    const { resolve, promise } = this;
    this.resolve = (result) => {
      // The code may await a rejection later, or never.
      promise.catch(() => {});
      resolve(map(result));
    };
    return promise;
  }

  /** Whether the history must say that it has begun, before it may. */
  get needsStart(): boolean {
    const { record } = this;
    if (this.kind !== 'run') return false;
    return this.asked.undo === undefined
      ? !this.isCancellable && record?.isSpared !== true
      : record?.undoState !== 'owed';
  }
}
