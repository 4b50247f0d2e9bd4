// One call of push(): its promise, its callbacks, and its share of a request's results.

import type { EncodedItem } from '../binary/push-body.ts';
import type { SendSpan } from '../core/telemetry.ts';
import { ConflictError, QueenError } from '../errors.ts';
import type { BatchEntry } from '../http/batcher.ts';
import type { CallContext } from '../platform/call-context.ts';
import { partitionOf } from './items.ts';
import type { Item } from './items.ts';
import type { PushedItem, PushPromise, PushResult } from './push-types.ts';

const CALL = Symbol('push');
const NO_ITEMS: readonly EncodedItem[] = [];

type Callback = (items: PushedItem[], error: QueenError) => unknown;
type Callbacks = Partial<Record<'onSuccess' | 'onDuplicate' | 'onError', Callback>>;

/** Items on their way to the broker. */
export interface PushEntry extends BatchEntry<PushResult> {
  readonly encoded: readonly EncodedItem[];
  /** Whether an item has an `expectedOffset`. Such entries share a request only with each other. */
  readonly isConditional: boolean;
}

/** The state behind a {@link PushPromise}. */
export class PushCall implements PushEntry {
  readonly items: readonly Item[];
  readonly count: number;
  readonly promise: PushPromise<unknown, unknown>;
  size = 0;
  encoded: readonly EncodedItem[] = NO_ITEMS;
  isConditional = false;
  context: CallContext | undefined;
  /** Where `size` is given back when the call ends. */
  reservation: { release(size: number): void } | undefined;
  callbacks: Callbacks | undefined;
  readonly #span: SendSpan | undefined;
  #resolve!: (value: unknown) => void;
  #reject!: (error: unknown) => void;

  constructor(items: readonly Item[], span?: SendSpan) {
    this.#span = span;
    this.items = items;
    this.count = items.length;
    // A native promise with shared methods: a subclass or closures would cost on every message.
    const promise = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    }) as Promise<unknown> & Record<string | symbol, unknown>;
    promise[CALL] = this;
    promise['onSuccess'] = onSuccess;
    promise['onDuplicate'] = onDuplicate;
    promise['onError'] = onError;
    this.promise = promise as unknown as PushPromise<unknown, unknown>;
  }

  resolve(all: readonly PushResult[], from: number): void {
    this.reservation?.release(this.size);
    const results = all.slice(from, from + this.count);
    for (let i = 0; i < results.length; i += 1) results[i]!.index = i;
    const error = refusalOf(this.items, results);
    this.#span?.end(error);
    if (this.callbacks !== undefined) this.#resolve(this.#report(results, error));
    else if (error === undefined) this.#resolve(results);
    else this.#reject(error);
  }

  reject(error: QueenError): void {
    this.reservation?.release(this.size);
    this.#span?.end(error);
    this.#later(async () => {
      if (this.callbacks?.onError === undefined) throw error;
      await this.callbacks.onError(pushedItems(this.items), error);
      return null;
    });
  }

  /** Settles a call whose items have entered a buffer. */
  resolveBuffered(): void {
    this.#span?.end();
    this.#later(async () => {
      await (this.callbacks?.onSuccess as SuccessCallback)?.(pushedItems(this.items));
      return { buffered: true, count: this.count };
    });
  }

  /** A call may end before push() has returned, when no callback can have been added yet. */
  #later(finish: () => Promise<unknown>): void {
    this.#resolve(Promise.resolve().then(finish));
  }

  async #report(results: PushResult[], error: QueenError | undefined): Promise<PushResult[]> {
    const { onSuccess, onDuplicate, onError } = this.callbacks ?? {};
    const items = pushedItems(this.items, results);
    const having = (status: string) => items.filter((item) => item.result?.status === status);
    const duplicates = having('duplicate');
    if (duplicates.length > 0) {
      const message = 'the partition already has a message with this transactionId';
      await onDuplicate?.(duplicates, new QueenError('duplicate', message, { results }));
    }
    if (error !== undefined) await onError?.([...having('error'), ...having('conflict')], error);
    const queued = [...having('queued'), ...having('scheduled')];
    if (queued.length > 0) await (onSuccess as SuccessCallback)?.(queued);
    if (error !== undefined && onError === undefined) throw error;
    return results;
  }
}

type SuccessCallback = ((items: PushedItem[]) => unknown) | undefined;

/** The error for the items that were not stored, if there are any. A conflict hides no other failure. */
export function refusalOf(
  items: readonly Item[],
  results: readonly PushResult[],
): QueenError | undefined {
  const failed = results.findIndex(({ status }) => status === 'error' || status === 'conflict');
  if (failed < 0) return undefined;
  const refused = results.find(({ status }) => status === 'error');
  if (refused === undefined) {
    const item = items[failed]!;
    const conflict = {
      ...item,
      partition: partitionOf(item),
      nextOffset: results[failed]!.nextOffset!,
    };
    return new ConflictError(conflict, { status: 201, results });
  }
  const message = refused.error ?? 'the broker refused a message';
  return new QueenError(refused.code ?? 'push_refused', message, { status: 201, results });
}

/** Items in the form that callbacks get. */
export function pushedItems(items: readonly Item[], results?: readonly PushResult[]): PushedItem[] {
  return items.map((sent, i) => {
    const { queue, payload, transactionId } = sent;
    const result = results?.[i];
    const error = result?.error;
    const item = { queue, partition: partitionOf(sent), payload, transactionId };
    return { ...item, ...(result && { result }), ...(error !== undefined && { error }) };
  });
}

function callbackSetter(name: keyof Callbacks) {
  return function (this: { [CALL]: PushCall }, callback: Callback): unknown {
    (this[CALL].callbacks ??= {})[name] = callback;
    return this;
  };
}

const onSuccess = callbackSetter('onSuccess');
const onDuplicate = callbackSetter('onDuplicate');
const onError = callbackSetter('onError');
