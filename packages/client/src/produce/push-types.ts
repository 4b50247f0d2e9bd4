// What a push takes and what it gives back.

import type { QueenError } from '../errors.ts';

/** What an envelope may say about its payload. */
export interface PushEnvelope {
  /** Wins over the partition of the builder. */
  readonly partition?: string | number | undefined;
  /** The identity of the message in its partition. Minted when absent. */
  readonly transactionId?: string | number | undefined;
  /** A UUID. The broker stores it only with messages that a transaction pushes without a delay. */
  readonly traceId?: string | undefined;
  /** Delivered with the message, and never encrypted. Names are 1 to 64 of `a-z0-9._-`. */
  readonly headers?: Readonly<Record<string, string | undefined>> | null | undefined;
  /**
   * The offset that the message must get: 0 in a new partition. Otherwise the call stores nothing in that partition,
   * and rejects with a `ConflictError`. Not with a delay or a buffer.
   */
  readonly expectedOffset?: number | undefined;
  /**
   * From 0 (the default) to 9. Until a group has passed the message, its partition goes before those with a lower
   * priority. The order within the partition stays. Without `partition`, each priority has one: `Default.priority-5`.
   */
  readonly priority?: number | undefined;
}

/** Keeps a message out of its partition for a time, by one of the two. */
export interface PushDelay {
  /** From the moment the broker stores it. With 0 or less the message is not delayed. */
  readonly delayMs?: number | undefined;
  /** A date, or its text in ISO 8601. One in the past is due at once. */
  readonly deliverAt?: Date | string | undefined;
}

/** Options of `send()`. A delayed message takes its place in the partition when it is due. */
export interface SendOptions extends Omit<PushEnvelope, 'traceId'>, PushDelay {
  /** In place of `delayMs`: a duration such as `'15m'`. */
  readonly delay?: string | undefined;
}

type BarePayload<T> = unknown extends T
  ? object
  : T extends { data: unknown } | { payload: unknown } | readonly unknown[]
    ? never
    : T & object;

/** An envelope with `data` or `payload`, or an object that has neither key and is itself the payload. */
export type PushItem<T = unknown> =
  | (PushEnvelope & PushDelay & { readonly data: T })
  | (PushEnvelope & PushDelay & { readonly payload: T })
  | BarePayload<T>;

/** The broker's result for one item. */
export interface PushResult {
  /** Position of the item in the call. */
  index: number;
  message_id: string;
  transaction_id: string;
  queueName: string;
  status: 'queued' | 'scheduled' | 'duplicate' | 'error' | 'conflict';
  /** Position in the partition; absent when the item was refused, or its message is still delayed. */
  offset?: number;
  /** Of a conflict: the offset that the partition's next message gets. */
  nextOffset?: number;
  /** Of a message that is still delayed: when it is due, and the key of its timer. */
  deliverAt?: string;
  timerKey?: string;
  error?: string;
  code?: string;
}

/** What a buffered push resolves with. */
export interface BufferedResult {
  readonly buffered: true;
  readonly count: number;
}

/** An item as callbacks get it. */
export interface PushedItem<T = unknown> {
  readonly queue: string;
  readonly partition: string;
  readonly payload: T;
  readonly transactionId: string;
  readonly result?: PushResult;
  readonly error?: string;
}

/** A push in progress. Callbacks must be added before the first `await`. */
export interface PushPromise<T, Result> extends Promise<Result> {
  /** Gets the items that were stored or buffered. */
  onSuccess(callback: (items: PushedItem<T>[]) => unknown): this;
  /** Gets the items that the broker already had. */
  onDuplicate(callback: (items: PushedItem<T>[], error: QueenError) => unknown): this;
  /** Gets the items that failed. The promise then resolves, with null if the request failed. */
  onError(
    callback: (items: PushedItem<T>[], error: QueenError) => unknown,
  ): PushPromise<T, Result | null>;
}
