// Messages as pops and handlers get them, and the results of acks and renewals.

/** A delivered message. */
export interface Message<T = unknown> {
  id: string;
  transactionId: string;
  /** Only in a replayed dead letter, whose `transactionId` is `dlq:<id>`: the id that it was first pushed with. */
  originalTransactionId?: string;
  /** Only if the message is a job for this group. The broker sets it, and no producer can. */
  jobId?: string;
  /** Only for a job whose children have ended: the step to run, from 1. */
  jobStep?: number;
  traceId: string | null;
  data: T;
  /** Absent when the message has none. */
  headers?: Record<string, string>;
  producerSub: string | null;
  createdAt: string;
  partitionId: string;
  partition: string;
  /** The lease of the pop; in pop mode, the receipt. Empty with `commitOnDelivery`. */
  leaseId: string;
  consumerGroup: string;
  /** From 1. Counts the pops of the partition that began at the same message; in pop mode, of this message. */
  deliveryAttempt: number;
  /** One more than the failures of this message itself. */
  attempt?: number;
  /** Whether a failure now uses up the message's retries. */
  isLastAttempt?: boolean;
  /** The message may have crashed a worker, so a worker keeps it apart from other suspects. */
  isSuspect?: true;
  /** How many more expired leases a suspect survives. At 0, a worker runs it with nothing beside it. */
  expiriesLeft?: number;
  offset: number;
  /** This and the following fields exist only in pop mode. A renewal replaces the receipt in place. */
  receipt?: string;
  failureCount?: number;
  redelivered?: boolean;
  deliveredAt?: string;
  visibleAt?: string;
  remainingMs?: number;
}

/** An event to record about a message. */
export interface TraceEvent {
  readonly data: unknown;
  readonly traceName?: string | readonly string[];
  readonly eventType?: string;
}

/** A message that a worker hands to its handler. */
export interface ConsumedMessage<T = unknown> extends Message<T> {
  /** Records an event at the broker. Never rejects. */
  trace(event: TraceEvent): Promise<{ success: boolean; error?: string }>;
}

/** How a message ended. `retry` gives it back without counting a failure. */
export type AckStatus = 'completed' | 'failed' | 'retry' | 'dlq';

/** What an ack needs of a message. A message itself will do. */
export interface AckTarget {
  readonly transactionId?: string | undefined;
  readonly id?: string | undefined;
  readonly partitionId: string;
  readonly leaseId?: string | null | undefined;
  readonly receipt?: string | undefined;
  readonly consumerGroup?: string | null | undefined;
  /** In a list: the status of this item. */
  readonly _status?: AckStatus | boolean | undefined;
  /** In a list: the error of this item. */
  readonly _error?: string | undefined;
}

/** Options of an ack. */
export interface AckOptions {
  /** Default: the group that the message was delivered to. */
  readonly group?: string | null | undefined;
  /** Why the message failed. `explain` and a dead letter show its message, causes and stack. */
  readonly error?: unknown;
  /** With `failed` or `retry`: when to deliver the message again. In an ordered group its partition waits. */
  readonly delayMs?: number | undefined;
  /** With `completed`: the result of the job that the message belongs to. */
  readonly result?: unknown;
}

/** The broker's result for one ack. */
export interface AckResult {
  index: number;
  transactionId: string;
  success: boolean;
  error: string | null;
  leaseReleased: boolean;
  dlq: boolean;
  noop: boolean;
  /** This and the following fields exist only in pop mode. */
  code?: string;
  outcome?: string;
  nextVisibleAt?: string | null;
}

/** The result of acking a list. `success` is true only if every item succeeded. */
export interface BatchAckResult {
  readonly success: boolean;
  readonly processed: number;
  readonly results: AckResult[];
  /** The error of the first item that failed. */
  readonly error?: string;
}

/** The result of extending a lease. */
export interface RenewResult {
  readonly leaseId: string;
  /** False when the lease is over. */
  readonly success: boolean;
  /** By the broker's clock. */
  readonly newExpiresAt: string | null;
  /** Partitions that the lease still holds. */
  readonly renewed: number;
  readonly error?: string;
}
