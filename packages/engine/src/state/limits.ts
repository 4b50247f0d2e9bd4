// Bounds of the engine's own work. Everything that could grow with the stored state has its cap here,
// so that no single command can hold the core thread for long.

import { ENTRY_BYTES_MAX_DEFAULT, POP_BYTES_MAX_DEFAULT } from '@queen-ts/protocol';
import type { EffectOf, PresetName } from '@queen-ts/protocol';
import { STORED_PIECE_BYTES_MAX } from './checkpoint-format.ts';

/** Authentication, or tenants that its tokens name. */
export type Protection = EffectOf<'servedWith'>['protection'];

/** The pace of the passes over partitions. Times are microseconds of log time. */
export interface PassLimits {
  /** From the start of one retention pass to the next (`RETENTION_INTERVAL`). */
  readonly retentionIntervalUs: number;
  /** The same for the search for idle partitions, and for the sweep of pop mode. */
  readonly cleanupIntervalUs: number;
  readonly sweepIntervalUs: number;
  /** How long a partition is empty and unused before it is removed (`PARTITION_CLEANUP_DAYS`). */
  readonly partitionIdleUs: number;
  /** Partitions visited in one step, and the usual time between two steps. */
  readonly visitsMax: number;
  readonly stepUs: number;
  /** If false, only a busy step wakes the leader. For a clock that runs a cycle whenever it moves. */
  readonly startsCycles: boolean;
}

/** Caps of one engine. All are inclusive and at least 1. */
export interface EngineLimits {
  /**
   * Largest append that one push group may plan, in bytes (`QUEEN_RAFT_ENTRY_MAX_BYTES`). A step
   * may dead-letter a message of this size on top of `deadLetterBytesMax`, so the sum of the two
   * must not exceed `commandBytesMax`.
   */
  readonly entryBytesMax: number;
  /** Most that one command may add to an entry, in bytes. */
  readonly commandBytesMax: number;
  /** Most work of a command that is planned in one step, in the units of `work.ts`. */
  readonly commandWorkMax: number;
  /**
   * Most bytes that one pop delivers. It counts the stored size, 256 per message, and 4,096 per
   * append, which must be located and read. The message that crosses the limit is included, so a
   * pop can deliver a message of any size.
   */
  readonly popBytesMax: number;
  /**
   * Partitions with nothing to claim that one pop may scan before it stops. The caller then plans
   * it again.
   */
  readonly partitionsScannedMax: number;
  /**
   * Block headers that a pop may read from the log to locate the appends of one partition. It then
   * claims what it has found, and the rest stays claimable. Each header also counts as 32
   * partitions against `partitionsScannedMax`.
   */
  readonly headersReadMax: number;
  /** Partitions or dead letters that one step of an administrative command visits. */
  readonly stepRowsMax: number;
  /** Unsettled messages of all pop mode groups. At the limit, only redeliveries are handed out. */
  readonly handoutsMax: number;
  /** Timers that one call of `advanceTo` fires. */
  readonly timersFiredMax: number;
  /** Consumed messages that one ack target may search for the ids it names. */
  readonly ackMessagesScannedMax: number;
  /**
   * The work budget for the acks in one transaction or one ack step, in bytes examined. The acks for a partition
   * are finished once they have begun. A whole popped batch fits, unless many of its appends must first be located
   * in the log.
   */
  readonly ackCostBytesMax: number;
  /**
   * Work after which an ack step begins no further target. The caller plans the rest in later
   * steps.
   */
  readonly ackStepCostBytes: number;
  /** Steps of one ack; the remaining targets are refused. An ack of 65,536 targets needs fewer. */
  readonly ackStepsMax: number;
  /**
   * Bytes of dead letters in one transaction or step. Each counts as at least 4,096, and the first
   * is allowed whatever its size.
   */
  readonly deadLetterBytesMax: number;
  /**
   * Memory for the outcomes of requests with an `Idempotency-Key`. Further such writes are
   * refused; consumers and deletions have a reserve on top.
   */
  readonly clientRequestBytesMax: number;
  /** Largest outcome that is remembered, in bytes. Of a larger one, only the fact that it was applied is kept. */
  readonly outcomeBytesMax: number;
  /** Largest piece of a checkpoint, in bytes; a larger one is stored in parts. At least 3. */
  readonly checkpointPieceBytesMax: number;
  /** Most consumer groups of one queue. Each append is offered to all of them. */
  readonly groupsMax: number;
  /** Most queues in the cluster (`QUEEN_MAX_QUEUES`). The leader's value applies. */
  readonly queuesMax: number;
  /** Most partitions and survivors of compaction together (`QUEEN_MAX_PARTITIONS`). The leader's value applies. */
  readonly partitionsMax?: number;
  /**
   * Memory for KV rows, timers and other ordered tables (`QUEEN_STATE_MAX_BYTES`); the leader's
   * value counts.
   */
  readonly stateBytesMax: number;
  /** Undefined in tests that run each step of the passes themselves. */
  readonly passes: PassLimits | undefined;
  /** The number of the first queue, group, partition and dead letter; 1 if absent. Tests raise it on all members alike. */
  readonly numberMin?: number;
  /** Payload bytes that routes scan in one step; `SCAN_BYTES` if absent. */
  readonly scanBytesMax?: number;
  /** The size of a route's stretch of history, as a share of the usual one; 1 if absent. */
  readonly stretchShare?: number;
  /** Tests lower what the keys and flows of pools may take, and the flows that a group has in any case. */
  readonly poolRows?: { readonly bytesMax: number; readonly flowsMin: number };
  /** Tests lower the jobs of a page of the archive, and how long fewer wait for theirs. */
  readonly jobPages?: { readonly jobsMax: number; readonly waitUs: number };
  /** Tests lower how long steps wait for room that nothing will free. */
  readonly stallUs?: number;
  /** The size of one Kafka transaction; `KAFKA_TRANSACTION_LIMITS.bytesMax` if absent. */
  readonly kafkaTransactionBytesMax?: number;
  /** Whether a queue that encrypts must go on doing so (`QUEEN_ENCRYPTION_FORBID_OFF`). The leader's value applies. */
  readonly forbidsEncryptionOff?: boolean;
  /** The preset of new queues (`QUEEN_DEFAULT_PRESET`). The leader's value applies. */
  readonly defaultPreset?: PresetName | undefined;
  /** What this node protects the data with. The leader's are recorded in the state. */
  readonly protections?: readonly Protection[];
}

/** Default for the block headers that one walk over a partition's appends may read. */
export const HEADERS_READ_MAX_DEFAULT = 256;

/** The default pace. */
export const PASS_LIMITS_DEFAULT: PassLimits = {
  retentionIntervalUs: 5_000_000,
  cleanupIntervalUs: 600_000_000,
  sweepIntervalUs: 250_000,
  partitionIdleUs: 30 * 86_400_000_000,
  visitsMax: 4096,
  stepUs: 100_000,
  startsCycles: true,
};

/** The default limits. */
export const ENGINE_LIMITS_DEFAULT: EngineLimits = {
  entryBytesMax: ENTRY_BYTES_MAX_DEFAULT,
  commandBytesMax: 112 * 1024 * 1024,
  commandWorkMax: 750_000,
  popBytesMax: POP_BYTES_MAX_DEFAULT,
  partitionsScannedMax: 16_384,
  headersReadMax: HEADERS_READ_MAX_DEFAULT,
  stepRowsMax: 1_000,
  handoutsMax: 1_000_000,
  timersFiredMax: 4_096,
  ackMessagesScannedMax: 65_536,
  ackCostBytesMax: 16 * 1024 * 1024,
  ackStepCostBytes: 2 * 1024 * 1024,
  ackStepsMax: 256,
  deadLetterBytesMax: 16 * 1024 * 1024,
  clientRequestBytesMax: 64 * 1024 * 1024,
  outcomeBytesMax: 8 * 1024 * 1024,
  checkpointPieceBytesMax: STORED_PIECE_BYTES_MAX,
  groupsMax: 1000,
  queuesMax: 1_000_000,
  stateBytesMax: 512 * 1024 * 1024,
  passes: PASS_LIMITS_DEFAULT,
};

/**
 * Most partitions that one pop claims, even if it sets no cap, so that it cannot hog the core
 * thread.
 */
export const CLAIMED_PARTITIONS_MAX = 4_096;

/** Most messages that one pop takes in pop mode, where each message needs its own row. */
export const HANDED_OUT_MAX = 4_096;

/** Most messages that one conflating pop delivers (wire contract §2.6). */
export const CONFLATED_WIDTH_MAX = 64;
