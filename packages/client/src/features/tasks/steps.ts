// The `step` of a task's context: reads the arguments of each step, and says how it starts.

import { NonRetryableError } from '../../consume/failure.ts';
import { invalidArgument, messageOf } from '../../errors.ts';
import { parseExact, stringifyExact } from '../../input/exact-json.ts';
import { encodePayload } from '../../produce/items.ts';
import { makeAttempt, StepAttempt } from './attempt.ts';
import type { StepHost } from './attempt.ts';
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
import type { Definition } from './definition.ts';
import type { StepKind } from './entries.ts';
import { failureOf, StepError } from './step-error.ts';
import type { Asked, Step } from './step.ts';
import type {
  CallOptions,
  Duration,
  StepContext,
  StepOptions,
  TaskEvent,
  TaskSubmitOptions,
} from './types.ts';

const STEP_OPTIONS = [...RETRY_OPTIONS, 'cancellable', 'undo'];

/** The broker's limit for one wait. */
const EVENTS_MAX = 32;

type StepFunction = (context: StepContext) => unknown;

/** Implements `Steps`. A wrong argument rejects with a NonRetryableError, because another attempt would pass it again. */
export class StepMethods {
  readonly #host: StepHost;

  constructor(host: StepHost) {
    this.#host = host;
  }

  run(name: string, fn: StepFunction, options?: StepOptions): Promise<unknown> {
    try {
      if (typeof fn !== 'function')
        throw invalidArgument('pass a function, such as () => charge(order), and not its result');
      if (options !== undefined) checkOptions('step.run()', options, STEP_OPTIONS);
      const host = this.#host;
      const { policy } = host.definition;
      const retries = options === undefined ? policy : readRetries(options, policy);
      const start = (step: Step): void => void makeAttempt(host, step, fn, retries);
      const undo = this.#readUndo(options?.undo, retries.timeoutMs);
      const isCancellable = readCancellable(options?.cancellable);
      return promiseOf(this.#ask('run', name, { start, undo, isCancellable }));
    } catch (error) {
      return refuse(name, error);
    }
  }

  call(name: string, task: unknown, input: unknown, given?: CallOptions): Promise<unknown> {
    try {
      let options: TaskSubmitOptions | undefined = given;
      if (given instanceof Object && ('cancellable' in given || 'undo' in given)) {
        const { cancellable: _, undo: __, ...rest } = given;
        options = rest;
      }
      const child = definitionOf('step.call()', task);
      const undo = this.#readUndo(given?.undo, this.#host.definition.policy.timeoutMs);
      if (undo !== undefined && (given?.id ?? given?.key ?? child.policy.debounce) !== undefined)
        throw invalidArgument(
          'a child with an id, a key or debounce can be shared with other callers, so its call takes no undo: give the undo to a step of the child',
        );
      const start = (step: Step): void => void this.#submit(step, child, input, options);
      const isCancellable = readCancellable(given?.cancellable);
      const hash = hashOfCall(name, child, input);
      return promiseOf(this.#ask('call', name, { start, undo, isCancellable, input: hash }));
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
    given: TaskEvent | readonly TaskEvent[],
    options: { readonly timeout?: Duration | undefined } = {},
  ): Promise<unknown> {
    try {
      const isList = Array.isArray(given);
      const list = [given].flat().map((it) => readEvent('step.waitForEvent()', it));
      const events = [...new Set(list.map((it) => it.name))];
      if (events.length === 0 || events.length > EVENTS_MAX || events.length < list.length)
        throw invalidArgument(`a list must have 1 to ${EVENTS_MAX} events with different names`);
      checkOptions('step.waitForEvent()', options, ['timeout']);
      const { timeout } = options;
      const timeoutMs = timeout === undefined ? undefined : readMs('timeout', timeout);
      const host = this.#host;
      const start = (it: Step): void => {
        // A wait whose events have changed keeps its end.
        const dueMs = it.record?.state === 'waiting' ? it.record.entry.dueMs : undefined;
        const delayMs = dueMs === undefined ? timeoutMs : Math.max(0, dueMs - host.clockMs);
        const named = isList ? { events } : { event: events[0]! };
        host.replay.write(it, { kind: 'wait', name: it.name, ...named, delayMs });
      };
      const step = this.#ask('wait', name, { start, events });
      if (step === undefined || (!isList && list[0]!.schema === undefined)) return promiseOf(step);
      return step.derive((data) => {
        const event = step.record!.taken?.event;
        if (event === undefined) return undefined;
        const parsed = parseEvent(
          step,
          list.find((it) => it.name === event)!,
          data,
        );
        return isList ? parsed.then((it) => ({ event, data: it })) : parsed;
      });
    } catch (error) {
      return refuse(name, error);
    }
  }

  #ask(kind: StepKind, name: string, asked: Asked): Step | undefined {
    const host = this.#host;
    if (host.runtime.scope.getStore() === host.inside) throw nestedStep();
    return host.ask(kind, readName('a step', name), asked);
  }

  /** An undo has the retries of the preset, whatever its step has. */
  #readUndo(undo: StepOptions['undo'], timeoutMs: number | undefined): Asked['undo'] {
    if (undo === undefined) return undefined;
    if (typeof undo !== 'function') throw invalidArgument('undo must be a function');
    const retries = { retries: undefined, backoffMs: undefined, timeoutMs };
    return (step, { result }) => {
      const fn = (it: StepAttempt): unknown => {
        const { attempt, idempotencyKey, signal } = it;
        return undo({
          result,
          stepKey: StepAttempt.stepKeyOf(it),
          idempotencyKey,
          attempt,
          signal,
        });
      };
      void makeAttempt(this.#host, step, fn, retries);
    };
  }

  async #submit(
    step: Step,
    child: Definition,
    input: unknown,
    options: TaskSubmitOptions | undefined,
  ): Promise<void> {
    const host = this.#host;
    const port = host.port!;
    const { name, asked } = step;
    const attempt = new StepAttempt(host, step);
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
      const members = JSON.stringify({
        kind: 'call',
        name,
        input: asked.input,
        cancellable: step.isCancellable ? undefined : false,
        undo: asked.undo && true,
        // A child with an id has that as its key.
        idempotencyKey: job.id ? undefined : attempt.idempotencyKey,
      });
      host.replay.write(step, { kind: 'call', name }, `${members.slice(0, -1)},"job":${text}}`);
    } catch (error) {
      host.replay.fail(step, failureOf(error));
    }
    host.end(attempt);
  }
}

/** The refusal of a step that the function of another one asks for. */
export function nestedStep(): Error {
  return invalidArgument('it is inside another step: move it out, or call a task that has it');
}

async function parseEvent(step: Step, { schema }: TaskEvent, data: unknown): Promise<unknown> {
  try {
    return schema === undefined ? data : await parseWith(schema, data);
  } catch (error) {
    throw new StepError(failureOf(error), step.name);
  }
}

/** Two FNV-1a hashes with different primes. Undefined for an input that is no JSON, whose call then fails. */
function hashOfCall(name: unknown, { policy }: Definition, input: unknown): string | undefined {
  let text: string;
  try {
    text = stringifyExact(sorted(parseExact(encodePayload([name, policy.queue, input ?? null]))))!;
  } catch {
    return undefined;
  }
  let [first, second] = [0x811c9dc5, 0x811c9dc5];
  for (let i = 0; i < text.length; i += 1) {
    first = Math.imul(first ^ text.charCodeAt(i), 0x1000193);
    second = Math.imul(second ^ text.charCodeAt(i), 0x5bd1e995) ^ (second >>> 15);
  }
  return `${(first >>> 0).toString(36)}-${(second >>> 0).toString(36)}`;
}

/** The order of keys makes no other input. */
function sorted(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(sorted);
  const members = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(members.map(([key, it]) => [key, sorted(it)]));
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
