// Kafka transactions: their commands, outcomes, effects and limits (ADR 0074).

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';
import { KAFKA_GROUP_ERRORS } from '../kafka-groups/feature.ts';
import type { KafkaCommit, KafkaMemberClaim } from '../kafka-groups/feature.ts';

/** All are inclusive. */
export const KAFKA_TRANSACTION_LIMITS = {
  /** The default of the Kafka port's setting, as of Kafka's `transaction.max.timeout.ms`. */
  timeoutMsMax: 900_000,
  /** The estimated size of a transaction's messages once they are appended. */
  bytesMax: 1024 * 1024 * 1024,
} as const;

/** Kafka's names for the results. */
const ERROR = field.oneOf(
  ...KAFKA_GROUP_ERRORS,
  'COORDINATOR_NOT_AVAILABLE',
  'INVALID_REQUEST',
  'INVALID_TXN_STATE',
  'INVALID_PRODUCER_ID_MAPPING',
  'INVALID_TRANSACTION_TIMEOUT',
  'CONCURRENT_TRANSACTIONS',
  'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
  'PRODUCER_FENCED',
);

export type KafkaTransactionError = ReturnType<typeof ERROR.load>;

/** How a request names its producer. In a first `init`, the id and the epoch are -1. */
export interface KafkaTransactionClaim {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** Kafka's requests do not name their transaction. Without this number, a delayed one could act on the next. */
interface Numbered {
  /** The number of the id's transaction, as the receiving node knew it when the request arrived. */
  readonly number: number;
}

/** Offsets that a group gets when the transaction commits. */
export interface KafkaTransactionOffsets extends Numbered, KafkaMemberClaim {
  readonly op: 'offsets';
  readonly group: string;
  readonly commits: KafkaCommit['commits'];
}

/** What a producer asks of the coordinator. */
export type KafkaTransactionOperation =
  | { readonly op: 'init'; readonly timeoutMs: number }
  | { readonly op: 'begin' }
  | KafkaTransactionOffsets
  | (Numbered & { readonly op: 'commit' | 'abort' });

export type KafkaTransactionCommand = KafkaTransactionOperation &
  KafkaTransactionClaim & { readonly kind: 'kafkaTransaction' };

const OUTCOME = storedRecord('kafkaTransaction', {
  error: ERROR,
  /** One for each offset of the command, unless `error` is set. */
  itemErrors: field.list(ERROR),
  /** What an `init` gave out, or -1. */
  producerId: field.int,
  producerEpoch: field.int,
});

export type KafkaTransactionOutcome = RecordOf<typeof OUTCOME>;

const COMMAND: FeatureCommandTraits<KafkaTransactionCommand, KafkaTransactionOutcome> = {
  kind: 'kafkaTransaction',
  outcome: OUTCOME,
  // Open transactions must be able to end while batches fill the `store` queue.
  priority: 'settle',
  growsDisk: ({ op }) => op === 'commit',
  // The planner checks the grants, because Kafka has an error for each kind of name.
  namedQueues: () => [],
  payloadBytes: (command) =>
    (command.op === 'offsets' ? command.commits : []).reduce(
      (sum, { topic, metadata }) => sum + topic.length + metadata.length,
      command.transactionalId.length,
    ),
};

/** The commands and effects of Kafka transactions. */
export const KAFKA_TRANSACTIONS = {
  commands: [COMMAND],
  effects: [
    storedRecord('kafkaTransactionPut', {
      key: field.bytes,
      value: field.bytes,
      deadlineUs: field.optional(field.uint),
    }),
    // Puts the row of a batch whose bytes are in this entry's payload.
    storedRecord('kafkaBatchStaged', { key: field.bytes, value: field.bytes }),
    storedRecord('kafkaTransactionRemove', { key: field.bytes }),
    // A page of rows; only in checkpoints.
    storedRecord('kafkaTransactionRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
