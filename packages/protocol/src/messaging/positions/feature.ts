// Positions: a transaction sets the next offset that a group reads from a partition.

import type { FeatureCommandTraits, ProtocolFeature } from '../../features/feature.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';

/** One cursor to move. */
export interface Position {
  readonly queue: string;
  readonly partition: string;
  readonly group: string;
  /** The next offset to deliver. Undefined removes the cursor. */
  readonly offset: number | undefined;
  /** Where the group starts in other partitions, if this position registers it. */
  readonly subscriptionMode: 'all' | 'new';
}

/** The `positions` of a transaction. No two name the same cursor. */
export interface PositionsCommand {
  readonly kind: 'positions';
  readonly positions: readonly Position[];
}

const OUTCOME = storedRecord('positions', {});

const SET_POSITIONS: FeatureCommandTraits<PositionsCommand, RecordOf<typeof OUTCOME>> = {
  kind: 'positions',
  outcome: OUTCOME,
  priority: 'store',
  growsDisk: false,
  namedQueues: ({ positions }) => positions.map(({ queue }) => queue),
};

/** The feature, as `features.ts` lists it. It writes the core's cursor effects. */
export const POSITIONS = {
  commands: [SET_POSITIONS],
  effects: [],
} as const satisfies ProtocolFeature;
