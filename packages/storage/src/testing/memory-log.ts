// A log in memory with the real message store beside it, on files in memory. The test broker of the published
// package runs on it, so it must not import a test framework.

import { assert } from '@queen-ts/base';
import type { MessageStore, StoredRange } from '@queen-ts/base';
import { MemoryLogStore } from '@queen-ts/raft/memory-stores';
import type { RetainedData } from '@queen-ts/raft/memory-stores';

import { FailureLatch } from '../failure-latch.ts';
import type { SourceRecords } from '../messages/segment-work/inputs.ts';
import { inlineRunner } from '../messages/segment-work/runner.ts';
import { STORE_LIMITS_DEFAULT } from '../messages/limits.ts';
import type { StoreLimits } from '../messages/limits.ts';
import type { SourceLog } from '../messages/parts.ts';
import { SegmentStore } from '../messages/segment-store.ts';
import { IncomingSegments, newDirectory } from '../messages/transfer/incoming.ts';
import { MemorySegments } from './memory-segments.ts';

/** With these limits, even a single small message is in a segment two polls after its commit. */
const EAGER_STORE_LIMITS: StoreLimits = {
  ...STORE_LIMITS_DEFAULT,
  moveBytes: 4096,
  moveAgeUs: 0,
  pollUs: 250_000,
  dropUs: 0,
  scrubUs: 600_000_000,
};

const PACKET_BYTES = 4096;

/** The store needs only an estimate of the size of records. */
const RECORD_BYTES = 256;

/** What the message store of a {@link MemoryLog} is opened with. */
export interface MemoryLogOptions {
  readonly incarnation: number;
  readonly limits?: Partial<StoreLimits>;
  /** Called when the store fails. */
  readonly onFailure: (error: Error) => void;
}

/** The log and the segments of one node. Unlike the log on disk it has no cache, so moved messages come from segments. */
export class MemoryLog extends MemoryLogStore {
  #directory = new MemorySegments();
  #droppedIndex = 0;
  #options: MemoryLogOptions | undefined;
  #store: SegmentStore | undefined;

  /** Undefined before {@link open}. */
  get messages(): MessageStore | undefined {
    return this.#store;
  }

  /** Opens the message store. */
  async open(options: MemoryLogOptions): Promise<this> {
    this.#options = options;
    const inputs = { files: this.#directory.open(), records: this.#records };
    this.#store = await SegmentStore.open({
      files: inputs.files,
      jobs: inlineRunner(
        () => inputs,
        () => Promise.resolve(),
      ),
      latch: new FailureLatch(options.onFailure),
      limits: { ...EAGER_STORE_LIMITS, ...options.limits },
      incarnation: options.incarnation,
      lastIndex: this.lastIndex,
      log: this.#sourceLog(),
    });
    return this;
  }

  override payload(range: StoredRange): Uint8Array {
    return this.#store?.blocks.read(range) ?? super.payload(range);
  }

  override async retainedUpTo(stateIndex: number): Promise<RetainedData> {
    const outgoing = this.#store!.export({ stateIndex });
    const { movedIndex } = outgoing;
    const records = this.keptUpTo(stateIndex).filter(({ index }) => index > movedIndex);
    const packets: Uint8Array[] = [];
    try {
      for await (const packet of outgoing.packets(PACKET_BYTES)) packets.push(packet);
    } finally {
      await outgoing.close();
    }
    return { movedIndex, packets, records };
  }

  override async install(snapshot: { index: number; term: number }): Promise<void> {
    const [options, { movedIndex, packets }] = [this.#options!, this.staged!];
    const directory = new MemorySegments();
    const incoming = new IncomingSegments(newDirectory(directory.open(), options.incarnation));
    for (const packet of packets) {
      const problem = await incoming.accept(packet);
      assert(problem === undefined, () => `a received ${problem}`);
    }
    await incoming.finish(movedIndex);
    await this.#store!.close();
    this.beginInstall(snapshot);
    this.sync();
    this.#directory = directory;
    this.#droppedIndex = movedIndex;
    await this.open(options);
  }

  /** The survivor gets a copy of the files, because this store may still finish a write. */
  override crash(survivor: MemoryLog = new MemoryLog()): MemoryLog {
    void this.#store?.stop();
    super.crash(survivor);
    for (const [id, bytes] of this.#directory.contents) survivor.#directory.contents.set(id, bytes);
    survivor.#directory.manifest = this.#directory.manifest;
    survivor.#droppedIndex = this.#droppedIndex;
    return survivor;
  }

  readonly #records: SourceRecords = {
    next: (from, toExclusive) => {
      const entry = this.nextKept(from, toExclusive);
      return entry && { ...entry, payloadBytes: entry.payload.length };
    },
    payload: (range) => super.payload(range),
  };

  #sourceLog(): SourceLog {
    const source = {
      droppedIndex: this.#droppedIndex,
      startIndex: (): number => this.firstIndex - 1,
      storedBytes: async (afterIndex: number, lastIndex: number): Promise<number> =>
        RECORD_BYTES * Math.max(0, lastIndex - afterIndex),
      drop: async (index: number): Promise<boolean> => {
        this.dropNow(index);
        source.droppedIndex = this.#droppedIndex = index;
        return true;
      },
    };
    return source;
  }
}
