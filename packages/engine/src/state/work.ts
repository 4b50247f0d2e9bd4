// Work is counted, and only waits for the disk are timed (`ReadWaits`). One unit is about a microsecond on a slow
// core. Most of it comes from the groups of a queue: a change to a partition visits all of them.

import type { OpenBlocks } from './open-blocks.ts';
import type { QueueState } from './queue-state.ts';

/** Units of work of the things that commands do. */
export const WORK = {
  MESSAGE: 1,
  PARTITION: 5,
  NEW_QUEUE: 12,
  /** Writing a row of an ordered table. */
  ROW: 5,
  /** Reading a record from the log. */
  LOG_READ: 32,
  /** Looking up a group's cursor in a partition, and updating the totals from it. */
  CURSOR_VISIT: 0.7,
  /** Offering a partition to a group. */
  GROUP_VISIT: 1 / 16,
  /** The same for a group that keeps flows, because it is in a pool or has priorities. */
  FLOW_VISIT: 2,
  /** Copying a byte into the entry. */
  BYTE: 1 / 1024,
  /** A byte of an entry beyond its first 32 MiB. Growing and writing such an entry is slow. */
  LARGE_ENTRY_BYTE: 10 / 1024,
  /** Decoding, hashing and storing a byte of a new name. */
  NAME_BYTE: 1 / 16,
} as const;

/** Name bytes that are already included in the work of creating a partition or queue. */
const USUAL_NAME_BYTES = 40;

/** The further work of creating a partition or queue whose name has this size. */
export function newNameWork(sizeBytes: number): number {
  return Math.max(0, sizeBytes - USUAL_NAME_BYTES) * WORK.NAME_BYTE;
}

const LARGE_ENTRY_BYTES = 32 * 1024 * 1024;

/** The work of adding this many bytes to an entry. */
export function entryWork(sizeBytes: number): number {
  const excess = Math.max(0, sizeBytes - LARGE_ENTRY_BYTES);
  return (sizeBytes - excess) * WORK.BYTE + excess * WORK.LARGE_ENTRY_BYTE;
}

/** Converts work units to the cost of a cycle, which is measured in bytes of stored blocks. */
export const COST_BYTES_PER_WORK = 128;

/** The work after which a step ends. */
export const STEP_WORK = 65_536;

/** Adds work to the cycle's cost, which decides when a step or cycle ends. */
export function chargeWork(state: { readonly openBlocks: OpenBlocks }, work: number): void {
  state.openBlocks.charge(Math.floor(work) * COST_BYTES_PER_WORK);
}

/** The work of changing a partition of a queue. A new partition has no cursors. */
export function partitionWork({ groups }: QueueState, isNew = false): number {
  return WORK.PARTITION + groups.length * (isNew ? WORK.GROUP_VISIT : WORK.CURSOR_VISIT);
}

/** The further work of offering one partition to those groups of a queue that keep flows. */
export function flowWork({ groups }: QueueState): number {
  let count = 0;
  for (const { seat } of groups) count += Number(seat?.isActive === true);
  return count * WORK.FLOW_VISIT;
}

/** The work of registering a group, which copies an index with a bit for each partition. */
export function subscriptionWork({ partitions }: QueueState): number {
  return WORK.NEW_QUEUE + partitions.end / 512;
}

/** How many partitions of a queue one step of a long command may change; at most `rowsMax`. */
export function partitionsPerStep(rowsMax: number, queue: QueueState): number {
  return Math.min(rowsMax, Math.ceil(STEP_WORK / partitionWork(queue)));
}

/** An upper bound on what planning adds to the entry, and an estimate of its work. */
export interface Cost {
  readonly bytes: number;
  readonly work: number;
}
