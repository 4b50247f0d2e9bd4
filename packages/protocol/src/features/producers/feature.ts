// Kafka producers: the command that stores their record batches, their ids, and the rows that make them idempotent.

import type { PushCommand } from '../../commands/commands.ts';
import { ERRORS } from '../../errors.ts';
import type { ErrorCode } from '../../errors.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** An idempotent producer, and the sequence number of the first record of its batch. */
export interface ProducerSequence {
  readonly id: number;
  readonly epoch: number;
  readonly sequence: number;
  /** Set if the batch is part of a transaction. */
  readonly transactionalId?: string;
}

/** One record batch. It is stored whole or not at all. */
export interface ProduceBatch {
  /** Its records in order: items of one queue, without transaction ids or delays. */
  readonly push: PushCommand;
  readonly lane: number;
  readonly producer: ProducerSequence | undefined;
}

/** Batches, which are decided one by one in their order. */
export interface ProduceCommand {
  readonly kind: 'produce';
  readonly batches: readonly ProduceBatch[];
}

/** Gives out a producer id. */
export interface InitProducerCommand {
  readonly kind: 'initProducer';
}

const RESULT = field.struct({
  /** `duplicate`: the batch was stored before. `refused`: see `refusal`. The last three concern transactions. */
  verdict: field.oneOf(
    'stored',
    'duplicate',
    'unknownLane',
    'outOfOrder',
    'oldEpoch',
    'refused',
    'unknownProducer',
    'fenced',
    'noTransaction',
  ),
  /** The lane's offset of the first record, and the lane's start. Both are -1 after a failure. */
  baseOffset: field.int,
  startOffset: field.int,
  newPartitions: field.uint,
  refusal: field.optional(
    field.struct({
      code: field.oneOf(...(Object.keys(ERRORS) as ErrorCode[])),
      message: field.text,
    }),
  ),
});

/** What became of one batch. */
export type BatchResult = ReturnType<typeof RESULT.load>;

const PRODUCED = storedRecord('produce', {
  /** For the first batches. The others were not looked at, and must be sent again. */
  results: field.list(RESULT),
  /** The time until the tenant's rate quota admits another batch. */
  throttleMs: field.uint,
  /** The date of the append. */
  dateMs: field.int,
});

const INITIALIZED = storedRecord('initProducer', { producerId: field.uint });

const PRODUCE: FeatureCommandTraits<ProduceCommand, RecordOf<typeof PRODUCED>> = {
  kind: 'produce',
  outcome: PRODUCED,
  priority: 'store',
  growsDisk: true,
  namedQueues: ({ batches }) => batches.map(({ push }) => push.queues[0]!),
  payloadBytes: ({ batches }) => batches.reduce((sum, { push }) => sum + sizeOf(push), 0),
};

/** With its columns a batch is a little larger than its blocks, so the entry's buffer need not grow. */
function sizeOf({ body, text, itemColumns, groupColumns }: PushCommand): number {
  return body.length + text.length + itemColumns.byteLength + 5 * groupColumns.byteLength;
}

const INIT_PRODUCER: FeatureCommandTraits<InitProducerCommand, RecordOf<typeof INITIALIZED>> = {
  kind: 'initProducer',
  outcome: INITIALIZED,
  priority: 'store',
  growsDisk: true,
  namedQueues: () => [],
};

export const PRODUCERS = {
  commands: [PRODUCE, INIT_PRODUCER],
  effects: [
    storedRecord('producerIdTaken', { id: field.uint }),
    storedRecord('producerRowPut', {
      key: field.bytes,
      value: field.bytes,
      expiresUs: field.optional(field.uint),
    }),
    storedRecord('producerRowRemove', { key: field.bytes }),
    // Only checkpoints have this one: a page of rows.
    storedRecord('producerRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
