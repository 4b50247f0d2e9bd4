// The replicated switches of KV and timers.

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** Turns features on or off. A switch that is absent stays as it is. */
export interface SetSwitchesCommand {
  readonly kind: 'setSwitches';
  readonly kv?: boolean | undefined;
  readonly timersSchedule?: boolean | undefined;
  readonly timersFire?: boolean | undefined;
}

const VALUES = { kv: field.boolean, timersSchedule: field.boolean, timersFire: field.boolean };

const SET_SWITCHES_OUTCOME = storedRecord('setSwitches', VALUES);

const SET_SWITCHES: FeatureCommandTraits<
  SetSwitchesCommand,
  RecordOf<typeof SET_SWITCHES_OUTCOME>
> = {
  kind: 'setSwitches',
  outcome: SET_SWITCHES_OUTCOME,
  // An operator must be able to turn off a feature whose writes fill the `store` queue.
  priority: 'settle',
  growsDisk: false,
};

export const SWITCHES = {
  commands: [SET_SWITCHES],
  effects: [storedRecord('switchesSet', VALUES)],
} as const satisfies ProtocolFeature;
