// What messaging tells the jobs, which are in a higher layer. A caller first checks the `jobCount` of its queue, so
// other queues pay nothing more.

import type { AckCommand, BlockSpan, Effect, Refused, SettleCommand } from '@queen-ts/protocol';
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

/** The items of an ack whose messages were completed already. */
export interface LateItems {
  readonly noops: Uint8Array;
  /** Their offsets by item, where the queue has jobs and the offset is known. */
  noopOffsets?: Map<number, number>;
}

/** A message of a group, by numbers. */
export type GroupMessage = Readonly<Record<'partition' | 'group' | 'offset', number>>;

/** A dead letter by its number, with the partition's row, the offset and the first transaction id of its message. */
export type ReplayedLetter = Readonly<Record<'number' | 'row' | 'offset', number>> & {
  readonly transactionId: string;
};

/** The serial of a job, 0 for none, or the place of an original whose copy is only skipped with it. */
export type JobOfCopy = number | Readonly<Record<'queue' | 'partition' | 'offset', number>>;

/** The members of a claim that mark its jobs. */
export interface JobMarks {
  readonly jobs: readonly number[];
  readonly steps: readonly number[] | undefined;
}

/** Each method writes the records in the entry that is being planned. */
export interface JobEvents {
  /** Sees an effect before it is applied, and returns what to do afterwards. This finds every skip and release. */
  observe(effect: Effect): (() => void) | undefined;
  /**
   * Where a pop must end a range, because delivering a job writes its record. Subtracts those bytes from `room`. The
   * record that uses the room up is included.
   */
  fittingEnd(at: GroupAt, from: number, toExclusive: number, room: { bytes: number }): number;
  /** Where an ordered batch that starts at `from` must end, because a step may give the rest of it back. */
  batchEnd(at: GroupAt, from: number): number;
  /** Call it after the effect of a lease, and before that of an `autoAck`. */
  delivered(at: GroupAt, spans: readonly BlockSpan[], autoAck: boolean): JobMarks;
  /** The marks of a claim that was delivered before. */
  marksOf(at: GroupAt, spans: readonly BlockSpan[]): JobMarks;
  /** Runs `move`, which settles the batch. */
  settling<T>(batch: AckedBatch, move: () => T): T;
  /** Whether the effects on many cursors (ADR 0058) can lease and complete this one. The caller rules out skipped offsets. */
  allowsBatch(at: GroupAt): boolean;
  /** Call it before such an effect completes a cursor's whole lease. `named` has the items, unless the ack is by lease. */
  completingLease(cursorRow: number, named?: NamedBatch): void;
  /** Call it before an item settles a hand-out. Returns the status to settle it with. */
  settlingHandout(row: number, command: AckReports, item: number): number;
  /** The error texts of these items for dead letters and notes, which are not encrypted. */
  publicErrors(batch: AckedBatch): AckReports['errors'];
  /** Stores the results of items whose messages an ack of a later one had completed. */
  ackedLate(command: AckCommand, items: LateItems): void;
  /** Call it before the dead letter of one such item, which did not complete. Returns its public error text. */
  failedLate(batch: AckedBatch): string | undefined;
  /** Refuses acks whose reports cannot be stored. */
  refuseReports(commands: readonly (AckCommand | SettleCommand)[]): Refused | undefined;
  /** A `retry` ack of the message at `offset` holds back an ordered cursor until `untilUs`. */
  delayed(cursorRow: number, offset: number, untilUs: number): void;
  /** The offset whose `retry` ack has set the cursor's current backoff, if one has. */
  delayedOffset(at: GroupAt, cursorRow: number): number | undefined;
  /** Call it before the group passes the message. `letter` is the number of its dead letter, or 0. */
  gaveUp(message: GroupMessage, error: string, letter: number): void;
  /** Whether the failure of a message goes to the code of the job that has called it, in place of a dead letter. */
  reportsFailure(message: GroupMessage): boolean;
  /** The priority of the job that has failed with this dead letter of a queue and partition, if any has. */
  priorityOf(letter: ReplayedLetter, queue: QueueState, partition: string): number | undefined;
  /** Whether that job has durable steps. */
  hasSteps(letter: ReplayedLetter, queue: QueueState, partition: string): boolean;
  /** A dead letter's copy is now the newest message of a partition. */
  replayed(letter: ReplayedLetter, queue: QueueState, partition: string): void;
  /** Whether an open job has the key of the caller's job `id`, or that job must not be retried. */
  cannotRunAgain(id: string): boolean;
  /** The first offset of a range whose open job has ended a step, or else the end of a search for `countMax` of them. */
  unsteppedEnd(at: GroupAt, from: number, toExclusive: number, countMax: number): number;
  /** Whether only skipped offsets have created and moved a cursor. */
  isProvisional(at: GroupAt): boolean;
  /** Deletes one of the cursors that a group has only because of skipped offsets. Returns false if it has none. */
  dropProvisionalCursor(group: GroupState): boolean;
  /** Cursors of a subscribed group are deleted. Those that its totals need come back after `delayUs`. */
  lostCursors(group: GroupState, delayUs?: number): void;
  /** Moves the waiting jobs that keep retention from a partition to its end. Returns false if some are left for the next call. */
  moveWaiting(row: number): boolean;
  /** The messages from `from` to the new start of the partition at `row` are gone. */
  trimmed(row: number, from: number, cause: TrimCause): void;
  /** The group will not get the queue's messages from before `beforeUs`. Without a group, the queue is deleted. */
  abandoned(
    queue: QueueState,
    cause: 'queueDeleted' | 'groupDeleted' | 'subscription',
    group?: string,
    beforeUs?: number,
  ): void;
  /** A route has judged a message. Returns what its copy would belong to. */
  routed(reader: QueueState, partition: number, offset: number, isCopied: boolean): JobOfCopy;
  /** A route has stored such a copy. */
  copied(owner: JobOfCopy, reader: QueueState, partition: string, offset: number): void;
}

/** Whether an ack may be that of a job. The error of an encrypted job stays secret after its record is gone. */
export function mayConcernJobs(queue: QueueState, { errors }: AckReports): boolean {
  return queue.jobCount > 0 || (errors !== undefined && queue.options.encryptionEnabled);
}
