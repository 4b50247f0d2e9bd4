// Jobs: their commands, outcomes and effects (ADR 0099).

import type { Sealing } from '../../block/sealing.ts';
import type { Id128 } from '../../commands/ids.ts';
import type { SentMessage } from '../../commands/sent-message.ts';
import { field } from '../../records/field.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import { bytesRecord, storedRecord } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';
import { JOB_STATES, isLargeResult } from './convention.ts';
import type { JobHolder, JobReport, JobState } from './convention.ts';
import {
  HISTORY_WRITTEN,
  SEND_EVENT,
  UNBLOCK_JOBS,
  WRITE_HISTORIES,
  bytesOfWrite,
  versionOfWrite,
} from './history.ts';
import type { HistoryWrite } from './history.ts';

/** A job to submit. */
export interface JobItem extends SentMessage {
  readonly id: string | undefined;
  readonly queue: string;
  readonly group: string | undefined;
  readonly transactionId: string | undefined;
  readonly key: string | undefined;
  /** While an open job has its `key`, it runs after that one. */
  readonly followUp?: true;
  readonly delayUs: number;
  /** Later follow-ups put it off until at most this long after its first submit. */
  readonly delayUsMax?: number;
  readonly dependsOn: readonly string[];
  /** Creates the job as failed if a dependency is unknown, which otherwise refuses it. */
  readonly missingDependency?: 'fail';
  /** Refuses the job unless its group is in pop mode. */
  readonly ifIndependent?: true;
  /** A child whose partition the leader may choose. */
  readonly isUnplaced?: true;
  /** Its submit has named no partition, which an ordered task refuses. */
  readonly lacksPartition?: true;
  /** It needs no key although its task is debounced. */
  readonly skipsDebounce?: true;
  /** In place of the deadline of its task or queue. */
  readonly deadlineSeconds?: number;
  readonly ttlSeconds: number;
  readonly keepSeconds: number;
  /** Whether its submit has named either. If not, its queue may have another default. */
  readonly hasOwnLifetime?: true;
  readonly sealing: Sealing;
}

/** Submits jobs in order: each by itself, or in a transaction or a call all or none. */
export interface JobsCommand {
  readonly kind: 'jobs';
  readonly items: readonly JobItem[];
  /** Has room for one id for each item. */
  readonly idBase: Id128;
  readonly producerSub: string | null;
  /** Makes the items the children that the `call` entries of this write name, in their order. */
  readonly calls?: HistoryWrite;
}

/** It is remembered for retries, so it lists only the items that created no job. */
const JOBS_OUTCOME = storedRecord(
  'jobs',
  {
    idBase: field.id,
    found: field.list(field.struct({ position: field.uint, id: field.text })),
    refused: field.list(
      field.struct({ position: field.uint, code: field.text, error: field.text }),
    ),
  },
  { written: HISTORY_WRITTEN },
);

export type JobsOutcome = RecordOf<typeof JOBS_OUTCOME>;

const SUBMIT: FeatureCommandTraits<JobsCommand, JobsOutcome> = {
  kind: 'jobs',
  outcome: JOBS_OUTCOME,
  priority: 'store',
  growsDisk: true,
  clusterVersion: ({ calls }) => versionOfWrite(calls),
  namedQueues: ({ items }) => items.map(({ queue }) => queue),
  payloadBytes: ({ items, calls }) =>
    items.reduce((sum, it) => sum + it.headers.length + it.payload.length, bytesOfWrite(calls)),
};

/** Changes one job. `progress` and `complete` need the lease or the receipt of its message. */
export interface ChangeJobCommand extends Pick<JobReport, 'result' | 'progress'>, JobHolder {
  readonly kind: 'changeJob';
  readonly id: string;
  readonly action: 'cancel' | 'progress' | 'complete';
  /** With `cancel`: it also ends the leases that hold the job. */
  readonly force?: boolean | undefined;
}

/** `cancelling` is set if the job is open, and its code has been told of a cancellation. */
const CHANGE_OUTCOME = storedRecord(
  'changeJob',
  { state: field.oneOf(...JOB_STATES) },
  { cancelling: field.boolean },
);

const CHANGE: FeatureCommandTraits<ChangeJobCommand, RecordOf<typeof CHANGE_OUTCOME>> = {
  kind: 'changeJob',
  outcome: CHANGE_OUTCOME,
  checksOwnGrants: true,
  priority: 'settle',
  growsDisk: ({ action, result }) => action === 'progress' || isLargeResult(result),
  // The planner checks the grant for the job's queue.
  namedQueues: () => [],
  payloadBytes: ({ result }) => result?.length ?? 0,
};

/** Where a removal goes on: the position of a state and a serial, or after the states a page. It keeps its time and its counts. */
const REMOVAL_STEP = field.struct({
  position: field.uint,
  serial: field.uint,
  beforeUs: field.uint,
  removed: field.uint,
  kept: field.uint,
});

/** `kept` counts the records that are still needed. */
const REMOVE_OUTCOME = storedRecord('removeJobs', {
  removed: field.uint,
  kept: field.uint,
  next: field.optional(REMOVAL_STEP),
});

/** Removes the records of a queue's finished jobs, in steps. */
export interface RemoveJobsCommand {
  readonly kind: 'removeJobs';
  readonly queue: string;
  /** Both apply if both are given. */
  readonly partition?: string | undefined;
  readonly partitionPrefix?: string | undefined;
  /** Undefined for every end. */
  readonly state: JobState | undefined;
  /** Spares the jobs that have ended within this time. */
  readonly olderThanUs: number;
  readonly from?: RecordOf<typeof REMOVE_OUTCOME>['next'];
}

const REMOVE: FeatureCommandTraits<RemoveJobsCommand, RecordOf<typeof REMOVE_OUTCOME>> = {
  kind: 'removeJobs',
  outcome: REMOVE_OUTCOME,
  priority: 'settle',
  growsDisk: false,
  mayBeLong: true,
  namedQueues: ({ queue }) => [queue],
  nextStep: (command, { next }) => next && { ...command, from: next },
};

/** `next` is the job's serial, while its dependents are being opened again. */
const RETRY_OUTCOME = storedRecord('retryJob', {
  retried: field.boolean,
  next: field.optional(field.uint),
});

/** Wakes a blocked job. Or it opens a failed one again, and on request the jobs that failed with it, in steps. */
export interface RetryJobCommand {
  readonly kind: 'retryJob';
  readonly id: string;
  readonly dependents: boolean;
  /** Lets a blocked job go on without the steps that block it. */
  readonly force?: true | undefined;
  readonly previous?: RecordOf<typeof RETRY_OUTCOME>;
}

const RETRY: FeatureCommandTraits<RetryJobCommand, RecordOf<typeof RETRY_OUTCOME>> = {
  kind: 'retryJob',
  outcome: RETRY_OUTCOME,
  priority: 'store',
  growsDisk: true,
  mayBeLong: true,
  // The planner checks the grant for the job's queue.
  namedQueues: () => [],
  nextStep: (command, previous) =>
    previous.next === undefined ? undefined : { ...command, previous },
};

const ROW = {
  key: field.bytes,
  value: field.optional(field.bytes),
  dueUs: field.optional(field.uint),
};

/** The feature, as `features.ts` lists it. An effect without a value removes its row. */
export const JOBS = {
  commands: [SUBMIT, CHANGE, REMOVE, RETRY, WRITE_HISTORIES, SEND_EVENT, UNBLOCK_JOBS],
  effects: [
    // A whole record. Only logs of cluster version 6 have it.
    storedRecord('jobSet', ROW),
    storedRecord('jobSideSet', ROW),
    // A new record, what has changed in one, or its removal.
    bytesRecord('jobChange', 1),
    // The start or the completion of one plain job. Only release 0.7.0 writes it.
    bytesRecord('jobRun', 2),
    // From cluster version 9: plain jobs that are submitted, started or completed, and steps of running jobs.
    bytesRecord('jobRanges', 3),
    // Data in this entry's payload. It is kept while a row of that job, or that page, has its address.
    storedRecord(
      'jobData',
      { serial: field.uint, recordStart: field.uint, recordSize: field.uint },
      { page: field.uint },
    ),
    // The row of a page of the archive, a new filter, its entries in the hash index, and the jobs that leave memory.
    storedRecord('jobPage', {
      number: field.uint,
      value: ROW.value,
      dueUs: ROW.dueUs,
      filter: field.optional(field.bytes),
      added: field.list(field.uint),
      removed: field.list(field.uint),
      taken: field.list(field.uint),
    }),
    // Only checkpoints have these: the highest serial and page number so far, and some rows of each table.
    storedRecord('jobSerial', { serial: field.uint }, { page: field.uint }),
    storedRecord('jobRows', { rows: field.bytes }),
    storedRecord('jobSideRows', { rows: field.bytes }),
    storedRecord('jobArchiveRows', {
      table: field.oneOf('hashes', 'filters', 'pages'),
      rows: field.bytes,
    }),
  ],
} as const satisfies ProtocolFeature;
