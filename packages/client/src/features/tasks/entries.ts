// The entries of a job's history (docs/reference/steps.md).

export type StepKind = 'run' | 'call' | 'sleep' | 'wait';

/** Why a step has failed. */
export interface StepFailure {
  readonly name: string;
  readonly message: string;
  readonly code?: string | number | undefined;
  /** The HTTP status of the original error. */
  readonly status?: number | undefined;
  readonly stack?: string | undefined;
  readonly cause?: StepFailure | undefined;
}

/** One value that the input's schema has set. A path alone removes a member. */
export type InputChange =
  | readonly [path: readonly string[]]
  | readonly [path: readonly string[], value: unknown, type?: 'Date' | 'bigint'];

type WorkerKind =
  | StepKind
  | 'start'
  | 'undo'
  | 'failure'
  | 'abort'
  | 'cancelCalls'
  | 'blocked'
  | 'interrupt'
  | 'input';

/** An entry as a worker sends it. */
export interface Draft {
  readonly kind: WorkerKind | 'event' | 'child' | 'timer' | 'cancel' | 'retry';
  readonly name?: string | undefined;
  readonly result?: unknown;
  /** A text only from a child. */
  readonly error?: StepFailure | string | undefined;
  readonly delayMs?: number | undefined;
  readonly durationMs?: number;
  readonly event?: string;
  readonly events?: readonly string[];
  /** A step of any kind that fails in the worker is stored as a `run`, with its kind here. */
  readonly of?: StepKind;
  /** The error is the job's cancellation. */
  readonly cancelled?: true;
  /** The step outlasts a cancellation. */
  readonly cancellable?: false;
  /** The error has asked for a later attempt, so it uses up no retry. */
  readonly postponed?: true;
  /** The step has an undo. */
  readonly undo?: true;
  /** The step has an undo, but has failed before it could have an effect. */
  readonly unstarted?: true;
  /** The undo has not run, because an operator has dropped its step. */
  readonly skipped?: true;
  /** The name repeats, and the worker has checked that no other step was open. */
  readonly checked?: true;
  /** The hash of a call's name, task and input. */
  readonly input?: string | undefined;
  readonly steps?: readonly string[];
  /** In a `failure`: later steps have run. In a `child`: it cannot be opened again. */
  readonly final?: boolean;
  /** The last run or call before the code threw. */
  readonly last?: string | undefined;
  /** Undefined in an `input` if they cannot be stored. */
  readonly changes?: readonly InputChange[] | undefined;
}

/** An entry as it is read. */
export interface Entry extends Draft {
  readonly clockMs: number;
  readonly at?: string;
  readonly dueMs?: number | undefined;
  readonly job?: string;
  readonly data?: unknown;
  readonly state?: string;
  readonly code?: string;
  /** The child of this call has no owner, so nobody cancels it. */
  readonly shared?: true;
  /** The child has completed, but its result is lost. */
  readonly completed?: true;
  /** The retry drops the steps that have blocked the job. */
  readonly force?: true;
  /** Written by release 0.7.0: the wait takes no event, and puts back the one that it has. */
  readonly givenUp?: true;
}

/** The events that a `wait` entry is for. */
export function eventsOf({ event, events }: Draft): readonly string[] {
  return events ?? [event!];
}
