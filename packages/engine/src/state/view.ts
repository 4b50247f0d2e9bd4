// Reads of the state. A read is a generator that yields after each slice of work, so its caller
// schedules the slices and no read blocks the core thread for long. Rows, the partition at an
// ordinal and lists may change while a read is suspended; numbers and names do not.

import type { Gathering } from '@queen-ts/base';
import { BrokerError, isGranted, notGranted } from '@queen-ts/protocol';
import type { Access } from '@queen-ts/protocol';
import { LoadWait } from './cold-sweep.ts';
import type { QueueState } from './queue-state.ts';
import type { State } from './state.ts';
import { Scope } from './tenancy/scope.ts';
import { Routes } from './routing/routes.ts';

/** Work of one slice, in units of about 50 ns: a look at a column costs one. */
const SLICE_UNITS = 4096;

/** The cost of reading one stored block, in units of work. */
export const BLOCK_READ_UNITS = 256;

/** What a row of a result counts for besides its data: its fields in a response. */
export const RESULT_ROW_BYTES = 512;

/**
 * A read in progress: `next()` does one slice. Drive it to the end or drop it; it holds nothing. The
 * engine may be planned on and applied to between slices.
 */
export type Read<T> = Generator<undefined, T, undefined>;

/** A caller's view of the state at one time, with the work budget of the current slice. */
export class EngineView {
  readonly state: State;
  /** Leases count as live when they end after this; in microseconds. */
  readonly nowUs: number;
  /** The queues that the caller may see. */
  readonly scope: Scope;
  /** Set when a slice ends because segments are being loaded. The caller waits for them or for `gathering`, and clears both. */
  progress: { isLoading: boolean; gathering?: Gathering | undefined } = { isLoading: false };
  /** Set on a node of a standby. It has no leader to ask, and a reader may be ahead of it. */
  isCopy = false;
  /** The sum of {@link keep}. The caller reserves memory for it between slices, or drops the read. */
  keptBytes = 0;
  #unitsLeft = SLICE_UNITS;
  /** Block headers that were read when work was counted last. */
  #headersRead: number;

  constructor(state: State, nowUs: number, access?: Access) {
    this.state = state;
    this.scope = new Scope(state, access);
    this.nowUs = nowUs;
    this.#headersRead = state.blocks.reads;
  }

  /** The same state as another caller sees it. */
  as(access: Access): EngineView {
    const view = new EngineView(this.state, this.nowUs, access);
    view.progress = this.progress;
    view.isCopy = this.isCopy;
    return view;
  }

  /** The queue that a request names. Throws `forbidden` when the caller has no grant for that name. */
  queueNamed(name: string, group?: string): QueueState | undefined {
    if (isGranted(this.scope.grants, name)) return this.scope.queueNamed(name, group);
    const { code, message } = notGranted(name);
    throw new BrokerError(code, message);
  }

  /** Yields until the segments that `prefetch` asks for are in memory. It returns whether they are. */
  *loading(prefetch: () => boolean): Read<void> {
    const { stored } = this.state.payload;
    if (stored === undefined) return;
    const wait = new LoadWait();
    while (wait.mustWait(stored, prefetch)) {
      this.progress.isLoading = true;
      yield;
      // A caller that cannot wait has not cleared the flag, and gets synchronous reads.
      if (this.progress.isLoading) return;
    }
  }

  /** Counts work at a point where the read cannot yield. The next {@link spend} accounts for it. */
  charge(units: number): void {
    this.#unitsLeft -= units;
  }

  /** Counts a row of the result with `bytes` of names and data, and the work of copying them. */
  keep(bytes: number): void {
    this.keptBytes += RESULT_ROW_BYTES + bytes;
    this.charge(bytes >> 6);
  }

  /**
   * Counts work, including the block headers read since the last call. Returns true when the slice
   * is used up and the read must yield.
   */
  spend(units: number): boolean {
    const { reads } = this.state.blocks;
    this.#unitsLeft -= units + (reads - this.#headersRead) * BLOCK_READ_UNITS;
    this.#headersRead = reads;
    if (this.#unitsLeft > 0) return false;
    this.#unitsLeft = SLICE_UNITS;
    return true;
  }
}

/** Runs a read to its end at once: for tests and for callers that know it to be small. */
export function completed<T>(read: Read<T>): T {
  for (;;) {
    const slice = read.next();
    if (slice.done === true) return slice.value;
  }
}

/**
 * The queues of the caller, oldest first, or only the one that `name` names. Iterate the result once; it
 * skips queues that are deleted meanwhile. Throws as {@link EngineView.queueNamed}.
 */
export function* visibleQueues(view: EngineView, name = ''): Read<Iterable<QueueState>> {
  const queues = yield* consumedQueues(view, name);
  const hasRoutes = view.state.feature(Routes).byTenant.has(view.scope.tenant);
  return hasRoutes ? where(queues, (queue) => !queue.isHidden) : queues;
}

/** As {@link visibleQueues}, with the hidden queues of filtered groups: for reads of groups and dead letters. */
export function* consumedQueues(view: EngineView, name = ''): Read<Iterable<QueueState>> {
  if (name !== '') return view.queueNamed(name)?.withHidden ?? [];
  const { tenant, grants } = view.scope;
  const queues = view.state.tenants.queuesOf(tenant).values();
  if (grants === undefined) return queues;
  const granted: QueueState[] = [];
  for (const queue of queues) {
    if (isGranted(grants, queue.name)) granted.push(queue);
    if (view.spend(1 + grants.length)) yield;
  }
  return where(granted, (queue) => !queue.isDeleted);
}

/** The queues that pass `isWanted` at the time they are reached. */
export function* where(
  queues: Iterable<QueueState>,
  isWanted: (queue: QueueState) => boolean,
): Generator<QueueState> {
  for (const queue of queues) if (isWanted(queue)) yield queue;
}

/** Visits the partitions of a queue by row, which is valid until `visit` returns. */
export function* eachPartition(
  view: EngineView,
  queue: QueueState,
  visit: (row: number) => void,
): Read<void> {
  const { partitions } = queue;
  for (let ordinal = 0; ordinal < partitions.end; ordinal += 1) {
    const row = queue.isDeleted ? 0 : partitions.row(ordinal);
    if (row !== 0) visit(row);
    // The cost is dominated by one cursor look-up per group, each a cache miss.
    if (view.spend(2 + queue.groups.length * 4)) yield;
  }
}

/** Row of a partition by its name in a queue, or 0. */
export function partitionRow(view: EngineView, queue: QueueState, name: Uint8Array): number {
  return view.state.partitions.names.find(queue.number, name, 0, name.length);
}

/** Row of the partition of a queue that has the name of the partition at `row`, or 0. */
export function sameNameRow({ state }: EngineView, queue: QueueState, row: number): number {
  const { names } = state.partitions;
  if (state.partitions.queue.get(row) === queue.number) return row;
  return names.find(
    queue.number,
    names.nameChunk(row),
    names.nameStart(row),
    names.nameLength(row),
  );
}

/**
 * Yields the rows of a partition's dead letters, newest first. A row is valid until the read
 * yields, which the caller must do when it gets undefined. The walk ends if its current row was
 * removed.
 */
export function* eachDeadLetter(
  view: EngineView,
  partition: number,
): Generator<number | undefined, void, undefined> {
  const { deadLetters, partitions } = view.state;
  const row = partitions.numbers.get(partition);
  let letter = row === 0 ? 0 : deadLetters.newestOf(row);
  while (letter !== 0) {
    const number = deadLetters.number.get(letter);
    yield letter;
    if (view.spend(2)) yield undefined;
    if (deadLetters.numbers.get(number) !== letter) return;
    letter = deadLetters.olderOf(letter);
  }
}

/** A page of rows. */
export interface PageFilter {
  /** Most rows; 0 asks for none, and visits no partition. */
  readonly limit: number;
  /** Rows to skip. */
  readonly offset: number;
}

/** Age in seconds of the oldest message from an offset on; 0 when there is none. */
export function lagSeconds(view: EngineView, row: number, offset: number): number {
  const createdUs = view.state.blocks.createdUs(row, offset);
  return createdUs === 0 ? 0 : Math.max(0, (view.nowUs - createdUs) / 1_000_000);
}
