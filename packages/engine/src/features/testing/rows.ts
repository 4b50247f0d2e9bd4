// Generates the rows and records that the engine encodes by hand.

import {
  BYTES,
  columnOf,
  ID,
  maybe,
  NAME,
  POSITIVE,
  recordOf,
  TEXT,
  U32,
  uint,
  UINT,
} from '@queen-ts/base/testing/generators';
import type { FieldsOf } from '@queen-ts/base/testing/generators';
import {
  DEFAULT_TENANT,
  JOB_STATES,
  MISSED_POLICIES,
  POOL_LIMITS,
  withOriginalId,
} from '@queen-ts/protocol';
import type { ScheduleRow, SentMessage } from '@queen-ts/protocol';
import * as fc from 'fast-check';
import type { Envelope, Stamp } from '../../messaging/envelope/envelope.ts';
import type { Mark } from '../../state/erasure-marks.ts';
import type { Survivor } from '../../state/survivors.ts';
import type { Books, History } from '../jobs/history/history.ts';
import type { Job, JobPlace } from '../jobs/records/record.ts';
import { PHASES, readPhase } from '../jobs/records/phase.ts';
import type { TimerRow } from '../timers/state.ts';

const HASH = columnOf(Uint8Array, 16, uint(8));
const SUBMITTED_US = 1_800_000_000_000_000;
const LATER = UINT.map((it) => SUBMITTED_US + it);

/** Zero in half of the cases, because a job's row ends at its last field that is set. */
const orZero = (value: fc.Arbitrary<number>): fc.Arbitrary<number> =>
  fc.oneof(fc.constant(0), value);

/** All were submitted at the same time, so any can take the fields of another. */
export const JOB: fc.Arbitrary<Job> = recordOf(
  {
    serial: LATER,
    phase: fc.constantFrom(...PHASES),
    state: fc.constantFrom(...JOB_STATES),
    flags: uint(31),
    tenant: fc.oneof(fc.constant(DEFAULT_TENANT), NAME),
    id: NAME,
    queue: NAME,
    partition: NAME,
    group: maybe(NAME),
    key: maybe(NAME),
    version: UINT,
    ttlSeconds: UINT,
    keepSeconds: UINT,
    attempts: UINT,
    runner: UINT,
    letter: UINT,
    blockers: UINT,
    submittedUs: fc.constant(SUBMITTED_US),
    dueUs: orZero(LATER),
    enteredUs: orZero(LATER),
    startedUs: orZero(LATER),
    finishedUs: orZero(LATER),
    updatedUs: LATER,
    places: fc.array(recordOf<JobPlace>({ queue: fc.nat(1), partition: uint(48), offset: UINT }), {
      maxLength: 3,
    }),
    progress: maybe(BYTES),
    result: maybe(BYTES),
    error: maybe(BYTES),
    extra: maybe(BYTES),
    rowBytes: maybe(POSITIVE),
    acker: maybe(POSITIVE),
    submitter: orZero(UINT),
    step: orZero(UINT),
    parent: orZero(uint(50)),
    parentStep: UINT,
    alias: maybe(fc.tuple(POSITIVE, UINT)),
    endByUs: orZero(LATER),
    history: maybe(
      recordOf<History>({
        length: POSITIVE,
        steps: UINT,
        written: UINT,
        openChildren: UINT,
        wakeMs: UINT,
        bytes: UINT,
        chunks: BYTES,
        tail: BYTES,
        books: maybe(
          recordOf<Books>({
            owed: UINT,
            undoCalls: UINT,
            marks: UINT,
            events: UINT,
            eventBytes: UINT,
          }),
        ),
      }),
    ),
  },
  (job) => ({
    ...job,
    phase: readPhase(job.state, job.flags, job.places),
    parentStep: job.parent && job.parentStep,
  }),
);

/** Headers are in their stored form, and no payload starts like them. */
const SENT_MESSAGE: FieldsOf<SentMessage> = {
  partition: NAME,
  headers: fc.oneof(
    fc.constant(new Uint8Array(0)),
    TEXT.map((it) => withOriginalId(new Uint8Array(0), it)),
  ),
  payload: BYTES.filter((it) => it[0] !== 0xff),
  priority: maybe(fc.integer({ min: 1, max: POOL_LIMITS.priorityMax })),
};

export const ENVELOPE: fc.Arbitrary<Envelope> = recordOf({
  ...SENT_MESSAGE,
  producerSub: fc.option(TEXT),
  isSealed: fc.boolean(),
});

export const STAMP: fc.Arbitrary<Stamp> = recordOf({
  deliverUs: UINT,
  scheduledUs: UINT,
  messageId: ID,
  txn: NAME,
});

export const SCHEDULE: fc.Arbitrary<ScheduleRow> = recordOf({
  createdUs: UINT,
  updatedUs: UINT,
  definition: recordOf<ScheduleRow['definition']>({
    cron: TEXT,
    timezone: TEXT,
    everyMs: UINT,
    missed: fc.constantFrom(...MISSED_POLICIES),
    queue: NAME,
    ...SENT_MESSAGE,
    fingerprint: BYTES,
    producerSub: maybe(TEXT),
  }),
  progress: recordOf<ScheduleRow['progress']>({
    isPaused: fc.boolean(),
    nextMs: UINT,
    dueUs: POSITIVE,
    lastMs: UINT,
    runCount: UINT,
    attempts: UINT,
    lastError: TEXT,
  }),
  overlap: maybe(
    recordOf<NonNullable<ScheduleRow['overlap']>>({ partition: UINT, offset: UINT, skipped: UINT }),
  ),
  submitsJob: maybe(fc.constant(true)),
  manualRuns: maybe(UINT),
  lastManualMs: maybe(UINT),
});

export const TIMER_ROW: fc.Arbitrary<TimerRow> = recordOf(
  {
    key: BYTES,
    dueUs: POSITIVE,
    createdUs: UINT,
    entryIndex: UINT,
    recordStart: UINT,
    headSize: U32,
    payloadSize: U32,
    attempts: UINT,
    lastError: TEXT,
    dedupKey: maybe(HASH),
  },
  (row) => (row.attempts === 0 ? { ...row, lastError: '' } : row),
);

/** `end` is generated as the distance from `offset`. */
export const SURVIVOR: fc.Arbitrary<Survivor> = recordOf(
  {
    queue: U32,
    lane: uint(16),
    end: U32,
    partition: uint(48),
    offset: uint(47),
    keyHash: HASH,
    entryIndex: UINT,
    blockStart: UINT,
    blockSize: UINT,
    blockCount: UINT,
    ordinal: UINT,
    createdUs: UINT,
    timestamp: UINT.map((it) => it - 1),
    name: fc.uint8Array(),
  },
  (it) => ({ ...it, end: it.offset + it.end }),
);

export const ERASURE_MARK: fc.Arbitrary<Mark> = recordOf({
  queue: U32,
  atUs: UINT,
  entryIndex: UINT,
  position: UINT,
});
