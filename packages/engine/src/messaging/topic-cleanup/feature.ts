// The survivors of compaction as an engine feature: their effects, their checkpoint, and the expiry of tombstones.

import { assert } from '@queen-ts/base';
import type { EffectOf } from '@queen-ts/protocol';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { queueByNumber } from '../../state/invariants.ts';
import type { State } from '../../state/state.ts';
import { decodeSurvivor, hashKeyOf, isPlaceRow } from '../../state/survivors.ts';
import type { Survivor } from '../../state/survivors.ts';
import { TOMBSTONE_EXPIRY } from './cleaner.ts';

/** It comes after the lanes, whose rows its checkpoint needs. Survivors count and go with their lanes. */
export const COMPACTION: EngineFeature = {
  commands: {},
  effects: {
    survivorPut: { apply: put, livePayload: null },
    survivorRemove: { apply: (state, { key }) => remove(state, key), livePayload: null },
    survivorRows: { apply: load, livePayload: null },
  },
  checkpoint: ({ lanes }) =>
    frozenRows(lanes.survivors.table, (rows) => ({ kind: 'survivorRows', rows })),
  *dump({ lanes }) {
    for (const { key, value, deadlineUs } of lanes.survivors.table.rows()) {
      yield `survivor ${key.join()} ${value.join()} ${deadlineUs}`;
    }
  },
  digest: ({ lanes }) => lanes.survivors.table.usedBytes,
  background: [TOMBSTONE_EXPIRY],
  data: null,
};

function put(state: State, effect: EffectOf<'survivorPut'>): void {
  const { table } = state.lanes.survivors;
  const survivor = decodeSurvivor(effect);
  const hashKey = hashKeyOf(survivor);
  const replaced = table.get(hashKey);
  if (replaced !== undefined) removePlace(state, replaced.value.slice());
  count(state, survivor, 1);
  table.set(effect.key, effect.value, effect.expiresUs);
  table.set(hashKey, effect.key);
}

function remove(state: State, key: Uint8Array): void {
  const { table } = state.lanes.survivors;
  const row = table.get(key);
  assert(row !== undefined, 'the removal of an unknown survivor');
  table.delete(hashKeyOf(decodeSurvivor(row)));
  removePlace(state, key);
}

function removePlace(state: State, key: Uint8Array): void {
  const { table } = state.lanes.survivors;
  const survivor = decodeSurvivor(table.get(key)!);
  table.delete(key);
  count(state, survivor, -1);
  state.releases += 1;
}

function load(state: State, { rows }: EffectOf<'survivorRows'>): void {
  state.lanes.survivors.table.load(rows, (row) => {
    if (isPlaceRow(row)) count(state, decodeSurvivor(row), 1);
  });
}

/** Adds or subtracts the size of a survivor's append block, unless another survivor holds that block. */
function count(state: State, survivor: Survivor, sign: 1 | -1): void {
  const { lanes } = state;
  const { queue, lane, end, partition, offset, blockCount, blockSize } = survivor;
  const holder = blockCount > 1 ? lanes.survivors.holderOf(survivor, end, partition) : undefined;
  if (holder !== undefined && decodeSurvivor(holder).offset !== offset) return;
  const row = lanes.rowOf(queue, lane);
  assert(row !== 0, 'a survivor without a lane');
  lanes.survivorBytes.set(row, lanes.survivorBytes.get(row) + sign * blockSize);
  queueByNumber(state, queue).addLaneBytes(sign * blockSize);
}
