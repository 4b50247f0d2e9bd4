// A LogStore in memory. Writes become durable only when synced, so a crash can lose the rest; the
// synchronous half (`begin`, `sync`) lets a test decide when, the asynchronous half is the port.

import { assert } from '@queen-ts/base';
import type { CompactedRecord, Entry, LogStore } from '../ports.ts';
import { MemoryStoreError } from './memory-store-error.ts';

/** What one store holds: entries after a base that stands for everything compacted or installed. */
interface Image {
  baseIndex: number;
  baseTerm: number;
  entries: Entry[];
  /** What is left of the entries up to the base, ascending by index. */
  compacted: Map<number, Entry>;
}

/** The messages of a snapshot. */
export interface RetainedData {
  /** The segments of the entries up to `movedIndex`, as the message store sends them. */
  readonly packets: readonly Uint8Array[];
  readonly movedIndex: number;
  /** The later entries. */
  readonly records: readonly Entry[];
}

/** What a received snapshot installs. */
export interface StagedInstall extends RetainedData {
  readonly index: number;
  readonly term: number;
  /** Called when the install is durable. */
  readonly onDurable: () => void;
}

/** LogStore without a disk. `crash` gives the store a restarted process would find. */
export class MemoryLogStore implements LogStore {
  #live: Image;
  #durable: Image;
  #appendRunning = false;
  #failed = false;
  #closed = false;
  protected staged: StagedInstall | undefined;
  #onDurable: (() => void) | undefined;

  constructor() {
    this.#live = { baseIndex: 0, baseTerm: 0, entries: [], compacted: new Map() };
    this.#durable = copyOf(this.#live);
  }

  get firstIndex(): number {
    this.#checkOpen();
    return this.#live.baseIndex + 1;
  }

  get lastIndex(): number {
    this.#checkOpen();
    return this.#live.baseIndex + this.#live.entries.length;
  }

  term(index: number): number | undefined {
    this.#checkOpen();
    const { baseIndex, baseTerm, entries } = this.#live;
    return index === baseIndex ? baseTerm : entries[index - baseIndex - 1]?.term;
  }

  entries(range: { from: number; toExclusive: number; maxBytes: number }): Entry[] {
    this.#checkReadable(range.from);
    assert(range.toExclusive <= this.lastIndex + 1, () => `read to ${range.toExclusive}`);
    const result: Entry[] = [];
    let sizeBytes = 0;
    for (let index = range.from; index < range.toExclusive; index++) {
      const entry = this.#at(index);
      sizeBytes += entry.head.length + entry.payload.length;
      if (result.length > 0 && sizeBytes > range.maxBytes) break;
      result.push(entry);
    }
    return result;
  }

  payload(range: { index: number; from: number; toExclusive: number }): Uint8Array {
    this.#checkOpen();
    const { index, from, toExclusive } = range;
    if (index > this.#live.baseIndex) return this.#at(index).payload.subarray(from, toExclusive);
    const entry = this.#live.compacted.get(index);
    if (entry === undefined) throw new MemoryStoreError('LOG_COMPACTED', `${index} was deleted`);
    return entry.payload.subarray(from, toExclusive);
  }

  async append(entries: readonly Entry[]): Promise<void> {
    assert(!this.#appendRunning, 'append overlaps another append');
    this.#appendRunning = true;
    try {
      this.begin(entries);
      await Promise.resolve();
      this.sync();
    } finally {
      this.#appendRunning = false;
    }
  }

  async install(snapshot: { index: number; term: number }): Promise<void> {
    this.beginInstall(snapshot);
    await Promise.resolve();
    this.sync();
  }

  async compact(toIndex: number): Promise<void> {
    this.#checkWritable();
    await Promise.resolve();
    this.compactNow(toIndex);
  }

  /** Idempotent. */
  close(): Promise<void> {
    this.#closed = true;
    return Promise.resolve();
  }

  /** Makes the entries visible to readers, not yet durable. */
  begin(entries: readonly Entry[]): void {
    this.#checkWritable();
    const first = entries[0];
    assert(first !== undefined, 'append of nothing');
    assert(first.index >= this.firstIndex, () => `append at ${first.index} below the first index`);
    assert(first.index <= this.lastIndex + 1, () => `append at ${first.index} leaves a gap`);
    entries.forEach((entry, i) => {
      assert(entry.index === first.index + i, () => `entry ${entry.index} is out of order`);
    });
    this.#live.entries.length = first.index - this.#live.baseIndex - 1;
    this.#live.entries.push(...entries);
  }

  /** Sets what the next install brings; by default it brings no records. */
  stage(staged: StagedInstall | undefined): void {
    this.staged = staged;
  }

  /** Makes the snapshot's position visible, not yet durable. */
  beginInstall(snapshot: { index: number; term: number }): void {
    this.#checkWritable();
    const { index: baseIndex, term: baseTerm } = snapshot;
    const staged = this.staged;
    this.staged = undefined;
    assert(
      staged === undefined || (staged.index === baseIndex && staged.term === baseTerm),
      () => `install of ${baseIndex}, staged is ${staged?.index}`,
    );
    const compacted = new Map(staged?.records.map((entry) => [entry.index, entry]));
    this.#live = { baseIndex, baseTerm, entries: [], compacted };
    this.#onDurable = staged?.onDurable;
  }

  /** Makes all begun writes durable. */
  sync(): void {
    this.#checkWritable();
    this.#durable = copyOf(this.#live);
    this.#onDurable?.();
    this.#onDurable = undefined;
  }

  /** Everything up to `lastIndex` that is left, ascending. */
  keptUpTo(lastIndex: number): Entry[] {
    const { compacted, entries } = this.#live;
    return [...compacted.values(), ...entries].filter(({ index }) => index <= lastIndex);
  }

  /** What a snapshot of the state at `stateIndex` takes from this log, which has no message store. */
  retainedUpTo(stateIndex: number): Promise<RetainedData> {
    return Promise.resolve({ movedIndex: 0, packets: [], records: this.keptUpTo(stateIndex) });
  }

  /** The first entry in [from, toExclusive) that is left, before or after the log's start. */
  nextKept(from: number, toExclusive: number): Entry | undefined {
    const { compacted, baseIndex } = this.#live;
    for (let index = from; index < toExclusive; index++) {
      if (index > baseIndex) return this.#at(index);
      if (compacted.has(index)) return compacted.get(index);
    }
    return undefined;
  }

  /** Durably deletes the compacted entries up to `lastIndex`. */
  dropNow(lastIndex: number): void {
    assert(lastIndex <= this.#durable.baseIndex, () => `drop of ${lastIndex}, which is in the log`);
    for (const { compacted } of [this.#live, this.#durable]) {
      for (const index of compacted.keys()) if (index <= lastIndex) compacted.delete(index);
    }
  }

  /** Deletes single compacted entries, as an older release did. A crash brings them back until the next sync. */
  purgeNow(indexes: readonly number[]): void {
    for (const index of indexes) this.#live.compacted.delete(index);
  }

  /** Compacts at once, in the durable image too. */
  compactNow(toIndex: number): void {
    this.#checkWritable();
    const baseTerm = this.term(toIndex);
    assert(baseTerm !== undefined, () => `compact to ${toIndex} outside the log`);
    for (const image of [this.#live, this.#durable]) {
      const dropCount = Math.max(0, toIndex - image.baseIndex);
      assert(dropCount <= image.entries.length, () => `compact to ${toIndex} beyond durable`);
      if (dropCount === 0) continue;
      for (const entry of image.entries.splice(0, dropCount)) {
        image.compacted.set(entry.index, entry);
      }
      image.baseIndex = toIndex;
      image.baseTerm = baseTerm;
    }
  }

  /** From here on every write fails, as after ENOSPC. */
  failWrites(): void {
    this.#failed = true;
  }

  /** The store as a restarted process finds it: what was not synced is gone. This one is closed. */
  crash(survivor: MemoryLogStore = new MemoryLogStore()): MemoryLogStore {
    this.#closed = true;
    return this.copy(survivor);
  }

  /** Fills `target` with what is durable now. */
  copy(target: MemoryLogStore = new MemoryLogStore()): MemoryLogStore {
    target.#live = copyOf(this.#durable);
    target.#durable = copyOf(this.#durable);
    return target;
  }

  nextCompacted(from: number, toExclusive: number): CompactedRecord | undefined {
    this.#checkOpen();
    for (const { index, type, head, payload } of this.#live.compacted.values()) {
      if (index >= from && index < toExclusive)
        return { index, type, head, payloadBytes: payload.length };
    }
    return undefined;
  }

  #at(index: number): Entry {
    const entry = this.#live.entries[index - this.#live.baseIndex - 1];
    assert(entry !== undefined, () => `no entry ${index}`);
    return entry;
  }

  #checkReadable(index: number): void {
    if (index < this.firstIndex) {
      throw new MemoryStoreError('LOG_COMPACTED', `${index} is below ${this.firstIndex}`);
    }
  }

  #checkWritable(): void {
    this.#checkOpen();
    if (this.#failed) throw new MemoryStoreError('STORAGE_FAILED', 'an earlier write failed');
  }

  #checkOpen(): void {
    if (this.#closed) throw new MemoryStoreError('STORE_CLOSED', 'the store is closed');
  }
}

function copyOf(image: Image): Image {
  return { ...image, entries: [...image.entries], compacted: new Map(image.compacted) };
}
