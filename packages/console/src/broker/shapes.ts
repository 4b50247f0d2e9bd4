// The fields that the console reads from responses for which the SDK has no type of its own.

import type { QueueOptions } from '@queen-ts/client';

/** Messages by state. `pending` leaves out those in `processing`. */
export interface MessageCounts {
  readonly total: number;
  readonly pending: number;
  readonly processing: number;
  readonly deadLetter: number;
}

/** A row of the queue list, with `totals=true`. */
export interface QueueRow {
  readonly name: string;
  readonly partitions: number;
  readonly messages: MessageCounts;
  readonly retainedBytes: number;
  readonly options: QueueOptions;
  readonly lagSeconds: number;
  readonly groups: number;
}

/** A page of the queue list. */
export interface QueueList {
  readonly queues: readonly QueueRow[];
  readonly total: number;
}

/** One queue, without its partitions. */
export interface QueueDetail {
  readonly name: string;
  readonly namespace: string;
  readonly task: string;
  readonly createdAt: string;
  readonly options: QueueOptions;
  readonly totals: MessageCounts;
  readonly retainedBytes: number;
  readonly partitionCount: number;
}

/** A page of a queue's partitions. */
export interface PartitionRows {
  readonly partitions: readonly {
    readonly id: string;
    readonly name: string;
    readonly messages: MessageCounts;
    readonly retainedBytes: number;
    readonly newestMessage: string | null;
  }[];
  readonly next: string | null;
}

/** The totals of all queues. */
export interface Totals {
  readonly queues: number;
  readonly partitions: number;
  readonly messages: MessageCounts;
  readonly lag: { readonly time: { readonly max: number } };
}

/** A group on one queue, with `totals=true`. */
export interface GroupRow {
  readonly name: string;
  readonly queueName: string;
  readonly subscriptionMode: string | null;
  readonly subscriptionTimestamp: string | null;
  readonly totals: {
    readonly mode: 'ordered' | 'pop';
    /** Includes `inFlight`. */
    readonly pending: number;
    readonly inFlight: number;
    readonly deadLetters: number;
    readonly partitionsWithLag: number;
    readonly lagSeconds: number;
  };
}

/** What is known about a message besides its record. */
export interface MessageDetail {
  readonly traceId: string | null;
  readonly producerSub: string | null;
  readonly isEncrypted: boolean;
}

/** An ephemeral queue, as one node holds it. */
export interface EphemeralRow {
  readonly queue: string;
  readonly tier: 'declared' | 'implicit';
  readonly depth: number;
  readonly bytes: number;
  readonly partitions: number;
  readonly groups: number;
  readonly drops: { readonly bounds: number; readonly ttl: number; readonly retry: number };
  readonly options: {
    readonly maxBytes: number;
    readonly maxLength: number;
    readonly policy: string;
    readonly ttlSeconds: number;
    readonly leaseSeconds: number;
    readonly retryLimit: number;
  };
}

/** The partitions and groups of an ephemeral queue on one node. */
export interface EphemeralDepth {
  readonly partitions: readonly { partition: string; pending: number; bytes: number }[];
  readonly groups: readonly { group: string; pending: number; skipped: number }[];
}

/** Gives an untyped response its shape. */
export function shaped<T>(response: Promise<unknown>): Promise<T> {
  return response as Promise<T>;
}
