// The effects of a log entry: absolute row values, decided by the leader. One interface and one tag
// each; how they are written is in `codec.ts`, what they do in packages/engine.

import type { Id128 } from '../commands/ids.ts';
import type { ConsumptionMode, PopOptions } from '../messaging/pop-mode/pop-mode.ts';
import type { ReceiptKey } from '../messaging/pop-mode/receipt.ts';
import type { QueueOptions } from '../messaging/queues/queue-options.ts';

/** Tag byte of each effect. Numbers are on disk: add, never reuse. */
export const EFFECT = {
  GENESIS: 1,
  QUEUE_PUT: 2,
  QUEUE_DELETE: 3,
  PARTITION_PUT: 4,
  PARTITION_DELETE: 5,
  APPEND: 6,
  LOG_START: 7,
  GROUP_PUT: 8,
  GROUP_DELETE: 9,
  CURSOR_PUT: 10,
  CURSOR_DELETE: 11,
  DEAD_LETTER_PUT: 12,
  DEAD_LETTER_DELETE: 13,
  MAINTENANCE: 14,
  EPHEMERAL_QUEUE: 15,
  RECEIPT_KEYS: 16,
  GROUP_MODE: 17,
  HANDOUT_PUT: 18,
  HANDOUT_SETTLE: 19,
  HANDOUT_RESET: 20,
  APPENDS: 21,
  LANE_APPENDS: 22,
  CURSORS_LEASE: 26,
  CURSORS_COMPLETE: 27,
} as const;

/** The value of an id that names nothing. Never minted. */
export const ZERO_ID: Id128 = [0, 0, 0, 0];

/** Fixes the cluster's identity; the first effect of its history. */
export interface GenesisEffect {
  readonly kind: typeof EFFECT.GENESIS;
  readonly clusterId: Id128;
  /** Key of the transaction-id hash. */
  readonly hashKey: Id128;
}

/** Creates a queue or replaces its options. */
export interface QueuePutEffect {
  readonly kind: typeof EFFECT.QUEUE_PUT;
  /** Absent for the default tenant. */
  readonly tenant?: string;
  /** Dense, >= 1, never reused. */
  readonly queue: number;
  readonly name: string;
  readonly id: Id128;
  readonly createdUs: number;
  readonly options: QueueOptions;
}

/** Frees the name and hides the queue; its partitions are removed by later effects. */
export interface QueueDeleteEffect {
  readonly kind: typeof EFFECT.QUEUE_DELETE;
  readonly queue: number;
}

/** Creates a partition. Numbers are consecutive from the header's first partition number. */
export interface PartitionPutEffect {
  readonly kind: typeof EFFECT.PARTITION_PUT;
  readonly queue: number;
  /** Name in UTF-8, >= 1 byte. */
  readonly name: Uint8Array;
}

/** Removes a partition with its messages, cursors and dead letters. */
export interface PartitionDeleteEffect {
  readonly kind: typeof EFFECT.PARTITION_DELETE;
  readonly partition: number;
}

/** Appends the messages of one block (`block.ts`) of the entry's payload. */
export interface AppendEffect {
  readonly kind: typeof EFFECT.APPEND;
  readonly partition: number;
  /** Offset of the first message: the partition's tail. */
  readonly baseOffset: number;
  readonly count: number;
  /** Greater than that of the partition's append before. */
  readonly createdUs: number;
  /** Start and size of the block in the payload, in bytes. */
  readonly blockStart: number;
  readonly blockSize: number;
}

/**
 * Does what one {@link AppendEffect} for each row of its columns would do. The blocks lie side by side in the
 * order of the rows.
 */
export interface AppendsEffect {
  readonly kind: typeof EFFECT.APPENDS;
  /** Start of the first block in the payload. */
  readonly blockStart: number;
  /** Columns with one value for each block. There is at least one. */
  readonly partitions: readonly number[];
  readonly baseOffsets: readonly number[];
  readonly counts: readonly number[];
  readonly createdUs: readonly number[];
  readonly blockSizes: readonly number[];
}

/**
 * Appends one lane block (`messaging/lanes/lane-block.ts`) to each of some lanes of a topic. The blocks lie side by side in
 * the order of the rows.
 */
export interface LaneAppendsEffect {
  readonly kind: typeof EFFECT.LANE_APPENDS;
  readonly queue: number;
  /** Start of the first block in the payload. */
  readonly blockStart: number;
  /** Columns with one value for each block. There is at least one. */
  readonly lanes: readonly number[];
  readonly baseOffsets: readonly number[];
  readonly counts: readonly number[];
  readonly createdUs: readonly number[];
  readonly maxTimestamps: readonly number[];
  readonly blockSizes: readonly number[];
  readonly rangeCounts: readonly number[];
  /** Row after row, the start and size of each range of the payload that the row's block points into. */
  readonly ranges: readonly number[];
}

/** Moves the first retained offset of a partition: everything below is gone. */
export interface LogStartEffect {
  readonly kind: typeof EFFECT.LOG_START;
  readonly partition: number;
  /** Where a block begins, or the tail. */
  readonly offset: number;
  /**
   * The number and size in bytes of the remaining blocks. Replicas cannot compute them, because they do not know the
   * removed blocks.
   */
  readonly retainedBlocks: number;
  readonly retainedBytes: number;
  /** Time of the oldest block that is left; 0 when none is. */
  readonly oldestUs: number;
}

/** How a group reads partitions it has no cursor in; the numbers are on disk. */
export const SUBSCRIPTION_START = { ALL: 0, NEW: 1, FROM: 2 } as const;
export type SubscriptionStart = (typeof SUBSCRIPTION_START)[keyof typeof SUBSCRIPTION_START];

/** Creates a group of a queue or replaces its row. */
export interface GroupPutEffect {
  readonly kind: typeof EFFECT.GROUP_PUT;
  /** Dense over all queues, >= 1, never reused. */
  readonly group: number;
  readonly queue: number;
  readonly name: string;
  /** False while only pops of single partitions used the group: it has cursors, no subscription. */
  readonly registered: boolean;
  readonly registeredUs: number;
  readonly mode: SubscriptionStart;
  /** First append time to deliver with modes NEW and FROM; 0 with ALL. */
  readonly fromUs: number;
  readonly conflation: boolean;
}

/** Removes a group of a queue with all its cursors. */
export interface GroupDeleteEffect {
  readonly kind: typeof EFFECT.GROUP_DELETE;
  readonly group: number;
}

/** Replaces the cursor of a group in a partition. */
export interface CursorPutEffect {
  readonly kind: typeof EFFECT.CURSOR_PUT;
  readonly partition: number;
  readonly group: number;
  /** First offset that is not acked: committed + 1. */
  readonly next: number;
  /** `failed` acks of the message that `retries` names; without that, of the one at `next`. */
  readonly retryCount: number;
  /** Lease id, {@link ZERO_ID} without a lease; the five fields after it are 0 then. */
  readonly leaseId: Id128;
  readonly leaseExpiresUs: number;
  /** First offset the lease delivered, and the offset after the last. */
  readonly leaseFrom: number;
  readonly leaseToExclusive: number;
  /** When the lease began, and the hash of its worker's name or 0. Both 0 before cluster version 3. */
  readonly leasedUs: number;
  readonly worker: number;
  /** Offset where the newest delivery started, and how often it did; both 0 without one. */
  readonly attemptFrom: number;
  readonly attemptCount: number;
  /** Lease that was settled last (not released for redelivery) and its range; zeros without one. */
  readonly settledLeaseId: Id128;
  readonly settledFrom: number;
  readonly settledToExclusive: number;
  /** Absent while all its fields are 0, and always at cluster version 1. */
  readonly retries?: CursorRetries | undefined;
}

/** What an ordered group remembers of messages that failed or whose lease expired. */
export interface CursorRetries {
  /**
   * The message that `retryCount` belongs to, and the end of those that failed with it each time. The
   * hash tells which offsets of that range did. All 0 without a failure.
   */
  readonly failedFrom: number;
  readonly failedToExclusive: number;
  readonly failedHash: number;
  /** End of the wait after the last failure, in microseconds; 0 without one. */
  readonly backoffUntilUs: number;
  /** Expired leases of batches, which held every message from the cursor to `batchToExclusive`. */
  readonly batchExpiries: number;
  readonly batchToExclusive: number;
  /** Expired leases that held only the message at `soloOffset`. */
  readonly soloExpiries: number;
  readonly soloOffset: number;
  /** 1 when the cursor's lease is of a pop that returned a single message, else 0. */
  readonly soloLease: number;
}

/** The fields of {@link CursorRetries} in storage order. */
export const CURSOR_RETRIES_FIELDS = [
  'failedFrom',
  'failedToExclusive',
  'failedHash',
  'backoffUntilUs',
  'batchExpiries',
  'batchToExclusive',
  'soloExpiries',
  'soloOffset',
  'soloLease',
] as const satisfies readonly (keyof CursorRetries)[];

/** Builds the record from the value of each field, in storage order. */
export function cursorRetriesOf(valueAt: (position: number) => number): CursorRetries {
  const entries = CURSOR_RETRIES_FIELDS.map((name, position) => [name, valueAt(position)]);
  return Object.fromEntries(entries) as CursorRetries;
}

/**
 * Leases the next messages of several partitions to one group, as a first attempt that begins at the entry's time.
 * Each cursor is idle and stands at `from`, or is created there.
 */
export interface CursorsLeaseEffect {
  readonly kind: typeof EFFECT.CURSORS_LEASE;
  readonly group: number;
  readonly leaseId: Id128;
  readonly leaseExpiresUs: number;
  /** Hash of the worker's name, or 0. */
  readonly worker: number;
  /** Columns with one value for each cursor. There is at least one. */
  readonly partitions: readonly number[];
  readonly froms: readonly number[];
  readonly sizes: readonly number[];
}

/**
 * Moves several cursors of one group forward and leaves them idle. A cursor that held a lease remembers it as
 * settled, and a missing cursor is created.
 */
export interface CursorsCompleteEffect {
  readonly kind: typeof EFFECT.CURSORS_COMPLETE;
  readonly group: number;
  /** Columns with one value for each cursor. There is at least one. */
  readonly partitions: readonly number[];
  readonly nexts: readonly number[];
}

/** Removes the cursor of a group in a partition. */
export interface CursorDeleteEffect {
  readonly kind: typeof EFFECT.CURSOR_DELETE;
  readonly partition: number;
  readonly group: number;
}

/** Files a dead letter. Its record is an append block of one message, then the error text. */
export interface DeadLetterPutEffect {
  readonly kind: typeof EFFECT.DEAD_LETTER_PUT;
  /** Dense, >= 1, never reused. */
  readonly deadLetter: number;
  readonly partition: number;
  readonly group: number;
  readonly offset: number;
  /** The retry counter when it was filed. */
  readonly retryCount: number;
  readonly failedUs: number;
  /** Start of the record in the payload, size of its block and of the whole record, in bytes. */
  readonly recordStart: number;
  readonly blockSize: number;
  readonly recordSize: number;
}

/** Removes a dead letter. */
export interface DeadLetterDeleteEffect {
  readonly kind: typeof EFFECT.DEAD_LETTER_DELETE;
  readonly deadLetter: number;
}

/** Says which kinds of requests are paused. */
export interface MaintenanceEffect {
  readonly kind: typeof EFFECT.MAINTENANCE;
  readonly pushPaused: boolean;
  readonly popPaused: boolean;
  readonly ephemeralPaused: boolean;
}

/** Declares an ephemeral queue or forgets its declaration. */
export interface EphemeralQueueEffect {
  readonly kind: typeof EFFECT.EPHEMERAL_QUEUE;
  /** Absent for the default tenant. */
  readonly tenant?: string;
  readonly name: string;
  /** JSON text; '' when it is not declared any more. */
  readonly options: string;
}

/** Replaces the keys of receipts. */
export interface ReceiptKeysEffect {
  readonly kind: typeof EFFECT.RECEIPT_KEYS;
  /** Newest first, at least one; the newest makes new receipts. */
  readonly keys: readonly ReceiptKey[];
}

/** A change of mode that waits until nothing is in flight. */
export interface Drain {
  readonly mode: ConsumptionMode;
  readonly options: PopOptions;
  /** When the drain times out and the group keeps its old mode, in microseconds. */
  readonly deadlineUs: number;
}

/** How a group consumes. */
export interface Consumption {
  readonly mode: ConsumptionMode;
  /** Counts the changes that clients made. */
  readonly version: number;
  /** Increases each time that all receipts of the group are revoked. */
  readonly epoch: number;
  readonly options: PopOptions;
  readonly drain: Drain | undefined;
  /** When the last requested change timed out; undefined unless that change was a drain and timed out. */
  readonly drainTimedOutUs: number | undefined;
}

/** Replaces how a group consumes. */
export interface GroupModeEffect extends Consumption {
  readonly kind: typeof EFFECT.GROUP_MODE;
  readonly group: number;
}

/**
 * Replaces consecutive hand-outs of a group in pop mode, which are equal but for their offsets; those from
 * the first fresh offset on are new. The group has a cursor there.
 */
export interface HandoutPutEffect {
  readonly kind: typeof EFFECT.HANDOUT_PUT;
  readonly partition: number;
  readonly group: number;
  readonly offset: number;
  readonly count: number;
  /** Lease id of the pop that has the messages; {@link ZERO_ID} while they wait to be delivered again. */
  readonly claimId: Id128;
  /** The client's name for that pop, by which a repeat finds them; {@link ZERO_ID} without one. */
  readonly attemptId: Id128;
  /** Deliveries so far, and those of them that count against the limit. */
  readonly attempt: number;
  readonly charged: number;
  /** Renewals of this delivery that replaced the receipt. */
  readonly generation: number;
  readonly failures: number;
  /** End of the window, or of the wait. */
  readonly visibleUs: number;
  /** Newest and first delivery. */
  readonly deliveredUs: number;
  readonly firstUs: number;
  /** Hash of the worker's name; 0 when it has none. */
  readonly worker: number;
  /** What the last failure said, {@link HANDOUT_ERROR_BYTES_MAX} bytes of UTF-8 at most. */
  readonly error: string;
}

/** Longest error text that a hand-out keeps, in bytes of UTF-8. */
export const HANDOUT_ERROR_BYTES_MAX = 256;

/** How a message was settled. The numbers are stored on disk. */
export const EXIT = { ACKED: 0, DEAD_LETTERED: 1, DROPPED: 2, RETENTION: 3, SKIPPED: 4 } as const;
export type Exit = (typeof EXIT)[keyof typeof EXIT];

/** Settles consecutive messages for a group, whether or not they were handed out. */
export interface HandoutSettleEffect {
  readonly kind: typeof EFFECT.HANDOUT_SETTLE;
  readonly partition: number;
  readonly group: number;
  readonly offset: number;
  readonly count: number;
  readonly exit: Exit;
}

/** Revokes the receipts of a group in a partition, and forgets its hand-outs from an offset on. */
export interface HandoutResetEffect {
  readonly kind: typeof EFFECT.HANDOUT_RESET;
  readonly partition: number;
  readonly group: number;
  /** Increases each time that the receipts of the partition are revoked. */
  readonly turn: number;
  /** Messages from this offset on count as never handed out. */
  readonly fresh: number;
}

/** Every effect with a hand-written codec. */
export type CoreEffect =
  | GenesisEffect
  | QueuePutEffect
  | QueueDeleteEffect
  | PartitionPutEffect
  | PartitionDeleteEffect
  | AppendEffect
  | AppendsEffect
  | LaneAppendsEffect
  | LogStartEffect
  | GroupPutEffect
  | GroupDeleteEffect
  | CursorPutEffect
  | CursorsLeaseEffect
  | CursorsCompleteEffect
  | CursorDeleteEffect
  | DeadLetterPutEffect
  | DeadLetterDeleteEffect
  | MaintenanceEffect
  | EphemeralQueueEffect
  | ReceiptKeysEffect
  | GroupModeEffect
  | HandoutPutEffect
  | HandoutSettleEffect
  | HandoutResetEffect;

/** The `backoffUntilUs` or `visibleUs` with which a group stops at a held offset. No timer is set for it. */
export const HELD_US = 8e15;
