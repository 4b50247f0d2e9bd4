// What the SDK knows of a task, and how a job of it is encoded.

import { DELAY_MS_MAX } from '../../consume/failure.ts';
import { invalidArgument, messageOf } from '../../errors.ts';
import { durationMs, identifier, knownKeys, listOf, wholeNumber } from '../../input/arguments.ts';
import { parseExact } from '../../input/exact-json.ts';
import type { MessageHeaders } from '../../input/headers.ts';
import { invalidPayload } from '../../input/schema.ts';
import type { SchemaResult, StandardSchema } from '../../input/schema.ts';
import { encodePayload } from '../../produce/items.ts';
import { encodeJob } from '../jobs/encode.ts';
import type { SubmitOptions } from '../jobs/encode.ts';
import { checkInput } from './input.ts';
import type { CheckedInput } from './input.ts';
import type { Duration, RetryOptions, TaskCode, TaskSubmitOptions } from './types.ts';

/** Shared by all copies of the SDK in a process. */
export const DEFINITION: unique symbol = Symbol.for('queen-ts.task');

/** The group of every task's workers. */
export const TASK_GROUP = 'tasks';

/** The header of a job without an input. Its payload is null. */
const INPUT_MISSING = 'input-missing';

export const RETRY_OPTIONS = ['retries', 'backoff', 'timeout'];
const JOB_OPTIONS = ['id', 'delay', 'deliverAt', 'priority', 'key', 'dependsOn'];

/** The broker's limits. */
const WAITS_MAX = 32;
const DURATION_MS_MAX = 3650 * 86_400_000;
const NAME_BYTES_MAX = 240;
const JOB_ID = /^[\w-]{1,64}$/;

const ISO_TIME =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[-+]\d\d:?\d\d)?)?$/i;
/** What `toUTCString()` and `toString()` write. */
const DATE_TEXT =
  /^\w{3},? (?:\d\d \w{3}|\w{3} \d\d) \d{4} [\d:]{8} GMT(?:[-+]\d{4}(?: \(.*\))?)?$/;

/** Undefined stands for the default. */
export interface Retries {
  readonly retries: number | undefined;
  readonly backoffMs: readonly number[] | undefined;
  readonly timeoutMs: number | undefined;
}

/** What the broker is told of a task. It is plain data. */
export interface Policy extends Retries {
  readonly queue: string;
  readonly isOrdered: boolean;
  readonly deadlineMs: number | undefined;
  readonly keepMs: number | undefined;
  readonly debounce: { readonly waitMs: number; readonly atMostMs: number | undefined } | undefined;
  readonly checksResults: boolean;
}

type KeyOf = (input: never) => string | number;

/** The options of a task, checked. */
export interface Definition {
  readonly policy: Policy;
  readonly input: StandardSchema | undefined;
  readonly output: StandardSchema | undefined;
  readonly partition: KeyOf | undefined;
  readonly debounceKey: KeyOf | undefined;
  readonly run: TaskCode<unknown, unknown> | undefined;
}

/** Undefined for anything but a task. */
export function findDefinition(task: unknown): Definition | undefined {
  return (task as { [DEFINITION]?: Definition } | undefined)?.[DEFINITION];
}

/** Throws `invalid_argument`. */
export function definitionOf(call: string, task: unknown): Definition {
  const definition = findDefinition(task);
  if (definition !== undefined) return definition;
  throw invalidArgument(`${call} needs a task: pass what task() returns`);
}

/** Refuses anything but an object with these keys. */
export function checkOptions(call: string, options: unknown, known: readonly string[]): void {
  if (typeof options !== 'object' || options === null)
    throw invalidArgument(`the options of ${call} must be an object`);
  knownKeys(call, options, known);
}

/** The name of a step or an event. */
export function readName(what: string, name: unknown): string {
  if (typeof name === 'string' && name !== '' && name.isWellFormed()) {
    const isShort = name.length * 3 <= NAME_BYTES_MAX;
    if (isShort || new TextEncoder().encode(name).length <= NAME_BYTES_MAX) return name;
  }
  throw invalidArgument(`the name of ${what} must be a text of 1 to ${NAME_BYTES_MAX} bytes`);
}

/** Whole milliseconds. */
export function readMs(name: string, given: Duration, min = 0, max = DURATION_MS_MAX): number {
  const ms = Math.ceil(typeof given === 'number' ? given : durationMs(name, given));
  if (ms >= min && ms <= max) return ms;
  throw invalidArgument(`${name} must be from ${min} ms to ${max / 86_400_000} days, not ${given}`);
}

/** The time until a date, or 0 if it has passed. */
export function msUntil(name: string, time: Date | string, wallMs: number): number {
  const ms = new Date(time).getTime() - wallMs;
  if (Number.isNaN(ms)) throw invalidArgument(`${name} must be a valid Date`);
  return readMs(`the time until ${name}`, Math.max(0, ms));
}

/** A text without a zone is UTC, as in `send()`. Throws `invalid_argument`. */
export function readDeliverAt(given: unknown): Date {
  const text = typeof given === 'string' ? given.trim() : '';
  const [, day, clock = '00:00', zone = 'Z'] = ISO_TIME.exec(text) ?? [];
  // A Date would move 30 February into March.
  const isDay = day !== undefined && new Date(day).toJSON()?.startsWith(day);
  const known = isDay ? `${day}T${clock}${zone}` : DATE_TEXT.test(text) ? text : NaN;
  const date = given instanceof Date ? given : new Date(known);
  if (!Number.isNaN(date.getTime())) return date;
  throw invalidArgument('deliverAt must be a valid Date, or its text in ISO 8601');
}

/** Rounded up. */
export function secondsOf(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.ceil(ms / 1000);
}

/** Throws `invalid_argument`. */
export function readRetries({ retries, backoff, timeout }: RetryOptions, base?: Retries): Retries {
  const waits = backoff === undefined ? undefined : listOf(backoff);
  if (waits !== undefined && (waits.length === 0 || waits.length > WAITS_MAX))
    throw invalidArgument(`backoff must be a duration, or a list of 1 to ${WAITS_MAX}`);
  return {
    retries: retries === undefined ? base?.retries : wholeNumber('retries', retries, 0),
    backoffMs: waits?.map((it) => readMs('backoff', it, 0, DELAY_MS_MAX)) ?? base?.backoffMs,
    timeoutMs:
      timeout === undefined ? base?.timeoutMs : readMs('timeout', timeout, 1, DELAY_MS_MAX),
  };
}

/** The schema's output. Throws `invalid_payload`, and returns a promise only if the validator does. */
export function parseWith(schema: StandardSchema, value: unknown): unknown {
  const result = schema['~standard'].validate(value);
  return 'then' in result ? result.then(valueOf) : valueOf(result);
}

function valueOf(result: SchemaResult<unknown>): unknown {
  if (result.issues) throw invalidPayload(result.issues);
  return result.value;
}

/** What the encoding of a job needs of its caller. */
export interface Submitter {
  readonly parse: (text: string) => unknown;
  readonly wallNow: () => number;
}

/** For a caller without the settings of a client. */
export const PLAIN_SUBMITTER: Submitter = { parse: parseExact, wallNow: () => Date.now() };

/** The data of an event, as JSON. */
interface Encoded {
  readonly payload: string;
  /** Must be awaited before the payload is sent. Only an asynchronous schema causes one. */
  readonly validation: Promise<unknown> | undefined;
}

/** Validates a value in the form that its receiver will get. Undefined becomes null. Throws `invalid_payload`. */
export function encodeValue(
  schema: StandardSchema | undefined,
  value: unknown,
  parse: Submitter['parse'],
): Encoded {
  const payload = encodePayload(value ?? null);
  const parsed = schema && parseWith(schema, parse(payload));
  const validation = parsed instanceof Promise ? parsed : undefined;
  validation?.catch(() => {});
  return { payload, validation };
}

/** A job of a task, in the terms of a queue's `submit()`. */
export interface TaskJob {
  readonly id: string | undefined;
  readonly queue: string;
  readonly partition: string | undefined;
  readonly maxDelayMs: number | undefined;
  readonly deadlineSeconds: number | undefined;
  readonly payload: string;
  readonly options: SubmitOptions;
}

/** Throws `invalid_argument` or `invalid_payload`. Only an asynchronous schema makes it return a promise. */
export function readJob(
  definition: Definition,
  input: unknown,
  given: TaskSubmitOptions | undefined,
  { parse, wallNow }: Submitter,
): TaskJob | Promise<TaskJob> {
  const { queue, debounce, deadlineMs } = definition.policy;
  if (given !== undefined) checkOptions("a task's job", given, JOB_OPTIONS);
  const { id: ownId, deliverAt, ...options }: TaskSubmitOptions = given ?? {};
  const id = ownId === undefined ? undefined : identifier('id', ownId);
  if (id !== undefined && !JOB_ID.test(id))
    throw invalidArgument('id must have 1 to 64 letters, digits, "_" and "-"');
  if (deliverAt !== undefined && deliverAt !== null) {
    if (options.delay !== undefined)
      throw invalidArgument('a job takes a delay or deliverAt, not both');
    options.delay = msUntil('deliverAt', readDeliverAt(deliverAt), wallNow());
  }
  if (debounce !== undefined && (options.key ?? options.delay ?? options.dependsOn) !== undefined)
    throw invalidArgument(
      `the task "${queue}" has debounce, so its jobs take no key, delay, deliverAt or dependsOn`,
    );
  const jobOf = ({ payload, value }: CheckedInput): TaskJob => {
    if (debounce !== undefined) {
      const key = keyOf('debounce.key', definition.debounceKey!, value);
      Object.assign(options, { key, followUp: true, delay: debounce.waitMs });
    }
    if (payload === undefined) Object.assign(options, { headers: { [INPUT_MISSING]: '1' } });
    return {
      id,
      queue,
      partition: definition.partition && keyOf('partition', definition.partition, value),
      maxDelayMs: debounce?.atMostMs,
      deadlineSeconds: secondsOf(deadlineMs),
      payload: payload ?? 'null',
      options,
    };
  };
  const checked = checkInput(definition.input, input, parse);
  if (!(checked instanceof Promise)) return jobOf(checked);
  const job = checked.then(jobOf);
  // A transaction awaits it only at its commit.
  job.catch(() => {});
  return job;
}

/** A job as JSON. It names its group, or the ack of any other group would complete it. */
export function encodeTaskJob(
  { queue, partition, maxDelayMs, deadlineSeconds, payload, options }: TaskJob,
  id: string | undefined,
  traceContext: MessageHeaders | undefined,
): string {
  const destination = { id, queue, partition, group: TASK_GROUP, maxDelayMs, deadlineSeconds };
  return encodeJob(destination, payload, options, traceContext);
}

function keyOf(option: string, read: KeyOf, input: unknown): string {
  try {
    return identifier('its result', read(input as never));
  } catch (cause) {
    throw invalidArgument(`the task's ${option} failed: ${messageOf(cause)}`, cause);
  }
}
