// The `step` of a task's context: reads the arguments of each step, and makes its attempts.

import { ackOf, NonRetryableError } from '../../consume/failure.ts';
import { withTimeout } from '../../consume/handler-context.ts';
import { invalidArgument, isError, messageOf } from '../../errors.ts';
import { encodePayload } from '../../produce/items.ts';
import { PRESET_RETRIES } from '../../queue/queue-defaults.ts';
import {
  checkOptions,
  definitionOf,
  encodeTaskJob,
  msUntil,
  parseWith,
  readJob,
  readMs,
  readName,
  readRetries,
  RETRY_OPTIONS,
} from './definition.ts';
import type { Definition, Retries } from './definition.ts';
import type { Draft, StepFailure, StepKind } from './history.ts';
import type { Port, Runtime } from './port.ts';
import { StepError } from './replay.ts';
import type { Asked, Replay, Step } from './replay.ts';
import type {
  CallOptions,
  Duration,
  StepContext,
  StepOptions,
  TaskEvent,
  TaskSubmitOptions,
} from './types.ts';
import { Wait } from './waits.ts';

/** Of the message and the stack of a stored error. */
const TEXT_LENGTH_MAX = 2048;

const STEP_OPTIONS = [...RETRY_OPTIONS, 'cancellable'];

type StepFunction = (context: StepContext) => unknown;

/** What the steps need of their run. */
export interface StepHost {
  readonly id: string;
  readonly idempotencyKey: string;
  readonly definition: Definition;
  readonly runtime: Runtime;
  readonly replay: Replay;
  /** Defined whenever a step starts. */
  readonly port: Port | undefined;
  /** Undefined if the run cannot go on. */
  ask(kind: StepKind, name: string, asked: Asked): Step | undefined;
  /** Calls `write` if the suspects of a wait have lost no event, and otherwise ends the run. Never rejects. */
  clearSuspects(step: Step, write: () => void): Promise<void>;
  begin(attempt: StepAttempt): void;
  end(attempt: StepAttempt): void;
}

/** One attempt at a step. Most never ask for the signal, so it is created on demand. */
export class StepAttempt implements StepContext {
  readonly attempt: number;
  readonly #jobKey: string;
  readonly #step: Step;
  #controller: AbortController | undefined;
  #isCalledOff = false;

  constructor(jobKey: string, step: Step) {
    this.#jobKey = jobKey;
    this.#step = step;
    this.attempt = (step.record?.attempts ?? 0) + 1;
  }

  /** Aborts the signal. A failure then says nothing about the step, and is not stored. */
  static callOff(attempt: StepAttempt, reason: Error): void {
    attempt.#isCalledOff = true;
    attempt.abort(reason);
  }

  /** The job was cancelled. */
  static cancel(attempt: StepAttempt, reason: Error): void {
    if (attempt.#step.isCancellable) attempt.abort(reason);
  }

  static isCalledOff(attempt: StepAttempt): boolean {
    return attempt.#isCalledOff;
  }

  get idempotencyKey(): string {
    return `${this.#jobKey}:${encodeURIComponent(this.#step.name)}`;
  }

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  abort(reason: Error): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }
}

/** Implements `Steps`. A wrong argument rejects with a NonRetryableError, because another attempt would pass it again. */
export class StepMethods {
  readonly #host: StepHost;
  /** Marks the calls that come from the function of a step. */
  readonly #inside = Symbol('inside');

  constructor(host: StepHost) {
    this.#host = host;
  }

  run(name: string, fn: StepFunction, options?: StepOptions): Promise<unknown> {
    try {
      if (typeof fn !== 'function')
        throw invalidArgument('pass a function, such as () => charge(order), and not its result');
      if (options !== undefined) checkOptions('step.run()', options, STEP_OPTIONS);
      const isCancellable = readCancellable(options?.cancellable);
      const { policy } = this.#host.definition;
      const retries = options === undefined ? policy : readRetries(options, policy);
      const start = (step: Step): void => void this.#attempt(step, fn, retries);
      return promiseOf(this.#ask('run', name, { start, isCancellable }));
    } catch (error) {
      return refuse(name, error);
    }
  }

  call(name: string, task: unknown, input: unknown, given?: CallOptions): Promise<unknown> {
    try {
      let options = given;
      if (given?.cancellable !== undefined) {
        const { cancellable: _, ...rest } = given;
        options = rest;
      }
      const isCancellable = readCancellable(given?.cancellable);
      const child = definitionOf('step.call()', task);
      const start = (step: Step): void => void this.#submit(step, child, input, options);
      return promiseOf(this.#ask('call', name, { start, isCancellable }));
    } catch (error) {
      return refuse(name, error);
    }
  }

  sleep(name: string, until: Duration | Date): Promise<unknown> {
    try {
      const { runtime, replay } = this.#host;
      const delayMs =
        until instanceof Date
          ? msUntil('the end of a sleep', until, runtime.wallNow())
          : readMs('the time of a sleep', typeof until === 'number' ? Math.max(0, until) : until);
      const start = (step: Step): void =>
        replay.write(step, { kind: 'sleep', name: step.name, delayMs });
      return promiseOf(this.#ask('sleep', name, { start }));
    } catch (error) {
      return refuse(name, error);
    }
  }

  waitForEvent(
    name: string,
    given: TaskEvent,
    options: { readonly timeout?: Duration | undefined } = {},
  ): Promise<unknown> {
    try {
      const { name: event, schema } = readEvent('step.waitForEvent()', given);
      checkOptions('step.waitForEvent()', options, ['timeout']);
      const { timeout } = options;
      const delayMs = timeout === undefined ? undefined : readMs('timeout', timeout);
      const host = this.#host;
      const start = (it: Step): void => {
        const write = (): void =>
          host.replay.write(it, { kind: 'wait', name: it.name, event, delayMs });
        if (wait.suspects.length === 0) write();
        else void host.clearSuspects(it, write);
      };
      const follow = (step: Step | undefined): void => void (step && passOn(step, schema));
      const wait: Wait = new Wait(host.replay.waits, event, () =>
        follow(host.ask('wait', name, { start, wait })),
      );
      follow(this.#ask('wait', name, { start, wait }));
      return wait.promise;
    } catch (error) {
      return refuse(name, error);
    }
  }

  #ask(kind: StepKind, name: string, asked: Asked): Step | undefined {
    if (this.#host.runtime.scope.getStore() === this.#inside)
      throw invalidArgument('it is inside another step: move it out, or call a task that has it');
    return this.#host.ask(kind, readName('a step', name), asked);
  }

  async #attempt(step: Step, fn: StepFunction, retries: Retries): Promise<void> {
    const host = this.#host;
    const { runtime, replay } = host;
    const port = host.port!;
    const { name } = step;
    const attempt = new StepAttempt(host.idempotencyKey, step);
    const startMs = runtime.limits.now();
    host.begin(attempt);
    try {
      const value = await (retries.timeoutMs === undefined && port.trace === undefined
        ? runtime.scope.run(this.#inside, fn, attempt)
        : this.#callObserved(name, fn, attempt, retries));
      const durationMs = Math.round(runtime.limits.now() - startMs);
      const json = value === undefined ? undefined : encodeResult(value);
      const result = json === undefined ? undefined : runtime.parse(json);
      const member = json === undefined ? '' : `,"result":${json}`;
      const took = durationMs === 0 ? '' : `,"durationMs":${durationMs}`;
      const text = `{"kind":"run","name":${JSON.stringify(name)}${took}${member}}`;
      replay.write(step, { kind: 'run', name, result }, text);
    } catch (error) {
      const durationMs = Math.round(runtime.limits.now() - startMs);
      if (!StepAttempt.isCalledOff(attempt)) {
        if (step.cancellation === undefined) await port.report(name, error);
        replay.write(step, {
          ...draftOfFailure(step, error, retries),
          durationMs,
          ...(!step.isCancellable && { cancellable: false }),
        });
      }
    }
    host.end(attempt);
  }

  #callObserved(
    name: string,
    fn: StepFunction,
    context: StepAttempt,
    { timeoutMs }: Retries,
  ): unknown {
    const { runtime, port } = this.#host;
    const plain = (): unknown => runtime.scope.run(this.#inside, fn, context);
    const onAbandoned = (): void =>
      void port!.report(name, new Error('it ignores its signal, so its retry may run beside it'));
    const call =
      timeoutMs === undefined
        ? plain
        : () => withTimeout(plain, { context, timers: runtime.limits, timeoutMs, onAbandoned });
    return port!.trace === undefined ? call() : port!.trace(name, context.attempt, call);
  }

  async #submit(
    step: Step,
    child: Definition,
    input: unknown,
    options: TaskSubmitOptions | undefined,
  ): Promise<void> {
    const host = this.#host;
    const port = host.port!;
    const { name } = step;
    const attempt = new StepAttempt(host.idempotencyKey, step);
    host.begin(attempt);
    try {
      const read = readJob(child, input, options, host.runtime);
      const job = read instanceof Promise ? await read : read;
      // With this key, a child without a partition is not put into `Default`.
      const named = { ...job, options: { priority: undefined, ...job.options } };
      // After a `retry()`, the child that has failed goes on.
      const id = (step.record?.isChildFailed ? step.record.entry.job : undefined) ?? job.id;
      const text = encodeTaskJob(named, id, port.job.traceContext);
      const preparation = port.prepare(child.policy);
      if (preparation !== undefined) await preparation;
      const spared = step.isCancellable ? '' : ',"cancellable":false';
      // A child with an id has that as its key.
      const key = job.id ? '' : `,"idempotencyKey":${JSON.stringify(attempt.idempotencyKey)}`;
      const entry = `{"kind":"call","name":${JSON.stringify(name)}${spared}${key},"job":${text}}`;
      host.replay.write(step, { kind: 'call', name }, entry);
    } catch (error) {
      host.replay.fail(step, failureOf(error));
    }
    host.end(attempt);
  }
}

/** Offers the outcome of a step to its wait. */
async function passOn(step: Step, schema: TaskEvent['schema']): Promise<void> {
  const wait = step.wait!;
  let outcome: Parameters<Wait['offer']>[0];
  try {
    const data = await step.promise;
    outcome = { result: data === undefined || !schema ? data : await parseWith(schema, data) };
  } catch (error) {
    outcome = { error: step.record!.error ? error : new StepError(failureOf(error), step.name) };
  }
  if (wait.step === step) wait.offer(outcome);
}

function readCancellable(given: unknown): boolean | undefined {
  if (given === undefined || typeof given === 'boolean') return given;
  throw invalidArgument('cancellable must be true or false');
}

/** Throws `invalid_argument`. */
export function readEvent(call: string, event: TaskEvent): TaskEvent {
  if (typeof event?.name === 'string' && 'schema' in event) return event;
  throw invalidArgument(`${call} needs an event: pass what event() returns`);
}

/** What is stored of anything that was thrown. */
export function failureOf(error: unknown): StepFailure {
  const cut = (text: string): string => text.slice(0, TEXT_LENGTH_MAX).toWellFormed();
  const message = cut(messageOf(error));
  if (!isError(error)) return { name: 'Error', message };
  const { name, code, stack } = error as Error & { code?: unknown };
  return {
    name: cut(String(name as unknown)),
    message,
    ...(typeof code === 'string' ? { code: cut(code) } : Number.isSafeInteger(code) && { code }),
    ...(typeof stack === 'string' && { stack: cut(stack) }),
  } as StepFailure;
}

function draftOfFailure({ name, record }: Step, thrown: unknown, policy: Retries): Draft {
  const { retries = PRESET_RETRIES.retryLimit, backoffMs } = policy;
  const { status, delayMs } = ackOf(thrown);
  const failures = record?.failures ?? 0;
  const failure = failureOf(thrown);
  if (status === 'dlq' || (status === 'failed' && failures >= retries))
    return { kind: 'run', name, error: failure };
  const error = { ...failure, stack: undefined };
  if (status === 'retry') return { kind: 'run', name, error, delayMs, postponed: true };
  const waits = backoffMs ?? PRESET_RETRIES.backoffMs;
  const jitter = backoffMs ? 0 : (Math.random() * PRESET_RETRIES.backoffJitterPercent) / 100;
  const waitMs = waits[Math.min(failures, waits.length - 1)]! * (1 - jitter);
  return { kind: 'run', name, error, delayMs: Math.ceil(waitMs) };
}

/** Another attempt would repeat the work, and return the same. */
function encodeResult(value: unknown): string {
  try {
    return encodePayload(value);
  } catch (cause) {
    const message = `the step's result cannot be stored: ${messageOf(cause)}`;
    throw Object.assign(new NonRetryableError(message, { cause }), { code: 'invalid_payload' });
  }
}

function promiseOf(step: Step | undefined): Promise<unknown> {
  return step?.promise ?? new Promise(() => {});
}

function refuse(name: unknown, cause: unknown): Promise<never> {
  const step = typeof name === 'string' ? `the step "${name.slice(0, 80)}"` : 'a step';
  const refusal = Promise.reject(
    new NonRetryableError(`${step} is refused: ${messageOf(cause)}`, { cause }),
  );
  refusal.catch(() => {});
  return refusal;
}
