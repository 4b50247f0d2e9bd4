// Commands of pop mode. The receiving node has verified the signatures of the receipts, and the planner checks the
// rest. A command without effects never enters the log.

import type { PartitionColumn } from '../../commands/ids.ts';
import type { JobReport } from '../../features/jobs/convention.ts';
import type { ConsumptionMode, PopOptions } from './pop-mode.ts';
import type { ReclaimProgress, RenewProgress, SettleProgress } from './receipt-outcomes.ts';

/** Settles messages by their receipts. Items are columns in request order. */
export interface SettleCommand {
  readonly kind: 'settle';
  /** The group that the request names; undefined when it names none. */
  readonly group: string | undefined;
  readonly itemCount: number;
  /** `RECEIPT.WIDTH` numbers per item. */
  readonly receipts: Float64Array;
  /** Numbers of the partitions that items name, 0 for none. */
  readonly partitions: PartitionColumn;
  /** Queues that items name, null for none; absent when none names one. */
  readonly queues?: readonly (string | null)[];
  /** Hash and UUID of the transaction ids that items name, as in an ack; zeros for none. */
  readonly txnHashes: Uint32Array;
  readonly txnUuids: Uint32Array;
  /** `ACK_STATUS` per item. */
  readonly statuses: Uint8Array;
  /** Waits that items ask for, in milliseconds; -1 for none. */
  readonly delaysMs: Float64Array;
  /** Error texts, or null where an item has none; undefined when none has any. */
  readonly errors: readonly (string | null)[] | undefined;
  /** What the items say about their jobs; absent when none does. */
  readonly reports?: readonly (JobReport | null)[];
  /** `next` of the step before; absent at the first one, and never sent. */
  readonly from?: SettleProgress;
}

/** Changes the visibility timeouts of deliveries. */
export interface RenewCommand {
  readonly kind: 'renew';
  readonly itemCount: number;
  /** `RECEIPT.WIDTH` numbers per item. */
  readonly receipts: Float64Array;
  /** New windows from now on, in milliseconds. */
  readonly windowsMs: Float64Array;
  /** True for a lease extension, which keeps the receipts and never shortens a window. */
  readonly isExtension: boolean;
  /** `next` of the step before; absent at the first one, and never sent. */
  readonly from?: RenewProgress;
}

/** What happens to a change of mode while messages are in flight. */
export type InFlightRule = 'refuse' | 'drain' | 'force';

/** Says how a group consumes a queue. */
export interface SetModeCommand {
  readonly kind: 'setMode';
  readonly queue: string;
  readonly group: string;
  readonly mode: ConsumptionMode;
  /** Options that are set; null gives one its default back. */
  readonly options: { readonly [Name in keyof PopOptions]: PopOptions[Name] | null };
  /** Whether options that are not sent go back to their defaults. */
  readonly replacesOptions: boolean;
  readonly inFlight: InFlightRule;
  readonly drainTimeoutMs: number;
  readonly expectedVersion: number | undefined;
  readonly isDryRun: boolean;
  /** 32 random bytes, which become the receipt key if the cluster has none yet. */
  readonly secret: Uint8Array;
  /** How far a forced change has come; filled in between its steps. */
  readonly from?: number;
}

/** Puts a new key for receipts in front of those in use. */
export interface RotateReceiptKeyCommand {
  readonly kind: 'rotateReceiptKey';
  /** 32 random bytes. */
  readonly secret: Uint8Array;
}

/** Ends deliveries of a group now, as if their workers had given the messages back. */
export interface ReclaimCommand {
  readonly kind: 'reclaim';
  readonly queue: string;
  readonly group: string;
  /** Undefined means all of them. */
  readonly partition: string | undefined;
  /** Hash of the worker's name; undefined means any. */
  readonly worker: number | undefined;
  /**
   * Four words for each of the messages that are meant: the hash of its transaction id, or its message id where
   * it was pushed without one. Undefined means all.
   */
  readonly messages: Uint32Array | undefined;
  /** Replaces the last error of the messages, unless it is empty. */
  readonly reason: string;
  /** How far it has come; filled in between its steps. */
  readonly from?: ReclaimProgress;
  readonly countedBefore?: number;
}

/** Every command of pop mode. */
export type ReceiptCommand =
  SettleCommand | RenewCommand | SetModeCommand | RotateReceiptKeyCommand | ReclaimCommand;
