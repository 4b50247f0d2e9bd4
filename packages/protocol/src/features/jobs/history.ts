// The commands that append to the histories of jobs (ADR 0113).

import { field } from '../../records/field.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import { storedRecord } from '../../records/stored-record.ts';
import { versionOfCapability } from '../cluster-version/capabilities.ts';
import { CLUSTER_VERSION_MIN } from '../cluster-version/feature.ts';
import type { FeatureCommandTraits } from '../feature.ts';
import { JOB_STATES } from './convention.ts';
import type { JobHolder } from './convention.ts';

/** The kinds of entries that release 0.7.0 knows. */
const OLD_KINDS = ['step', 'attempt', 'call', 'failure', 'final'] as const;

type UndoKind = 'start' | 'undo' | 'undoAttempt' | 'abort' | 'cancelCalls' | 'blocked' | 'note';

/** An entry that a worker sends. */
export interface SentEntry {
  /**
   * An `attempt` is a `run` that will be repeated, and an `undoAttempt` an undo that has failed. A `final` failure
   * forbids a retry. A `note` is only stored.
   */
  readonly kind: (typeof OLD_KINDS)[number] | UndoKind;
  /** A JSON object. It points into its request. That of a `call` has yet to get the id of its child. */
  readonly json: Uint8Array;
  readonly delayMs: number | undefined;
  /** A `start` or a `call` that outlasts the cancellation of its job. */
  readonly isSpared?: true | undefined;
  /** A `start` or a `call` whose step has an undo. */
  readonly hasUndo?: true | undefined;
  /** A `call` whose worker waits for the end of a child that is cancelled. */
  readonly hasInput?: true | undefined;
  /** An `undo` that has not run. */
  readonly isSkipped?: true | undefined;
  /** Of an `abort` or a `blocked`, as the error of a job spells it. */
  readonly error?: string | undefined;
  /** That of a `call`, from which its child gets one. */
  readonly idempotencyKey?: string | undefined;
}

/** What the holder of job `id` adds to its history, of which it knows the entries before `from`. */
export interface HistoryWrite extends JobHolder {
  readonly id: string;
  readonly from: number;
  /** The epoch in which it has got those. In another one, they may be lost. */
  readonly epoch?: number | undefined;
  readonly entries: readonly SentEntry[];
  /** The end of its earliest wait, in milliseconds of log time. */
  readonly dueMs: number | undefined;
  /** Whether it gives the job back until the history grows. */
  readonly suspends: boolean;
}

/** What a write has come to. `behind` has stored nothing, because its worker has yet to see an earlier write, a cancellation or a new epoch. */
export const HISTORY_WRITTEN = field.struct({
  status: field.oneOf('stored', 'suspended', 'behind'),
  length: field.uint,
  clockMs: field.uint,
});

export type HistoryWritten = ReturnType<typeof HISTORY_WRITTEN.load>;

/** Writes without children, each by itself. */
export interface WriteHistoriesCommand {
  readonly kind: 'jobHistories';
  readonly writes: readonly HistoryWrite[];
}

/** It is remembered for retries, so it has one number for each write: its length, or 0 if it is refused. */
const WRITES_OUTCOME = storedRecord('jobHistories', {
  clockMs: field.uint,
  lengths: field.list(field.uint),
  suspended: field.list(field.uint),
  behind: field.list(field.uint),
  refused: field.list(field.struct({ position: field.uint, code: field.text, error: field.text })),
});

/** Steps finish work, so they go with the acks. On a full disk the planner refuses only long entries. */
export const WRITE_HISTORIES: FeatureCommandTraits<
  WriteHistoriesCommand,
  RecordOf<typeof WRITES_OUTCOME>
> = {
  kind: 'jobHistories',
  outcome: WRITES_OUTCOME,
  checksOwnGrants: true,
  priority: 'settle',
  growsDisk: false,
  namedQueues: () => [],
  clusterVersion: ({ writes }) => Math.max(CLUSTER_VERSION_MIN, ...writes.map(versionOfWrite)),
  payloadBytes: ({ writes }) => writes.reduce((sum, it) => sum + bytesOfWrite(it), 0),
};

/** Appends an event to the history of job `id`. */
export interface JobEventCommand {
  readonly kind: 'jobEvent';
  readonly id: string;
  /** The entry. */
  readonly json: Uint8Array;
  /** An event with the id of an earlier one changes nothing. */
  readonly eventId: string | undefined;
  /** It is the one with which a worker wakes its job. */
  readonly isWake?: true | undefined;
}

const EVENT_OUTCOME = storedRecord('jobEvent', { state: field.oneOf(...JOB_STATES) });

/** An event lets a job go on, so it is treated as a step is. */
export const SEND_EVENT: FeatureCommandTraits<JobEventCommand, RecordOf<typeof EVENT_OUTCOME>> = {
  kind: 'jobEvent',
  outcome: EVENT_OUTCOME,
  checksOwnGrants: true,
  priority: 'settle',
  growsDisk: false,
  namedQueues: () => [],
  payloadBytes: ({ json }) => json.length,
};

/** Wakes the blocked jobs of a queue in the background. */
export interface UnblockJobsCommand {
  readonly kind: 'unblockJobs';
  readonly queue: string;
}

const UNBLOCK_OUTCOME = storedRecord('unblockJobs', { blocked: field.uint });

export const UNBLOCK_JOBS: FeatureCommandTraits<
  UnblockJobsCommand,
  RecordOf<typeof UNBLOCK_OUTCOME>
> = {
  kind: 'unblockJobs',
  outcome: UNBLOCK_OUTCOME,
  priority: 'settle',
  growsDisk: false,
  clusterVersion: versionOfCapability('undos'),
  namedQueues: ({ queue }) => [queue],
};

/** The lowest cluster version whose leaders act on all entries of a write. */
export function versionOfWrite(write: Pick<HistoryWrite, 'entries'> | undefined): number {
  const isNew = (it: SentEntry): boolean =>
    (it.hasUndo ?? it.hasInput) === true || !OLD_KINDS.some((kind) => kind === it.kind);
  return write?.entries.some(isNew) ? versionOfCapability('undos') : CLUSTER_VERSION_MIN;
}

export function bytesOfWrite(write: Pick<HistoryWrite, 'entries'> | undefined): number {
  return write?.entries.reduce((sum, it) => sum + it.json.length, 0) ?? 0;
}
