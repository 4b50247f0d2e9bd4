// Keeps the partitions that have had a conditional append from the cleanup of idle ones. A removed partition starts again
// at offset 0, so a writer with a stale view would meet its condition a second time.

import type { Effect } from '@queen-ts/protocol';
import { allows } from '@queen-ts/protocol';
import { leavesOffsetsUnmarked } from '../../migrations/old-versions/index.ts';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { marksFeature, PartitionMarks } from './partition-marks.ts';

class KeptOffsets extends PartitionMarks {
  /** Queues and partitions below these numbers existed at cluster version 5, which left no marks. */
  unmarked = { queue: 0, partition: 0 };
  /** Those of these queues that have had a conditional append since. They keep all such partitions. */
  readonly queues = new Set<number>();
}

const marksOf = (state: State): KeptOffsets => state.feature(KeptOffsets);

const MARKS = marksFeature(marksOf, 'keeps its offset');

/** The feature, as `features.ts` lists it. */
export const KEPT_OFFSETS: EngineFeature = {
  ...MARKS,
  effects: {
    offsetKept: {
      apply: (state, { partition }) => marksOf(state).add(partition),
      livePayload: null,
    },
    offsetsUnmarked: {
      apply: (state, { queue, partition }) => void (marksOf(state).unmarked = { queue, partition }),
      livePayload: null,
    },
    queueOffsetsKept: {
      apply: (state, { queue }) => void marksOf(state).queues.add(queue),
      livePayload: null,
    },
    keptOffsetRows: {
      apply: (state, { rows }) => marksOf(state).table.load(rows),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(
      marksOf(state).table,
      (rows) => ({ kind: 'keptOffsetRows', rows }),
      upgradeEffects(state),
    ),
  dump: (state) => [...MARKS.dump(state), ...upgradeEffects(state).map((it) => JSON.stringify(it))],
  keepsPartition(state, partition) {
    const marks = marksOf(state);
    if (marks.has(partition)) return true;
    if (partition >= marks.unmarked.partition) return false;
    return marks.queues.has(state.queueOf(state.partitions.numbers.get(partition))?.number ?? 0);
  },
  data: {
    ...MARKS.data!,
    queueDeleted: (state, { number }) => void marksOf(state).queues.delete(number),
  },
};

/** Marks the partition at `row`, and its queue if that has partitions from cluster version 5. */
export function keepOffset(context: PlanContext, row: number): void {
  const { state, scope } = context;
  const marks = marksOf(state);
  const partition = state.partitions.number.get(row);
  if (!marks.has(partition)) context.emit({ kind: 'offsetKept', partition });
  const { number: queue, name } = state.queueOf(row)!;
  if (queue >= marks.unmarked.queue || marks.queues.has(queue)) return;
  // A caller for some partitions must not decide about the others.
  const all = { kind: 'queue', op: 'produce', name, partition: { prefix: '' } } as const;
  if (scope.narrowing === undefined || allows(scope.narrowing.layers, all))
    context.emit({ kind: 'queueOffsetsKept', queue });
}

/** Call it after the cluster version was raised from `before`. */
export function noteUnmarked(context: PlanContext, before: number): void {
  const { nextQueue: queue, nextPartition: partition } = context.state;
  if (leavesOffsetsUnmarked({ clusterVersion: before }))
    context.emit({ kind: 'offsetsUnmarked', queue, partition });
}

function upgradeEffects(state: State): Effect[] {
  const { unmarked, queues } = marksOf(state);
  if (unmarked.queue === 0) return [];
  const kept = Array.from(queues, (queue): Effect => ({ kind: 'queueOffsetsKept', queue }));
  return [{ kind: 'offsetsUnmarked', ...unmarked }, ...kept];
}
