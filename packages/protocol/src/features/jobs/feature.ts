// Jobs: their commands, outcomes and effects (ADR 0099).

import type { Sealing } from '../../block/sealing.ts';
import type { Id128 } from '../../commands/ids.ts';
import { field } from '../../records/field.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import { storedRecord } from '../../records/stored-record.ts';
import { SINCE_VERSION } from '../cluster-version/table.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';
import { JOB_STATES } from './convention.ts';
import type { JobReport } from './convention.ts';

/** A job to submit. */
export interface JobItem {
  readonly id: string | undefined;
  readonly queue: string;
  readonly partition: string;
  readonly group: string | undefined;
  readonly transactionId: string | undefined;
  readonly key: string | undefined;
  readonly delayUs: number;
  readonly dependsOn: readonly string[];
  readonly ttlSeconds: number;
  readonly keepSeconds: number;
  /** In their stored form; empty without any. */
  readonly headers: Uint8Array;
  /** JSON, or its sealed form. */
  readonly payload: Uint8Array;
  readonly sealing: Sealing;
}

/** Submits jobs in order: each by itself, or in a transaction all or none. */
export interface JobsCommand {
  readonly kind: 'jobs';
  readonly items: readonly JobItem[];
  /** Has room for one id for each item. */
  readonly idBase: Id128;
  readonly producerSub: string | null;
}

/** It is remembered for retries, so it lists only the items that created no job. */
const JOBS_OUTCOME = storedRecord('jobs', {
  idBase: field.id,
  found: field.list(field.struct({ position: field.uint, id: field.text })),
  refused: field.list(field.struct({ position: field.uint, code: field.text, error: field.text })),
});

export type JobsOutcome = RecordOf<typeof JOBS_OUTCOME>;

const SUBMIT: FeatureCommandTraits<JobsCommand, JobsOutcome> = {
  kind: 'jobs',
  outcome: JOBS_OUTCOME,
  priority: 'store',
  growsDisk: true,
  clusterVersion: SINCE_VERSION.jobs,
  namedQueues: ({ items }) => items.map(({ queue }) => queue),
  payloadBytes: ({ items }) =>
    items.reduce((sum, it) => sum + it.headers.length + it.payload.length, 0),
};

/** Changes one job. `progress` and `complete` need the lease or the receipt of its message. */
export interface ChangeJobCommand extends Pick<JobReport, 'result' | 'progress'> {
  readonly kind: 'changeJob';
  readonly id: string;
  readonly action: 'cancel' | 'progress' | 'complete';
  readonly leaseId?: Id128 | undefined;
  readonly receipt?: Float64Array | undefined;
}

const CHANGE_OUTCOME = storedRecord('changeJob', { state: field.oneOf(...JOB_STATES) });

const CHANGE: FeatureCommandTraits<ChangeJobCommand, RecordOf<typeof CHANGE_OUTCOME>> = {
  kind: 'changeJob',
  outcome: CHANGE_OUTCOME,
  priority: 'settle',
  growsDisk: ({ action }) => action === 'progress',
  clusterVersion: SINCE_VERSION.jobs,
  // The planner checks the grant for the job's queue.
  namedQueues: () => [],
  payloadBytes: ({ result }) => result?.length ?? 0,
};

const ROW = {
  key: field.bytes,
  value: field.optional(field.bytes),
  dueUs: field.optional(field.uint),
};

/** The feature, as `features.ts` lists it. An effect without a value removes its row. */
export const JOBS = {
  commands: [SUBMIT, CHANGE],
  effects: [
    storedRecord('jobSet', ROW),
    storedRecord('jobSideSet', ROW),
    // As `jobSet`, but the fields whose bits are in `kept` keep their value.
    storedRecord('jobPatch', { ...ROW, value: field.bytes, kept: field.uint }),
    // A result in this entry's payload. It is kept while a record has its address.
    storedRecord('jobResult', { recordStart: field.uint, recordSize: field.uint }),
    // Only checkpoints have these: the highest serial so far, and a page of each table.
    storedRecord('jobSerial', { serial: field.uint }),
    storedRecord('jobRows', { rows: field.bytes }),
    storedRecord('jobSideRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
