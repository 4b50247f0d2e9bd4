// What can happen to a job. The folder's README has the picture. Data in an event is in its stored form.

import type { JobState } from '@queen-ts/protocol';
import type { History } from '../history/history.ts';
import type { Job, JobPlace } from '../records/record.ts';
import type { CancelCause } from '../records/phase.ts';

type Data = Uint8Array | undefined;

/** A failed job that opens again gets a new deadline, and its history an entry. */
export type Reopening = Pick<Job, 'endByUs' | 'history'>;

/** The history after a worker's write. The first write binds the job to the group that runs it. */
export interface Written {
  readonly history: History;
  readonly group: string;
  /** Whether the job is aborted, or has run steps after the one that it fails with. */
  readonly isCompensated: boolean;
}

type Events<Fields> = {
  [Kind in keyof Fields]: Readonly<{ kind: Kind } & Fields[Kind]>;
}[keyof Fields];

/** An event that clients see. */
export type JobEvent = Events<{
  /** The message of a held job is appended. */
  entered: { place: JobPlace };
  /** A follow-up has replaced the message of a held job. */
  rescheduled: { priority: number | undefined; dueUs: number; endByUs: number };
  dependencyEnded: unknown;
  delivered: { runner: number };
  /** The delivery has ended without an ack. One that neither failed nor expired does not count as an attempt. */
  returned: { isRefunded: boolean };
  reported: { error: Data; progress: Data };
  attemptFailed: { error: Data; progress: Data };
  stepped: Written;
  /** The `error` says why it is blocked. */
  suspended: Written & { acker: number | undefined; error?: Data };
  /** The history has a new entry of the broker: an event, a timer, or the end of a child. */
  notified: { history: History };
  /** The history has an `abort` of the broker. */
  aborted: { history: History };
  /** The history has a cancellation, so the job's next completion cancels it. */
  cancelRequested: { history: History; group: string | undefined; cause: CancelCause };
  /** The job's ack has announced a result. */
  acked: { acker: number | undefined; progress: Data };
  /** The ack of a later message has settled the job's message. Its own ack may come until `untilUs`. */
  overtaken: { acker: number | undefined; untilUs: number };
  /** That ack has come, and reports a failure. */
  withdrawn: unknown;
  resultOverdue: unknown;
  /** An `error` says why the result was not stored. `unsettledBy` is the group that has yet to ack the message. */
  completed: {
    result: Data;
    error: Data;
    progress: Data;
    acker: number | undefined;
    unsettledBy?: number | undefined;
  };
  /** `letter` is the number of its dead letter, or 0. */
  failed: { error: Data; letter: number };
  cancelled: { cause?: CancelCause | 'force'; error?: Data };
  /** Its message is gone, or no group will get it. */
  ended: { state: JobState; cause: string };
  /** A job that has failed with a dependency waits again. */
  retried: Reopening & { blockers: number };
  /** The parent of a failed child has called it again, with a new message for the queue of this number. */
  recalled: Reopening & { queue: number; dueUs: number; isSealed: boolean };
  /** A seek has brought back the message of a failed job. */
  redelivered: Reopening;
  /** Its dead letter has a copy at `place`. A cancelled job stays so. */
  replayed: Reopening &
    Pick<Job, 'queue' | 'partition'> & { place: JobPlace; isTenantListed: boolean };
}>;

/** A change of the broker's own books. The record keeps its phase and its times. */
export type Amendment = Events<{
  /** The row gets this deadline. Without one, it gets that of its phase. */
  postponed: { untilUs?: number };
  /** A held job is due, and its message cannot be stored now. */
  parked: unknown;
  named: unknown;
  found: unknown;
  prioritised: { priority: number | undefined };
  /** The group has passed the message of a job that was completed before its ack. */
  settled: unknown;
  /** A cancelled job's message has become a dead letter. */
  lettered: { letter: number };
  /** A route has copied its message. */
  copied: { places: readonly JobPlace[] };
  /** Its message has moved to the end of its partition. */
  moved: { places: readonly JobPlace[] };
  /** The message that a failed job has kept is gone. */
  dropped: unknown;
  /** The job waits for this many jobs now. */
  relinked: { blockers: number };
  /** A finished job's history has the end of a child, or an open one's other books. */
  recorded: { history: History };
}>;
