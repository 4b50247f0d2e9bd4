// Dead letters by filter. The broker works in bounded steps; these methods take the steps, report
// progress and keep to a rate.

import type { Connection } from '../core/connection.ts';
import { invalidArgument } from '../errors.ts';
import { api } from '../http/paths.ts';
import { knownKeys, wholeNumber } from '../input/arguments.ts';
import { withMember } from '../input/json-text.ts';
import { refuseOtherOptions } from '../input/narrowing.ts';
import { encodePayload } from '../produce/items.ts';
import type { DeadLetter } from './dead-letters.ts';

/** Dead letters in one step. */
const STEP_SIZE_MAX = 1000;

/** Under a rate limit, a step is the share of this many milliseconds. */
const PACED_STEP_MS = 100;

const FILTER_NAMES = ['queue', 'consumerGroup', 'partition', 'error', 'signature', 'from', 'to'];
const BULK_NAMES = ['cursor', 'limit', 'ratePerSecond', 'signal', 'onProgress'];

/** Which dead letters. All given fields must match. */
export type DeadLetterFilter = {
  readonly queue?: string | undefined;
  readonly consumerGroup?: string | undefined;
  readonly partition?: string | undefined;
  /** A part of the error text, in any case. */
  readonly error?: string | undefined;
  /** The error text with its ids, dates and numbers folded. */
  readonly signature?: string | undefined;
  /** Time of the failure, both inclusive. */
  readonly from?: string | Date | undefined;
  readonly to?: string | Date | undefined;
};

/** How a redrive or a purge proceeds. */
export interface BulkOptions<Totals> {
  /** The `start` of a count: what has failed since that count is left out. */
  readonly cursor?: string | undefined;
  /** Most dead letters in all. */
  readonly limit?: number | undefined;
  readonly ratePerSecond?: number | undefined;
  /** Stops after the current step. The call then resolves with the totals so far. */
  readonly signal?: AbortSignal | undefined;
  /** Gets the running totals after each step. */
  readonly onProgress?: ((totals: Totals) => void) | undefined;
}

/** What a redrive has done. A duplicate is kept as a dead letter, because its copy exists already. */
export type RedriveTotals = { readonly moved: number; readonly duplicates: number };

/** Where a copy goes. Default: to the end of its own partition, for the group that failed. */
export interface RedriveOptions extends BulkOptions<RedriveTotals> {
  /** Only the group that failed gets the copy. Needs the original queue, and is the default there. */
  readonly onlyFailedGroup?: boolean | undefined;
  readonly destination?:
    { readonly queue?: string | undefined; readonly partition?: string | undefined } | undefined;
}

/** A page of a search. `next` is the `cursor` of the following page, and null after the last. */
export interface DeadLetterMatches<T = unknown> {
  readonly messages: DeadLetter<T>[];
  readonly next: string | null;
}

/**
 * Search, redrive and purge.
 *
 * @example
 * await queen.deadLetters.redrive({ queue: 'orders', error: 'timeout' });
 */
export class DeadLetters {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Finds up to `limit` dead letters (default: 100), newest first unless `order` says otherwise. */
  async search<T = unknown>(
    filter: DeadLetterFilter = {},
    options: {
      readonly limit?: number | undefined;
      readonly cursor?: string | null | undefined;
      readonly order?: 'newest' | 'oldest' | undefined;
    } = {},
  ): Promise<DeadLetterMatches<T>> {
    knownKeys('a filter', filter, FILTER_NAMES);
    knownKeys('search()', options, ['limit', 'cursor', 'order']);
    const wanted = wholeNumber('limit', options.limit ?? 100, 1);
    const messages: DeadLetter<T>[] = [];
    let cursor = options.cursor ?? null;
    do {
      const limit = Math.min(STEP_SIZE_MAX, wanted - messages.length);
      const query = { ...filter, order: options.order, limit, cursor };
      const step = await this.#connection.http.call('GET /api/v1/dead-letters/search', { query });
      messages.push(...(step.messages as DeadLetter<T>[]));
      cursor = step.next;
    } while (cursor !== null && messages.length < wanted);
    return { messages, next: cursor };
  }

  /** Counts the matches. Pass `start` as `cursor` to act on these and no later ones. */
  async count(filter: DeadLetterFilter = {}): Promise<{ count: number; start: string }> {
    knownKeys('a filter', filter, FILTER_NAMES);
    let count = 0;
    const query = { ...filter, cursor: null as string | null };
    for (;;) {
      const step = await this.#connection.http.call('GET /api/v1/dead-letters/count', { query });
      count += step.count;
      if (step.next === null) return { count, start: step.start };
      query.cursor = step.next;
    }
  }

  /** Replays the matches, oldest first. Each is moved atomically, so a repeat moves none twice. */
  async redrive(
    filter: DeadLetterFilter & { readonly queue: string },
    options: RedriveOptions = {},
    ...extra: never[]
  ): Promise<RedriveTotals> {
    refuseOtherOptions(
      'redrive()',
      [options, ...extra],
      [...BULK_NAMES, 'onlyFailedGroup', 'destination'],
    );
    knownKeys('a filter', filter, FILTER_NAMES);
    const { onlyFailedGroup, destination } = options;
    const body = { ...filter, onlyFailedGroup, destination };
    return this.#inSteps('redrive', body, { moved: 0, duplicates: 0 }, options);
  }

  /** Deletes the matches, oldest first. */
  async purge(
    filter: DeadLetterFilter & { readonly queue: string },
    options: BulkOptions<{ readonly deleted: number }> = {},
    ...extra: never[]
  ): Promise<{ readonly deleted: number }> {
    refuseOtherOptions('purge()', [options, ...extra], BULK_NAMES);
    knownKeys('a filter', filter, FILTER_NAMES);
    return this.#inSteps('purge', filter, { deleted: 0 }, options);
  }

  /** Replays one dead letter. With `payload`, the copy has that payload in place of the original one. */
  async replay(
    id: string,
    options: {
      readonly onlyFailedGroup?: boolean | undefined;
      readonly queue?: string | undefined;
      readonly partition?: string | undefined;
      readonly payload?: unknown;
    } = {},
  ): Promise<{ success: true; result: 'moved' | 'duplicate'; queue: string; partition: string }> {
    const { http } = this.#connection;
    const { payload, ...place } = options;
    if (payload === undefined)
      return http.call('POST /api/v1/dlq/:id/replay', { params: { id }, body: place });
    const body = withMember(place, 'payload', encodePayload(payload));
    return http.send({
      method: 'POST',
      path: api`/dlq/${id}/replay/edited`,
      body,
      repeat: 'keyed',
    });
  }

  async #inSteps<Name extends string>(
    action: 'redrive' | 'purge',
    filter: DeadLetterFilter,
    totals: Record<Name, number>,
    options: BulkOptions<Record<Name, number>>,
  ): Promise<Record<Name, number>> {
    type Step = Record<Name, number> & { next: string | null };
    const { http, settings } = this.#connection;
    const { ratePerSecond = Infinity, signal, onProgress } = options;
    if (!(ratePerSecond > 0)) throw invalidArgument('ratePerSecond must be greater than 0');
    const stepSize = Math.min(STEP_SIZE_MAX, Math.ceil((ratePerSecond * PACED_STEP_MS) / 1000));
    let left = options.limit === undefined ? Infinity : wholeNumber('limit', options.limit, 1);
    let cursor: string | null | undefined = options.cursor;
    while (signal?.aborted !== true) {
      const startMs = settings.timers.now();
      // JSON turns a Date into its ISO text.
      const body = { ...filter, cursor, limit: Math.min(stepSize, left) } as { queue: string };
      const step = (await http.call(`POST /api/v1/dead-letters/${action}`, { body })) as Step;
      let count = 0;
      for (const name of Object.keys(totals) as Name[]) {
        totals[name] += step[name];
        count += step[name];
      }
      onProgress?.({ ...totals });
      left -= count;
      cursor = step.next;
      if (cursor === null || left === 0) break;
      // Each step pays for itself: time lost in a slow one is not made up in a burst.
      const pauseMs = startMs + (count * 1000) / ratePerSecond - settings.timers.now();
      // An abort ends the loop, and a closed client fails the next step.
      if (pauseMs > 0) await http.pause(pauseMs, signal).catch(() => undefined);
    }
    return totals;
  }
}
