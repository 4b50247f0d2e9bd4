// The broker's interface to the HTTP edge. It takes commands and returns their outcomes once
// everything that they depend on is durable on a quorum. It knows nothing of HTTP.

import type { Caller, StoredBlocks, TokenHolder } from '@queen-ts/base';
import type {
  Calendar,
  Command,
  Id128,
  Outcome,
  PayloadReader,
  PopCommand,
  PopOutcome,
  ReceiptKey,
  ReleaseCommand,
  RequestId,
} from '@queen-ts/protocol';
import type { ColdReader } from '@queen-ts/raft';
import type { EngineView, LaneMark, Read, SetAside, Site, TopicView } from '@queen-ts/engine';
import type { CheckpointStatus } from '../checkpoint/checkpoint-job.ts';
import type { LogUpkeepCounters } from '../log-upkeep/log-upkeep.ts';
import type { PopTimesView } from '../planning/pop-times.ts';

/** Commands that a client may send, other than pops. */
export type WriteCommand = Exclude<Command, PopCommand | ReleaseCommand>;

/** The deadline and identity of a request. */
export interface RequestOptions {
  /** The monotonic time, in microseconds, after which the request fails with `timeout`. */
  readonly deadlineUs: number;
  /**
   * Identifies the request across its attempts: a retry with the same id gets the first outcome,
   * even from another leader. Absent when the request is never retried.
   */
  readonly requestId?: RequestId | undefined;
  /** The call that forwards this push under this id, from `shareCall`. It is ignored if the push was sealed since. */
  readonly encodedCall?: Uint8Array | undefined;
}

/** The consistency that a read needs. */
export interface ReadOptions extends RequestOptions {
  /**
   * With `node`, the read sees what this node has applied, including its own clients' writes. With
   * `leader`, it sees every write acknowledged before the call, which needs a leader to confirm its
   * leadership. Either way, everything that the read saw is committed when its promise resolves.
   */
  readonly from: 'node' | 'leader';
  /** The caller whose share of the concurrent reads is used. */
  readonly caller?: Caller;
}

/**
 * The subset of AbortSignal that long polls need. Real signals are too heavy for thousands of them.
 */
export interface CancelSignal {
  readonly aborted: boolean;
  /** Calls `listener` once, on abort. A signal may support only one listener at a time. */
  addEventListener(event: 'abort', listener: () => void, options?: { readonly once: true }): void;
  removeEventListener(event: 'abort', listener: () => void): void;
}

/** Long-poll options of a pop. */
export interface PopOptions extends RequestOptions {
  /** Whether an empty pop parks until something becomes claimable or the deadline passes. */
  readonly wait: boolean;
  /** Aborts when the client is gone; messages that the pop has just claimed are then released. One per pop: its listener stays. */
  readonly signal: CancelSignal;
}

/** The payloads of a pop. */
export interface PopPayloads extends PayloadReader {
  /** Present if the payloads are this node's own, and its log has a thread. */
  readonly coldReader?: ColdReader | undefined;
  /** The segments of this node. */
  readonly stored?: StoredBlocks | undefined;
}

/** The position up to which a waiting read has seen one partition. */
export interface AppendMark {
  /** The partition's number on the wire; 0 for a partition that does not exist yet. */
  readonly partition: number;
  /** Offset of the next message. */
  readonly highWatermark: number;
}

/** What a waiting read has seen of a partition, of a lane of a topic, or of the whole log; or the serials of open jobs, as its only mark. */
export type WaitMark = AppendMark | LaneMark | { readonly nextIndex: number } | JobMark;

/** The end of one of these jobs, by serial. With `anyChange`, also a change of one or of its children. */
export interface JobMark {
  readonly jobs: readonly number[];
  readonly anyChange?: boolean;
  /** Is told the serial of every job that ends. The wait then ends only when the node replaces its state. */
  readonly onEnded?: (serial: number) => void;
}

/** How long to wait. */
export interface WaitOptions {
  /** The timeout from now, in microseconds. */
  readonly waitUs: number;
  readonly signal: CancelSignal;
  /** The caller whose share of the watched partitions is used. */
  readonly caller?: Caller;
  /** Set for a client token. */
  readonly holder?: TokenHolder | undefined;
}

/** What `/health` and the metrics show. */
export interface BrokerStatus {
  readonly nodeId: number;
  readonly role: 'follower' | 'preCandidate' | 'candidate' | 'leader';
  readonly leaderId: number;
  readonly term: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The log time of the last entry in this node's state. */
  readonly appliedUs?: number;
  /**
   * The index that this node must apply to have caught up after its start or an absence; undefined
   * until a leader has reported one.
   */
  readonly catchUpIndex: number | undefined;
  /** Whether this follower's disk has for seconds not stored entries that are committed. */
  readonly isDiskStalled?: boolean;
  /** The cluster's clock minus this node's wall clock, in microseconds. */
  readonly clockOffsetUs: number;
  /** Set once the node stopped for good; the process is about to exit. */
  readonly failure: string | undefined;
  /** The work that this node, while it leads, has set aside after internal errors. */
  readonly setAside?: readonly SetAside[];
  readonly parkedPops: number;
  /** Reads that wait for appends. */
  readonly waitingReads: number;
  /** Commands waiting for the next entry. */
  readonly queuedCommands: number;
  readonly queuedBytes: number;
  readonly entriesTotal: number;
  readonly entryBytesTotal: number;
  /** Latencies of the pop mode pops and acks that this node served as leader. */
  readonly popTimes: PopTimesView;
  readonly syncsTotal: number;
  /** The total time during which an append to the log was in flight. */
  readonly appendUsTotal: number;
  readonly queues: number;
  readonly partitions: number;
  readonly cursors: number;
  readonly deadLetters: number;
  /** Dead letters that `dlqRetentionSeconds` removed while this node led. */
  readonly expiredDeadLetters: number;
  /** Messages that groups in pop mode have taken and not settled. */
  readonly handouts: number;
  /**
   * Client transaction ids remembered for deduplication, and how many of them were spilled to disk.
   */
  readonly rememberedIds: number;
  readonly spilledIds: number;
  readonly checkpoints: CheckpointStatus;
  /** Counters of compaction, the message store and snapshots. */
  readonly log: LogUpkeepCounters;
  readonly site?: Site;
}

/**
 * One node's broker. Every promise resolves after the effects that the outcome reports are durable
 * and committed, and rejects with a BrokerError (`overloaded`, `timeout`, `no_leader`,
 * `shutting_down`, `outcome_unknown`, `internal`).
 */
export interface Broker {
  /** Plans a write in arrival order (acks before pops before pushes inside one entry). */
  submit(command: WriteCommand, options: RequestOptions): Promise<Outcome>;
  /** Claims messages, waiting for them if asked to. */
  pop(command: PopCommand, options: PopOptions): Promise<Outcome>;
  /** Releases a claim whose response could not be delivered. Never rejects. */
  release(leaseId: Id128): void;
  /**
   * Reads the state in slices, interleaved with other work. Payloads in the result are borrowed, as
   * PayloadReader describes. Also rejects with `retry` when the leader changed meanwhile.
   */
  read<T>(read: (view: EngineView) => Read<T>, options: ReadOptions): Promise<T>;
  /**
   * Resolves with true when one of the partitions or lanes has new messages past its mark; the caller then
   * reads again. Resolves with false on timeout, on abort, or when the node stops. Rejects with
   * `overloaded` when too many reads wait.
   */
  waitForAppends(marks: readonly WaitMark[], options: WaitOptions): Promise<boolean>;
  /** Whether a queue encrypts its messages, by this node's state; false for an unknown queue. */
  encrypts(queue: string, tenant?: string): boolean;
  /** The topic of a name by this node's state, if there is one. The caller checks grants. */
  topic(name: string, tenant?: string): TopicView | undefined;
  /** The receipt keys in this node's state, newest first. */
  readonly receiptKeys: readonly ReceiptKey[];
  /** Converts between log time and the dates that clients see, by this node's state. */
  readonly calendar: Calendar;
  /** Reads the payloads that a pop delivered, while its response is being rendered. */
  payloadsOf(outcome: PopOutcome): PopPayloads;
  /** Reads the payloads of messages that a read returned. */
  readonly payloads: PayloadReader;
  /** Key of the cluster's transaction-id hash: four words, fixed for its lifetime. */
  readonly hashKey: Uint32Array;
  status(): BrokerStatus;
  /** Calls `MessageStore.erase`, if this node has a disk. */
  eraseFiles?(index: number): void;

  /** See `MessageStore.diskBytesOf`. Undefined on a node without a disk. */
  diskBytesOf?(queue: number, retainedBytes: number): number | undefined;
  /** Responds to the queued and parked requests, then closes the log. Idempotent. */
  stop(): Promise<void>;
}
