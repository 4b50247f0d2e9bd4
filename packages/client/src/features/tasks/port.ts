// What a run of a task's code needs of its worker, which may be in another thread.

import type { AttemptListener } from '../../consume/handler-context.ts';
import type { MessageHeaders } from '../../input/headers.ts';
import type { StepSupport } from '../../platform/platform.ts';
import type { Timers } from '../../platform/time.ts';
import type { StepsRequest, StepsResponse } from '../jobs/jobs.ts';
import type { Policy, Submitter } from './definition.ts';

/** What lasts as long as the worker. */
export interface Runtime extends StepSupport, Submitter {
  /** Times the timeouts. In a thread, the main thread ends it in place of the callback. */
  readonly limits: Timers;
  /** Has a suspended job delivered again. Its worker then waits this long before it suspends the job again. */
  wake(id: string, lingerMs: number): void;
}

/** One delivery of a job. It is plain data. */
export interface DeliveredJob {
  readonly queue: string;
  readonly id: string;
  /** Differs between two jobs that have had the same id. Undefined for a message that is no job. */
  readonly key: string | undefined;
  /** The broker gives one to a job that it may make again with another id. */
  readonly idempotencyKey: string | undefined;
  readonly input: unknown;
  readonly scheduledFor: Date | undefined;
  readonly hasHistory: boolean;
  readonly attempt: number;
  readonly isLastAttempt: boolean;
  readonly traceContext: MessageHeaders | undefined;
}

/** Nothing was stored, because the history is full, or an entry is too large or is a call that cannot be made. */
export interface Refusal {
  readonly status: 'refused';
  readonly code: string;
  readonly message: string;
}

/** What a request comes to. */
export type Exchanged = StepsResponse | Refusal;

/** The main thread, which ends a thread at a timeout, and must then know where its code was. */
export interface Supervisor {
  begin(step: string, isCancellable: boolean, timeoutMs: number | undefined): void;
  end(step: string): void;
  deliver(step: string): void;
  /** Code goes on that nobody waits for, so the thread must end with this delivery. */
  leaveBehind(): void;
}

/** How an earlier thread of the same delivery has ended. */
export interface Crash<Thrown = Error> {
  readonly error: Thrown;
  /** The steps whose next attempt fails with the error. */
  readonly steps: Set<string>;
  /** Set if no step was running: the one whose outcome the code had got last. */
  readonly hang: { readonly after: string | undefined } | undefined;
}

/** What lasts as long as one delivery. */
export interface Port {
  readonly job: DeliveredJob;
  readonly isStopping: boolean;
  listener: AttemptListener | undefined;
  readonly supervisor?: Supervisor;
  readonly crash?: Crash | undefined;
  leaseMs(): number;
  /** A refusal that is not due to one entry rejects, with the error that ends the attempt. */
  exchange(request: StepsRequest): Promise<Exchanged>;
  /** Waits until it is known whether the lease still holds. Undefined when that is known now. */
  confirm?(): Promise<void> | undefined;
  progress(value: unknown): PromiseLike<void>;
  /** Creates the queue of a child. */
  prepare(policy: Policy): Promise<void> | undefined;
  /** Logs the failure of a step's attempt, and pauses what it asks for. Without a step, the job is blocked. Never rejects. */
  report(step: string | undefined, error: unknown): Promise<void>;
  /** Runs an attempt at a step inside a span. */
  readonly trace: ((step: string, attempt: number, call: () => unknown) => unknown) | undefined;
}
