// Planned outcomes: what the planner decided for each command. The broker holds them until the entry
// that carries their effects is committed; then the edge renders them as responses.

import type { ErrorCode } from '../errors.ts';
import type { Kinded } from '../features/feature.ts';
import type { KvPrecondition } from '../features/kv/feature.ts';
import type { ScopedPause } from '../messaging/flow-control/feature.ts';
import type { SettleOutcome } from '../messaging/pop-mode/receipt-outcomes.ts';
import type { ReceiptKey } from '../messaging/pop-mode/receipt.ts';
import type { QueueOptions } from '../messaging/queues/queue-options.ts';
import type { AckProgress, AckStatus } from './commands.ts';
import type { Id128 } from './ids.ts';

/** Verdict of one push item. */
export const PUSH_STATUS = {
  QUEUED: 0,
  DUPLICATE: 1,
  ERROR: 2,
  SCHEDULED: 3,
  CONFLICT: 4,
} as const;

/** The status of an item that repeats an earlier item of its request, which has the status `first`. */
export function repeatStatus(first: number): number {
  const hasFailed = first === PUSH_STATUS.ERROR || first === PUSH_STATUS.CONFLICT;
  return hasFailed ? first : PUSH_STATUS.DUPLICATE;
}

/** A refusal that fails the whole request and changes nothing. */
export interface Refused {
  readonly kind: 'refused';
  readonly code: ErrorCode;
  readonly message: string;
  /** The value of `Retry-After`. The default depends on the status. */
  readonly retryAfterSeconds?: number | undefined;
}

/** Verdicts of a push, one per item, in request order. */
export interface PushOutcome {
  readonly kind: 'push';
  /** {@link PUSH_STATUS} per item. */
  readonly statuses: Uint8Array;
  /**
   * Offset of the stored or original message; meaningless for errors. For a delayed one see `PENDING_OFFSET`. For a
   * conflict it is the partition's next offset.
   */
  readonly offsets: Float64Array;
  /** Message id per item, four words each: the new id, the original's for duplicates. */
  readonly messageIds: Uint32Array;
  /** Text for items with status ERROR, by position; undefined when there is none. */
  readonly errors:
    ReadonlyMap<number, { readonly code: ErrorCode; readonly message: string }> | undefined;
  /**
   * Only for a prebuilt push: every item was stored, each group from this offset on. The columns above are then empty,
   * and `withItemResults` fills them.
   */
  readonly baseOffsets?: readonly number[];
}

/**
 * Consecutive messages of one append block (`block.ts`), as an address in the log. It stays valid
 * while the messages are retained.
 */
export interface BlockSpan {
  /** Log index of the entry that holds the block. */
  readonly entryIndex: number;
  /** Start of the block in the entry's payload, in bytes. */
  readonly blockStart: number;
  /** Size of the block in bytes. */
  readonly blockSize: number;
  /** Offset of the block's first message. */
  readonly baseOffset: number;
  /** Ordinal in the block of the first message of this span. */
  readonly first: number;
  /** Messages in this span, >= 1. */
  readonly count: number;
}

/** What a pop took from one partition. */
export interface Claim {
  readonly queue: string;
  readonly partition: string;
  /** Dense partition number, >= 1; its wire form is `partitionIdText`. */
  readonly partitionNumber: number;
  /** 1 for a first delivery. */
  readonly deliveryAttempt: number;
  /** In offset order; their counts add up to the batch of this partition. */
  readonly spans: readonly BlockSpan[];
  /** The fields of the messages' receipts. It is set only in pop mode. */
  readonly handouts?: ClaimedHandouts;
  /** The messages that are jobs for this group: the first offset and the exclusive end of each run, ascending. */
  readonly jobs?: readonly number[];
  /** The offset and the step of each of those that is past its first step, ascending. */
  readonly steps?: readonly number[];
}

/** Deliveries of a group in pop mode: columns in the order of the messages. */
export interface ClaimedHandouts {
  /** What all their receipts have in common, as in `RECEIPT`. */
  readonly group: number;
  readonly epoch: number;
  readonly turn: number;
  readonly attempts: Uint32Array;
  readonly generations: Uint32Array;
  readonly failures: Uint32Array;
  /** Start of the delivery and end of its window, in microseconds. */
  readonly deliveredUs: Float64Array;
  readonly visibleUs: Float64Array;
}

/** Why a pop delivered nothing (`Queen-Pop-Reason`). */
export type EmptyReason =
  | 'empty'
  | 'paused'
  | 'delayed'
  | 'window'
  | 'leased'
  | 'draining'
  | 'inflight_cap'
  | 'unsettled_cap'
  | 'node_cap'
  | 'share_limit'
  | 'rate_limit'
  | 'inflight_limit';

/** Result of a pop. */
export interface PopOutcome {
  readonly kind: 'pop';
  /** Echoes the command; all zero with `autoAck`. */
  readonly leaseId: Id128;
  readonly autoAck: boolean;
  readonly group: string;
  /** Empty when nothing was delivered. */
  readonly claims: readonly Claim[];
  /** Messages over all claims. */
  readonly messageCount: number;
  /** Set when `claims` is empty. */
  readonly emptyReason: EmptyReason | undefined;
  /** Set when the reason is the pause of a queue or group. */
  readonly pause?: ScopedPause | undefined;
  /**
   * True if the search ran out of budget before it found anything. The pop must be planned again before it may return
   * empty.
   */
  readonly isCut: boolean;
  /** True when the group's stored policy conflates. */
  readonly conflation: boolean;
  /** True when the request disagreed with the stored policy. */
  readonly conflationConflict: boolean;
  /** Its leases take slots that a pool limits, so a worker must not prefetch. A repeated pop does not say so. */
  readonly holdsSlots?: true;
  /** Keys of a pool compete for its slots, so a worker's pop should not overtake its acks. A repeated pop does not say so. */
  readonly sharesSlots?: true;
  /** Set for a filtered group: how its route is doing. */
  readonly filtered?: 'current' | 'catching-up' | 'stalled';
  /** Runs of messages that are at a later or last attempt, in the order of the claims. */
  readonly attempts?: readonly {
    readonly partition: number;
    readonly fromOffset: number;
    toOffset: number;
    readonly attempt: number;
    readonly isLastAttempt: boolean;
    /** The message may have crashed a worker, and an expiry of this delivery counts against it alone. */
    readonly isSuspect?: true;
    /** How many more expiries a suspect survives. */
    readonly expiriesLeft?: number;
  }[];
  /** Set when claims need receipts. */
  readonly receipts?:
    | {
        readonly key: ReceiptKey;
        /** Time of the claim, in microseconds. */
        readonly nowUs: number;
      }
    | undefined;
}

/** Why an ack item failed. */
export const ACK_ERROR = {
  NONE: 0,
  UNKNOWN_PARTITION: 1,
  INVALID_LEASE: 2,
  UNRESOLVABLE: 3,
  UNKNOWN_STATUS: 4,
  /** The command exceeded its limit of work, so the item was not settled. */
  TOO_MUCH: 5,
  /** The group is in pop mode: the item has no receipt, or a lease id in its place. */
  RECEIPT_REQUIRED: 6,
  NO_RECEIPT: 7,
} as const;

/** Verdicts of an ack, one per item, in request order. */
export interface AckOutcome {
  readonly kind: 'ack';
  /** {@link ACK_ERROR} per item; NONE means success. */
  readonly errors: Uint8Array;
  /** 1 where the item's target lost its lease by this call. */
  readonly leaseReleased: Uint8Array;
  /** 1 where the item asked for failed or dlq and its target filed a dead letter. */
  readonly deadLettered: Uint8Array;
  /** 1 where a completed item was already below the cursor. */
  readonly noops: Uint8Array;
  /** The statuses of the command, for the rendering of error texts. */
  readonly statuses: ArrayLike<AckStatus>;
  /**
   * Where the next step starts: some targets are not decided yet, and the verdicts of their items mean
   * nothing. Absent when the ack is complete, as it always is in a transaction.
   */
  readonly next?: AckProgress;
}

/** A committed transaction: every ack and push succeeded. */
export interface TransactionOutcome {
  readonly kind: 'transaction';
  readonly transactionId: Id128;
  /** One for each ack of the command. */
  readonly acks: readonly AckOutcome[];
  readonly push: PushOutcome | undefined;
  /** One for each of the command's. */
  readonly settles?: readonly SettleOutcome[];
  /** One for each rider of the command. */
  readonly riders?: readonly Kinded[];
}

/** Why a transaction changed nothing: `rejected_ack`, `duplicate`, `conflict`, an error code, or a rider's own reason. */
export type RollbackReason = string;

/** A transaction that changed nothing (wire contract §5.3). */
export interface RolledBack {
  readonly kind: 'rolledBack';
  readonly transactionId: Id128;
  readonly reason: RollbackReason;
  readonly message: string;
  /** With the reason `kv_precondition`. */
  readonly precondition?: KvPrecondition | undefined;
  /** With the reason `conflict`: the first partition in which an `expectedOffset` was not met. */
  readonly conflict?: {
    readonly queueName: string;
    readonly partition: string;
    readonly nextOffset: number;
  };
}

/** Result of a lease extension. */
export interface ExtendOutcome {
  readonly kind: 'extend';
  /** Number of (partition, group) leases extended. */
  readonly renewed: number;
  /** Earliest new expiry in microseconds of wall time; 0 when `renewed` is 0. */
  readonly expiresAtUs: number;
}

/** Result of giving a claim back. */
export interface ReleaseOutcome {
  readonly kind: 'release';
  /** Number of (partition, group) leases ended. */
  readonly released: number;
}

/** The queue as configured. */
export interface ConfigureOutcome {
  readonly kind: 'configure';
  readonly queue: string;
  readonly queueId: Id128;
  readonly options: QueueOptions;
  /** Set if the queue encrypted before, and no longer does. It is not stored, so a repeated request lacks it. */
  readonly endsEncryption?: true;
}

/** Result of a queue deletion. */
export interface DeleteQueueOutcome {
  readonly kind: 'deleteQueue';
  readonly queue: string;
  /** The number of the queue, while another step is needed. Another queue of its name is not deleted. */
  readonly next?: number;
  readonly existed: boolean;
}
