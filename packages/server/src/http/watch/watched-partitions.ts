// The core thread's side of watching: tells each thread which of its partitions have changed, and renders their events.
// The engine reports every append, so the work does not depend on the number of watchers.

import type { Clock } from '@queen-ts/base';
import type { Broker, ReportInternalError } from '@queen-ts/cluster';
import type { EngineView, PartitionListener, Read, WatchedPage } from '@queen-ts/engine';
import {
  isHandedOver,
  listenToPartitions,
  needsLeader,
  readWatched,
  SiteState,
} from '@queen-ts/engine';
import { BrokerError, renderEvents } from '@queen-ts/protocol';
import type { PayloadOpener } from '@queen-ts/protocol';
import { paced } from '../../system/paced.ts';
import { namesOf, watchKey } from './source.ts';
import type { Page, PageFailure, PageRequest, WatchSource } from './source.ts';

const PAGE_BYTES = 64 * 1024;
/** Most bytes in one read. Further pages wait for the next read. */
const READ_BYTES = 2 * 1024 * 1024;
const READ_TIMEOUT_US = 10_000_000;

/** How often it checks that the engine is still the one that it listens to. */
const CHECK_MS = 1000;
/** After so long without a leader, the watchers are sent away: other members may have newer messages. */
const LEADERLESS_US_MAX = 5_000_000;

/** What {@link WatchedPartitions} is built from. */
export interface WatchedParts {
  readonly broker: Broker;
  readonly clock: Clock;
  readonly hasLeader: () => boolean;
  readonly openerOf: (tenant: string) => PayloadOpener;
  readonly onInternalError: ReportInternalError;
}

/** The partitions that clients of this node watch. */
export class WatchedPartitions implements PartitionListener {
  /** The watchers of all threads. */
  watcherCount = 0;
  readonly #parts: WatchedParts;
  /** For each thread, its watchers by key. */
  readonly #sources = new Map<WatchSource, Map<string, number>>();
  /** Watchers by the name of their queue. */
  readonly #queues = new Map<string, number>();
  readonly #changed = new Set<string>();
  #checks: NodeJS.Timeout | undefined;
  #leaderlessSinceUs: number | undefined;

  constructor(parts: WatchedParts) {
    this.#parts = parts;
  }

  /** The source of one thread. */
  connect(): WatchSource {
    const counts = new Map<string, number>();
    const source: WatchSource = {
      onChange: () => {},
      count: (key, change) => this.#count(counts, key, change),
      read: (requests, isOpening) =>
        this.#read(requests, isOpening).catch((error: unknown) => {
          throw this.#known(error);
        }),
    };
    this.#sources.set(source, counts);
    return source;
  }

  /** Forgets the watchers of a thread that has exited. */
  disconnect(source: WatchSource): void {
    const counts = this.#sources.get(source)!;
    for (const [key, count] of counts) this.#count(counts, key, -count);
    this.#sources.delete(source);
  }

  watches(queue: string): boolean {
    return this.#queues.has(queue);
  }

  changed(tenant: string, queue: string, partition: string): void {
    if (this.#changed.size === 0) setImmediate(() => this.#tell());
    this.#changed.add(watchKey(tenant, queue, partition));
  }

  #tell(): void {
    for (const [source, counts] of this.#sources) {
      for (const key of this.#changed) if (counts.has(key)) source.onChange(key);
    }
    this.#changed.clear();
  }

  #tellAll(): void {
    for (const [source, counts] of this.#sources)
      for (const key of counts.keys()) source.onChange(key);
  }

  #count(counts: Map<string, number>, key: string, change: number): void {
    add(counts, key, change);
    add(this.#queues, namesOf(key)[1], change);
    this.watcherCount += change;
    this.#checks ??= setInterval(() => this.#check(), CHECK_MS).unref();
  }

  #check(): void {
    if (this.watcherCount === 0) {
      clearInterval(this.#checks);
      this.#checks = undefined;
    }
    // Each watcher then meets the failure in a read of its own.
    this.#read([], false).catch(() => this.#tellAll());
  }

  async #read(
    requests: readonly PageRequest[],
    isOpening: boolean,
  ): Promise<(Page | PageFailure)[]> {
    const { broker, clock } = this.#parts;
    const read = (from: 'node' | 'leader'): Promise<(WatchedPage | PageFailure)[]> =>
      broker.read((view) => this.#pages(view, requests, isOpening), {
        from,
        deadlineUs: clock.monotonicUs() + READ_TIMEOUT_US,
      });
    let pages = await read('node');
    if (isOpening && pages.some((page, i) => !('code' in page) && needsLeader(requests[i]!, page)))
      pages = await read('leader');
    return paced(clock, this.#render(pages, requests));
  }

  *#pages(
    view: EngineView,
    requests: readonly PageRequest[],
    isOpening: boolean,
  ): Read<(WatchedPage | PageFailure)[]> {
    if (listenToPartitions(view, this.watcherCount === 0 ? undefined : this)) this.#tellAll();
    if (requests.length === 0 && isHandedOver(view.state.feature(SiteState).site)) this.#tellAll();
    this.#requireLeader(isOpening ? 0 : LEADERLESS_US_MAX);
    const pages: (WatchedPage | PageFailure)[] = [];
    let bytesLeft = READ_BYTES;
    for (const { key, log, offset } of requests) {
      const [tenant, queue, partition] = namesOf(key);
      try {
        const page = yield* readWatched(
          view.as({ tenant }),
          { queue, partition, log, offset },
          bytesLeft > 0 ? PAGE_BYTES : 0,
        );
        bytesLeft -= page.sizeBytes;
        pages.push(page);
        if (view.spend(64 + page.spans.length * 8)) yield;
      } catch (error) {
        // This refusal concerns one position, and not the other watchers.
        if (!(error instanceof BrokerError) || error.code !== 'standby') throw error;
        pages.push({ code: error.code, message: error.message });
      }
    }
    return pages;
  }

  #requireLeader(withinUs: number): void {
    const { clock, hasLeader } = this.#parts;
    const nowUs = clock.monotonicUs();
    this.#leaderlessSinceUs = hasLeader() ? undefined : (this.#leaderlessSinceUs ?? nowUs);
    if (this.#leaderlessSinceUs === undefined || nowUs - this.#leaderlessSinceUs < withinUs) return;
    throw new BrokerError(
      'no_leader',
      'this node has no leader, and may lack messages: use another member',
    );
  }

  *#render(
    pages: readonly (WatchedPage | PageFailure)[],
    requests: readonly PageRequest[],
  ): Generator<undefined, (Page | PageFailure)[]> {
    const { broker, openerOf } = this.#parts;
    const rendered: (Page | PageFailure)[] = [];
    for (const [i, page] of pages.entries()) {
      if ('code' in page) {
        rendered.push(page);
        continue;
      }
      const { payloads, calendar } = broker;
      const pieces: Uint8Array[] = [];
      try {
        const opener = openerOf(namesOf(requests[i]!.key)[0]);
        for (const event of renderEvents(page, { payloads, calendar, opener })) {
          pieces.push(...event.map((piece) => Buffer.from(piece)));
          yield;
        }
        rendered.push({
          log: page.log,
          offset: page.to,
          hasMore: page.hasMore,
          isHandedOver: page.isHandedOver,
          events: Buffer.concat(pieces),
        });
      } catch (error) {
        const { code, message } = this.#known(error);
        rendered.push({ code, message });
      }
    }
    return rendered;
  }

  #known(error: unknown): BrokerError {
    if (error instanceof BrokerError) return error;
    this.#parts.onInternalError({ site: 'request', work: 'watch', error });
    return new BrokerError('internal', 'internal error');
  }
}

function add(counts: Map<string, number>, key: string, change: number): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}
