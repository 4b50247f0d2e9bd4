// Lets calls share requests. One request is in flight at a time, retries included, which keeps the
// order of the calls; what is added meanwhile goes into the next one. No timer is involved.

import { toQueenError } from '../errors.ts';
import type { QueenError } from '../errors.ts';
import { inContext } from '../platform/call-context.ts';
import type { CallContext } from '../platform/call-context.ts';
import type { Platform } from '../platform/platform.ts';
import { unexpectedResponse } from './failures.ts';

/** Bounds of a shared request. A single call that exceeds them is sent alone. */
const ITEMS_MAX = 4096;
const SIZE_MAX = 1024 * 1024;

/** The items of one call, which always travel together. */
export interface BatchEntry<Result> {
  /** About the length of the items as JSON. */
  readonly size: number;
  readonly count: number;
  /** Entries share a request only if it is the same. */
  context?: CallContext | undefined;
  /** The entry's results are `count` elements of `results`, starting at `from`. Must not throw. */
  resolve(results: readonly Result[], from: number): void;
  /** Must not throw. */
  reject(error: QueenError): void;
  /** Asked just before the entry is sent. With an error it is rejected instead. */
  refusal?(): QueenError | undefined;
}

/** Sends one request and resolves with the response body: a result per item. */
export type SendBatch<Entry> = (entries: readonly Entry[]) => Promise<unknown>;

interface BatcherOptions {
  readonly onIdle?: () => void;
  /** For a route that takes fewer items than usual. */
  readonly itemsMax?: number;
}

/** A queue of entries with one sender. */
export class Batcher<Result, Entry extends BatchEntry<Result>> {
  readonly #send: SendBatch<Entry>;
  readonly #platform: Platform;
  readonly #onIdle: (() => void) | undefined;
  readonly #itemsMax: number;
  #waiting: Entry[] = [];
  #running: Promise<void> | undefined;

  constructor(
    platform: Platform,
    send: SendBatch<Entry>,
    { onIdle, itemsMax = ITEMS_MAX }: BatcherOptions = {},
  ) {
    this.#platform = platform;
    this.#send = send;
    this.#onIdle = onIdle;
    this.#itemsMax = itemsMax;
  }

  /** Resolves when no entry is left. */
  drain(): Promise<void> {
    return this.#running ?? Promise.resolve();
  }

  add(entry: Entry): void {
    this.#waiting.push(entry);
    this.#running ??= this.#run();
  }

  async #run(): Promise<void> {
    do {
      // Callers that the last response woke up add their next items first.
      await new Promise<void>((resolve) => this.#platform.defer(resolve));
      await deliver(this.#take(), this.#send);
    } while (this.#waiting.length > 0);
    this.#running = undefined;
    this.#onIdle?.();
  }

  #take(): Entry[] {
    let taken = 0;
    let itemCount = 0;
    let size = 0;
    for (const entry of this.#waiting) {
      if (entry.context !== this.#waiting[0]!.context) break;
      itemCount += entry.count;
      size += entry.size;
      if (taken > 0 && (itemCount > this.#itemsMax || isOverBatchLimit(itemCount, size))) break;
      taken += 1;
    }
    return this.#waiting.splice(0, taken);
  }
}

/** Whether so many items of this size are too much for one shared request. */
export function isOverBatchLimit(itemCount: number, size: number): boolean {
  return itemCount > ITEMS_MAX || size > SIZE_MAX;
}

/**
 * Sends entries and settles each. A request that was refused as a whole is split in halves until the entry at
 * fault is alone. Never rejects.
 */
export async function deliver<Result, Entry extends BatchEntry<Result>>(
  offered: readonly Entry[],
  send: SendBatch<Entry>,
): Promise<void> {
  const entries = offered.filter((entry) => {
    const refusal = entry.refusal?.();
    if (refusal !== undefined) entry.reject(refusal);
    return refusal === undefined;
  });
  if (entries.length === 0) return;
  let results: readonly Result[];
  try {
    const body = await inContext(entries[0]!.context, () => send(entries));
    const count = entries.reduce((sum, entry) => sum + entry.count, 0);
    if (!Array.isArray(body) || body.length !== count) {
      throw unexpectedResponse('a list with one result per item', body);
    }
    results = body;
  } catch (caught) {
    const error = toQueenError(caught, 'internal');
    if (entries.length > 1 && mayBeCausedByOneItem(error)) {
      const middle = entries.length >> 1;
      await deliver(entries.slice(0, middle), send);
      await deliver(entries.slice(middle), send);
    } else {
      for (const entry of entries) entry.reject(error);
    }
    return;
  }
  let from = 0;
  for (const entry of entries) {
    entry.resolve(results, from);
    from += entry.count;
  }
}

function mayBeCausedByOneItem({ status, retryable, code }: QueenError): boolean {
  if (retryable) return false;
  return [400, 403, 413, 422].includes(status ?? 0) || code === 'encryption_key_mismatch';
}
