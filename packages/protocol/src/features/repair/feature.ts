// Commands by which an operator unblocks a partition or empties a queue. They write only effects that acks and
// retention also write.

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** What a repair can do with a message. */
export const REPAIR_ACTIONS = ['retry', 'skip', 'dlq'] as const;

/** Acts on the message at the head of a group in one partition. */
export interface RepairCommand {
  readonly kind: 'repair';
  readonly queue: string;
  readonly group: string;
  readonly partition: string;
  readonly action: (typeof REPAIR_ACTIONS)[number];
  /** The repair fails unless the head is at this offset. */
  readonly offset: number | undefined;
  /** The error text of a dead letter. */
  readonly error: string;
}

const REPAIR_OUTCOME = storedRecord('repair', {
  result: field.oneOf('done', 'noQueue', 'noGroup', 'noPartition', 'nothingPending', 'headMoved'),
  /** Where the head was. */
  offset: field.optional(field.uint),
  /** Whether a worker held the message, and lost it. */
  isRevoked: field.boolean,
  deadLetter: field.optional(field.id),
});

const REPAIR: FeatureCommandTraits<RepairCommand, RecordOf<typeof REPAIR_OUTCOME>> = {
  kind: 'repair',
  outcome: REPAIR_OUTCOME,
  priority: 'settle',
  growsDisk: ({ action }) => action === 'dlq',
  namedQueues: ({ queue }) => [queue],
};

/** Removes, in steps, the messages that a queue has when the first step is planned. */
export interface PurgeQueueCommand {
  readonly kind: 'purgeQueue';
  readonly queue: string;
  readonly withDeadLetters: boolean;
  /** Counts what would be removed, and changes nothing. */
  readonly isDryRun: boolean;
  /** The outcome of the previous step; absent in the first. */
  readonly previous?: RecordOf<typeof PURGE_OUTCOME>;
}

const PURGE_OUTCOME = storedRecord('purgeQueue', {
  found: field.boolean,
  messages: field.uint,
  deadLetters: field.uint,
  deadLettersKept: field.uint,
  next: field.optional(
    field.struct({
      /** The number of the queue. Another queue of its name is not purged. */
      queue: field.uint,
      /** Messages from this time on stay. */
      beforeUs: field.uint,
      ordinal: field.uint,
      lane: field.uint,
      /** Dead letters from this number on stay, or were visited. */
      deadLetter: field.uint,
    }),
  ),
});

const PURGE_QUEUE: FeatureCommandTraits<PurgeQueueCommand, RecordOf<typeof PURGE_OUTCOME>> = {
  kind: 'purgeQueue',
  outcome: PURGE_OUTCOME,
  priority: 'settle',
  growsDisk: false,
  namedQueues: ({ queue }) => [queue],
  mayBeLong: true,
  nextStep: (command, previous) =>
    previous.next === undefined ? undefined : { ...command, previous },
};

/** Ends, in steps, every wait of a group for a redelivery. */
export interface RetryGroupCommand {
  readonly kind: 'retryGroup';
  readonly queue: string;
  readonly group: string;
  readonly previous?: RecordOf<typeof RETRY_GROUP_OUTCOME>;
}

const RETRY_GROUP_OUTCOME = storedRecord('retryGroup', {
  result: field.oneOf('done', 'noQueue', 'noGroup'),
  /** Partitions of an ordered group, or messages in pop mode. */
  retried: field.uint,
  next: field.optional(field.struct({ ordinal: field.uint, offset: field.uint })),
});

const RETRY_GROUP: FeatureCommandTraits<RetryGroupCommand, RecordOf<typeof RETRY_GROUP_OUTCOME>> = {
  kind: 'retryGroup',
  outcome: RETRY_GROUP_OUTCOME,
  priority: 'settle',
  growsDisk: false,
  namedQueues: ({ queue }) => [queue],
  mayBeLong: true,
  nextStep: (command, previous) => previous.next && { ...command, previous },
};

/** The commands of repair and purge. */
export const REPAIRS = {
  commands: [REPAIR, PURGE_QUEUE, RETRY_GROUP],
  effects: [],
} as const satisfies ProtocolFeature;
