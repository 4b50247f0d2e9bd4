// Timers: the command that schedules and cancels them, its traits, and the stored records.

import { formatUuid, idPlus } from '@queen-ts/base';
import type { Sealing } from '../../block/sealing.ts';
import type { Id128 } from '../../commands/ids.ts';
import type { SentMessage } from '../../commands/sent-message.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** Names one timer of a tenant. Neither string is empty or contains NUL. */
export interface TimerAddress {
  readonly queue: string;
  readonly timerKey: string;
}

/** Creates a timer, or replaces the one with the same address. */
export interface ScheduleOperation extends TimerAddress, SentMessage {
  readonly op: 'schedule';
  /** >= 0. */
  readonly delayUs: number;
  /** The transaction id of the message; undefined for its message id. */
  readonly txn: string | undefined;
  /** A sealed payload is bound to the message that the timer will append. */
  readonly sealing: Sealing;
}

/** Removes a timer that has not fired. */
export interface CancelOperation extends TimerAddress {
  readonly op: 'cancel';
  /** Only echoed, when there is no such timer. */
  readonly txn: string | undefined;
}

export type TimerOperation = ScheduleOperation | CancelOperation;

/** Operations on distinct timers, applied in order, all or none. */
export interface TimersCommand {
  readonly kind: 'timers';
  readonly operations: readonly TimerOperation[];
  /** The message of operation i has the id `idBase + i`. */
  readonly idBase: Id128;
  readonly producerSub: string | null;
}

/** What became of an operation. The numbers are stored. */
export const TIMER_STATUS = { scheduled: 0, rescheduled: 1, cancelled: 2, absent: 3 } as const;

/** Small, because it is remembered for retries: the rest of a response follows from the command. */
const TIMERS_OUTCOME = storedRecord('timers', {
  /** The time from which delays count. */
  nowUs: field.uint,
  /** That of the first attempt: a retry brings other ids. */
  idBase: field.id,
  /** {@link TIMER_STATUS} of each operation. */
  statuses: field.bytes,
  /** By position, up to the last cancelled timer: its transaction id, or the empty string. */
  cancelledTxns: field.list(field.text),
});

/** The outcome of a {@link TimersCommand}. */
export type TimersOutcome = RecordOf<typeof TIMERS_OUTCOME>;

const TIMERS_COMMAND: FeatureCommandTraits<TimersCommand, TimersOutcome> = {
  kind: 'timers',
  outcome: TIMERS_OUTCOME,
  priority: 'store',
  growsDisk: ({ operations }) => operations.some(({ op }) => op === 'schedule'),
  namedQueues: ({ operations }) => operations.map(({ queue }) => queue),
  payloadBytes: ({ operations }) =>
    operations.reduce(
      (sum, it) => sum + (it.op === 'schedule' ? it.headers.length + it.payload.length : 0),
      0,
    ),
};

/** Fires a pending timer now. */
export interface FireTimerCommand extends TimerAddress {
  readonly kind: 'fireTimer';
}

/** `txn` is the transaction id of the message; undefined when no such timer was pending. Deduplication has dropped a `duplicate`. */
const FIRE_OUTCOME = storedRecord(
  'fireTimer',
  { txn: field.optional(field.text) },
  { duplicate: field.boolean },
);

const FIRE_TIMER: FeatureCommandTraits<FireTimerCommand, RecordOf<typeof FIRE_OUTCOME>> = {
  kind: 'fireTimer',
  outcome: FIRE_OUTCOME,
  priority: 'store',
  growsDisk: true,
  namedQueues: ({ queue }) => [queue],
};

/** Sets a timer's row. Its record is in this entry or, after a failed attempt to fire, in an earlier one. */
const TIMER_PUT = storedRecord(
  'timerPut',
  {
    key: field.bytes,
    /** When to fire, or to try again. */
    dueUs: field.uint,
    createdUs: field.uint,
    entryIndex: field.uint,
    recordStart: field.uint,
    /** Size of the record up to the payload. */
    headSize: field.uint,
    payloadSize: field.uint,
    /** Failed attempts to fire. */
    attempts: field.uint,
    /** Why the last one failed; empty before the first. */
    lastError: field.text,
  },
  {
    /** Of a delayed push, from cluster version 3 on: a hash of its partition and transaction id. */
    dedupKey: field.bytes,
  },
);

const TIMER_DELETE = storedRecord('timerDelete', { key: field.bytes });

/** A page of rows; only in checkpoints. */
const TIMER_ROWS = storedRecord('timerRows', { rows: field.bytes });

/** The commands and effects of timers. */
export const TIMERS = {
  commands: [TIMERS_COMMAND, FIRE_TIMER],
  effects: [TIMER_PUT, TIMER_DELETE, TIMER_ROWS],
} as const satisfies ProtocolFeature;

/** The transaction id of the message that the schedule at `position` leads to. */
export function timerTxn({ txn }: ScheduleOperation, idBase: Id128, position: number): string {
  return txn ?? formatUuid(idPlus(idBase, position));
}
