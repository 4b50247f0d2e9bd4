// The commands that append to the histories of jobs (ADR 0113).

import { field } from '../../records/field.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { FeatureCommandTraits } from '../feature.ts';
import { JOB_STATES } from './convention.ts';
import type { JobHolder } from './convention.ts';

/** An entry that a worker sends. */
export interface SentEntry {
  /** An `attempt` is a `run` that will be repeated. A `final` failure forbids a retry. */
  readonly kind: 'step' | 'attempt' | 'call' | 'failure' | 'final';
  /** A JSON object. It points into its request. That of a `call` has yet to get the id of its child. */
  readonly json: Uint8Array;
  readonly delayMs: number | undefined;
  /** A `call` whose child outlasts the cancellation of its parent. */
  readonly isSpared?: true;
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

export function bytesOfWrite(write: Pick<HistoryWrite, 'entries'> | undefined): number {
  return write?.entries.reduce((sum, it) => sum + it.json.length, 0) ?? 0;
}
