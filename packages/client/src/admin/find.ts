// Finds messages and partitions without consuming anything. The broker searches in bounded steps; these
// methods take the steps, report progress and stop when they are told to.

import type { HttpClient } from '../http/http-client.ts';
import { identifier, knownKeys, nonEmpty, wholeNumber } from '../input/arguments.ts';
import type { FoundMessageFields, FoundPartitions } from './responses.ts';

const PAGE_SIZE_MAX = 1000;
const OPTION_NAMES = [
  'queue',
  'partition',
  'from',
  'to',
  'limit',
  'cursor',
  'signal',
  'onProgress',
];

/** A stored message with its place and status. */
export type FoundMessage<T = unknown> = FoundMessageFields & { readonly data: T };

/** What a search has found so far. */
export interface FindResult<T = unknown> {
  readonly messages: FoundMessage<T>[];
  /** Messages that were read. */
  readonly scanned: number;
  /** Those of them whose payload was not searched: it is larger than 1 MiB, or the node lacks its key. */
  readonly skipped: number;
  /** The `cursor` that resumes the search; null when it is complete. */
  readonly next: string | null;
}

/** Where to search, and for how long. */
export interface FindOptions<T = unknown> {
  /** Default: every queue that the token may read. */
  readonly queue?: string | undefined;
  readonly partition?: string | undefined;
  /** Time of the push, both inclusive. */
  readonly from?: string | Date | undefined;
  readonly to?: string | Date | undefined;
  /** Most messages. Default: 100. */
  readonly limit?: number | undefined;
  readonly cursor?: string | null | undefined;
  /** Ends the search at once. The call then resolves with what it has found, and a cursor. */
  readonly signal?: AbortSignal | undefined;
  /** Gets the result so far after each step. */
  readonly onProgress?: ((sofar: FindResult<T>) => void) | undefined;
}

/**
 * Searches need only the read-only role.
 *
 * @example
 * const { messages } = await queen.find.byTransactionId('order-1001', { queue: 'orders', limit: 1 });
 */
export class Find {
  readonly #http: HttpClient;

  constructor(http: HttpClient) {
    this.#http = http;
  }

  /** Messages with this id. Those within the deduplication window come first, and without a scan. */
  async byTransactionId<T = unknown>(
    transactionId: string | number,
    options: FindOptions<T> = {},
  ): Promise<FindResult<T>> {
    return this.#search({ transactionId: identifier('transactionId', transactionId) }, options);
  }

  /** Messages whose payload, as JSON, contains `text` in any case. */
  async byText<T = unknown>(text: string, options: FindOptions<T> = {}): Promise<FindResult<T>> {
    return this.#search({ text: nonEmpty('the text', text) }, options);
  }

  /** The newest retained messages of a queue, newest first. `limit` defaults to 10 and is at most 1000. */
  async newest<T = unknown>(
    queue: string,
    options: Pick<FindOptions, 'partition' | 'limit'> = {},
  ): Promise<FoundMessage<T>[]> {
    knownKeys('newest()', options, ['partition', 'limit']);
    const limit = wholeNumber('limit', options.limit ?? 10, 1);
    const query = {
      ...options,
      queue: nonEmpty('the queue name', queue),
      limit,
      from: new Date(0),
    };
    return (await this.#http.call('GET /api/v1/messages', { query })).messages as FoundMessage<T>[];
  }

  /** The partitions with exactly this name, in all queues. `limit` defaults to 100 and is at most 1000. */
  async partitions(
    name: string | number,
    options: Pick<FindOptions, 'limit'> = {},
  ): Promise<FoundPartitions> {
    knownKeys('partitions()', options, ['limit']);
    const query = { ...options, name: identifier('the partition name', name) };
    return this.#http.call('GET /api/v1/find/partitions', { query });
  }

  async #search<T>(
    sought: Record<string, string>,
    options: FindOptions<T>,
  ): Promise<FindResult<T>> {
    knownKeys('a search', options, OPTION_NAMES);
    const { limit = 100, cursor, signal, onProgress, ...filter } = options;
    wholeNumber('limit', limit, 1);
    // The broker takes an empty cursor for the start, so an early abort does not look like the end.
    let result: FindResult<T> = { messages: [], scanned: 0, skipped: 0, next: cursor ?? '' };
    while (result.next !== null && result.messages.length < limit && !isAborted(signal)) {
      const page = {
        limit: Math.min(PAGE_SIZE_MAX, limit - result.messages.length),
        cursor: result.next,
      };
      const call = { query: { ...filter, ...sought, ...page }, signal };
      let step: FindResult<T>;
      try {
        step = (await this.#http.call('GET /api/v1/find/messages', call)) as FindResult<T>;
      } catch (error) {
        if (isAborted(signal)) break;
        throw error;
      }
      result = {
        messages:
          step.messages.length === 0 ? result.messages : [...result.messages, ...step.messages],
        scanned: result.scanned + step.scanned,
        skipped: result.skipped + step.skipped,
        next: step.next,
      };
      onProgress?.(result);
    }
    return result;
  }
}

function isAborted(signal: AbortSignal | undefined): boolean {
  return signal?.aborted === true;
}
