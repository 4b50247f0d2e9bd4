// Lets pushes share requests, of which several may be in flight. A call waits while an earlier one with a
// partition of the same name is unconfirmed, retries included, so no broker has to put requests in order.
//
// A conflict fails all items of a partition in its request. So calls
// with a condition share requests only with each other, and only if they have no partition in common.

import { deliver, isOverBatchLimit } from '../http/batcher.ts';
import type { SendBatch } from '../http/batcher.ts';
import type { Platform } from '../platform/platform.ts';
import { partitionOf } from './items.ts';
import type { PushEntry } from './push-call.ts';

/** A request takes no new partitions beyond so many messages, or its share of all that wait: the next one can. */
const SPLIT_ITEMS_MIN = 512;

/** How many calls that must wait are passed over in search of others. */
const SKIPPED_MAX = 1024;

/** The calls of one request. */
class Batch {
  readonly entries: PushEntry[] = [];
  itemCount = 0;
  size = 0;
  #partitions: Set<string> | undefined;

  /** Built when it is first needed; a call that is added later must bring no new partition. */
  get partitions(): ReadonlySet<string> {
    if (this.#partitions !== undefined) return this.#partitions;
    this.#partitions = new Set();
    for (const entry of this.entries) addPartitions(this.#partitions, entry);
    return this.#partitions;
  }
}

/** The unbuffered pushes of one client. */
export class PushPipeline {
  readonly #platform: Platform;
  readonly #send: SendBatch<PushEntry>;
  readonly #requestsMax: number;
  readonly #waiting: PushEntry[] = [];
  #waitingItems = 0;
  /** Oldest first. */
  #inFlight: readonly Batch[] = [];
  #isDispatchDue = false;
  #onIdle: (() => void)[] = [];

  constructor(platform: Platform, send: SendBatch<PushEntry>, requestsMax: number) {
    this.#platform = platform;
    this.#send = send;
    this.#requestsMax = requestsMax;
  }

  add(entry: PushEntry): void {
    this.#waiting.push(entry);
    this.#waitingItems += entry.count;
    this.#dispatchSoon();
  }

  /** Resolves when every call has its result. */
  async drain(): Promise<void> {
    if (this.#waiting.length === 0 && this.#inFlight.length === 0) return;
    await new Promise<void>((resolve) => this.#onIdle.push(resolve));
  }

  /** Calls of the same turn of the event loop share a request. */
  #dispatchSoon(): void {
    if (this.#isDispatchDue || this.#inFlight.length >= this.#requestsMax) return;
    this.#isDispatchDue = true;
    this.#platform.defer(() => {
      this.#isDispatchDue = false;
      this.#dispatch();
    });
  }

  #dispatch(): void {
    for (let batch = this.#take(); batch !== undefined; batch = this.#take()) void this.#run(batch);
  }

  async #run(batch: Batch): Promise<void> {
    this.#inFlight = [...this.#inFlight, batch];
    await deliver(batch.entries, this.#send);
    this.#inFlight = this.#inFlight.filter((other) => other !== batch);
    // The broker can work on the next calls of these callers while this process handles other responses.
    this.#platform.afterContinuations?.(() => this.#dispatch());
    if (this.#waiting.length > 0) this.#dispatchSoon();
    else if (this.#inFlight.length === 0) for (const resolve of this.#onIdle.splice(0)) resolve();
  }

  /** Removes the calls of the next request from those that wait; undefined when none is due. */
  #take(): Batch | undefined {
    const freeCount = this.#requestsMax - this.#inFlight.length;
    // Without this, a steady load would break up into ever smaller requests.
    const itemsMin = Math.max(
      1,
      Math.min(SPLIT_ITEMS_MIN, this.#inFlight.at(-1)?.itemCount ?? 0) / 2,
    );
    if (freeCount <= 0 || this.#waitingItems < itemsMin) return undefined;
    const splitItems = Math.max(SPLIT_ITEMS_MIN, this.#waitingItems / freeCount);
    const batch = new Batch();
    const skipped: PushEntry[] = [];
    /** The partitions of the skipped calls, and of those with a condition that were taken. */
    const closed = new Set<string>();
    const busy = [closed, ...this.#inFlight.map(({ partitions }) => partitions)];
    let first: PushEntry | undefined;
    for (const entry of this.#waiting) {
      const isOtherKind =
        first !== undefined &&
        (first.isConditional !== entry.isConditional || first.context !== entry.context);
      if (isOtherKind || ((busy.length > 1 || closed.size > 0) && usesAny(entry, busy))) {
        // With one request in flight, no call may overtake another.
        if (this.#requestsMax === 1) break;
        addPartitions(closed, entry);
        if (skipped.push(entry) === SKIPPED_MAX) break;
        continue;
      }
      if (
        batch.itemCount > 0 &&
        isOverBatchLimit(batch.itemCount + entry.count, batch.size + entry.size)
      )
        break;
      if (batch.itemCount >= splitItems && !isWithin(entry, batch.partitions)) break;
      first ??= entry;
      if (entry.isConditional) addPartitions(closed, entry);
      batch.entries.push(entry);
      batch.itemCount += entry.count;
      batch.size += entry.size;
    }
    const takenCount = batch.entries.length + skipped.length;
    const hasMore = takenCount < this.#waiting.length && skipped.length < SKIPPED_MAX;
    if (batch.itemCount < itemsMin && !hasMore) return undefined;
    this.#waiting.splice(0, takenCount, ...skipped);
    this.#waitingItems -= batch.itemCount;
    return batch;
  }
}

function usesAny({ encoded }: PushEntry, sets: readonly ReadonlySet<string>[]): boolean {
  for (const { item } of encoded)
    for (const set of sets) if (set.has(partitionOf(item))) return true;
  return false;
}

function isWithin({ encoded }: PushEntry, partitions: ReadonlySet<string>): boolean {
  return encoded.every(({ item }) => partitions.has(partitionOf(item)));
}

function addPartitions(partitions: Set<string>, { encoded }: PushEntry): void {
  for (const { item } of encoded) partitions.add(partitionOf(item));
}
