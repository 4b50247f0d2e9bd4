// Schedules: the command that changes one, its traits, and the stored records.

import { formatTimestampMs } from '@queen-ts/base';
import { headersOf, withHeader } from '../../block/message-headers.ts';
import type { Sealing } from '../../block/sealing.ts';
import type { SentMessage } from '../../commands/sent-message.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** What to fire of the occurrences that an outage covered. The positions are stored. */
export const MISSED_POLICIES = ['latest', 'all', 'none'] as const;

const TIMING = {
  /** Empty for an interval. */
  cron: field.text,
  timezone: field.text,
  /** 0 for a cron expression. */
  everyMs: field.uint,
};

const DEFINITION = field.struct({
  ...TIMING,
  missed: field.oneOf(...MISSED_POLICIES),
  queue: field.text,
  partition: field.text,
  /** In their stored form; empty without any. */
  headers: field.bytes,
  /** JSON, or its sealed form. */
  payload: field.bytes,
  /** Empty for a plain payload. Two seals of one payload differ, so this keyed hash compares them. */
  fingerprint: field.bytes,
  producerSub: field.optional(field.text),
});

/** Its times are dates, not log times (ADR 0060). */
const PROGRESS = field.struct({
  isPaused: field.boolean,
  /** The first occurrence that has neither fired nor been skipped. */
  nextMs: field.uint,
  /** When the leader looks at the schedule next: at `nextMs`, or later after a failure or while it catches up. */
  dueUs: field.uint,
  /** The last occurrence that fired; 0 before the first. */
  lastMs: field.uint,
  runCount: field.uint,
  /** Failed attempts to fire `nextMs`. */
  attempts: field.uint,
  /** Why the last one failed; empty before the first. */
  lastError: field.text,
});

/** A schedule has this only with `skipIfUnfinished`. */
const OVERLAP = field.struct({
  /** The partition number and the offset of the last run's message; 0 before the first. */
  partition: field.uint,
  offset: field.uint,
  skipped: field.uint,
});

/** Creates a schedule's row, or replaces it. The engine encodes the row. */
const SCHEDULE_SET = storedRecord('scheduleSet', { key: field.bytes, row: field.bytes });

/** The same below cluster version 8. */
const SCHEDULE_PUT = storedRecord(
  'schedulePut',
  {
    key: field.bytes,
    createdUs: field.uint,
    updatedUs: field.uint,
    definition: DEFINITION,
    progress: PROGRESS,
  },
  { overlap: OVERLAP },
  { submitsJob: field.boolean },
);

const SCHEDULE_PROGRESS = storedRecord('scheduleProgress', {
  key: field.bytes,
  progress: PROGRESS,
});

const SCHEDULE_OVERLAP = storedRecord('scheduleOverlap', { key: field.bytes, overlap: OVERLAP });

const SCHEDULE_MANUAL_RUNS = storedRecord(
  'scheduleManualRuns',
  { key: field.bytes, manualRuns: field.uint },
  { lastManualMs: field.uint },
);

const SCHEDULE_DELETE = storedRecord('scheduleDelete', { key: field.bytes });

/** How far the rows were adjusted to the clock correction at `stepUs`: up to the key `after`, or all. */
const SCHEDULES_ALIGNED = storedRecord('schedulesAligned', {
  stepUs: field.uint,
  after: field.optional(field.bytes),
});

/** A page of rows; only in checkpoints. */
const SCHEDULE_ROWS = storedRecord('scheduleRows', { rows: field.bytes });

/** A schedule as it is stored. */
export type ScheduleRow = Omit<RecordOf<typeof SCHEDULE_PUT>, 'kind' | 'key'> & {
  readonly definition: SentMessage;
  readonly manualRuns?: number | undefined;
  /** The date of the last manual run. */
  readonly lastManualMs?: number | undefined;
};

/** What a schedule sends, where to and when. */
export type ScheduleDefinition = ScheduleRow['definition'];

/** How far a schedule has come. */
export type ScheduleProgress = ScheduleRow['progress'];

/** When a schedule fires. */
export type ScheduleTiming = Pick<ScheduleDefinition, keyof typeof TIMING>;

/** Creates a schedule, or replaces its definition. */
export interface PutScheduleCommand {
  readonly kind: 'schedule';
  readonly op: 'put';
  /** Not empty, and without NUL. */
  readonly name: string;
  readonly definition: ScheduleDefinition & {
    readonly skipIfUnfinished?: true;
    readonly submitsJob?: true;
    /** The request has named none, which an ordered task refuses. */
    readonly lacksPartition?: true;
  };
  readonly sealing: Sealing;
}

/** Acts on a schedule that exists. `run` appends its message now, and leaves its times alone. */
export interface ScheduleActionCommand {
  readonly kind: 'schedule';
  readonly op: 'delete' | 'pause' | 'resume' | 'run';
  readonly name: string;
}

export type ScheduleCommand = PutScheduleCommand | ScheduleActionCommand;

const SCHEDULE_OUTCOME = storedRecord(
  'schedule',
  {
    status: field.oneOf('created', 'updated', 'unchanged', 'deleted', 'queued', 'absent'),
    /** Absent once the schedule is gone or paused. */
    next: field.optional(field.struct({ ...TIMING, nextMs: field.uint })),
    /** Of the message that `run` appended. */
    transactionId: field.optional(field.text),
  },
  { jobId: field.text },
);

const SCHEDULE_COMMAND: FeatureCommandTraits<ScheduleCommand, RecordOf<typeof SCHEDULE_OUTCOME>> = {
  kind: 'schedule',
  outcome: SCHEDULE_OUTCOME,
  // An operator must be able to stop a schedule while pushes fill the `store` queue.
  priority: 'settle',
  growsDisk: ({ op }) => op === 'put' || op === 'run',
  // The planner checks the queue of a stored schedule.
  namedQueues: (command) => (command.op === 'put' ? [command.definition.queue] : []),
  payloadBytes: (command) =>
    command.op === 'put'
      ? command.definition.headers.length + command.definition.payload.length
      : 0,
};

/** The commands and effects of schedules. */
export const SCHEDULES = {
  commands: [SCHEDULE_COMMAND],
  effects: [
    SCHEDULE_SET,
    SCHEDULE_PUT,
    SCHEDULE_PROGRESS,
    SCHEDULE_OVERLAP,
    SCHEDULE_MANUAL_RUNS,
    SCHEDULE_DELETE,
    SCHEDULES_ALIGNED,
    SCHEDULE_ROWS,
  ],
} as const satisfies ProtocolFeature;

/** It is not a reserved name, so that handlers can pass their headers on. */
const DUE_HEADER = 'scheduled-for';

/** The stored headers of a run that was due at `dueMs`. A schedule's own header of that name is kept. */
export function withDueTime(own: Uint8Array, dueMs: number): Uint8Array {
  if (DUE_HEADER in (headersOf(own) ?? {})) return own;
  return withHeader(own, DUE_HEADER, formatTimestampMs(dueMs * 1000));
}

/** The transaction id of a schedule's message. `run` tells its messages apart, and has no `@`. */
export function scheduleTxn(name: string, run: string): string {
  return `schedule:${name}@${run}`;
}
