// The watchers of one thread. Those at the same position of a partition share one read and its bytes. A watcher
// gets its next page only when its connection has taken the last one, so nothing piles up for a slow reader.

import type { Clock } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { Writable } from 'node:stream';
import type { ClientSession } from '../request/principal.ts';
import { LARGE_BODY_BYTES } from '../response/responses.ts';
import type { Page, PageFailure, PageRequest, Position, WatchSource } from './source.ts';

/** Pages that connections have not taken. Beyond it, the watchers that have waited longest are disconnected. */
const UNSENT_BYTES_MAX = 64 * 1024 * 1024;
const REQUESTS_PER_READ = 256;

const TICK_MS = 1000;
/** Well within the 60 s after which nginx and many load balancers close a silent connection. */
const HEARTBEAT_TICKS = 30;
const HEARTBEAT = Buffer.from(':\n\n');

/** After these a read is tried again, as the node is only changing its leader or catching up. */
const PASSING: ReadonlySet<string> = new Set(['retry', 'timeout', 'overloaded']);

/** One client's request to watch. */
export interface Watch {
  readonly key: string;
  readonly sink: Writable;
  /** False ends the response after the messages that are there. */
  readonly waits: boolean;
  readonly isEventSource?: boolean;
  /** When its token expires, on the wall clock. */
  readonly untilUs: number;
  readonly session: ClientSession | undefined;
}

interface Watcher extends Omit<Watch, 'session'> {
  position: Position;
  readonly heartbeatTick: number;
  release: (() => void) | undefined;
}

/** The open watches of a thread. */
export class Watchers {
  readonly #source: WatchSource;
  readonly #clock: Clock;
  /** Separate, so that a crowd of new watchers does not delay the events of the others. */
  readonly #opening: PageReader;
  readonly #following: PageReader;
  readonly #byKey = new Map<string, Set<Watcher>>();
  /** The partitions that are being read, and whether each must be read again. */
  readonly #reading = new Map<string, boolean>();
  readonly #failed = new Set<string>();
  /** Watchers whose connections have not taken a page, oldest first, and how many wait with each page. */
  readonly #blocked = new Map<Watcher, Page>();
  readonly #unsent = new Map<Page, number>();
  #unsentBytes = 0;
  #ticks: NodeJS.Timeout | undefined;
  #tick = 0;
  #opened = 0;

  constructor(source: WatchSource, clock: Clock) {
    this.#source = source;
    this.#clock = clock;
    this.#opening = new PageReader(source, true);
    this.#following = new PageReader(source, false);
    source.onChange = (key) => this.#follow(key);
  }

  /** Reads the first page of a watch. Rejects with BrokerError. */
  async firstPage(request: PageRequest): Promise<Page> {
    const page = await this.#opening.read(request);
    if ('code' in page) throw new BrokerError(page.code, page.message);
    return page;
  }

  /** Sends the first page, and from then on every new one, until the sink closes. */
  add({ key, sink, waits, isEventSource, untilUs, session }: Watch, first: Page): void {
    if (sink.destroyed) return;
    // The id lets a client resume that has not got an event yet. Some libraries keep only the id of an event
    // with data, but released SDKs would yield such an event.
    const event = isEventSource === true ? 'event: position\ndata: {}\n' : '';
    const id = first.events.length === 0 ? `id: ${first.log}:${first.offset}\n${event}` : '';
    sink.write(`retry: 1000\n${id}\n`);
    if (!waits && !first.hasMore && first.events.length < LARGE_BODY_BYTES) {
      sink.end(first.events);
      return;
    }
    const heartbeatTick = this.#opened++ % HEARTBEAT_TICKS;
    const watcher: Watcher = {
      key,
      sink,
      waits,
      untilUs,
      position: first,
      heartbeatTick,
      release: undefined,
    };
    this.#byKey.set(key, (this.#byKey.get(key) ?? new Set<Watcher>()).add(watcher));
    this.#source.count(key, 1);
    this.#ticks ??= setInterval(() => this.#onTick(), TICK_MS).unref();
    watcher.release = session?.hold(() => this.#end(watcher));
    sink.on('close', () => this.#remove(watcher));
    this.#send(watcher, first);
    // A message may have arrived before the source knew of this watcher.
    this.#follow(key);
  }

  #follow(key: string): void {
    const isRunning = this.#reading.has(key);
    this.#reading.set(key, true);
    if (!isRunning) void this.#readUntilCurrent(key);
  }

  async #readUntilCurrent(key: string): Promise<void> {
    while (this.#reading.get(key) === true) {
      this.#reading.set(key, false);
      const ready = [...(this.#byKey.get(key) ?? [])].filter((it) => !this.#blocked.has(it));
      const groups = Map.groupBy(ready, ({ position }) => `${position.log}:${position.offset}`);
      await Promise.all([...groups.values()].map((group) => this.#advance(key, group)));
    }
    this.#reading.delete(key);
  }

  async #advance(key: string, group: readonly Watcher[]): Promise<void> {
    const { log, offset } = group[0]!.position;
    const page = await this.#following.read({ key, log, offset });
    if (!('code' in page)) {
      for (const watcher of group) this.#send(watcher, page);
      if (page.hasMore) this.#reading.set(key, true);
    } else if (PASSING.has(page.code)) this.#failed.add(key);
    // The client gets the error when it connects again.
    else for (const watcher of group) this.#end(watcher);
  }

  #send(watcher: Watcher, page: Page): void {
    const { sink } = watcher;
    if (!sink.writable || this.#byKey.get(watcher.key)?.has(watcher) !== true) return;
    watcher.position = { log: page.log, offset: page.offset };
    const isTaken = page.events.length === 0 || sink.write(page.events);
    if (!isTaken) this.#block(watcher, page);
    else if ((!watcher.waits || page.isHandedOver) && !page.hasMore) this.#end(watcher);
  }

  #block(watcher: Watcher, page: Page): void {
    for (const oldest of this.#blocked.keys()) {
      if (this.#unsentBytes <= UNSENT_BYTES_MAX) break;
      this.#end(oldest);
    }
    const count = this.#unsent.get(page) ?? 0;
    if (count === 0) this.#unsentBytes += page.events.length;
    this.#unsent.set(page, count + 1);
    this.#blocked.set(watcher, page);
    watcher.sink.once('drain', () => {
      this.#unblock(watcher);
      this.#follow(watcher.key);
    });
  }

  #unblock(watcher: Watcher): void {
    const page = this.#blocked.get(watcher);
    if (page === undefined) return;
    this.#blocked.delete(watcher);
    const count = this.#unsent.get(page)! - 1;
    if (count > 0) this.#unsent.set(page, count);
    else if (this.#unsent.delete(page)) this.#unsentBytes -= page.events.length;
  }

  #end(watcher: Watcher): void {
    if (this.#blocked.has(watcher)) watcher.sink.destroy();
    else watcher.sink.end();
    this.#remove(watcher);
  }

  #remove(watcher: Watcher): void {
    const { key } = watcher;
    const others = this.#byKey.get(key);
    if (others?.delete(watcher) !== true) return;
    if (others.size === 0) this.#byKey.delete(key);
    this.#unblock(watcher);
    watcher.release?.();
    this.#source.count(key, -1);
  }

  #onTick(): void {
    this.#tick = (this.#tick + 1) % HEARTBEAT_TICKS;
    const nowUs = this.#clock.wallUs();
    for (const watchers of this.#byKey.values()) {
      for (const watcher of watchers) {
        if (nowUs >= watcher.untilUs) this.#end(watcher);
        else if (watcher.heartbeatTick === this.#tick && watcher.sink.writable)
          watcher.sink.write(HEARTBEAT);
      }
    }
    for (const key of this.#failed) this.#follow(key);
    this.#failed.clear();
    if (this.#byKey.size > 0) return;
    clearInterval(this.#ticks);
    this.#ticks = undefined;
  }
}

/** Joins requests into reads, of which one runs at a time. */
class PageReader {
  readonly #source: WatchSource;
  readonly #isOpening: boolean;
  readonly #waiting: (readonly [PageRequest, (page: Page | PageFailure) => void])[] = [];
  #isRunning = false;

  constructor(source: WatchSource, isOpening: boolean) {
    this.#source = source;
    this.#isOpening = isOpening;
  }

  /** Never rejects. */
  read(request: PageRequest): Promise<Page | PageFailure> {
    if (!this.#isRunning) setImmediate(() => void this.#run());
    this.#isRunning = true;
    return new Promise((resolve) => {
      this.#waiting.push([request, resolve]);
    });
  }

  async #run(): Promise<void> {
    const batch = this.#waiting.splice(0, REQUESTS_PER_READ);
    const requests = batch.map(([request]) => request);
    const pages = await this.#source
      .read(requests, this.#isOpening)
      .catch(({ code, message }: BrokerError) => batch.map(() => ({ code, message })));
    for (const [i, [, resolve]] of batch.entries()) resolve(pages[i]!);
    this.#isRunning = this.#waiting.length > 0;
    if (this.#isRunning) setImmediate(() => void this.#run());
  }
}
