// Lets calls share requests. One request is in flight at a time, retries included, which keeps the
// order of the calls; what is added meanwhile goes into the next one. No timer is involved.

import { toQueenError } from '../errors.ts';
import type { QueenError } from '../errors.ts';
import type { Platform } from '../platform.ts';
import { unexpectedResponse } from './failures.ts';

/** Bounds of a shared request. A single call that exceeds them is sent alone. */
const ITEMS_MAX = 4096;
const TEXT_LENGTH_MAX = 1024 * 1024;

/** The items of one call, which always travel together. */
export interface BatchEntry<Result> {
  /** The items as JSON, separated by commas. */
  readonly text: string;
  readonly count: number;
  /** The entry's results are `count` elements of `results`, starting at `from`. Must not throw. */
  resolve(results: readonly Result[], from: number): void;
  /** Must not throw. */
  reject(error: QueenError): void;
}

/** Sends one request and resolves with the response body: a result per item. */
export type SendBatch<Entry> = (entries: readonly Entry[], itemsText: string) => Promise<unknown>;

/** A queue of entries with one sender. */
export class Batcher<Result, Entry extends BatchEntry<Result>> {
  readonly #send: SendBatch<Entry>;
  readonly #platform: Platform;
  readonly #onIdle: (() => void) | undefined;
  #waiting: Entry[] = [];
  #running: Promise<void> | undefined;

  constructor(platform: Platform, send: SendBatch<Entry>, onIdle?: () => void) {
    this.#platform = platform;
    this.#send = send;
    this.#onIdle = onIdle;
  }

  /** Resolves when no entry is left; undefined if there is none now. */
  get running(): Promise<void> | undefined {
    return this.#running;
  }

  add(entry: Entry): void {
    this.#waiting.push(entry);
    this.#running ??= this.#run();
  }

  async #run(): Promise<void> {
    do {
      // Callers that the last response woke up add their next items first.
      await new Promise<void>((resolve) => this.#platform.defer(resolve));
      await this.#deliver(this.#take());
    } while (this.#waiting.length > 0);
    this.#running = undefined;
    this.#onIdle?.();
  }

  #take(): Entry[] {
    let taken = 0;
    let itemCount = 0;
    let textLength = 0;
    for (const entry of this.#waiting) {
      itemCount += entry.count;
      textLength += entry.text.length;
      if (taken > 0 && (itemCount > ITEMS_MAX || textLength > TEXT_LENGTH_MAX)) break;
      taken += 1;
    }
    return this.#waiting.splice(0, taken);
  }

  /** A request that was refused as a whole is split in halves until the entry at fault is alone. */
  async #deliver(entries: readonly Entry[]): Promise<void> {
    let results: readonly Result[];
    try {
      const body = await this.#send(entries, entries.map((entry) => entry.text).join(','));
      const count = entries.reduce((sum, entry) => sum + entry.count, 0);
      if (!Array.isArray(body) || body.length !== count) {
        throw unexpectedResponse('a list with one result per item', body);
      }
      results = body;
    } catch (caught) {
      const error = toQueenError(caught, 'internal');
      if (entries.length > 1 && mayBeCausedByOneItem(error)) {
        const middle = entries.length >> 1;
        await this.#deliver(entries.slice(0, middle));
        await this.#deliver(entries.slice(middle));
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
}

function mayBeCausedByOneItem({ status, retryable, code }: QueenError): boolean {
  if (retryable) return false;
  return [400, 403, 413, 422].includes(status ?? 0) || code === 'encryption_key_mismatch';
}
