// What an invariant is: a property with a name that is told what happens, and speaks up when that
// cannot be. Each implements only the hooks that it needs.

import type { LaneRead, LaneRequest } from '@queen-ts/engine';
import type { LaneRecord } from '@queen-ts/engine/testing';
import type {
  AckOutcome,
  Command,
  Effect,
  Outcome,
  PopCommand,
  PopOutcome,
  PushOutcome,
  TimerResult,
} from '@queen-ts/protocol';
import type { CheckpointMeta, Entry, Message } from '@queen-ts/raft';
import type { CommandFacts } from '../facts/commands.ts';
import type { CommittedLog } from '../facts/committed-log.ts';
import type { HandoutFacts } from '../facts/handouts.ts';
import type { Tie } from '../facts/history.ts';
import type { Leaders } from '../facts/leader-facts.ts';
import type { Ledger, Place } from '../facts/ledger.ts';
import type { Memberships } from '../facts/memberships.ts';
import type { Process } from '../nodes/process.ts';
import type { SimNode } from '../nodes/sim-node.ts';

/** What every invariant may look at. */
export interface Facts {
  readonly nodes: readonly SimNode[];
  readonly committed: CommittedLog;
  readonly ledger: Ledger;
  readonly handouts: HandoutFacts;
  readonly memberships: Memberships;
  /** Messages that were acknowledged, by value; with the queue that they went to. */
  readonly acknowledged: ReadonlyMap<number, string>;
  /** Values that clients received, by queue and group. */
  readonly delivered: ReadonlyMap<string, ReadonlySet<number>>;
  /** Transactions by each value that they push. */
  readonly ties: ReadonlyMap<number, Tie>;
  /** Groups that every message of a queue must reach, by queue. */
  readonly groups: ReadonlyMap<string, readonly string[]>;
  /** When the pop set out that a lease was minted for, by the lease's id as text. */
  readonly askedForLeaseUs: ReadonlyMap<string, number>;
  readonly commands: CommandFacts;
  readonly leaders: Leaders;
  /** Whether every leader could know how the log's time goes on. */
  readonly isLogTimeKnown: boolean;
  /** Whether any read has failed because its segment was damaged. */
  readonly hasReadDamage: boolean;
  /** What clocks of different nodes may have come apart by since the start, in microseconds. */
  readonly clockErrorUs: number;
  /** How late a message of a leader may be handled, in microseconds. */
  readonly latenessMaxUs: number;
  /** The world's time. */
  readonly nowUs: number;
  /** The highest term in which a node was seen leading. */
  readonly newestTerm: number;
}

/** One answered push. */
export interface ConfirmedPush {
  readonly queue: string;
  /** The partition of each value. */
  readonly partitions: readonly string[];
  readonly values: readonly number[];
  readonly outcome: PushOutcome;
}

/** A message that a pop delivered. */
export interface DeliveredMessage {
  readonly partitionNumber: number;
  readonly offset: number;
  readonly value: number;
  /** What an ack names it by. */
  readonly transactionId: string;
}

/** What was committed of a partition when a pop set out. */
export interface PartitionMark {
  readonly partitionNumber: number;
  readonly tail: number;
  /** First offset that the pop's group had not acked. */
  readonly next: number;
}

/** One answered pop. */
export interface ConfirmedPop {
  readonly command: PopCommand;
  readonly wait: boolean;
  readonly marks: readonly PartitionMark[];
  /** Whether an entry of a later term than the responding node's was committed when the pop set out. */
  readonly isFromDeposed: boolean;
  readonly messages: readonly DeliveredMessage[];
  readonly outcome: PopOutcome;
}

/** One answered ack; all items are of one claim. */
export interface ConfirmedAck {
  readonly group: string;
  readonly partitionNumber: number;
  readonly leaseId: string;
  /** How many leases the cursor had carried when the ack set out. */
  readonly leaseCount: number;
  readonly offsets: readonly number[];
  readonly isCompleted: readonly boolean[];
  /** Whether its one item is a message that a confirmed ack has passed unnamed. */
  readonly isOvertaken?: boolean;
  readonly outcome: AckOutcome;
}

/** The response to an ack by lease. */
export interface LeaseAckResponse {
  readonly group: string;
  /** The partitions that it was to complete, each with the end of its leased messages. */
  readonly whole: readonly { readonly partitionNumber: number; readonly end: number }[];
  readonly completed: number;
}

/** Messages that a worker of a group in pop mode was told to have acked. */
export interface SettledMessages {
  readonly group: string;
  readonly acked: readonly { readonly partitionNumber: number; readonly offset: number }[];
}

/** The response to a read of a lane. */
export interface LaneResponse {
  readonly request: LaneRequest;
  readonly result: LaneRead;
  /** The last entry that was committed when a linearizable read began; 0 for any other read. */
  readonly committedBefore: number;
  /** Reads the messages from the log of the node that responded. */
  readonly records: () => readonly LaneRecord[];
}

/** A property of the whole. A hook returns what is wrong, or nothing. */
export interface Invariant {
  readonly name: string;
  /** A node hands a message to the network. */
  sent?(process: Process, message: Message): string | undefined;
  /** A message reaches a running process. */
  received?(message: Message): string | undefined;
  /** Entries became durable on a node. */
  appended?(node: SimNode, entries: readonly Entry[]): string | undefined;
  /** A checkpoint became durable on a node. */
  checkpointed?(node: SimNode, meta: CheckpointMeta): string | undefined;
  /** An entry is seen committed for the first time, in the last entry of `facts.committed`. */
  committed?(entry: Entry): string | undefined;
  /** An effect of it, before the ledger takes it in. */
  effect?(effect: Effect, at: { index: number; nowUs: number }, entry: Entry): string | undefined;
  /** The ledger has taken in all of it. */
  taken?(entry: Entry): string | undefined;
  /** A node has applied an entry that was committed before, or just now. */
  applied?(process: Process, entry: Entry): string | undefined;
  /** A node has applied everything up to its applied index. */
  settled?(process: Process): string | undefined;
  /** A process is about to answer a client. */
  answered?(process: Process): string | undefined;
  pushed?(push: ConfirmedPush): string | undefined;
  popped?(pop: ConfirmedPop): string | undefined;
  acked?(ack: ConfirmedAck): string | undefined;
  ackedByLease?(ack: LeaseAckResponse): string | undefined;
  settledByReceipt?(settled: SettledMessages): string | undefined;
  timersAnswered?(results: readonly TimerResult[]): string | undefined;
  laneRead?(response: LaneResponse): string | undefined;
  linked?(link: ConfirmedLink): string | undefined;
  /** A caller with the grants of one entity got an outcome. */
  narrowed?(isGranted: boolean, isDenied: boolean): string | undefined;
  watched?(page: WatchedEvents): string | undefined;
  /** A request of the quiet user has ended. */
  quietAnswered?(request: QuietRequest): string | undefined;
  /** A worker with short results got an outcome for its pop or its ack. */
  backlogWorked?(outcome: Outcome): string | undefined;
  /** Faults are over, everything was drained, all nodes agree. */
  finished?(): string | undefined;
}

/** A request of the quiet user. */
export interface QuietRequest {
  readonly command: Command;
  /** Undefined if the response was lost. */
  readonly outcome: Outcome | undefined;
  /** The entries that were committed while it was open; 0 if the leader has changed. */
  readonly entries: number;
}

/** The result of a link. */
export interface ConfirmedLink {
  readonly source: Place;
  /** Its offset in the target, or the reason of the rollback. */
  readonly result: number | string;
}

/** What the one watcher of a partition has received. */
export interface WatchedEvents {
  readonly partition: string;
  /** Server-sent events. */
  readonly text: string;
}
