// What a handler throws: the errors that choose how a message ends, and the text that the broker keeps of any error.

import { invalidArgument, isError, messageOf, QueenError, shareClass } from '../errors.ts';
import { durationMs } from '../input/arguments.ts';
import type { AckStatus } from './message.ts';

/** Shared by all copies of the SDK in a process. */
const ACK_STATUS = Symbol.for('queen-ts.ackStatus');

const PAUSES_GROUP = Symbol.for('queen-ts.pausesGroup');

const PAUSES_KEY = Symbol.for('queen-ts.pausesKey');

const IS_SHORTENED = Symbol.for('queen-ts.isShortened');

/** The longest wait that the broker accepts: a week. */
export const DELAY_MS_MAX = 604_800_000;

/** The broker keeps no more of an error text. */
const TEXT_LENGTH_MAX = 4096;

/** In a text that is too long: what the message leaves to the stack, and how much of a message the stack repeats. */
const STACK_ROOM = 1024;
const REPEAT_LENGTH_MAX = 100;

/** Errors that are described for one failure: causes may form a cycle. */
const ERRORS_MAX = 8;

/** The broker shows what follows this line apart from the message. */
export const STACK_MARK = '\n--- stack ---\n';

/** The errors that have ended the code of a task, and whether each fails its job for good. */
const OF_TASKS = new WeakMap<object, boolean>();

/** Thrown by a handler to give its message back without counting a failure. */
export const GIVE_BACK = new QueenError('aborted', 'the message was not handled');

/**
 * Thrown by a handler, it makes the message a dead letter at once.
 *
 * @example
 * if (response.status === 404) throw new NonRetryableError('no such product');
 */
export class NonRetryableError extends Error {
  override readonly name: string = 'NonRetryableError';
  readonly [ACK_STATUS] = 'dlq';

  static {
    shareClass(this, 'NonRetryableError');
  }
}

/**
 * Thrown by a handler, it has the message delivered again after a delay. It does not count as a failure.
 *
 * @example
 * if (response.status === 429) throw new RetryLaterError('30s', 'rate limited');
 */
export class RetryLaterError extends Error {
  override readonly name: string = 'RetryLaterError';
  readonly [ACK_STATUS] = 'retry';
  /** Held to the range from 0 to a week. */
  readonly delayMs: number;

  static {
    shareClass(this, 'RetryLaterError');
  }

  /** @param delay milliseconds, or a duration such as `'30s'`. */
  constructor(
    delay: number | string,
    message = 'the handler asked for a later retry',
    options?: { readonly cause?: unknown },
  ) {
    super(message, options);
    const ms = typeof delay === 'string' ? durationMs('the delay', delay) : delay;
    if (!Number.isFinite(ms)) {
      throw invalidArgument(
        `the delay must be milliseconds or a duration, not ${ms}`,
        options?.cause,
      );
    }
    if (ms > DELAY_MS_MAX) Object.assign(this, { [IS_SHORTENED]: true });
    this.delayMs = Math.min(Math.max(0, Math.ceil(ms)), DELAY_MS_MAX);
  }
}

/**
 * Thrown by a handler, it pauses the whole group in this queue, on every worker, for the delay. The message comes
 * back afterwards, and no failure is counted.
 *
 * @example
 * if (response.status === 429) throw new PauseGroupError('30s', 'the mail service is rate limiting us');
 */
export class PauseGroupError extends RetryLaterError {
  override readonly name: string = 'PauseGroupError';
  readonly [PAUSES_GROUP] = true;

  static {
    shareClass(this, 'PauseGroupError');
  }

  /** @param delay milliseconds, or a duration such as `'30s'`. */
  constructor(
    delay: number | string,
    message = 'the handler asked for a pause',
    options?: { readonly cause?: unknown },
  ) {
    super(delay, message, options);
  }
}

/**
 * Thrown by a handler, it pauses the key of its message in all groups of the pool, for the delay. If the group is in no
 * pool, it pauses the partition. The message comes back afterwards, and no failure is counted.
 *
 * @example
 * if (response.status === 429) throw new PauseKeyError('30s', "the customer's quota is used up");
 */
export class PauseKeyError extends RetryLaterError {
  override readonly name: string = 'PauseKeyError';
  readonly [PAUSES_KEY] = true;

  static {
    shareClass(this, 'PauseKeyError');
  }

  /** @param delay milliseconds, or a duration such as `'30s'`. */
  constructor(
    delay: number | string,
    message = 'the handler asked for a pause',
    options?: { readonly cause?: unknown },
  ) {
    super(delay, message, options);
  }
}

/** The pause that a thrown value asks for, if any. */
export function pauseOf(
  error: unknown,
): { readonly scope: 'group' | 'key'; readonly durationMs: number } | undefined {
  const thrown = error as Partial<PauseGroupError & PauseKeyError> | undefined;
  if (!(thrown?.[PAUSES_GROUP] ?? thrown?.[PAUSES_KEY]) || !thrown.delayMs) return undefined;
  return { scope: thrown[PAUSES_GROUP] ? 'group' : 'key', durationMs: thrown.delayMs };
}

/** Whether a thrown value asked for a longer delay than the broker accepts. */
export function isShortened(error: unknown): boolean {
  return isError(error) && IS_SHORTENED in error;
}

/** Makes the ack of an error start with its name and code, from which a parent's step gets them. */
export function taskFailure(thrown: unknown, isFinal = false): Error {
  const error = isError(thrown) ? thrown : new Error(messageOf(thrown));
  OF_TASKS.set(error, isFinal);
  return error;
}

/** The ack that a thrown value asks for. */
export function ackOf(error: unknown): {
  readonly status: AckStatus;
  readonly delayMs?: number | undefined;
} {
  const thrown = error as Partial<Pick<RetryLaterError, 'delayMs'>> & { [ACK_STATUS]?: AckStatus };
  const status = thrown?.[ACK_STATUS] ?? (OF_TASKS.get(thrown) ? 'dlq' : 'failed');
  return { status, delayMs: status === 'retry' ? thrown.delayMs : undefined };
}

/** The message of an error followed by those of its causes, as in `fetch failed: connect ECONNREFUSED`. */
export function describeError(error: unknown): string {
  return chainOf(error)
    .map(messageOf)
    .reduce((text, message) => (text.includes(message) ? text : `${text}: ${message}`));
}

/** The stacks of an error and its causes; empty if none has one. */
export function stackOf(error: unknown): string {
  return chainOf(error)
    .flatMap((it) => (isError(it) && it.stack ? [it.stack] : []))
    .join('\nCaused by: ');
}

/** The `error` of an ack. A lone surrogate, also one left by the cut, would make the broker refuse the ack. */
export function errorText(error: unknown): string {
  const { name, code } = (error ?? {}) as { name?: string; code?: unknown };
  const label = `${name}${typeof code === 'string' ? ` [${code}]` : ''}: `;
  const message = (OF_TASKS.has(error as object) ? label : '') + describeError(error);
  let stack = stackOf(error);
  // A stack repeats the messages, which would leave no room for its frames.
  for (const text of chainOf(error).map(messageOf))
    if (text.length > REPEAT_LENGTH_MAX && message.length + stack.length > TEXT_LENGTH_MAX)
      stack = stack.replace(text, () => `${text.slice(0, REPEAT_LENGTH_MAX)}…`);
  const tail = stack === '' ? '' : STACK_MARK + stack;
  const head = message.slice(0, TEXT_LENGTH_MAX - Math.min(tail.length, STACK_ROOM));
  return (head + tail).slice(0, TEXT_LENGTH_MAX).toWellFormed();
}

/** An error, its causes, and the members of an `AggregateError`. */
export function chainOf(error: unknown): unknown[] {
  const chain = new Set([error]);
  for (const it of chain) {
    if (!isError(it)) continue;
    const { cause, errors } = it as Partial<AggregateError>;
    const members: unknown[] = Array.isArray(errors) ? errors.slice(0, ERRORS_MAX) : [];
    for (const next of [cause, ...members]) {
      if (next !== undefined && next !== null && chain.size < ERRORS_MAX) chain.add(next);
    }
  }
  return [...chain];
}
