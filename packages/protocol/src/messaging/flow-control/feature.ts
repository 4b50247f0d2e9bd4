// Flow control: the pauses of queues and groups, and the limits of groups. Commands, their traits, and stored
// records.

import type { FeatureCommandTraits, ProtocolFeature } from '../../features/feature.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';

/** The bounds of the input. The largest count times the longest period in microseconds is a safe integer. */
export const FLOW_LIMITS = {
  countMax: 100_000,
  periodMsMax: 86_400_000,
  inFlightMax: 1_000_000,
  pauseMsMax: 7 * 86_400_000,
  /** In UTF-16 code units. */
  byLengthMax: 128,
  reasonLengthMax: 256,
} as const;

export const RATE = field.struct({ count: field.uint, perMs: field.uint, burst: field.uint });

/** A token bucket that holds `burst` deliveries and gains `count` every `perMs`. All three are at least 1. */
export type Rate = ReturnType<typeof RATE.load>;

const LIMITS = field.struct({
  rate: field.optional(RATE),
  partitionRate: field.optional(RATE),
  maxInFlight: field.optional(field.uint),
});

/** The limits of one group in one queue. Undefined means unlimited. */
export type GroupLimits = ReturnType<typeof LIMITS.load>;

export const PAUSE = field.struct({
  sinceUs: field.uint,
  /** Undefined for a pause that lasts until it is resumed. */
  untilUs: field.optional(field.uint),
  by: field.optional(field.text),
  reason: field.optional(field.text),
});

/** A pause of a queue or of a group. Its times are log time. */
export type Pause = ReturnType<typeof PAUSE.load>;

/** A pause that is in force, and what it was set on. */
export interface ScopedPause extends Pause {
  readonly scope: 'queue' | 'group' | 'partition';
}

/** Starts or ends the pause of a group or, without one, of a queue. */
export interface SetPauseCommand {
  readonly kind: 'setPause';
  readonly queue: string;
  readonly group: string | undefined;
  /** Undefined resumes. */
  readonly pause:
    (Pick<Pause, 'by' | 'reason'> & { readonly durationMs: number | undefined }) | undefined;
}

/** Starts or ends the pause of one partition for one group. */
export interface PausePartitionCommand extends Pick<SetPauseCommand, 'queue' | 'pause'> {
  readonly kind: 'pausePartition';
  readonly group: string;
  readonly partition: string;
}

/** Replaces the limits of a group. */
export interface SetLimitsCommand {
  readonly kind: 'setLimits';
  readonly queue: string;
  readonly group: string;
  readonly limits: GroupLimits;
}

/** `created` is a change that also created its group. */
const RESULT = field.oneOf('changed', 'created', 'unchanged', 'noQueue');

const SET_PAUSE_OUTCOME = storedRecord('setPause', { result: RESULT });
const SET_LIMITS_OUTCOME = storedRecord('setLimits', { result: RESULT });

const TRAITS = {
  // An operator must be able to stop consumers whose pops fill the `pop` queue.
  priority: 'settle',
  growsDisk: false,
  namedQueues: ({ queue }: { readonly queue: string }): readonly string[] => [queue],
} as const;

const SET_PAUSE: FeatureCommandTraits<SetPauseCommand, RecordOf<typeof SET_PAUSE_OUTCOME>> = {
  ...TRAITS,
  kind: 'setPause',
  outcome: SET_PAUSE_OUTCOME,
};

const SET_LIMITS: FeatureCommandTraits<SetLimitsCommand, RecordOf<typeof SET_LIMITS_OUTCOME>> = {
  ...TRAITS,
  kind: 'setLimits',
  outcome: SET_LIMITS_OUTCOME,
};

const PAUSE_PARTITION_OUTCOME = storedRecord('pausePartition', {
  result: field.oneOf('changed', 'unchanged', 'noQueue', 'noGroup', 'noPartition'),
  /** The partition's own pause after the command. */
  pause: field.optional(PAUSE),
});

const PAUSE_PARTITION: FeatureCommandTraits<
  PausePartitionCommand,
  RecordOf<typeof PAUSE_PARTITION_OUTCOME>
> = {
  ...TRAITS,
  kind: 'pausePartition',
  outcome: PAUSE_PARTITION_OUTCOME,
};

/** The commands and effects of flow control. */
export const FLOW_CONTROL = {
  commands: [SET_PAUSE, SET_LIMITS, PAUSE_PARTITION],
  effects: [
    storedRecord('queuePauseSet', { queue: field.uint, pause: field.optional(PAUSE) }),
    storedRecord('groupControlSet', {
      group: field.uint,
      pause: field.optional(PAUSE),
      limits: LIMITS,
    }),
    // Partition 0 is the bucket of the whole group. `debt` counts `perMs * 1000` for each token that is missing.
    storedRecord('bucketPut', {
      group: field.uint,
      partition: field.uint,
      atUs: field.uint,
      debt: field.uint,
      perMs: field.uint,
      fullUs: field.uint,
    }),
    storedRecord('bucketRemove', { key: field.bytes }),
    // Only checkpoints have this one: a page of buckets.
    storedRecord('bucketRows', { rows: field.bytes }),
    storedRecord('partitionPauseSet', {
      partition: field.uint,
      group: field.uint,
      pause: field.optional(PAUSE),
    }),
    storedRecord('partitionPauseRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
