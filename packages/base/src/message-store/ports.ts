// The interfaces between the message store (`storage/src/messages`), the engine that reads it and the node that
// runs it (ADR 0069). None of these packages may import all the others, so the interfaces are here.

import type { Pacer } from '../pacer.ts';
import type { Clock } from '../clock.ts';
import type { IsLive, RowList } from './rows.ts';

/** Bytes [from, toExclusive) of one entry's payload. */
export interface StoredRange {
  readonly index: number;
  readonly from: number;
  readonly toExclusive: number;
  /**
   * The series of the block that holds them (see `ROW.SERIES`). Dead letters and timers have none. The field is called
   * `stream` in every address of a block, because public types and calls between members have it under that name.
   */
  readonly stream?: number | undefined;
}

/** Asks for the first block of a series that ends after `offset` and was created at or after `us`. */
export interface BlockQuery {
  readonly series: number;
  readonly offset: number;
  readonly us: number;
  /** The block is not older than this time, and not in an entry after `lastIndex`. */
  readonly sinceUs: number;
  readonly lastIndex: number;
  /** Whether the block is the first or second of its series since `sinceUs`. */
  readonly isNear: boolean;
}

/** A block as a directory lists it. */
export interface FoundBlock {
  readonly baseOffset: number;
  readonly count: number;
  readonly entryIndex: number;
  readonly blockStart: number;
  readonly blockSize: number;
  readonly createdUs: number;
  /** See `StoredRange.stream`. */
  readonly stream: number;
}

/** The directories of the segments. Only {@link find} may wait for the disk. */
export interface StoredBlocks {
  /** What is retained of the entries up to this one is in segments; 0 before the first move. */
  readonly movedIndex: number;
  /** No block in a segment is newer than this log time. */
  readonly movedUs: number;
  /** A state before this index may retain blocks that no directory lists. */
  readonly judgedIndex: number;
  /** Counts the reads that blocked the thread, and the background reads that have begun and ended. */
  readonly reads: { readonly blocking: number; readonly begun: number; readonly ended: number };
  /** The memory of the caches that prefetching fills. */
  readonly cacheBytes: number;
  /** The entry up to which the directories list all that the state at `stateIndex` retains. */
  completeIndex(stateIndex: number): number;
  find(query: BlockQuery): FoundBlock | undefined;
  /** Starts a round of prefetching, which loads no more than fits into the cache. */
  startPrefetch(): void;
  /**
   * Starts to load the directory pages from the queried block up to `end`, and the payloads if they are wanted.
   * Returns whether there is nothing to wait for.
   */
  prefetch(query: BlockQuery, end: PrefetchEnd): boolean;
  /** The same for the bytes of one range. */
  prefetchRange(range: StoredRange): boolean;
  /**
   * Starts to copy the blocks of some moved entries, in one pass over their segments and off this thread. Returns undefined
   * if those segments are small, or the store cannot do it now.
   */
  gather?(query: GatherQuery): Gathering | undefined;
}

/** The entries [from, toExclusive), or as many of the first as have about so many blocks or bytes. */
export interface GatherRange {
  readonly from: number;
  readonly toExclusive: number;
  readonly rowsMax: number;
  readonly bytesMax: number;
}

/** The result may also have older blocks, removed ones, and those of other queues. */
export interface GatherQuery extends GatherRange {
  readonly sinceUs: number;
  readonly hasQueue: (queue: number) => boolean;
}

/** The blocks of the entries before `toExclusive`, in commit order. A row's `PLACE` is its block's start in `bytes`. */
export interface Gathered {
  readonly toExclusive: number;
  readonly blocks: readonly RowList[];
  readonly bytes: Uint8Array;
}

/** A copy in progress. */
export interface Gathering {
  readonly result: Gathered | 'failed' | undefined;
  /** Calls `wake` once: when more has been copied, or there is a result. */
  onProgress(wake: () => void): void;
}

/** A prefetch ends with the first block that reaches any of these. */
export interface PrefetchEnd {
  readonly offset: number;
  readonly us: number;
  /** 0 loads no payloads, and is then no limit. */
  readonly payloadBytes: number;
}

/** An entry with a payload. */
export interface EntryHead {
  readonly index: number;
  readonly head: Uint8Array;
}

/** Tells what one engine's state refers to. Dead data stays dead, so the state may advance between calls. */
export interface Judge {
  /** Its value when the judge was made. It grows when data of a family dies. It may wait until a 64th of its rows have died. */
  releasesOf(family: number): number;
  /** Adds a row for each live piece of an entry, in steps. Returns whether it left any piece out. */
  collect(entry: EntryHead, rows: RowList): Generator<undefined, boolean>;
  /** Builds, in steps, the test for the rows of a family. Undefined if they are all dead. */
  testFor(family: number): Generator<undefined, IsLive | undefined>;
  /** Resolves with the state's index once that is committed; with undefined if the state was discarded. */
  settle(): Promise<number | undefined>;
}

/** What the store's background work needs from its node. */
export interface StoreHost {
  readonly clock: Clock;
  readonly scheduler: {
    after(delayUs: number, task: () => void): () => void;
    defer(task: () => void): void;
  };
  readonly pacer: Pacer;
  /** Undefined while the node has no state. */
  judge(): Judge | undefined;
  /** The queue of a series; undefined if the state does not know it. */
  queueOf(series: number): number | undefined;
  /** The last entry that is committed, applied and on this disk. */
  committedIndex(): number;
  /** See `CheckpointStore.coveredIndex`. */
  coveredIndex(): number;
  /** Asks for checkpoints that cover `index`, if freeing so many bytes is worth them. Infinity asks at once. */
  cover(index: number, freedBytes: number): void;
  /** Lets the log start pass `index`, even if an absent member then needs a snapshot. A hold may delay that by `waitUs`, or a standby's by `waitUsMax`. */
  releaseLog(index: number, waitUs: number, waitUsMax: number): void;
  isDiskFull(): boolean;
  /** Whether it is this member's turn to convert the archive of an older release. */
  mayConvert(): boolean;
  /** The ids of the other members. */
  peers(): readonly number[];
  /** Has a member run {@link MessageStore.serve}. Rejects if there is no response. */
  ask(peer: number, call: object): Promise<unknown>;
  /** Receives what background work throws. The work is tried again later. */
  onError(error: unknown): void;
}

/** The checksum of an entry's head, by which members compare histories that their logs no longer hold. */
export interface HeadMark {
  readonly index: number;
  readonly headChecksum: number;
}

/** Figures of a store. The totals count from when it was opened. */
export interface StoreStatus {
  readonly segments: number;
  readonly fileBytes: number;
  readonly movedIndex: number;
  /** The part of an older release's archive that is converted, in [0, 1]; 1 if there is none. */
  readonly convertedRatio: number;
  /** What was removed up to this entry is in no file. */
  readonly erasedIndex: number;
  readonly writtenBytesTotal: Readonly<Record<'move' | 'merge' | 'rewrite', number>>;
  readonly readBytesTotal: number;
  readonly blockingReadsTotal: number;
  /** The segments that wait for their repair, and those that were repaired. */
  readonly damagedSegments: number;
  readonly repairsTotal: number;
}

/** The segments of one node. */
export interface MessageStore {
  readonly blocks: StoredBlocks;
  /** Ascending. */
  readonly marks: readonly HeadMark[];
  /** Resolves when the background reads that have begun have ended. Never rejects. */
  loaded(): Promise<void>;
  /** Loads ranges in the background, so that reading them does not wait for the disk. It waits a while for repairs. */
  load(ranges: readonly StoredRange[]): Promise<void>;
  /** Starts the background work. Call it only from cluster version 4 on. */
  start(host: StoreHost): void;
  /** Responds to a call of another member's store, which is repairing a segment. */
  serve(call: object): Promise<unknown>;
  /** Reads all segments of a store that is not started. Resolves with the first damage, if there is any. */
  findDamage(): Promise<string | undefined>;
  /** Whether any segment waits for its repair. */
  readonly isDamaged: boolean;
  /** Counts a committed entry's bytes. */
  committed(sizeBytes: number): void;
  /** Makes `erasedIndex` reach a committed index as soon as possible. */
  erase(index: number): void;
  /** Resolves when no background work runs. */
  stop(): Promise<void>;
  status(): StoreStatus;
  /** Estimates what a queue with so many retained bytes takes on disk. */
  diskBytesOf(queue: number, retainedBytes: number): number;
}
