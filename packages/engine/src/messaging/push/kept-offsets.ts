// Keeps the partitions that have had a conditional append from the cleanup of idle ones. A removed partition starts again
// at offset 0, so a writer with a stale view would meet its condition a second time.

import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { marksFeature, PartitionMarks } from './partition-marks.ts';

class KeptOffsets extends PartitionMarks {}

const marksOf = (state: State): PartitionMarks => state.feature(KeptOffsets);

/** The feature, as `features.ts` lists it. */
export const KEPT_OFFSETS: EngineFeature = {
  ...marksFeature(marksOf, 'keeps its offset'),
  effects: {
    offsetKept: {
      apply: (state, { partition }) => marksOf(state).add(partition),
      livePayload: null,
    },
    keptOffsetRows: {
      apply: (state, { rows }) => marksOf(state).table.load(rows),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(marksOf(state).table, (rows) => ({ kind: 'keptOffsetRows', rows })),
  keepsPartition: (state, partition) => marksOf(state).has(partition),
};

/** Marks the partition at `row`, unless it is marked already. */
export function keepOffset(context: PlanContext, row: number): void {
  const { state } = context;
  const partition = state.partitions.number.get(row);
  if (state.clusterVersion >= SINCE_VERSION.keptOffsets && !marksOf(state).has(partition))
    context.emit({ kind: 'offsetKept', partition });
}
