// What messaging tells the jobs, which are in a higher layer. A caller first checks the `jobCount` of its queue, so
// other queues pay nothing more.

import type { AckCommand, BlockSpan, Refused, SettleCommand } from '@queen-ts/protocol';
import type { GroupState, QueueState } from './queue-state.ts';

/** Why messages leave their partition. */
export type TrimCause = 'expired' | 'purged' | 'erased' | 'groupDeleted';

/** A group in the partition at `row`. */
export interface GroupAt {
  readonly group: GroupState;
  readonly row: number;
}

/** The columns of an ack that concern jobs. */
export type AckReports = Pick<AckCommand, 'statuses' | 'errors' | 'reports'>;

/** The items of an ack that settle an ordered group's cursor, and their offsets. */
export interface AckedBatch {
  readonly cursorRow: number;
  readonly command: AckReports;
  readonly marks: { readonly offsets: readonly number[]; readonly items: readonly number[] };
}

/** The items from `first` on name the messages of a lease, in order. */
export interface NamedBatch extends Pick<AckCommand, 'reports'> {
  readonly first: number;
}

/** What an ordered ack has done beside moving its cursor: the offset that a `retry` item has delayed. */
export interface CursorMove {
  readonly delayedOffset?: number | undefined;
}

/** The status to settle a hand-out with, and the error texts for dead letters and notes, which are not encrypted. */
export interface HandoutVerdict extends Pick<AckReports, 'errors'> {
  /** Undefined if the group has stopped at the message instead. */
  readonly status: number | undefined;
}

/** Offsets of one partition, and what has happened to them without an ack. The range may be empty. */
export interface MovedRange {
  readonly cause:
    | TrimCause
    | 'skipped'
    /** Retention keeps them only because they are guarded. */
    | 'outlived'
    /** They are guarded, and a pop would complete them. */
    | 'autoAcked'
    /** Their lease was ended, or had expired. */
    | 'released'
    | 'timedOut'
    /** In pop mode: a worker has a new or renewed claim, or none has one any more. */
    | 'handedOut'
    | 'handedBack'
    /** Their cursor was deleted, or has forgotten its hand-outs. */
    | 'revoked';
  readonly from: number;
  readonly toExclusive: number;
}

/** A change that concerns all partitions of a queue. */
export type QueueChange =
  /** The group will not get the messages from before `beforeUs`, or from before now. Without a group, none will. */
  | {
      readonly cause: 'queueDeleted' | 'groupDeleted' | 'subscription';
      readonly group?: string;
      readonly beforeUs?: number | undefined;
    }
  /** A group's row was written. */
  | { readonly cause: 'subscribed'; readonly group: GroupState }
  /** Those of a subscribed group's cursors that its totals need come back after `delayUs`. */
  | { readonly cause: 'cursorsDeleted'; readonly group: GroupState; readonly delayUs: number };

/** A `repeat` is a claim that was delivered before, and changes nothing. */
export type DeliveryKind = 'lease' | 'autoAck' | 'repeat';

/** What the side rows of jobs say about a cursor. */
export interface CursorNotes {
  /** Whether only skipped offsets have created and moved it. */
  readonly isProvisional: boolean;
  /** The offset whose `retry` ack has set its current backoff. */
  readonly delayedOffset: number | undefined;
}

/**
 * What takes the place of a dead letter. `reported`: the error goes to the code of the job's caller. `kept`: the job has
 * undos to run, so it is suspended now, and the caller must stop at its message.
 */
export type MessageFate = 'reported' | 'kept' | undefined;

/** The first guarded message that an ordered ack must not pass, and whether the ack would have completed it. */
export interface Barrier {
  readonly offset: number;
  readonly isCompleted: boolean;
}

/** Settles a batch. It gets the error texts for dead letters and notes. */
export type MoveCursor<T> = (errors: AckReports['errors'], barrier: Barrier | undefined) => T;

/** A message of a group, by numbers. */
export type GroupMessage = Readonly<Record<'partition' | 'group' | 'offset', number>>;

/** A dead letter by its number, with the partition's row, the offset and the first transaction id of its message. */
export type ReplayedLetter = Readonly<Record<'number' | 'row' | 'offset', number>> & {
  readonly transactionId: string;
};

/** The job that has failed with a dead letter, if any has. */
export interface JobReplay {
  readonly priority: number | undefined;
  readonly hasSteps: boolean;
  /** Call it when the copy is the newest message of this partition. */
  onCopied(queue: QueueState, partition: string): void;
}

/** Call it when a route has stored its copy. */
export type OnCopied = (partition: string, offset: number) => void;

/** The members of a claim that mark its jobs. */
export interface JobMarks {
  readonly jobs: readonly number[];
  readonly steps: readonly number[] | undefined;
}

/** Each method writes the records in the entry that is being planned. */
export interface JobHooks {
  /** Call it after any effect on one cursor or its hand-outs that is no ack, or without a group after a trim. */
  moved(row: number, group: GroupState | undefined, ranges: readonly MovedRange[]): void;
  queueChanged(queue: QueueState, change: QueueChange): void;

  /**
   * Where a pop must end a range, because delivering a job writes its record. Subtracts those bytes from `room`. The
   * record that uses the room up is included.
   */
  fittingEnd(at: GroupAt, from: number, toExclusive: number, room: { bytes: number }): number;
  /** The first offset of a range whose open job has ended a step, or else the end of a search for `countMax` of them. */
  unsteppedEnd(at: GroupAt, from: number, toExclusive: number, countMax: number): number;
  /** Whether the effects on many cursors (ADR 0058) can lease and complete this one. The caller rules out skipped offsets. */
  allowsBatch(at: GroupAt): boolean;
  /** Call it after the effect of a lease, and before that of an `autoAck`. */
  delivered(at: GroupAt, spans: readonly BlockSpan[], delivery: DeliveryKind): JobMarks;

  /** Refuses acks whose reports cannot be stored. */
  refuseReports(commands: readonly (AckCommand | SettleCommand)[]): Refused | undefined;
  /** Runs `move`. */
  settling<T extends CursorMove>(batch: AckedBatch, move: MoveCursor<T>): T;
  /** Call it before an effect on many cursors completes a whole lease. `named` has the items, unless the ack is by lease. */
  completingLease(cursorRow: number, named?: NamedBatch): void;
  /** Call it before an item settles a hand-out. */
  settlingHandout(row: number, command: AckReports, item: number): HandoutVerdict;
  /**
   * An item names a message that an earlier ack has completed. If it reports a failure, call it with the offset and
   * before the dead letter, whose error text it returns.
   */
  ackedLate(command: AckCommand, item: number, offset: number | undefined): string | undefined;

  /** Call it before a group gives a message up. */
  ending(message: GroupMessage, error: string): MessageFate;
  /** Call it before the group passes the message. `letter` is the number of its dead letter, or 0. */
  gaveUp(message: GroupMessage, error: string, letter: number): void;
  /** Call it before a replay. Returns undefined if the caller's job `id` must not be retried, or an open job has its key. */
  replaying(letter: ReplayedLetter, id: string | undefined): JobReplay | undefined;
  /** A route has judged a message. Returns a function if a job must know of the copy. */
  routed(
    reader: QueueState,
    partition: number,
    offset: number,
    isCopied: boolean,
  ): OnCopied | undefined;

  notesOf(at: GroupAt): CursorNotes;
  /** Deletes one of a group's provisional cursors. Returns false if it has none. */
  dropProvisionalCursor(group: GroupState): boolean;
  /** Moves the waiting jobs that keep retention from a partition to its end. Returns false if some are left for the next call. */
  moveWaiting(row: number): boolean;
}

/** Whether an ack may be that of a job. The error of an encrypted job stays secret after its record is gone. */
export function mayConcernJobs(queue: QueueState, { errors }: AckReports): boolean {
  return queue.jobCount > 0 || (errors !== undefined && queue.options.encryptionEnabled);
}
