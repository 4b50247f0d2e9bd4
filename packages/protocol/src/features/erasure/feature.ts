// The erasure of an entity: everything that one queue holds under one partition name (ADR 0072).

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

const COUNTS = field.struct({
  messages: field.uint,
  deadLetters: field.uint,
  timers: field.uint,
  streamKeys: field.uint,
  traces: field.uint,
});

/** What a queue holds of an entity. `timers` includes delayed messages. */
export type EntityCounts = ReturnType<typeof COUNTS.load>;

/** Erases in steps. The receiving node first searches for the entity, and passes on what it found. */
export interface EraseCommand {
  readonly kind: 'erase';
  readonly queue: string;
  readonly partition: string;
  /** Undefined if the search found nothing. The outcome repeats it, so a change of leader loses no count. */
  readonly counts: EntityCounts | undefined;
  /** The numbers that partitions of this name have had, which lanes or traces still refer to. */
  readonly inLanes: readonly number[];
  readonly inTraces: readonly number[];
  /** The erased queue, if `queue` is one of its readers. The partition stays if it has got a direct message since the search. */
  readonly copiesOf?: string;
  readonly from?: RecordOf<typeof ERASE_OUTCOME>['next'];
}

const ERASE_OUTCOME = storedRecord('erase', {
  counts: field.optional(COUNTS),
  next: field.optional(
    field.struct({
      /** The key of the last timer that was visited. */
      after: field.optional(field.bytes),
      /** Set once the partition is gone: its number, or 0 if there was none. */
      removed: field.optional(field.uint),
      /** How many partition numbers have no traces left. */
      traced: field.uint,
      /** The number of the next page of finished jobs to search. */
      page: field.optional(field.uint),
    }),
  ),
});

const ERASE: FeatureCommandTraits<EraseCommand, RecordOf<typeof ERASE_OUTCOME>> = {
  kind: 'erase',
  outcome: ERASE_OUTCOME,
  priority: 'settle',
  growsDisk: false,
  namedQueues: ({ queue }) => [queue],
  mayBeLong: true,
  nextStep: (command, { next }) => next && { ...command, from: next },
};

/** The command, and the marks that hide erased records in lanes. */
export const ERASURE = {
  commands: [ERASE],
  effects: [
    storedRecord('erasureMarkPut', { key: field.bytes, value: field.bytes, checkUs: field.uint }),
    storedRecord('erasureMarkRemove', { key: field.bytes }),
    storedRecord('resultsErased', { entity: field.uint, queue: field.text }),
    // Only checkpoints have this one: a page of marks.
    storedRecord('erasureMarkRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
