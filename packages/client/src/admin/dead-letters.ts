// Lists and replays the dead letters of a queue.

import { invalidArgument } from '../errors.ts';
import type { HttpClient } from '../http/http-client.ts';
import { timestamp, wholeNumber } from '../input/arguments.ts';
import type { DeadLetterFields } from './responses.ts';

/** The most that the broker lists at once. */
const PAGE_ROWS_MAX = 1000;

/** A message that a group gave up on. One that failed validation need not match its type. */
export interface DeadLetter<T = unknown> extends DeadLetterFields {
  data: T;
}

/** A page of dead letters. `total` counts all matches. */
export interface DeadLetterPage<T = unknown> {
  readonly messages: DeadLetter<T>[];
  readonly total: number;
}

interface Scope {
  readonly queue: string;
  readonly consumerGroup: string | undefined;
  readonly partition: string | undefined;
}

/** A query for dead letters. Setters change it and return it. */
export class DeadLetterQuery<T = unknown> {
  readonly #http: HttpClient;
  readonly #scope: Scope;
  #limit = 100;
  #offset = 0;
  #fromMs = -Infinity;
  #toMs = Infinity;

  constructor(http: HttpClient, scope: Scope) {
    this.#http = http;
    this.#scope = scope;
  }

  /** Most dead letters to return. Default: 100. */
  limit(count: number): this {
    this.#limit = wholeNumber('limit', count, 1);
    return this;
  }

  /** Matches to skip. */
  offset(count: number): this {
    this.#offset = wholeNumber('offset', count, 0);
    return this;
  }

  /** Only those that failed at or after this time. */
  from(time: string | Date): this {
    this.#fromMs = parseTime(time);
    return this;
  }

  /** Only those that failed at or before this time. */
  to(time: string | Date): this {
    this.#toMs = parseTime(time);
    return this;
  }

  /** Runs the query. The broker cannot filter by partition or time, so such a query reads every page. */
  async get(): Promise<DeadLetterPage<T>> {
    const { partition } = this.#scope;
    const [limit, offset, fromMs, toMs] = [this.#limit, this.#offset, this.#fromMs, this.#toMs];
    const isFiltered = partition !== undefined || fromMs > -Infinity || toMs < Infinity;
    if (!isFiltered && limit <= PAGE_ROWS_MAX) return this.#page(limit, offset);
    const isMatch = (letter: DeadLetter<T>): boolean => {
      const failedAtMs = Date.parse(letter.failedAt);
      const isInTime = failedAtMs >= fromMs && failedAtMs <= toMs;
      return isInTime && (partition === undefined || letter.partition === partition);
    };
    const messages: DeadLetter<T>[] = [];
    let total = 0;
    for (let position = 0; ;) {
      const page = await this.#page(PAGE_ROWS_MAX, position);
      position += page.messages.length;
      for (const letter of page.messages.filter(isMatch)) {
        if (total >= offset && messages.length < limit) messages.push(letter);
        total += 1;
      }
      if (page.messages.length === 0 || position >= page.total) return { messages, total };
    }
  }

  /** Moves a dead letter to the end of its partition, or to `destination`. */
  async replay(
    letter: string | { readonly id: string },
    destination: { readonly queue?: string; readonly partition?: string } = {},
  ): Promise<{ success: true; queue: string; partition: string }> {
    const id = typeof letter === 'string' ? letter : letter.id;
    return this.#http.call('POST /api/v1/dlq/:id/replay', { params: { id }, body: destination });
  }

  async #page(limit: number, offset: number): Promise<DeadLetterPage<T>> {
    const { queue, consumerGroup } = this.#scope;
    const query = { queue, consumerGroup, limit, offset };
    const { messages, total } = await this.#http.call('GET /api/v1/dlq', { query });
    return { messages: messages as DeadLetter<T>[], total };
  }
}

function parseTime(time: string | Date): number {
  const ms = Date.parse(timestamp(time));
  if (Number.isNaN(ms)) throw invalidArgument('a time must be an ISO 8601 string or a valid Date');
  return ms;
}
