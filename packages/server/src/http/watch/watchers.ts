// The watchers of one thread. Those at the same position of a partition share one read and its bytes. A watcher
// gets its next page only when its connection has taken the last one, so nothing piles up for a slow reader.

import type { Caller, Clock } from '@queen-ts/base';
import { Turns } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { Writable } from 'node:stream';
import type { ClientSession } from '../request/principal.ts';
import { LARGE_BODY_BYTES } from '../response/responses.ts';
import { HEARTBEAT, HEARTBEAT_SECONDS } from './event-source.ts';
import type { Page, PageFailure, PageRequest, Position, WatchSource } from './source.ts';

/** Pages that connections have not taken. Beyond it, the caller with the most loses the watchers that have waited longest. */
export const UNSENT_BYTES_MAX = 64 * 1024 * 1024;
const REQUESTS_PER_READ = 256;

const TICK_MS = 1000;
const HEARTBEAT_TICKS = (HEARTBEAT_SECONDS * 1000) / TICK_MS;

/** After these a read is tried again, as the node is only changing its leader or catching up. */
const PASSING: ReadonlySet<string> = new Set(['retry', 'timeout', 'overloaded']);

/** One client's request to watch. */
export interface Watch {
  readonly key: string;
  readonly caller: Caller;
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

/** The watchers of one caller whose connections have not taken a page. */
interface Unsent {
  /** Oldest first. */
  readonly watchers: Set<Watcher>;
  /** How many of them wait with each page. */
  readonly pages: Map<Page, number>;
  bytes: number;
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
  /** Watchers whose connections have not taken a page. */
  readonly #blocked = new Map<Watcher, Page>();
  /** How many of them wait with each page. */
  readonly #unsent = new Map<Page, number>();
  readonly #byCaller = new Map<Caller, Unsent>();
  readonly #unsentBytesMax: number;
  #unsentBytes = 0;
  #ticks: NodeJS.Timeout | undefined;
  #tick = 0;
  #opened = 0;

  constructor(source: WatchSource, clock: Clock, unsentBytesMax = UNSENT_BYTES_MAX) {
    this.#source = source;
    this.#unsentBytesMax = unsentBytesMax;
    this.#clock = clock;
    this.#opening = new PageReader(source, true);
    this.#following = new PageReader(source, false);
    source.onChange = (key) => this.#follow(key);
  }

  /** Reads the first page of a watch. Rejects with BrokerError. */
  async firstPage(request: PageRequest, caller: Caller): Promise<Page> {
    const page = await this.#opening.read(request, caller);
    if ('code' in page) throw new BrokerError(page.code, page.message);
    return page;
  }

  /** Sends the first page, and from then on every new one, until the sink closes. */
  add({ key, caller, sink, waits, isEventSource, untilUs, session }: Watch, first: Page): void {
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
      caller,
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
    const page = await this.#following.read({ key, log, offset }, group[0]!.caller);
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
    while (this.#unsentBytes > this.#unsentBytesMax) {
      const most = [...this.#byCaller.values()].reduce((a, b) => (b.bytes > a.bytes ? b : a));
      this.#end(most.watchers.values().next().value!);
    }
    const own = this.#byCaller.get(watcher.caller) ?? {
      watchers: new Set(),
      pages: new Map(),
      bytes: 0,
    };
    this.#byCaller.set(watcher.caller, own);
    own.watchers.add(watcher);
    own.bytes += countPage(own.pages, page, 1);
    this.#unsentBytes += countPage(this.#unsent, page, 1);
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
    this.#unsentBytes += countPage(this.#unsent, page, -1);
    const own = this.#byCaller.get(watcher.caller)!;
    own.bytes += countPage(own.pages, page, -1);
    own.watchers.delete(watcher);
    if (own.watchers.size === 0) this.#byCaller.delete(watcher.caller);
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

/** Counts a watcher that waits with a page. Returns the change in bytes, to which a shared page adds once. */
function countPage(counts: Map<Page, number>, page: Page, change: 1 | -1): number {
  const before = counts.get(page) ?? 0;
  if (before + change === 0) counts.delete(page);
  else counts.set(page, before + change);
  return before === 0 || before + change === 0 ? change * page.events.length : 0;
}

type WaitingRequest = readonly [PageRequest, (page: Page | PageFailure) => void, Caller];

/** Joins requests into reads, of which one runs at a time. Callers take turns. */
class PageReader {
  readonly #source: WatchSource;
  readonly #isOpening: boolean;
  readonly #waiting = new Turns<WaitingRequest>(([, , caller]) => caller);
  #isRunning = false;

  constructor(source: WatchSource, isOpening: boolean) {
    this.#source = source;
    this.#isOpening = isOpening;
  }

  /** Never rejects. */
  read(request: PageRequest, caller: Caller): Promise<Page | PageFailure> {
    if (!this.#isRunning) setImmediate(() => void this.#run());
    this.#isRunning = true;
    return new Promise((resolve) => {
      this.#waiting.add([request, resolve, caller]);
    });
  }

  async #run(): Promise<void> {
    const length = Math.min(this.#waiting.size, REQUESTS_PER_READ);
    const batch = Array.from({ length }, () => this.#waiting.shift()!);
    const requests = batch.map(([request]) => request);
    const pages = await this.#source
      .read(requests, this.#isOpening)
      .catch(({ code, message }: BrokerError) => batch.map(() => ({ code, message })));
    for (const [i, [, resolve]] of batch.entries()) resolve(pages[i]!);
    this.#isRunning = this.#waiting.size > 0;
    if (this.#isRunning) setImmediate(() => void this.#run());
  }
}
