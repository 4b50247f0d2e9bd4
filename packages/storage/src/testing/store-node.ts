// The real message store on a log and files in memory, and the comparison of its reads with the history.

import { deepStrictEqual, ok } from 'node:assert';

import type { BlockQuery } from '@queen-ts/base';

import { FailureLatch } from '../failure-latch.ts';
import { inlineRunner } from '../messages/segment-work/runner.ts';
import type { SourceRecords } from '../messages/segment-work/inputs.ts';
import type { StoreLimits } from '../messages/limits.ts';
import { SegmentStore } from '../messages/segment-store.ts';
import { MemorySegments } from './memory-segments.ts';
import type { FileOperation } from './memory-segments.ts';
import type { Piece, StoreHistory } from './store-history.ts';
import { ManualHost, TINY_LIMITS } from './store-host.ts';

export const INCARNATION = 77;

const TICKS_MAX = 500;

/** One node, through all its restarts. */
export class StoreNode {
  readonly disk = new MemorySegments();
  readonly history: StoreHistory;
  readonly log = {
    droppedIndex: 0,
    startIndex: (): number => this.host.covered,
    storedBytes: async (after: number, last: number) => 200 * Math.max(0, last - after),
    drop: async (index: number): Promise<boolean> => {
      await this.#before('drop');
      this.log.droppedIndex = index;
      return true;
    },
  };
  host: ManualHost;
  store!: SegmentStore;
  latch!: FailureLatch;
  isKilled = false;
  /** The other members. A node that has them at its start repairs its segments. */
  peers: StoreNode[] | undefined;
  /** Runs before each operation on the disk. It may throw, or set {@link isKilled}. */
  onOperation: (operation: FileOperation | 'drop') => void = () => undefined;
  readonly #limits: StoreLimits;

  constructor(history: StoreHistory, limits: Partial<StoreLimits> = {}) {
    this.history = history;
    this.host = new ManualHost(history, 0);
    this.#limits = { ...TINY_LIMITS, ...limits };
  }

  get isDown(): boolean {
    return this.isKilled || this.latch.failure !== undefined;
  }

  /** Starts a process from the older checkpoint. The one before it gets no more time. */
  async start(checkpointIndex = this.host.covered): Promise<this> {
    this.isKilled = false;
    this.host = new ManualHost(this.history, checkpointIndex);
    const { peers } = this;
    this.host.peers = () => [...(peers ?? []).keys()];
    this.host.ask = async (id, call) => {
      ok(!peers![id]!.isDown, 'unreachable');
      return structuredClone(await peers![id]!.store.serve(call));
    };
    this.latch = new FailureLatch(() => undefined);
    const files = this.disk.open((operation) => this.#before(operation));
    this.store = await SegmentStore.open({
      files,
      jobs: inlineRunner(
        () => ({ files, records: this.#records }),
        () => Promise.resolve(),
      ),
      latch: this.latch,
      repairs: peers && {
        unavailable: () => new Error('being repaired'),
        onChange: () => undefined,
      },
      log: this.log,
      limits: this.#limits,
      incarnation: INCARNATION,
      lastIndex: this.history.entries.length,
    });
    this.store.start(this.host);
    return this;
  }

  /** Applies one entry in each tick, with the older checkpoint up to `lag` entries behind. */
  async applyTo(index: number, lag = 6): Promise<void> {
    const { host, history } = this;
    while (host.index < index && !this.isDown) {
      this.store.committed(72 + history.entries[host.index++]!.payload.length);
      if (host.index - host.covered > lag) host.covered += lag >> 1;
      await host.tick();
    }
  }

  /** Lets time pass, with the checkpoints that the store asks for, until something holds or the node is down. */
  async until(isDone: () => boolean): Promise<void> {
    const { host } = this;
    for (let ticks = 0; !isDone() && !this.isDown; ticks += 1) {
      ok(ticks < TICKS_MAX, 'the store makes no progress');
      host.covered = Math.max(host.covered, Math.min(host.index, host.wantedIndex));
      await host.tick();
    }
  }

  erase(): Promise<void> {
    this.store.erase(this.host.index);
    return this.until(() => this.store.status().erasedIndex === this.host.index);
  }

  /** Reads and finds all that a state retains. Only a state that may not use the directories may need the log. */
  check(stateIndex = this.host.index): void {
    const { blocks } = this.store;
    const isListed = blocks.judgedIndex <= stateIndex;
    const live = this.history.liveAt(stateIndex);
    ok(this.log.droppedIndex <= blocks.movedIndex, 'the log has lost entries that were not moved');
    for (const piece of live.filter(({ index }) => index <= blocks.movedIndex)) {
      const bytes = blocks.read(piece);
      if (bytes === undefined && !isListed && piece.index > this.log.droppedIndex) continue;
      ok(bytes && this.history.bytesOf(piece).equals(bytes), `lost: ${JSON.stringify(piece)}`);
      if (piece.block && (isListed || piece.index <= blocks.completeIndex(stateIndex)))
        deepStrictEqual(blocks.find(queryOf(piece, live)), piece.block);
    }
  }

  /** Checks that the files are those of the manifest, and hold nothing that is dead. */
  checkErased(): void {
    const { segments, fileBytes } = this.store.status();
    deepStrictEqual([segments, fileBytes], [this.disk.contents.size, this.disk.usedBytes]);
    // Random bytes are stored as they are.
    const stored = Buffer.concat([...this.disk.contents.values()]);
    for (const piece of this.history.pieces) {
      if (piece.isPointer || piece.index > this.store.blocks.movedIndex) continue;
      const isStored = stored.includes(this.history.bytesOf(piece).subarray(0, 16));
      ok(isStored === piece.diesAt > this.host.index, JSON.stringify({ isStored, piece }));
    }
  }

  readonly #records: SourceRecords = {
    next: (from, toExclusive) => {
      ok(from > this.log.droppedIndex, `entry ${from} was dropped`);
      const entry = from < toExclusive ? this.history.entries[from - 1] : undefined;
      return entry && { ...entry, payloadBytes: entry.payload.length };
    },
    payload: (range) => this.history.bytesOf(range),
  };

  async #before(operation: FileOperation | 'drop'): Promise<void> {
    if (!this.isKilled) this.onOperation(operation);
    if (this.isKilled) await new Promise(() => undefined);
  }
}

/** The query with which an engine that retains `live` asks for the block of a piece. */
export function queryOf({ stream, block }: Piece, live: readonly Piece[]): BlockQuery {
  const own = live.filter((piece) => piece.stream === stream);
  const oldest = own[0]!.block!;
  return {
    series: stream,
    offset: block!.baseOffset,
    us: 0,
    sinceUs: oldest.createdUs,
    lastIndex: own.at(-1)!.index,
    isNear: block === oldest,
  };
}
