// Corrections of the cluster's clock (ADR 0048).

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** Makes `dateUs` the date of the present log time. */
export interface SetClockCommand {
  readonly kind: 'setClock';
  readonly dateUs: number;
  /** Only an operator sets the clock back. */
  readonly mayGoBack: boolean;
}

/** The cluster's date before and after; equal when nothing changed. */
const SET_CLOCK_OUTCOME = storedRecord('setClock', { beforeUs: field.uint, afterUs: field.uint });

const SET_CLOCK: FeatureCommandTraits<SetClockCommand, RecordOf<typeof SET_CLOCK_OUTCOME>> = {
  kind: 'setClock',
  outcome: SET_CLOCK_OUTCOME,
  // Its date ages while it waits, and this priority is planned first.
  priority: 'settle',
  growsDisk: false,
};

export const CLOCK = {
  commands: [SET_CLOCK],
  effects: [storedRecord('clockStep', { fromUs: field.uint, dateUs: field.uint })],
} as const satisfies ProtocolFeature;
