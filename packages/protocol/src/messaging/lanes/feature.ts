// The commands that create and change topics and move the starts of their lanes, and the stored records of lanes.
// Appends have an effect of their own (`entry/lane-appends.ts`).

import type { Id128 } from '../../commands/ids.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../../features/feature.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { QueueOptionsPatch } from '../queues/queue-options.ts';

/** Makes a queue a topic, creating it if need be, or changes a topic. */
export interface ConfigureTopicCommand {
  readonly kind: 'configureTopic';
  readonly action: 'create' | 'alter';
  readonly queue: string;
  /** The id of the queue, if it is new. */
  readonly queueId: Id128;
  /** Merged into the queue's options. A creation must set `kafkaPartitions`. */
  readonly options: QueueOptionsPatch;
  /** Kafka's configs that are no queue options. Null removes one. */
  readonly configs: readonly (readonly [name: string, value: string | null])[];
  /** Whether the configs that are not named are removed. */
  readonly replacesConfigs: boolean;
  /** Decides, and changes nothing. */
  readonly isDryRun: boolean;
}

const CONFIGURE_OUTCOME = storedRecord('configureTopic', {
  result: field.oneOf('done', 'exists', 'unknown', 'notMorePartitions'),
  queueId: field.id,
  partitions: field.uint,
});

/** Moves the starts of lanes forward, in steps. */
export interface TrimLanesCommand {
  readonly kind: 'trimLanes';
  readonly queue: string;
  /** At most as many as a topic may have. The offset -1 is the end of the lane. */
  readonly lanes: readonly { readonly lane: number; readonly offset: number }[];
  /** The results of the earlier steps. */
  readonly starts?: readonly number[];
}

/** The results in `starts` that are no offsets. */
export const TRIM_ERROR = { UNKNOWN: -1, OUT_OF_RANGE: -2 } as const;

const TRIM_OUTCOME = storedRecord('trimLanes', {
  /** For each lane of the command its start, or a {@link TRIM_ERROR}. */
  starts: field.list(field.int),
  /** The position of the next lane, while some are left. */
  next: field.optional(field.uint),
});

const TRAITS = {
  growsDisk: false,
  namedQueues: ({ queue }: { readonly queue: string }): readonly string[] => [queue],
} as const;

const CONFIGURE_TOPIC: FeatureCommandTraits<
  ConfigureTopicCommand,
  RecordOf<typeof CONFIGURE_OUTCOME>
> = { ...TRAITS, kind: 'configureTopic', outcome: CONFIGURE_OUTCOME, priority: 'store' };

const TRIM_LANES: FeatureCommandTraits<TrimLanesCommand, RecordOf<typeof TRIM_OUTCOME>> = {
  ...TRAITS,
  kind: 'trimLanes',
  outcome: TRIM_OUTCOME,
  priority: 'settle',
  mayBeLong: true,
  nextStep: (command, { starts, next }) =>
    next === undefined ? undefined : { ...command, starts },
};

const PLACE = {
  entryIndex: field.uint,
  blockStart: field.uint,
  blockSize: field.uint,
  count: field.uint,
};

/** The commands and effects of topics. */
export const LANES = {
  commands: [CONFIGURE_TOPIC, TRIM_LANES],
  effects: [
    storedRecord('topicConfigsSet', {
      queue: field.uint,
      configs: field.list(field.struct({ name: field.text, value: field.text })),
    }),
    // The last four fields describe the oldest retained block. Without one, `logStart` is the end and the rest 0.
    storedRecord('laneTrim', {
      queue: field.uint,
      lane: field.uint,
      firstOffset: field.uint,
      logStart: field.uint,
      oldestUs: field.uint,
      blocksBefore: field.uint,
      bytesBefore: field.uint,
    }),
    // Cluster version 4: the records that compaction keeps. A put replaces the survivor with the same record key.
    storedRecord('survivorPut', {
      key: field.bytes,
      value: field.bytes,
      expiresUs: field.optional(field.uint),
    }),
    storedRecord('survivorRemove', { key: field.bytes }),
    storedRecord('survivorRows', { rows: field.bytes }),
    // Only checkpoints have this one: the columns of a lane, and what the index of blocks holds for it.
    storedRecord('laneRow', {
      queue: field.uint,
      lane: field.uint,
      firstOffset: field.uint,
      logStart: field.uint,
      tail: field.uint,
      lastAppendUs: field.uint,
      maxTimestamp: field.int,
      blocksTotal: field.uint,
      bytesTotal: field.uint,
      bytesBefore: field.uint,
      blocks: field.optional(
        field.struct({
          newest: field.struct(PLACE),
          number: field.uint,
          retained: field.uint,
          oldestUs: field.uint,
          page: field.optional(
            field.struct({ ...PLACE, baseOffset: field.uint, createdUs: field.uint }),
          ),
        }),
      ),
    }),
  ],
} as const satisfies ProtocolFeature;
