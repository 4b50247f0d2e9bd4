// Marks the partitions of reading queues that have more than copies: a timer's or schedule's message, a notice, or another
// partition's dead letter. An erasure in a source must not remove them.

import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { marksFeature, PartitionMarks } from './partition-marks.ts';

class DirectMessages extends PartitionMarks {}

const marksOf = (state: State): PartitionMarks => state.feature(DirectMessages);

/** The feature, as `features.ts` lists it. */
export const DIRECT_MESSAGES: EngineFeature = {
  ...marksFeature(marksOf, 'has direct messages'),
  effects: {
    directlySent: {
      apply: (state, { partition }) => marksOf(state).add(partition),
      livePayload: null,
    },
    directlySentRows: {
      apply: (state, { rows }) => marksOf(state).table.load(rows),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(marksOf(state).table, (rows) => ({ kind: 'directlySentRows', rows })),
};

/** Marks the partition at `row`, unless it is marked already. */
export function markDirect(context: PlanContext, row: number): void {
  const { state } = context;
  const partition = state.partitions.number.get(row);
  if (state.clusterVersion >= SINCE_VERSION.directMessages && !marksOf(state).has(partition))
    context.emit({ kind: 'directlySent', partition });
}

/** Whether the partition at `row` is marked. */
export function hasDirectMessages(state: State, row: number): boolean {
  return marksOf(state).has(state.partitions.number.get(row));
}
