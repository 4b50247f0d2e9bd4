// The message store of a test broker. Its background work runs in steps on a clock of its own: on the test's clock,
// each poll would be a stop of `advance`, and nothing would be moved while that clock stands still.

import { Pacer } from '@queen-ts/base';
import type { HeadMark, MessageStore, StoredBlocks, StoreHost, StoreStatus } from '@queen-ts/base';
import { MemoryLog } from '@queen-ts/storage/memory-stores';
import type { MemoryLogOptions } from '@queen-ts/storage/memory-stores';
import { setImmediate } from 'node:timers';

/** The store takes a step whenever this many bytes were committed. */
const STEP_BYTES = 256 * 1024;

/** How far a step advances the store's clock. */
const STEP_US = 1_000_000;

/** The first step of a store only starts its mover. */
const STEPS_PER_MOVE = 2;

/** A move costs as much as several requests, so a long test moves only when this share of its log is new. */
const NEW_SHARE_MIN = 1 / 8;

/** A log in memory whose message store is a {@link SteppedStore}. */
export class SteppedLog extends MemoryLog {
  #stepped: SteppedStore | undefined;

  override get messages(): SteppedStore | undefined {
    return this.#stepped;
  }

  override async open(options: MemoryLogOptions): Promise<this> {
    await super.open({ ...options, limits: { moveBytes: STEP_BYTES, pollUs: STEP_US } });
    this.#stepped = new SteppedStore(super.messages!);
    return this;
  }
}

/** Wraps a store whose files are in memory. */
class SteppedStore implements MessageStore {
  readonly blocks: StoredBlocks;
  readonly #store: MessageStore;
  readonly #timers = new Set<{ readonly atUs: number; readonly run: () => void }>();
  /** The store takes a time of 0 for "never". */
  #nowUs = 1;
  #bytesSinceStep = 0;
  #bytesTotal = 0;
  #erasedIndex = 0;

  constructor(store: MessageStore) {
    this.#store = store;
    this.blocks = withoutWaits(store.blocks);
  }

  get marks(): readonly HeadMark[] {
    return this.#store.marks;
  }

  get isDamaged(): boolean {
    return this.#store.isDamaged;
  }

  readonly loaded: MessageStore['loaded'] = () => this.#store.loaded();
  readonly load: MessageStore['load'] = (ranges) => this.#store.load(ranges);
  readonly serve: MessageStore['serve'] = (call) => this.#store.serve(call);
  readonly findDamage: MessageStore['findDamage'] = () => this.#store.findDamage();
  readonly stop: MessageStore['stop'] = () => this.#store.stop();
  readonly diskBytesOf: MessageStore['diskBytesOf'] = (queue, bytes) =>
    this.#store.diskBytesOf(queue, bytes);

  start(host: StoreHost): void {
    const now = (): number => this.#nowUs;
    this.#store.start({
      ...host,
      clock: { wallUs: now, monotonicUs: now },
      // It hears of no entries, so the store never rests.
      pacer: new Pacer(host.clock),
      scheduler: {
        after: (delayUs, run) => {
          const timer = { atUs: this.#nowUs + delayUs, run };
          this.#timers.add(timer);
          return () => void this.#timers.delete(timer);
        },
        // A step ends within one turn of the event loop. Fake timers would replace `queueMicrotask`.
        defer: (run) => void Promise.resolve().then(run),
      },
    });
  }

  committed(sizeBytes: number): void {
    this.#bytesTotal += sizeBytes;
    this.#bytesSinceStep += sizeBytes;
    if (this.#bytesSinceStep >= STEP_BYTES) this.#step();
  }

  /** Nothing is on a disk, so a request to clear the disks is done at once. */
  erase(index: number): void {
    this.#erasedIndex = Math.max(this.#erasedIndex, index);
  }

  status(): StoreStatus {
    return { ...this.#store.status(), erasedIndex: this.#erasedIndex };
  }

  /** Moves all committed messages to segments, unless few are new. */
  async moveIfDue(): Promise<void> {
    if (this.#bytesSinceStep < NEW_SHARE_MIN * this.#bytesTotal) return;
    for (let step = 0; step < STEPS_PER_MOVE; step += 1) {
      this.#step();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  #step(): void {
    this.#bytesSinceStep = 0;
    this.#nowUs += STEP_US;
    // The mover leaves the newest entries in the log, unless it hears of a backlog.
    this.#store.committed(2 * STEP_BYTES);
    for (const timer of this.#timers) {
      if (timer.atUs <= this.#nowUs && this.#timers.delete(timer)) timer.run();
    }
  }
}

/** Reports every page as loaded. A wait for one would cut a pop short, or put retention off to a later time. */
function withoutWaits(blocks: StoredBlocks): StoredBlocks {
  return {
    get movedIndex() {
      return blocks.movedIndex;
    },
    get movedUs() {
      return blocks.movedUs;
    },
    get judgedIndex() {
      return blocks.judgedIndex;
    },
    reads: blocks.reads,
    completeIndex: (stateIndex) => blocks.completeIndex(stateIndex),
    cacheBytes: blocks.cacheBytes,
    find: (query) => blocks.find(query),
    startPrefetch: () => undefined,
    prefetch: () => true,
    prefetchRange: () => true,
  };
}
