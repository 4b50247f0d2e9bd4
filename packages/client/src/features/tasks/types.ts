// The types of tasks, events and steps.

import type { Consumer } from '../../consume/handler.ts';
import type { StandardSchema } from '../../input/schema.ts';
import type { SubmitOptions } from '../jobs/encode.ts';

/** Milliseconds, or a text such as `'30s'`. */
export type Duration = number | string;

/** A value after JSON. A `Date`, for example, becomes its text. */
export type Stored<T> = unknown extends T
  ? T
  : T extends Json | void
    ? T
    : T extends { toJSON(): infer Converted }
      ? Converted
      : T extends (...args: never[]) => unknown
        ? undefined
        : { [Key in keyof T]: Stored<T[Key]> };

type Json =
  | string
  | number
  | bigint
  | boolean
  | null
  | undefined
  | readonly Json[]
  | { readonly [key: string]: Json };

/** How a step, or the code outside steps, is tried. */
export interface RetryOptions {
  /** Failures that are retried. Default: 160, which take about a day. */
  readonly retries?: number | undefined;
  /** The wait after each failure. The last value of a list repeats. Default: from a second to ten minutes. */
  readonly backoff?: Duration | readonly Duration[] | undefined;
  /** For one attempt at a step, and for the code between two steps. Default: none. */
  readonly timeout?: Duration | undefined;
}

/** The options of `task()`, apart from its schemas and its code. */
export interface TaskOptions<Input> extends RetryOptions {
  /** Jobs of one partition run in order. Without it, no job waits for another. */
  readonly partition?: ((input: Input) => string | number) | undefined;
  /** False lets the jobs of a partition run at once. The partition then only names the key of a pool. */
  readonly ordered?: boolean | undefined;
  /** For the whole job, waits included. It is then cancelled. */
  readonly deadline?: Duration | undefined;
  /** One run with the newest input, after `wait` without a submit for the key, or `atMost` after the first. */
  readonly debounce?:
    | {
        readonly key: (input: Input) => string | number;
        readonly wait: Duration;
        readonly atMost?: Duration | undefined;
      }
    | undefined;
  /** How long the record and its history last after the end. */
  readonly keep?: Duration | undefined;
}

/** The code of a task. */
export type TaskCode<Input, Result> = (
  input: Input,
  context: TaskContext,
) => Result | PromiseLike<Result>;

/** What a submitter needs of a task. */
export interface TaskRef<Input = never, Output = unknown> {
  /** Also the name of its queue. */
  readonly name: string;
  /** It exists only for the compiler. */
  readonly '~task': { readonly input: (input: Input) => void; readonly output: Output };
}

/** A task with its code. */
export interface Task<Input = never, Output = unknown> extends TaskRef<Input, Output> {
  readonly isImplemented: true;
}

/** A task without code. */
export interface Contract<Input, Output, Parsed = Input, Returned = Output> extends TaskRef<
  Input,
  Output
> {
  /** The same task with its code, for `queen.work()`. */
  implement(run: TaskCode<Parsed, Returned>): Task<Input, Output>;
}

/** Something that a job can wait for. */
export interface TaskEvent<Input = unknown, Data = Input, Name extends string = string> {
  readonly name: Name;
  readonly schema: StandardSchema<Input, Data> | undefined;
}

/** Options of a task's job. */
export interface TaskSubmitOptions extends Pick<
  SubmitOptions,
  'delay' | 'priority' | 'key' | 'dependsOn'
> {
  /** Up to 64 letters, digits, `_` and `-`. A repeat returns the same job, for as long as its record lasts. */
  readonly id?: string | number | undefined;
  /** In place of `delay`. The caller's clock decides. */
  readonly deliverAt?: Date | string | undefined;
}

/** The input and options of a job. A task that takes no input needs neither. */
export type TaskArguments<Input, Options = TaskSubmitOptions> = undefined extends Input
  ? [input?: Input, options?: Options]
  : [input: Input, options?: Options];

/** The second argument of a task's code. */
export interface TaskContext {
  readonly step: Steps;
  /** The id of the job. */
  readonly id: string;
  /** The same in every attempt at the job. */
  readonly idempotencyKey: string;
  /** The time for which the run of a schedule was due, also if it is late. Undefined for any other job. */
  readonly scheduledFor: Date | undefined;
  /** One more than the failures outside steps. */
  readonly attempt: number;
  /** Aborts at a cancellation, the deadline, a timeout outside steps, a lost lease, or when `close()` gives up waiting. */
  readonly signal: AbortSignal;
  /** Reports any JSON value of at most 1 KiB. Awaiting it lets a loop that computes keep its lease. */
  readonly progress: (value: unknown) => PromiseLike<void>;
}

/** The argument of a step's function. */
export interface StepContext {
  /** Unique to this step of this job, and the same in every attempt, also after `retry()`. */
  readonly idempotencyKey: string;
  /** From 1. */
  readonly attempt: number;
  /** Aborts like the task's signal, and at the step's timeout. A step that begins after a cancellation has a fresh one. */
  readonly signal: AbortSignal;
}

/** Options of `step.run()`. */
export interface StepOptions extends RetryOptions {
  /**
   * With `false`, a cancellation or the deadline neither aborts nor rejects the step. Use it for a compensation.
   * Default: false if the code starts it right after the failure of a step.
   */
  readonly cancellable?: boolean | undefined;
}

/** Options of `step.call()`. */
export interface CallOptions extends TaskSubmitOptions, Pick<StepOptions, 'cancellable'> {}

/** Each step is known by its name, and a repeated name by its count. One that fails rejects with a `StepError`. */
export interface Steps {
  /** Calls `fn` in this worker, and stores its result before the code goes on. The options replace those of the task. */
  run<Result>(
    name: string,
    fn: (context: StepContext) => Result | PromiseLike<Result>,
    options?: StepOptions,
  ): Promise<Stored<Result>>;
  /** Submits a child, and gives its result. Without a `priority`, it has that of this job. */
  call<Input, Output>(
    name: string,
    task: TaskRef<Input, Output>,
    ...job: TaskArguments<NoInfer<Input>, CallOptions>
  ): Promise<Output>;
  sleep(name: string, until: Duration | Date): Promise<void>;
  /** Gives the oldest such event that no step has taken. */
  waitForEvent<Data>(
    name: string,
    event: TaskEvent<unknown, Data>,
    options?: { readonly timeout?: undefined },
  ): Promise<Data>;
  /** Gives undefined at the timeout. */
  waitForEvent<Data>(
    name: string,
    event: TaskEvent<unknown, Data>,
    options: { readonly timeout?: Duration | undefined },
  ): Promise<Data | undefined>;
}

/** Options of `queen.work()`. */
export interface WorkOptions {
  /** Jobs that run at once, of all tasks together. A job that waits does not count. Default: 10. */
  readonly concurrency?: number | undefined;
  /** Stops the worker like `close()`. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of `queen.work()` with a module. */
export interface ThreadOptions extends Pick<WorkOptions, 'signal'> {
  /** Each runs one job at a time. Default: the number of cores. */
  readonly threads?: number | undefined;
}

type Listening = Consumer<unknown, never>['on'];

/** A running worker of tasks. It resolves when it has ended, and rejects on an error that polling again cannot cure. */
export interface TaskWorker extends Promise<void>, AsyncDisposable {
  /** Stops polling, stores the steps that are running, and leaves the rest of their jobs to other workers. */
  close(): Promise<void>;
  on: Listening;
  off: Listening;
}
