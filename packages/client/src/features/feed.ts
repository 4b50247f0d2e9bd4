// The feed: the pushes to all queues in commit order.

import type { FeedEntry, FeedPage } from '../admin/responses.ts';
import type { Connection } from '../core/connection.ts';
import { QueenError } from '../errors.ts';
import { knownKeys, timestamp } from '../input/arguments.ts';
import type { Where } from '../queue/where.ts';

const WAIT_MS = 25_000;
const MOVE_POLL_MS = 500;
const RESPONSE_MARGIN_MS = 5000;

const OPTION_NAMES =
  'from since queues partitions where shard maxRecords maxBytes clusterId skipRemoved follow signal'.split(
    ' ',
  );

/** What a feed reads. */
export interface FeedOptions {
  /** The first position. Default: `now`, or `earliest` with `since`. */
  readonly from?: number | 'now' | 'earliest' | undefined;
  readonly since?: string | Date | undefined;
  /** Names, or patterns with `*` and `?`. */
  readonly queues?: readonly string[] | undefined;
  readonly partitions?: readonly string[] | undefined;
  readonly where?: Where | undefined;
  /** One of `count` disjoint sets of partitions. */
  readonly shard?: { readonly count: number; readonly index: number } | undefined;
  readonly maxRecords?: number | undefined;
  readonly maxBytes?: number | undefined;
  /** The `clusterId` that was saved with `from`. Reading rejects with `feed_reset` if the cluster's history lacks that position. */
  readonly clusterId?: string | undefined;
  /** True goes on where messages were removed before they were read. By default, reading rejects with `feed_gap`. */
  readonly skipRemoved?: boolean | undefined;
  /** False ends the feed when it has caught up. Default: true. */
  readonly follow?: boolean | undefined;
  /** Ends the feed. */
  readonly signal?: AbortSignal | undefined;
}

/** A message of the feed. */
export type FeedMessage<T = unknown> = Omit<FeedEntry, 'payload'> & { payload: T };

/** Iterates over messages. To resume later, iterate over {@link pages} and save `next`. */
export class Feed<T = unknown> implements AsyncIterable<FeedMessage<T>> {
  readonly #connection: Connection;
  readonly #options: FeedOptions;

  constructor(connection: Connection, options: FeedOptions) {
    knownKeys('feed()', options, OPTION_NAMES);
    this.#connection = connection;
    this.#options = options;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<FeedMessage<T>> {
    for await (const { entries } of this.pages()) yield* entries;
  }

  /** Yields every page, the empty ones too. */
  async *pages(): AsyncGenerator<Omit<FeedPage, 'entries'> & { entries: FeedMessage<T>[] }> {
    const { http, settings } = this.#connection;
    const {
      follow = true,
      skipRemoved = false,
      signal,
      clusterId: saved,
      since: time,
      ...selection
    } = this.#options;
    const since = time === undefined ? undefined : timestamp(time);
    let { from = since === undefined ? 'now' : 'earliest' } = selection;
    let clusterId = saved;
    let removedBefore: ReadonlyMap<string, number> | undefined;
    for (let isWaiting = false; ; isWaiting = follow) {
      // The first request does not wait, so that a retry of it cannot move `now` far.
      const maxWaitMs = isWaiting ? http.longPolls.waitMs(WAIT_MS) : 0;
      const page = await http
        .call('POST /api/v1/feed', {
          body: { ...selection, since, from, maxWaitMs, clusterId },
          repeat: 'safe',
          isRead: true,
          affinityKey: 'feed',
          signal,
          parseJson: settings.parseJson,
          ...(isWaiting && { longPollMs: maxWaitMs, timeoutMs: maxWaitMs + RESPONSE_MARGIN_MS }),
        })
        .catch(async (error: QueenError) => {
          if (error.code !== 'standby' || !follow) throw error;
          // The address has yet to move to the new site.
          await http.pause(MOVE_POLL_MS, signal);
          return 'again' as const;
        })
        .catch((error: unknown) => {
          if (signal?.aborted !== true) throw error;
        });
      if (page === undefined && signal?.aborted === true) return;
      // A long poll that a proxy has ended has no page either.
      if (page === undefined || page === 'again') continue;
      clusterId = page.clusterId;
      const removed = Object.entries(page.removedThrough);
      // A reader that asks for the oldest retained message has not missed what was gone by then.
      const known = (removedBefore ??= new Map(from === 'earliest' || from === 0 ? removed : []));
      const lost = removed.find(([queue, through]) => through > (known.get(queue) ?? 0));
      if (lost !== undefined && !skipRemoved)
        throw new QueenError(
          'feed_gap',
          `queue ${JSON.stringify(lost[0])} has lost unread messages up to position ${lost[1]}: set skipRemoved to go on without them`,
        );
      yield page as Omit<FeedPage, 'entries'> & { entries: FeedMessage<T>[] };
      if ((page.caughtUp && !follow) || signal?.aborted === true) return;
      from = Number(page.next);
    }
  }
}
