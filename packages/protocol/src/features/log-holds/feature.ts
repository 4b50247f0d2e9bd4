// Named positions in the log, after which every member keeps the entries for a reader (ADR 0078).

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** Creates, moves or renews a hold. Without `afterIndex` it removes the hold. */
export interface SetLogHoldCommand {
  readonly kind: 'setLogHold';
  readonly name: string;
  readonly afterIndex?: number | undefined;
}

const SET_LOG_HOLD_OUTCOME = storedRecord('setLogHold', { existed: field.boolean });

const SET_LOG_HOLD: FeatureCommandTraits<
  SetLogHoldCommand,
  RecordOf<typeof SET_LOG_HOLD_OUTCOME>
> = {
  kind: 'setLogHold',
  outcome: SET_LOG_HOLD_OUTCOME,
  // Moving a hold frees space.
  priority: 'settle',
  growsDisk: false,
};

export const LOG_HOLDS = {
  commands: [SET_LOG_HOLD],
  effects: [
    // `entryIndex` and `renewedUs` are the index and the log time of the entry that has this effect.
    storedRecord('logHoldPut', {
      name: field.text,
      afterIndex: field.uint,
      entryIndex: field.uint,
      renewedUs: field.uint,
    }),
    storedRecord('logHoldRemove', { name: field.text }),
  ],
} as const satisfies ProtocolFeature;
