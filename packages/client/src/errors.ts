// The class of every error that the SDK throws.

/** Exported so that programs written for Queen MQ's client load. This broker has both features. */
export const CONFLATION_UNSUPPORTED = 'conflation_unsupported';

/** See {@link CONFLATION_UNSUPPORTED}. */
export const EPHEMERAL_UNSUPPORTED = 'ephemeral_unsupported';

/** Makes `instanceof` hold for the instances that another copy of the SDK has made. A subclass keeps the usual test. */
export function shareClass(shared: abstract new (...args: never[]) => Error, name: string): void {
  const mark = Symbol.for(`queen-ts.${name}`);
  Object.defineProperty(shared.prototype, mark, { value: true });
  Object.defineProperty(shared, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (this === shared) return typeof value === 'object' && value !== null && mark in value;
      return Function.prototype[Symbol.hasInstance].call(this, value);
    },
  });
}

/** What a {@link QueenError} says besides its code and message. */
export interface QueenErrorDetails {
  readonly status?: number | undefined;
  readonly retryable?: boolean;
  readonly outcomeKnown?: boolean;
  readonly retryAfterSeconds?: number | null;
  readonly body?: unknown;
  readonly results?: readonly unknown[];
  readonly reason?: string | undefined;
  readonly cause?: unknown;
}

/**
 * Every failure that the SDK reports.
 *
 * @example
 * try {
 *   await queen.queue('orders').push({ data: order, transactionId: order.id });
 * } catch (error) {
 *   if (error instanceof QueenError && !error.outcomeKnown) pushAgainLater(order);
 *   else throw error;
 * }
 */
export class QueenError extends Error {
  override readonly name = 'QueenError';
  /** The broker's error code, or one of the SDK's own such as `network`. Stable, unlike the message. */
  readonly code: string;
  /** The HTTP status; undefined when there was no response. */
  readonly status: number | undefined;
  /** Whether the same call may succeed later. */
  readonly retryable: boolean;
  /** False when the request may have taken effect although it failed. */
  readonly outcomeKnown: boolean;
  /** The broker's `Retry-After`, or null. */
  readonly retryAfterSeconds: number | null;
  /** The response body, parsed if it was JSON. */
  readonly body: unknown;
  /** The result of every item of a push or ack that failed in part, or the issues of a schema. */
  readonly results: readonly unknown[] | undefined;
  /** Why a transaction was rolled back, or the rule that a request for KV, locks or timers broke. */
  readonly reason: string | undefined;

  static {
    shareClass(this, 'QueenError');
  }

  constructor(code: string, message: string, details: QueenErrorDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.code = code;
    this.status = details.status;
    this.retryable = details.retryable ?? false;
    this.outcomeKnown = details.outcomeKnown ?? true;
    this.retryAfterSeconds = details.retryAfterSeconds ?? null;
    this.body = details.body;
    this.results = details.results;
    this.reason = details.reason;
  }

  /** The body of a transaction that was rolled back, under the name that Queen MQ's client uses. */
  get result(): unknown {
    return this.body;
  }
}

/**
 * An `expectedOffset` was not met, so nothing was stored in that partition. Its `code` is `conflict`.
 *
 * @example
 * try {
 *   await account.send(event, { expectedOffset: history.nextOffset });
 * } catch (error) {
 *   if (error instanceof ConflictError) readAndDecideAgain();
 *   else throw error;
 * }
 */
export class ConflictError extends QueenError {
  readonly queue: string;
  readonly partition: string;
  /** The offset that the partition's next message would have got. */
  readonly nextOffset: number;

  static {
    shareClass(this, 'ConflictError');
  }

  constructor(
    { queue, partition, nextOffset }: Pick<ConflictError, 'queue' | 'partition' | 'nextOffset'>,
    details?: QueenErrorDetails,
  ) {
    const message = `expectedOffset does not match: the next offset of ${queue}/${partition} is ${nextOffset}. Nothing was stored there`;
    super('conflict', message, details);
    this.queue = queue;
    this.partition = partition;
    this.nextOffset = nextOffset;
  }
}

/** An error for a call that is wrong in itself. Nothing was sent. */
export function invalidArgument(message: string, cause?: unknown): QueenError {
  return new QueenError('invalid_argument', message, { cause });
}

/** The same failure, for a request of which an earlier attempt may have taken effect. */
export function withUnknownOutcome(error: QueenError): QueenError {
  if (!error.outcomeKnown) return error;
  const { code, message, status, retryable, retryAfterSeconds, body, cause } = error;
  const details = { status, retryable, retryAfterSeconds, body, cause, outcomeKnown: false };
  return new QueenError(code, message, details);
}

/** Wraps a foreign error, so that callers see one class. */
export function toQueenError(error: unknown, code: string): QueenError {
  if (error instanceof QueenError) return error;
  return new QueenError(code, messageOf(error), { cause: error });
}

/** Also true for an error of another realm, such as one from Node's own modules under Jest. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';
}

/** The text of anything that was thrown. */
export function messageOf(error: unknown): string {
  // Some libraries put an object into `message`.
  const shown: unknown = isError(error) ? error.message || error.name : error;
  try {
    return typeof shown === 'string' ? shown : (JSON.stringify(shown) ?? 'undefined');
  } catch {
    return 'an error that cannot be shown as text';
  }
}
