// Prepared commands: what the edge hands to the leader's planner. Everything that does not need the
// replicated state is already done (parsed, validated, names decoded, ids minted, hashes computed),
// and items are columns, not objects, so that a command is cheap to plan and to frame for a peer.

import type { Kinded } from '../features/feature.ts';
import type { JobReport } from '../features/jobs/convention.ts';
import type { SettleCommand } from '../messaging/pop-mode/receipt-commands.ts';
import type { QueueOptionsPatch } from '../messaging/queues/queue-options.ts';
import type { Scoped } from './access.ts';
import type { Id128, PartitionColumn } from './ids.ts';

/** Words of one 128-bit value in the id columns below. */
export const ID_WORDS = 4;

/** Columns of one push item in {@link PushCommand.itemColumns}. */
export const PUSH_ITEM = {
  /** Start of the transaction id in `text`, in bytes. */
  TXN_START: 0,
  /** Its length in bytes, or {@link MINTED_TXN} when the client sent none. */
  TXN_LENGTH: 1,
  /** Start of the raw payload JSON in `body`, or of the headers in front of it, in bytes. */
  PAYLOAD_START: 2,
  /** Its length in bytes, >= 1. */
  PAYLOAD_LENGTH: 3,
  /** Position of the first item with the same (queue, partition, transactionId), or the item's own. */
  FIRST_POSITION: 4,
  WIDTH: 5,
} as const;

/** `TXN_LENGTH` of an item without a transaction id: its message id is its transaction id. */
export const MINTED_TXN = 0xffffffff;

/** The entry of {@link PushCommand.expectedOffsets} for an item that may get any offset. */
export const ANY_OFFSET = -1;

/** Columns of one push group in {@link PushCommand.groupColumns}. */
export const PUSH_GROUP = {
  /** Index into `queues`. */
  QUEUE: 0,
  /** Start of the partition name in `text`, in bytes. */
  NAME_START: 1,
  /** Its length in bytes, >= 1. */
  NAME_LENGTH: 2,
  /** First position of the group in `order`. */
  ORDER_START: 3,
  /** Number of its items, repeats inside the request included, >= 1. */
  ORDER_COUNT: 4,
  WIDTH: 5,
} as const;

/** What follows the links in the block of one group, and what the planner must know about its messages. */
export interface PrebuiltBody {
  /** Its span in {@link PushCommand.body}. */
  readonly start: number;
  readonly end: number;
  /** `BLOCK_FLAG` bits. */
  readonly flags: number;
  /** Size of its transaction ids and payloads. */
  readonly frameBytes: number;
  /** The highest Kafka timestamp in its headers, and whether a message has none. */
  readonly maxTimestamp: number;
  readonly usesAppendTime: boolean;
}

/** An item of a push that is a copy of a stored message. Its payload is a placeholder until `source` is set. */
export interface PushLink {
  readonly position: number;
  /** The partition of the message: its number, or its names. */
  readonly from: number | { readonly queue: string; readonly partition: string };
  readonly offset: number;
  readonly transactionId: string;
  /** As which a narrowed caller must be allowed to consume the message. */
  readonly group: string;
  /** The number of the partition in which the receiving node found a message at that offset. */
  readonly source?: number | undefined;
  /** That message has another transaction id. */
  readonly isMismatch?: boolean | undefined;
  /** Where the link's target has the message already, under a generated transaction id. */
  readonly original?: { readonly source: number; readonly offset: number } | undefined;
  /** The source is itself a link or a copy, so the target may have got the message by a push. */
  readonly isPassedOn?: boolean;
}

/**
 * One push request (wire contract §1). Items of one (queue, partition) form a group; groups
 * are in first-seen order and independent of each other: each becomes one append of its own.
 * Buffers are lent until the outcome is released; the planner copies what it stores.
 */
export interface PushCommand {
  readonly kind: 'push';
  readonly itemCount: number;
  /** Distinct queue names in first-seen order. */
  readonly queues: readonly string[];
  /** The request body; payload spans point into it. */
  readonly body: Uint8Array;
  /** Decoded UTF-8 of partition names and transaction ids. */
  readonly text: Uint8Array;
  /** `PUSH_ITEM.WIDTH` words per item, in request order. */
  readonly itemColumns: Uint32Array;
  /** `ID_WORDS` words per item: the keyed hash of its transaction id; zeros when minted. */
  readonly txnHashes: Uint32Array;
  /** `PUSH_GROUP.WIDTH` words per group. */
  readonly groupColumns: Uint32Array;
  /** Item positions, group after group, in request order inside a group. */
  readonly order: Uint32Array;
  /** Message id of the first stored item; item i gets `idBase + i` (low word, never overflows). */
  readonly idBase: Id128;
  /** The `sub` of the validated token, else null. */
  readonly producerSub: string | null;
  /** `ID_WORDS` words per item, zeros for none; absent when no item has a trace id to keep. */
  readonly traceIds?: Uint32Array;
  /** `ID_WORDS` words per item, zeros for none: message ids that the client chose (`client-ids.ts`). */
  readonly clientIds?: Uint32Array;
  /**
   * One number per item: 0 for no delay, a delay in microseconds, or the negated date of delivery in microseconds.
   * Absent when no item is delayed (`delays.ts`).
   */
  readonly delays?: Float64Array;
  /**
   * One number per item: the offset that it must get, or {@link ANY_OFFSET}. Absent when no item has a condition.
   * A group with a condition has no delayed item.
   */
  readonly expectedOffsets?: Float64Array;
  /** One number from 0 to 9 per item. Absent when all are 0. It has no effect before the cluster has pools. */
  readonly priorities?: Uint8Array;
  /** In the order of their positions. Only in a transaction or a stream cycle. */
  readonly links?: readonly PushLink[];
  /** One `SEALING` for each of `queues`. The default is NONE for all. */
  readonly sealings?: Uint8Array;
  /**
   * One lane index for each group, or `NO_LANE`; it counts only in a topic. The records of a lane then have the order
   * of their items. Without it, the name of each partition chooses the lane.
   */
  readonly lanes?: Uint32Array;
  /**
   * In the first part of a large push: the queues of the whole push, and a lower bound of the bytes that the
   * other parts store. A quota must allow for them, so that it refuses before anything is stored.
   */
  readonly rest?: { readonly queues: readonly string[]; readonly bytes: number };
  /** An earlier part of the same push stored messages: a rate quota counts this part, but admits it. */
  readonly isContinuation?: boolean;
  /**
   * One for each group, if `body` consists of their block bodies (`prebuilt.ts`). Code that
   * changes the items or the body must remove it.
   */
  readonly prebuilt?: readonly PrebuiltBody[] | undefined;
  /** Set if the leader has built it, and no client. Only such a push may go to a queue that reads others. */
  readonly madeBy?: 'engine' | 'route';
  /** For the copies of a filtered group, one number per item: the offset of its original. */
  readonly originalOffsets?: readonly number[] | undefined;
  /** For the same copies: the time of each original. A block gets that of its last item. */
  readonly originalTimesUs?: readonly number[] | undefined;
  /** Set for a dead letter that returns to its own partition. */
  readonly isReturn?: boolean;
}

/** Where a cursor that does not exist yet starts (wire contract §2.4). */
export type Subscription =
  | { readonly mode: 'all' }
  | {
      readonly mode: 'new';
      /** The log time from which messages are new. Without it, they are new from the moment of planning. */
      readonly sinceUs?: number;
      /** In a resent pop, the time since its arrival. The leader uses it to raise `sinceUs`. */
      readonly ageUs?: number;
    }
  | { readonly mode: 'from'; readonly fromUs: number };

/** What a pop looks at: one queue, one partition of it, or all queues with the given labels. */
export type PopScope =
  | { readonly kind: 'queue'; readonly queue: string }
  | { readonly kind: 'partition'; readonly queue: string; readonly partition: string }
  | { readonly kind: 'labels'; readonly namespace: string; readonly task: string };

/** One attempt to claim (wire contract §2). Parking and deadlines belong to the broker, not to the plan. */
export interface PopCommand extends Scoped {
  readonly kind: 'pop';
  readonly scope: PopScope;
  /** Group name; queue mode is `QUEUE_MODE_GROUP`. */
  readonly group: string;
  /** Lease id minted by the receiving node; unused with `autoAck`. */
  readonly leaseId: Id128;
  /** Message budget of the call, >= 1. */
  readonly batch: number;
  /** Most partitions one call may claim; 0 means no cap. */
  readonly partitions: number;
  readonly autoAck: boolean;
  /** Lease length in seconds, or 0 for the queue's own. */
  readonly leaseSeconds: number;
  readonly subscription: Subscription;
  /** The conflation the request asked for, or undefined when it did not say (wire contract §2.6). */
  readonly conflation: boolean | undefined;
  /** Parameters for groups in pop mode. Ordered groups ignore them. */
  readonly shared?: SharedPop;
  /**
   * Only with `autoAck`: id of the key of the receiving node, empty without one. Messages that it cannot
   * open stay where they are.
   */
  readonly keyId?: Uint8Array;
  /** Only with `keyId`: ids of further keys that the node can open. */
  readonly readKeyIds?: readonly Uint8Array[];
  /**
   * The pop stands in for a long poll, but may not wait. It is empty where that would be held for a fuller batch, and
   * is planned after the pushes of its cycle.
   */
  readonly prefersFullBatch?: boolean;
  /** The group's filter, as the JSON text of its normal form. */
  readonly where?: string;
}

/** What a pop asks of a group in pop mode. */
export interface SharedPop {
  /** Window in milliseconds; absent: as `leaseSeconds` or the group says. */
  readonly invisibleMs?: number;
  /** Hash of the worker's name, never 0. */
  readonly worker?: number;
  /** The name itself, which `explain` shows for groups of either mode. */
  readonly workerName?: string;
  /** Hash of the client's `attemptId`. A retry gets those messages of the first attempt that are still leased. */
  readonly attemptId?: Id128;
  /** How many tries under `attemptId` the client has given up. For groups of either mode. */
  readonly retry?: number;
  /** A validation error in these parameters. It fails the pop only for a group in pop mode. */
  readonly problem?: string;
}

/** The status of an ack item. The numbers are sent to peers. */
export const ACK_STATUS = { COMPLETED: 0, FAILED: 1, RETRY: 2, DLQ: 3, UNKNOWN: 4 } as const;
export type AckStatus = (typeof ACK_STATUS)[keyof typeof ACK_STATUS];

/**
 * How an ack item named its lease. A malformed lease id can match none. An inferred one is not the item's
 * own but the transaction's: it has no meaning for a group in pop mode.
 */
export const ACK_LEASE = { NONE: 0, NAMED: 1, MALFORMED: 2, INFERRED: 3 } as const;

/** `partitions` value of an ack item whose partition id could not be read. */
export const NO_PARTITION = 0;

/** The progress of a multi-step ack. Only the engine reads its contents. */
export interface AckProgress {
  readonly kind: 'ackProgress';
}

/** One ack request, single or batch (wire contract §3). Items are columns in request order. */
export interface AckCommand {
  readonly kind: 'ack';
  readonly group: string;
  readonly itemCount: number;
  /** Partition numbers, or {@link NO_PARTITION}. */
  readonly partitions: PartitionColumn;
  /** {@link ACK_LEASE} per item. */
  readonly leaseKinds: Uint8Array;
  /** `ID_WORDS` per item. */
  readonly leaseIds: Uint32Array;
  /** Keyed hash of each transaction id, `ID_WORDS` per item. */
  readonly txnHashes: Uint32Array;
  /** Each transaction id read as a UUID, `ID_WORDS` per item; zeros when it is none. */
  readonly txnUuids: Uint32Array;
  /** {@link ACK_STATUS} per item. */
  readonly statuses: Uint8Array;
  /** Error texts for dead letters, or null where an item has none; undefined when none has any. */
  readonly errors: readonly (string | null)[] | undefined;
  /** What the items say about their jobs; absent when none does. */
  readonly reports?: readonly (JobReport | null)[] | undefined;
  /** Milliseconds until redelivery after `failed` or `retry`, -1 where an item names none. */
  readonly delaysMs?: Float64Array | undefined;
  /** Whether a lease that has ended still counts while its cursor carries it. */
  readonly acceptsLate?: true;
  /** `next` of the step before; absent at the first one, and never sent. */
  readonly from?: AckProgress;
}

/**
 * Acks and pushes that apply all or nothing, in one entry (wire contract §5). Leases that the request left
 * to be inferred are filled in.
 */
export interface TransactionCommand {
  readonly kind: 'transaction';
  /** Minted by the receiving node, for the response. */
  readonly transactionId: Id128;
  /** One for each group that acks, in first-seen order. */
  readonly acks: readonly AckCommand[];
  readonly push: PushCommand | undefined;
  /** Acks that have a receipt, one command for each of `acks`; absent where there are none. */
  readonly settles?: readonly SettleCommand[];
  /**
   * `RECEIPT.WIDTH` numbers for each receipt in `requiredLeases`. An item of `acks` whose group is in pop mode finds
   * its receipt here.
   */
  readonly requiredReceipts?: Float64Array;
  /** The leases in `requiredLeases` that no ack names, with zeros for a malformed one. */
  readonly requiredLeases?: readonly Id128[] | undefined;
  /** Commands of features that apply with it, in the order of their results; absent where there are none. */
  readonly riders?: readonly Kinded[];
}

/** Extends every live lease that carries the id (wire contract §4). */
export interface ExtendCommand {
  readonly kind: 'extend';
  /** Undefined when the path segment is not a lease id: nothing can match. */
  readonly leaseId: Id128 | undefined;
  /** Seconds from now, >= 1. */
  readonly seconds: number;
  /** Whether leases that have ended are extended too, while their cursors carry them. */
  readonly acceptsLate?: true;
}

/**
 * Releases a claim that no client received. It ends every live lease with the id, undoes the delivery attempt and
 * leaves the retry counter unchanged.
 */
export interface ReleaseCommand {
  readonly kind: 'release';
  readonly leaseId: Id128;
}

/** The options that make a queue read others. Filters are the JSON text of their normal form, and undefined keeps a value. */
export interface RouteChange {
  /** Null ends the reading. */
  readonly from:
    readonly { readonly queue: string; readonly where: string | undefined }[] | null | undefined;
  /** For the sources that have no filter of their own. */
  readonly where: string | undefined;
  readonly partitionBy: string | undefined;
  readonly start: 'now' | 'all' | undefined;
}

/** Creates or changes a queue (wire contract §6). */
export interface ConfigureCommand {
  readonly kind: 'configure';
  readonly queue: string;
  readonly mode: 'merge' | 'replace';
  readonly options: QueueOptionsPatch;
  /** Id for a queue that does not exist yet, minted by the receiving node. */
  readonly queueId: Id128;
  readonly route?: RouteChange;
}

/** Deletes a queue with everything it holds; the name is free again at once (wire contract §7). */
export interface DeleteQueueCommand {
  readonly kind: 'deleteQueue';
  readonly queue: string;
  /** Whether it is deleted even if other queues read it. */
  readonly isForced?: true;
  /** The `next` of the previous step; absent in the first. */
  readonly from?: number;
}
