// Dead letters in bulk, and messages that are reserved for one group: commands, traits, stored records.

import type { ReplayDeadLetterCommand } from '../../commands/admin-commands.ts';
import type { Id128 } from '../../commands/ids.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../../features/feature.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';

/** Dead letters with numbers between these two, both exclusive. */
const RANGE = field.struct({ after: field.uint, before: field.uint });

/** The part of a search that is still to be done. */
export type DeadLetterRange = ReturnType<typeof RANGE.load>;

/** Replays dead letters of one queue in the given order. It may stop early. */
export interface RedriveCommand {
  readonly kind: 'redrive';
  readonly queue: string;
  readonly replays: readonly ReplayDeadLetterCommand[];
  /** The range in which they were found. */
  readonly searched: DeadLetterRange;
  /** What is left to search after the last of them; undefined when nothing is. */
  readonly rest: DeadLetterRange | undefined;
}

/** Deletes dead letters of one queue by id. */
export interface DiscardCommand {
  readonly kind: 'discard';
  readonly queue: string;
  readonly ids: readonly Id128[];
  readonly rest: DeadLetterRange | undefined;
}

// Both outcomes hold the rest of the search, so that a repeated request resumes at the right place.
const REDRIVE_OUTCOME = storedRecord('redrive', {
  moved: field.uint,
  duplicates: field.uint,
  rest: field.optional(RANGE),
});

const DISCARD_OUTCOME = storedRecord('discard', {
  deleted: field.uint,
  rest: field.optional(RANGE),
});

const REDRIVE: FeatureCommandTraits<RedriveCommand, RecordOf<typeof REDRIVE_OUTCOME>> = {
  kind: 'redrive',
  outcome: REDRIVE_OUTCOME,
  priority: 'store',
  growsDisk: true,
  namedQueues: ({ queue, replays }) => [queue, replays[0]?.queue ?? queue],
  payloadBytes: ({ replays }) => replays.reduce((sum, it) => sum + (it.payload?.length ?? 0), 0),
};

const DISCARD: FeatureCommandTraits<DiscardCommand, RecordOf<typeof DISCARD_OUTCOME>> = {
  kind: 'discard',
  outcome: DISCARD_OUTCOME,
  priority: 'settle',
  growsDisk: false,
  namedQueues: ({ queue }) => [queue],
};

/** The newest message of a partition is for one group only. */
const RESERVED = storedRecord('reserved', {
  partition: field.uint,
  offset: field.uint,
  group: field.uint,
});

/** One page of the table of reservations, in a checkpoint. */
const RESERVED_ROWS = storedRecord('reservedRows', { rows: field.bytes });

/** The commands and effects of dead letters in bulk. */
export const DEAD_LETTERS = {
  commands: [REDRIVE, DISCARD],
  effects: [RESERVED, RESERVED_ROWS],
} as const satisfies ProtocolFeature;
