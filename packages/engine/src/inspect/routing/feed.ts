// Reads a page of the feed: the pushes of a tenant in commit order (wire contract §27.2, ADR 0091).

import { Fifo } from '@queen-ts/base';
import { Candidate, FeedWriter, isGranted, isPlaceholder, payloadOf } from '@queen-ts/protocol';
import type { Filter, Id128, PayloadOpener, PayloadReader } from '@queen-ts/protocol';
import { continuedIndex, isHandedOver } from '../../features/site/generations.ts';
import { SiteState } from '../../features/site/state.ts';
import { AppendJournal, STAMP_SLACK_US, startOf } from '../../state/routing/append-list.ts';
import type { Append } from '../../state/routing/append-list.ts';
import { DeletedQueues } from '../../state/routing/deleted-queues.ts';
import type { Deletion } from '../../state/routing/deleted-queues.ts';
import { Feeds } from '../../state/routing/feeds.ts';
import { retainingRow, SCAN_BYTES } from '../../state/routing/history.ts';
import type { History } from '../../state/routing/history.ts';
import { DELETED_MAX, Removals } from '../../state/routing/removals.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { FeedSelection } from './feed-selection.ts';
import type { SelectedNames } from './feed-selection.ts';
import { FeedStretches } from './feed-stretches.ts';

/** The newest appends that are listed in memory. A reader that is further behind reads history. */
const JOURNAL_ROWS_MAX = 131_072;

/** A page ends after so many slices of work, even if it is empty. */
const SLICES_MAX = 512;

/** About what a message adds to a page beside its stored bytes and its names. */
const RECORD_BYTES = 280;

/** The work of a message, in the units of a view: for itself, and for so many of its bytes. */
const MESSAGE_UNITS = 8;
const BYTES_PER_UNIT = 64;

/** What a page asks for. */
export interface FeedQuery extends SelectedNames {
  /** The first log index; undefined for the next one. */
  readonly from: number | undefined;
  /** The cluster that `from` is a position of. Default: this one. */
  readonly clusterId?: string | undefined;
  /** Log time of the oldest message to return. */
  readonly sinceUs: number;
  /** Equal for queries with the same `hasQueue` and `partitions`. */
  readonly key: string;
  readonly inShard: (queue: string, partition: string) => boolean;
  readonly matches: Filter;
  readonly maxRecords: number;
  readonly maxBytes: number;
  readonly opener: PayloadOpener;
  /** Asks for memory before each entry, as a total for the page. If it returns false, the page ends. */
  readonly takeRoom?: (sizeBytes: number) => boolean;
  /** As in the engine's limits. */
  readonly stretchShare?: number;
}

export interface FeedPage {
  readonly count: number;
  /** The JSON of the entries, with commas between them, in pieces. */
  readonly entries: readonly Uint8Array[];
  readonly next: number;
  /** Set if the page has ended early: the bytes that `takeRoom` has refused, or `turn` without memory for history. */
  readonly awaits: number | 'turn' | undefined;
  readonly applied: number;
  /** No message from `next` on is this old. */
  readonly resolvedUs: number;
  readonly clusterId: Id128;
  readonly isHandedOver: boolean;
  /** The selected queues that have lost a message at or after `from`, each with the newest such entry. `*` is any queue. */
  readonly removedThrough: readonly (readonly [string, number])[];
}

/** The blocks of one entry, each with the reader of its bytes. */
type Entry = (readonly [Append, PayloadReader])[];

/** Throws `overloaded` if too many readers wait for history, `feed_reset`, and what the opener throws. */
export function* readFeed(view: EngineView, query: FeedQuery): Read<FeedPage> {
  const { clusterId, from } = query;
  const own =
    clusterId === undefined || from === undefined ? from : continuedIndex(view, clusterId, from);
  return yield* new FeedRead(view, { ...query, from: own }).run();
}

class FeedRead {
  readonly #view: EngineView;
  readonly #query: FeedQuery;
  readonly #feeds: Feeds<History>;
  readonly #stretches: FeedStretches;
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
  #awaits: FeedPage['awaits'] = undefined;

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
    this.#stretches = new FeedStretches(view, this.#selection, query.key, query.stretchShare);
    this.#writer = new FeedWriter(state.calendar);
    this.#message.fields.want(query.matches.fields);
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
      awaits: this.#awaits,
      applied,
      resolvedUs,
      clusterId: identity!.clusterId,
      isHandedOver: isHandedOver(this.#view.state.feature(SiteState).site),
      // Last, so that it covers what was removed during the read.
      removedThrough: yield* this.#removedFrom(from),
    };
  }

  *#removedFrom(from: number): Read<FeedPage['removedThrough']> {
    const { state, scope } = this.#view;
    const removals = state.feature(Removals);
    const found = this.#lost;
    const note = (name: string, entry: number): unknown =>
      found.set(name, Math.max(entry, found.get(name) ?? 0));
    const isSelected = (name: string): boolean =>
      isGranted(scope.grants, name) && this.#query.hasQueue(name);
    for (const [queue, entry] of removals.newest < from ? [] : removals.through) {
      if (entry >= from && this.#selection.has(queue)) note(queue.name, entry);
      if (this.#view.spend(entry >= from ? MESSAGE_UNITS : 1)) yield;
    }
    // Only the newest are named, so a name never appears for the first time on a later page.
    const named = new Fifo<Deletion>();
    for (let last: Deletion | undefined = ['', from]; last !== undefined;) {
      const deletions: Deletion[] = state.feature(DeletedQueues).after(scope.tenant, last, 256);
      for (const it of deletions) {
        if (isSelected(it[0])) named.push(it);
        if (named.size > DELETED_MAX) note('*', named.shift()![1]);
        if (this.#view.spend(MESSAGE_UNITS)) yield;
      }
      last = deletions.at(-1);
    }
    for (const it of named.drain()) note(...it);
    for (const [name, entry] of removals.newest < from ? [] : removals.deletedOf(scope.tenant)) {
      if (entry >= from && (name === undefined || isSelected(name))) note(name ?? '*', entry);
      if (this.#view.spend(MESSAGE_UNITS)) yield;
    }
    return [...found];
  }

  get #isFull(): boolean {
    const { count, sizeBytes } = this.#writer;
    return (
      this.#awaits !== undefined ||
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
    const stretch = this.#stretches.at(this.#next);
    if (stretch === undefined) {
      this.#awaits = 'turn';
      return;
    }
    const { history } = stretch;
    while (!history.isReady) {
      if (this.#isFull) return;
      view.progress.isLoading = !history.step();
      view.progress.gathering = history.gathering;
      this.#slices += view.progress.isLoading && history.gathering === undefined ? 1 : 4;
      yield;
      stretch.usedUs = this.#feeds.usedUs;
    }
    if (history.isGathered) this.#stretches.readAhead(stretch);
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
      const entering = this.#next === history.from.entry ? 1 : 0;
      stretch.readers += entering;
      yield* this.#readEntry(entry, Math.min(end, index + 1));
      stretch.usedUs = this.#feeds.usedUs;
      if (this.#awaits !== undefined) stretch.readers -= entering;
      else stretch.firstReadUs = Math.min(stretch.firstReadUs, stretch.usedUs);
      // Its memory counts no longer.
      if (!this.#feeds.stretches.has(stretch)) return;
    }
    if (this.#next > this.#applied) this.#stretches.leave(stretch);
  }

  /** Adds the matches of one entry, by queue, partition and offset. */
  *#readEntry(entry: Entry, next: number): Read<void> {
    const [view, query, message] = [this.#view, this.#query, this.#message];
    const named = [];
    let sizeBytes = this.#writer.writtenBytes + entry.length * RECORD_BYTES;
    if (!this.#takeRoom(sizeBytes)) return;
    for (const [block, payloads] of entry) {
      const names = block.createdUs < query.sinceUs ? undefined : this.#namesOf(block);
      if (names !== undefined) {
        named.push({ block, payloads, queue: names[0], partition: names[1] });
        sizeBytes +=
          block.blockSize + block.count * (RECORD_BYTES + names[0].length + names[1].length);
      }
      if (view.spend(MESSAGE_UNITS)) yield* this.#pause();
    }
    if (!this.#takeRoom(sizeBytes)) return;
    named.sort((a, b) => compare(a.queue, b.queue) || compare(a.partition, b.partition));
    for (const { block, payloads, queue, partition } of named) {
      message.queue = queue;
      message.partition = partition;
      message.position = block.entryIndex;
      if (!this.#open(block, payloads)) continue;
      if (isLarge(block)) yield* this.#readLarge(block);
      else this.#readSmall(block);
      if (view.spend(0)) yield* this.#pause();
    }
    if (entry.length > 0) this.#resolvedUs = entry[0]![0].createdUs - STAMP_SLACK_US;
    this.#next = next;
  }

  #readSmall({ count }: Append): void {
    for (let ordinal = 0; ordinal < count; ordinal += 1) {
      this.#message.moveTo(ordinal);
      this.#offer();
    }
  }

  *#readLarge(block: Append): Read<void> {
    const [view, message] = [this.#view, this.#message];
    for (let ordinal = 0; ordinal < block.count; ordinal += 1) {
      if (view.spend(0)) yield* this.#pause();
      message.moveTo(ordinal);
      if (this.#isScannedInSteps) while (!message.data.scan(SCAN_BYTES / 4)) yield;
      if (retainingRow(view.state, block) === 0) return;
      this.#offer();
    }
  }

  #offer(): void {
    const message = this.#message;
    if (this.#query.matches(message)) this.#writer.add(message);
    this.#view.charge(MESSAGE_UNITS + message.block.payloadLength / BYTES_PER_UNIT);
  }

  #takeRoom(sizeBytes: number): boolean {
    if (this.#query.takeRoom?.(sizeBytes) === false) this.#awaits = sizeBytes;
    return this.#awaits === undefined;
  }

  get #isScannedInSteps(): boolean {
    const { fields, mayMatch } = this.#query.matches;
    return (
      this.#message.block.payloadLength > SCAN_BYTES && !!fields?.length && mayMatch!(this.#message)
    );
  }

  /** Opens a block once, because finding a message again costs as much as all before it. Returns false if it is gone. */
  #open(block: Append, payloads: PayloadReader): boolean {
    const { state } = this.#view;
    const message = this.#message;
    const { entryIndex: index, blockStart: from, blockSize, partition: stream } = block;
    if (retainingRow(state, block) === 0) return false;
    message.block.stream = stream;
    if (payloads === state.payload && isLarge(block)) {
      // The log only lends its bytes.
      const copy = new Uint8Array(
        payloads.payload({ index, from, toExclusive: from + blockSize, stream }),
      );
      message.block.open(payloadOf(copy), index, 0, blockSize);
    } else message.block.open(payloads, index, from, blockSize);
    if (!isPlaceholder(message.block)) return true;
    this.#lost.set(message.queue, index);
    return false;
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

/** Whether a read may yield within a block. */
function isLarge({ count, blockSize }: Append): boolean {
  return count > 512 || blockSize > SCAN_BYTES;
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
