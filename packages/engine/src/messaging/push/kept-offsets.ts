// Keeps the partitions that have had a conditional append from the cleanup of idle ones. A removed partition starts again
// at offset 0, so a writer with a stale view would meet its condition a second time.

import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { putSerial, serialAt, serialSize } from '../../tables/key-numbers.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';

const NO_VALUE = new Uint8Array(0);

/** The keys are partition numbers. The limit on partitions bounds the rows, so they are outside the state memory budget. */
class KeptOffsets {
  readonly table = new OrderedTable({ usedBytes: 0 });
}

/** The feature, as `features.ts` lists it. */
export const KEPT_OFFSETS: EngineFeature = {
  commands: {},
  effects: {
    offsetKept: {
      apply: (state, { partition }) => tableOf(state).set(keyOf(partition), NO_VALUE),
      livePayload: null,
    },
    keptOffsetRows: { apply: (state, { rows }) => tableOf(state).load(rows), livePayload: null },
  },
  checkpoint: (state) => frozenRows(tableOf(state), (rows) => ({ kind: 'keptOffsetRows', rows })),
  *dump(state) {
    for (const { key } of tableOf(state).rows())
      yield `partition ${serialAt(key, 0)} keeps its offset`;
  },
  digest: (state) => tableOf(state).count,
  keepsPartition: isKept,
  data: {
    stateBytes: null,
    otherBytes: null,
    removeTenant: null,
    messages: null,
    queueDeleted: null,
    partitionRemoved(state, partition) {
      if (isKept(state, partition)) tableOf(state).delete(keyOf(partition));
    },
  },
};

/** Marks the partition at `row`, unless it is marked already. */
export function keepOffset(context: PlanContext, row: number): void {
  const { state } = context;
  const partition = state.partitions.number.get(row);
  if (state.clusterVersion >= SINCE_VERSION.keptOffsets && !isKept(state, partition))
    context.emit({ kind: 'offsetKept', partition });
}

function isKept(state: State, partition: number): boolean {
  const table = tableOf(state);
  return table.count > 0 && table.get(keyOf(partition)) !== undefined;
}

function tableOf(state: State): OrderedTable {
  return state.feature(KeptOffsets).table;
}

function keyOf(partition: number): Uint8Array {
  const key = new Uint8Array(serialSize(partition));
  putSerial(key, 0, partition);
  return key;
}
