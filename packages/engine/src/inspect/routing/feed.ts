// Reads a page of the feed: the pushes of a tenant in commit order (wire contract §27.2, ADR 0091).

import { accessKey, BrokerError, isGranted } from '@queen-ts/protocol';
import type { Id128, PayloadOpener, PayloadReader } from '@queen-ts/protocol';
import { Candidate, FeedWriter, isPlaceholder } from '@queen-ts/protocol/internal';
import type { Filter, LogPosition } from '@queen-ts/protocol/internal';
import { AppendJournal, STAMP_SLACK_US } from '../../state/routing/append-list.ts';
import type { Append } from '../../state/routing/append-list.ts';
import { Feeds } from '../../state/routing/feeds.ts';
import type { Stretch } from '../../state/routing/feeds.ts';
import { History, retainingRow } from '../../state/routing/history.ts';
import { Removals } from '../../state/routing/removals.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { FeedSelection } from './feed-selection.ts';
import type { SelectedNames } from './feed-selection.ts';

/** The newest appends that are listed in memory. A reader that is further behind reads history. */
const JOURNAL_ROWS_MAX = 131_072;

/** The memory for history, in full stretches; that of one tenant; and how long an unused stretch is protected. */
const STRETCHES_MAX = 6;
const TENANT_STRETCHES_MAX = 4;
const STRETCH_WEIGHT_MIN = 1 / 32;
const STRETCH_IDLE_US = 5_000_000;

/** A memory limit that lowers the store's cache below this size leaves room for fewer stretches. */
const SMALL_NODE = { CACHE_BYTES: 48 * 1024 * 1024, STRETCHES_MAX: 2.5 } as const;

/** A page ends after so many slices of work, even if it is empty. */
const SLICES_MAX = 512;

/** About the size of a small message in a page. */
const RECORD_BYTES_HINT = 640;

/** The work of a message, in the units of a view: for itself, and for so many of its bytes. */
const MESSAGE_UNITS = 8;
const BYTES_PER_UNIT = 64;

/** What a page asks for. */
export interface FeedQuery extends SelectedNames {
  /** The first log index; undefined for the next one. */
  readonly from: number | undefined;
  /** Log time of the oldest message to return. */
  readonly sinceUs: number;
  /** Equal for queries with the same `hasQueue` and `partitions`. */
  readonly key: string;
  readonly inShard: (queue: string, partition: string) => boolean;
  readonly matches: Filter;
  readonly maxRecords: number;
  readonly maxBytes: number;
  readonly opener: PayloadOpener;
}

export interface FeedPage {
  readonly count: number;
  /** The JSON of the entries, with commas between them. */
  readonly entries: Uint8Array;
  readonly next: number;
  readonly applied: number;
  /** No message from `next` on is this old. */
  readonly resolvedUs: number;
  readonly clusterId: Id128;
  /** The selected queues that have lost a message at or after `from`, each with the newest such entry. `*` is any queue. */
  readonly removedThrough: readonly (readonly [string, number])[];
}

/** The blocks of one entry, each with the reader of its bytes. */
type Entry = (readonly [Append, PayloadReader])[];

/** Throws `overloaded` if there is no memory for more history, and what the opener throws. */
export function* readFeed(view: EngineView, query: FeedQuery): Read<FeedPage> {
  return yield* new FeedRead(view, query).run();
}

class FeedRead {
  readonly #view: EngineView;
  readonly #query: FeedQuery;
  readonly #feeds: Feeds<History>;
  readonly #writer: FeedWriter;
  readonly #message = new Candidate();
  readonly #selection: FeedSelection;
  /** The state may be ahead of the commit, but the read returns only when what it saw is committed. */
  readonly #applied: number;
  /** By queue, the newest entry of this page whose messages a salvage has given up. */
  readonly #lost = new Map<string, number>();
  #next: number;
  #resolvedUs = 0;
  #slices = 0;

  constructor(view: EngineView, query: FeedQuery) {
    const { state } = view;
    this.#view = view;
    this.#query = query;
    this.#selection = new FeedSelection(view, query);
    this.#applied = state.closedIndex;
    this.#next = Math.max(1, query.from ?? this.#applied + 1);
    state.feeds ??= new Feeds(new AppendJournal(startOf(this.#applied + 1), JOURNAL_ROWS_MAX));
    this.#feeds = state.feeds as Feeds<History>;
    this.#feeds.usedUs = Math.max(view.nowUs, state.nowUs);
    // A page of history is usually full, and a buffer that grows to its size leaves as much garbage.
    const isBehind = this.#next <= (state.payload.stored?.movedIndex ?? 0);
    const fullBytes = Math.min(2 * query.maxBytes, query.maxRecords * RECORD_BYTES_HINT);
    this.#writer = new FeedWriter(state.calendar, isBehind ? fullBytes : undefined);
    this.#message.opener = query.opener;
  }

  *run(): Read<FeedPage> {
    const { closedUs, payload, identity } = this.#view.state;
    const from = this.#next;
    while (this.#next <= this.#applied && !this.#isFull) {
      if (this.#feeds.journal.serves(startOf(this.#next), payload.stored?.movedIndex ?? 0))
        yield* this.#readRecent();
      else yield* this.#readHistory();
    }
    const [next, applied] = [this.#next, this.#applied];
    const resolvedUs = Math.max(0, next > applied ? closedUs - 1 : this.#resolvedUs);
    return {
      count: this.#writer.count,
      entries: this.#writer.finish(),
      next,
      applied,
      resolvedUs,
      clusterId: identity!.clusterId,
      // Last, so that it covers what was removed during the read.
      removedThrough: yield* this.#removedFrom(from),
    };
  }

  *#removedFrom(from: number): Read<FeedPage['removedThrough']> {
    const { state, scope } = this.#view;
    const removals = state.feature(Removals);
    const found = this.#lost;
    if (removals.newest < from) return [...found];
    for (const [queue, entry] of removals.through) {
      const isLost = entry >= from && this.#selection.has(queue);
      if (isLost) found.set(queue.name, Math.max(entry, found.get(queue.name) ?? 0));
      if (this.#view.spend(entry >= from ? MESSAGE_UNITS : 1)) yield;
    }
    for (const [name, entry] of removals.deletedOf(scope.tenant)) {
      if (entry < from) continue;
      if (name === undefined || (isGranted(scope.grants, name) && this.#query.hasQueue(name)))
        found.set(name ?? '*', Math.max(entry, found.get(name ?? '*') ?? 0));
      if (this.#view.spend(MESSAGE_UNITS)) yield;
    }
    return [...found];
  }

  get #isFull(): boolean {
    const { count, sizeBytes } = this.#writer;
    return (
      count >= this.#query.maxRecords ||
      sizeBytes >= this.#query.maxBytes ||
      this.#slices >= SLICES_MAX
    );
  }

  /** Reads one entry, because the journal may forget rows whenever the read yields. */
  *#readRecent(): Read<void> {
    const { journal } = this.#feeds;
    const entry: Entry = [];
    let next = this.#applied + 1;
    for (let row = journal.rowAt(startOf(this.#next)); row < journal.list.count; row += 1) {
      const block = journal.list.at(row);
      if (block.entryIndex > (entry[0]?.[0].entryIndex ?? this.#applied)) {
        next = Math.min(next, block.entryIndex);
        break;
      }
      entry.push([block, this.#view.state.payload]);
    }
    yield* this.#readEntry(entry, next);
  }

  *#readHistory(): Read<void> {
    const view = this.#view;
    const stretch = this.#stretch();
    const { history } = stretch;
    while (!history.isReady) {
      if (this.#isFull) return;
      view.progress.isLoading = !history.step();
      view.progress.gathering = history.gathering;
      this.#slices += view.progress.isLoading && history.gathering === undefined ? 1 : 4;
      yield;
      stretch.usedUs = this.#feeds.usedUs;
    }
    if (history.isGathered) this.#readAhead(stretch);
    // Another read may have built it when more was applied.
    const end = Math.min(history.end.entry, this.#applied + 1);
    for (let rank = history.rankAt(startOf(this.#next)); this.#next < end && !this.#isFull;) {
      const entry: Entry = [];
      const index = rank < history.count ? history.at(rank).entryIndex : end;
      for (
        ;
        index < end && rank < history.count && history.at(rank).entryIndex === index;
        rank += 1
      )
        entry.push([history.at(rank), history.payloadsAt(rank)]);
      yield* this.#readEntry(entry, Math.min(end, index + 1));
    }
    if (this.#next > this.#applied) this.#feeds.stretches.delete(stretch);
  }

  /** The stretch that holds the next position. Readers of the same queues share it. */
  #stretch(): Stretch<History> {
    const { stretches, usedUs } = this.#feeds;
    const key = `${accessKey(this.#view.scope)}\n${this.#query.key}`;
    const before = [...stretches].find(
      (it) => it.key === key && it.history.isReady && it.history.end.entry === this.#next,
    );
    if (before !== undefined) stretches.delete(before);
    const stretch = this.#find(key, this.#next) ?? this.#add(key, this.#next, before?.history);
    if (stretch === undefined) {
      this.#feeds.refusedUs = usedUs;
      const message = "too many readers are in the feed's history: retry, or use another node";
      throw new BrokerError('overloaded', message);
    }
    stretch.usedUs = usedUs;
    return stretch;
  }

  /** Lets the store copy the next stretch while this one is read, unless another reader needs the memory. */
  #readAhead({ key, history }: Stretch<History>): void {
    const { stretches, usedUs, refusedUs } = this.#feeds;
    const isAlone = stretches.size === 1 && refusedUs + STRETCH_IDLE_US < usedUs;
    const { entry } = history.end;
    const movedIndex = this.#view.state.payload.stored?.movedIndex ?? 0;
    const isMoved = entry <= Math.min(this.#applied, movedIndex);
    const next = this.#find(key, entry);
    if (next !== undefined) next.usedUs = usedUs;
    else if (isMoved && isAlone) this.#add(key, entry, history);
  }

  /** The end of an unfinished stretch is not known yet. */
  #find(key: string, entry: number): Stretch<History> | undefined {
    const holds = ({ from, end, isReady }: History): boolean =>
      from.entry === entry || (isReady && from.entry < entry && entry < end.entry);
    return [...this.#feeds.stretches].find((it) => it.key === key && holds(it.history));
  }

  /** Begins a stretch at an entry; undefined if there is no room for it. */
  #add(key: string, entry: number, before: History | undefined): Stretch<History> | undefined {
    if (!this.#makeRoom()) return undefined;
    const { state, scope } = this.#view;
    const source = this.#selection.source();
    const range = { from: startOf(entry), end: startOf(this.#applied + 1) };
    const history = new History(state, source, range, before?.nextHint ?? { floorUs: 0 });
    const stretch = { key, tenant: scope.tenant, history, usedUs: this.#feeds.usedUs };
    this.#feeds.stretches.add(stretch);
    return stretch;
  }

  #makeRoom(): boolean {
    const { stretches, usedUs } = this.#feeds;
    let [total, own] = [1, 1];
    for (const stretch of stretches) {
      const weight = Math.max(STRETCH_WEIGHT_MIN, stretch.history.weight);
      const { gathering } = stretch.history;
      const isCopying = gathering !== undefined && gathering.result === undefined;
      if (!isCopying && stretch.usedUs + STRETCH_IDLE_US < usedUs) stretches.delete(stretch);
      else
        [total, own] = [
          total + weight,
          own + (stretch.tenant === this.#view.scope.tenant ? weight : 0),
        ];
    }
    const cacheBytes = this.#view.state.payload.stored?.cacheBytes ?? Infinity;
    const max = cacheBytes < SMALL_NODE.CACHE_BYTES ? SMALL_NODE.STRETCHES_MAX : STRETCHES_MAX;
    return total <= max && own <= TENANT_STRETCHES_MAX;
  }

  /** Adds the matches of one entry, by queue, partition and offset. */
  *#readEntry(entry: Entry, next: number): Read<void> {
    const [view, query, message] = [this.#view, this.#query, this.#message];
    const named = [];
    for (const [block, payloads] of entry) {
      const names = block.createdUs < query.sinceUs ? undefined : this.#namesOf(block);
      if (names !== undefined)
        named.push({ block, payloads, queue: names[0], partition: names[1] });
      if (view.spend(MESSAGE_UNITS)) yield* this.#pause();
    }
    named.sort((a, b) => compare(a.queue, b.queue) || compare(a.partition, b.partition));
    for (const { block, payloads, queue, partition } of named) {
      message.queue = queue;
      message.partition = partition;
      message.position = block.entryIndex;
      for (let ordinal = 0; ordinal < block.count;) {
        ordinal = this.#readBlock(block, payloads, ordinal);
        if (ordinal < block.count || view.spend(0)) yield* this.#pause();
      }
    }
    if (entry.length > 0) this.#resolvedUs = entry[0]![0].createdUs - STAMP_SLACK_US;
    this.#next = next;
  }

  /** Reads from an ordinal on until the slice is used up, and returns the next ordinal. */
  #readBlock(block: Append, payloads: PayloadReader, first: number): number {
    const [view, message] = [this.#view, this.#message];
    // The block may have been removed while the read yielded.
    if (retainingRow(view.state, block) === 0) return block.count;
    message.block.stream = block.partition;
    message.block.open(payloads, block.entryIndex, block.blockStart, block.blockSize);
    if (isPlaceholder(message.block)) {
      this.#lost.set(message.queue, block.entryIndex);
      return block.count;
    }
    for (let ordinal = first; ordinal < block.count; ordinal += 1) {
      if (ordinal > first && view.spend(0)) return ordinal;
      message.moveTo(ordinal);
      if (this.#query.matches(message)) this.#writer.add(message);
      view.charge(MESSAGE_UNITS + message.block.payloadLength / BYTES_PER_UNIT);
    }
    return block.count;
  }

  *#pause(): Read<void> {
    this.#slices += 1;
    yield;
  }

  /** The queue and partition of a block, if it is retained and selected. */
  #namesOf(block: Append): [string, string] | undefined {
    const { state } = this.#view;
    const row = retainingRow(state, block);
    if (row === 0) return undefined;
    const queue = state.queueOf(row)!;
    if (!this.#selection.hasCached(queue)) return undefined;
    const partition = state.partitions.names.nameText(row);
    const isWanted =
      this.#query.partitions?.has(partition) !== false &&
      this.#query.inShard(queue.name, partition);
    return isWanted ? [queue.name, partition] : undefined;
  }
}

function startOf(entry: number): LogPosition {
  return { entry, start: 0, ordinal: 0 };
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
