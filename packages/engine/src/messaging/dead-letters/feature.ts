// Dead letters in bulk and reserved messages, as an engine feature.

import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { planDiscard, planRedrive } from './redrive.ts';
import { Reservations } from './reservations.ts';

/** The feature, as `features.ts` lists it. */
export const DEAD_LETTERS: EngineFeature = {
  commands: { redrive: planRedrive, discard: planDiscard },
  effects: {
    reserved: {
      apply: (state, { partition, offset, group }) =>
        state.feature(Reservations).add(partition, offset, group),
      livePayload: null,
    },
    reservedRows: {
      apply: (state, { rows }) => state.feature(Reservations).load(rows),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(state.feature(Reservations).table, (rows) => ({ kind: 'reservedRows', rows })),
  *dump(state) {
    for (const { partition, from, toExclusive, group } of state.feature(Reservations).runs()) {
      yield `partition ${partition} reserves [${from}, ${toExclusive}) for group ${group}`;
    }
  },
  digest: (state) => state.feature(Reservations).table.count,
  data: {
    stateBytes: null,
    otherBytes: null,
    removeTenant: null,
    messages: null,
    queueDeleted: null,
    partitionRemoved: (state, partition) =>
      state.feature(Reservations).dropBelow(partition, Infinity),
  },
};
