// The state of the naive model: plain objects and arrays, every message ever pushed kept in full. It
// is written from the wire contract only and shares nothing with the engine but names and constants.

import type { QueueOptions } from '@queen-ts/protocol';

/** Microseconds in one second. */
export const SECOND_US = 1_000_000;

/** One stored message. */
export interface ModelMessage {
  readonly offset: number;
  /** Text of the message id. */
  readonly id: string;
  /** The client's transaction id, or null when the message id stands for it. */
  readonly txn: string | null;
  readonly payload: string;
  readonly createdUs: number;
  /** True once some moment passed at which the engine was free to forget the id (wire contract §12). */
  mayBeForgotten: boolean;
}

/** The messages of one append. */
export interface ModelAppend {
  readonly baseOffset: number;
  readonly count: number;
  readonly createdUs: number;
  readonly producerSub: string | null;
}

/** A leased batch: [next of the cursor, toExclusive). */
export interface ModelLease {
  readonly id: string;
  expiresUs: number;
  readonly from: number;
  readonly toExclusive: number;
  /** Whether its pop returned one message in all, in a queue that counts expiries. */
  isSolo?: boolean;
  /** Whether its pop delivered only the last message. */
  readonly isConflated: boolean;
}

/** How often the batch starting at `from` was delivered; several counts where the wire contract is open. */
export interface AttemptMarker {
  from: number;
  counts: readonly number[];
}

/** Progress of one group in one partition. */
export interface ModelCursor {
  /** Committed + 1. */
  next: number;
  /** The messages that have failed together `count` times. */
  failed?: {
    readonly offsets: readonly number[];
    readonly toExclusive: number;
    readonly count: number;
  };
  /** The end of a backoff or delay; 0 or absent without one. */
  untilUs?: number;
  /** The earliest that the jitter allows it to be, until the engine has shown its choice. */
  untilMinUs?: number;
  /** The messages that were in each of `count` expired batches. */
  batched?: { readonly offsets: readonly number[]; readonly count: number };
  /** The message whose lease expired `count` times while it was alone. */
  solo?: { readonly offset: number; readonly count: number };
  lease: ModelLease | undefined;
  attempt: AttemptMarker;
  /**
   * The lease whose batch was settled last, none (undefined), or several where the wire contract is
   * open: whether a lease that filed its head and gave the rest back counts as settled.
   */
  settled: readonly (ModelLease | undefined)[];
  /** The messages that only the ack of a later one has completed, as far as this leader knows. */
  overtaken?: { readonly leaseId: string; readonly offset: number }[];
  /** Where a pop may have moved it to since retention removed everything before (wire contract §2.5). */
  sealTo?: number;
}

/** One partition with everything ever pushed to it. */
export interface ModelPartition {
  readonly name: string;
  /** The engine's number, once something showed it. */
  number: number | undefined;
  readonly messages: ModelMessage[];
  readonly appends: ModelAppend[];
  /** First retained offset. */
  logStart: number;
  /** By group name. */
  readonly cursors: Map<string, ModelCursor>;
  /** The groups for which `pauseOnFailure` has paused it. */
  readonly paused: Set<string>;
  /** Whether it has stored a message with an `expectedOffset`. */
  hadCondition?: boolean;
  /** Last push or claim. */
  activeUs: number;
  /** Last command that named it in any way. */
  touchedUs: number;
}

/** A group of a queue. Without `registration` only pops of single partitions used it. */
export interface ModelGroup {
  registration: { readonly fromUs: number; readonly conflation: boolean } | undefined;
}

/** One dead letter. */
export interface ModelDeadLetter {
  readonly queue: string;
  readonly partition: string;
  readonly group: string;
  readonly offset: number;
  readonly message: ModelMessage;
  /** Counts up over the sequence. */
  readonly number: number;
  readonly retryCount: number;
  readonly failedUs: number;
  /** Texts the wire contract allows; undefined stands for a default text of the engine's choice. */
  readonly errors: readonly (string | undefined)[];
}

/** One Kafka partition with every record that it ever had. */
export interface ModelLane {
  /** First retained offset. */
  start: number;
  readonly records: {
    readonly partition: string;
    readonly message: ModelMessage;
    /** The time by which retention judges it. */
    readonly createdUs: number;
  }[];
}

/** One queue. */
export interface ModelQueue {
  readonly name: string;
  /** Undefined while the engine minted it and nothing showed it yet. */
  id: string | undefined;
  readonly createdUs: number;
  options: QueueOptions;
  readonly partitions: Map<string, ModelPartition>;
  readonly groups: Map<string, ModelGroup>;
  /** The lanes that were written, by index. */
  readonly lanes: Record<number, ModelLane>;
  deadLetters: ModelDeadLetter[];
  /** Time of the newest append, 0 before the first. */
  newestAppendUs: number;
  /** When its options were last changed; absent if never. */
  configuredUs?: number;
}

/** All queues by name, oldest first. */
export type ModelQueues = Map<string, ModelQueue>;

/** Adds a queue that holds nothing. */
export function addQueue(
  queues: ModelQueues,
  fields: Pick<ModelQueue, 'name' | 'id' | 'createdUs' | 'options'>,
): ModelQueue {
  const queue: ModelQueue = {
    ...fields,
    partitions: new Map(),
    groups: new Map(),
    lanes: {},
    deadLetters: [],
    newestAppendUs: 0,
  };
  queues.set(queue.name, queue);
  return queue;
}

/** Offset after the newest message. */
export function tailOf(partition: ModelPartition): number {
  return partition.messages.length;
}

/** The partition with the engine's number, in a queue that exists. */
export function findPartition(
  queues: ModelQueues,
  number: number,
): { readonly queue: ModelQueue; readonly partition: ModelPartition } | undefined {
  for (const queue of queues.values()) {
    for (const partition of queue.partitions.values()) {
      if (partition.number === number) return { queue, partition };
    }
  }
  return undefined;
}

/** Whether a queue limits how often a lease may expire. */
export function countsExpiries({ maxDeliveries, maxExpiries }: QueueOptions): boolean {
  return maxDeliveries !== undefined || maxExpiries !== undefined;
}
