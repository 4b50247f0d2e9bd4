// One attempt at the function of a step or of its undo.

import { ackOf, NonRetryableError } from '../../consume/failure.ts';
import { withTimeout } from '../../consume/handler-context.ts';
import { messageOf } from '../../errors.ts';
import { encodePayload } from '../../produce/items.ts';
import { PRESET_RETRIES } from '../../queue/queue-defaults.ts';
import type { Definition, Retries } from './definition.ts';
import type { Draft, StepKind } from './entries.ts';
import type { Port, Runtime } from './port.ts';
import type { Replay } from './replay.ts';
import { failureOf } from './step-error.ts';
import type { Asked, Step } from './step.ts';
import type { StepContext } from './types.ts';

/** What the steps need of their run. */
export interface StepHost {
  readonly idempotencyKey: string;
  readonly definition: Definition;
  readonly runtime: Runtime;
  readonly replay: Replay;
  /** Marks the calls that come from the function of a step. */
  readonly inside: symbol;
  /** The broker's clock at the latest response. */
  readonly clockMs: number;
  /** Defined whenever a step starts. */
  readonly port: Port | undefined;
  /** Undefined if the run cannot go on. */
  ask(kind: StepKind, name: string, asked: Asked): Step | undefined;
  begin(attempt: StepAttempt): void;
  end(attempt: StepAttempt): void;
}

/** The argument of the function. Most never ask for the signal, so it is created on demand. */
export class StepAttempt implements StepContext {
  readonly attempt: number;
  readonly #jobKey: string;
  readonly #round: number;
  readonly #step: Step;
  #controller: AbortController | undefined;
  /** A failure after a call-off says nothing about the step. An attempt that is left behind has no outcome at all. */
  #fate: 'calledOff' | 'leftBehind' | undefined;

  constructor({ idempotencyKey, replay }: StepHost, step: Step) {
    this.#jobKey = idempotencyKey;
    this.#round = replay.history.roundOf(step.name);
    this.#step = step;
    this.attempt = (step.record?.attempts ?? 0) + 1;
  }

  static stepOf(attempt: StepAttempt): Step {
    return attempt.#step;
  }

  static callOff(attempt: StepAttempt, reason: Error): void {
    attempt.#fate ??= 'calledOff';
    attempt.abort(reason);
  }

  static leaveBehind(attempt: StepAttempt): void {
    attempt.#fate = 'leftBehind';
  }

  static fateOf(attempt: StepAttempt): 'calledOff' | 'leftBehind' | undefined {
    return attempt.#fate;
  }

  /** The key of the step, also in an attempt at its undo. */
  static stepKeyOf(attempt: StepAttempt): string {
    const round = attempt.#round === 0 ? '' : `:${attempt.#round + 1}`;
    return `${attempt.#jobKey}:${encodeURIComponent(attempt.#step.name)}${round}`;
  }

  get idempotencyKey(): string {
    return StepAttempt.stepKeyOf(this) + (this.#step.kind === 'undo' ? ':undo' : '');
  }

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  abort(reason: Error): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }
}

type StepFunction = (context: StepAttempt) => unknown;

/** Calls the function, and queues the entry of its outcome. Never rejects. */
export async function makeAttempt(
  host: StepHost,
  step: Step,
  fn: StepFunction,
  retries: Retries,
): Promise<void> {
  const { runtime, replay } = host;
  const port = host.port!;
  const { name, kind } = step;
  const { supervisor, crash } = port;
  const attempt = new StepAttempt(host, step);
  const startMs = runtime.limits.now();
  host.begin(attempt);
  try {
    if (crash?.steps.delete(name)) throw crash.error;
    // A step that begins after a cancellation compensates.
    supervisor?.begin(name, step.isCancellable && !replay.history.cancellation, retries.timeoutMs);
    const value = await ((supervisor || retries.timeoutMs === undefined) && !port.trace
      ? runtime.scope.run(host.inside, fn, attempt)
      : callObserved(host, fn, attempt, supervisor ? undefined : retries.timeoutMs));
    supervisor?.end(name);
    const durationMs = Math.round(runtime.limits.now() - startMs);
    const json = value === undefined || kind === 'undo' ? undefined : encodeResult(value);
    const result = json === undefined ? undefined : runtime.parse(json);
    const member = json === undefined ? '' : `,"result":${json}`;
    const took = durationMs === 0 ? '' : `,"durationMs":${durationMs}`;
    const checked = name === step.given ? undefined : true;
    const text = `{"kind":"${kind}","name":${JSON.stringify(name)}${took}${checked ? ',"checked":true' : ''}${member}}`;
    if (StepAttempt.fateOf(attempt) !== 'leftBehind')
      replay.write(step, { kind, name, result, ...(checked && { checked }) }, text);
  } catch (error) {
    supervisor?.end(name);
    const durationMs = Math.round(runtime.limits.now() - startMs);
    if (StepAttempt.fateOf(attempt) === undefined) {
      if (step.cancellation === undefined) await port.report(labelOf(step), error);
      replay.write(step, {
        ...draftOfFailure(step, error, retries),
        durationMs,
        ...(name !== step.given && { checked: true }),
        ...(!step.isCancellable && kind === 'run' && { cancellable: false }),
      });
    }
  }
  host.end(attempt);
}

function labelOf({ kind, name }: Step): string {
  return kind === 'undo' ? `undo ${name}` : name;
}

function callObserved(
  { runtime, port, inside }: StepHost,
  fn: StepFunction,
  context: StepAttempt,
  timeoutMs: number | undefined,
): unknown {
  const label = labelOf(StepAttempt.stepOf(context));
  const plain = (): unknown => runtime.scope.run(inside, fn, context);
  const onAbandoned = (): void =>
    void port!.report(label, new Error('it ignores its signal, so its retry may run beside it'));
  const call =
    timeoutMs === undefined
      ? plain
      : () => withTimeout(plain, { context, timers: runtime.limits, timeoutMs, onAbandoned });
  return port!.trace === undefined ? call() : port!.trace(label, context.attempt, call);
}

function draftOfFailure({ kind, name, record }: Step, thrown: unknown, policy: Retries): Draft {
  const { retries = PRESET_RETRIES.retryLimit, backoffMs } = policy;
  const { status, delayMs } = ackOf(thrown);
  const failures = record?.failures ?? 0;
  const failure = failureOf(thrown);
  if (status === 'dlq' || (status === 'failed' && failures >= retries))
    return { kind, name, error: failure };
  const error = { ...failure, stack: undefined };
  if (status === 'retry') return { kind, name, error, delayMs, postponed: true };
  const waits = backoffMs ?? PRESET_RETRIES.backoffMs;
  const jitter = backoffMs ? 0 : (Math.random() * PRESET_RETRIES.backoffJitterPercent) / 100;
  const waitMs = waits[Math.min(failures, waits.length - 1)]! * (1 - jitter);
  return { kind, name, error, delayMs: Math.ceil(waitMs) };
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
