// Sets the marks of an erasure in a topic, and removes them once its lanes retain nothing older.

import { dueRows } from '../../state/background/due-rows.ts';
import {
  decodeMark,
  encodeMark,
  ErasureMarks,
  nameKey,
  numberKey,
} from '../../state/erasure-marks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';

const CHECK_EVERY_US = 6 * 3_600_000_000;

/** Hides the records that a topic has so far under a partition name, whose blocks have these partition numbers. */
export function markErased(
  context: PlanContext,
  queue: QueueState,
  name: string,
  partitions: ReadonlySet<number>,
): void {
  const { lanes, nowUs, entryIndex } = context.state;
  const rows = lanes.rowsOf(queue.number);
  if (rows.length === 0 || partitions.size === 0) return;
  const atUs = Math.max(...rows.map((row) => lanes.lastAppendUs.get(row)));
  const value = encodeMark({
    queue: queue.number,
    atUs,
    entryIndex,
    position: context.payload.length,
  });
  const fresh = [...partitions].filter(
    (it) => !context.state.feature(ErasureMarks).hasPartition(it),
  );
  for (const key of [nameKey(queue, name), ...fresh.map(numberKey)]) {
    context.emit({ kind: 'erasureMarkPut', key, value, checkUs: nowUs + CHECK_EVERY_US });
  }
}

/** Removes the marks that are due and hide nothing any more. Each check visits the lanes of its topic. */
export const MARK_EXPIRY = dueRows({
  job: 'erasure mark expiry',
  table: (state) => state.feature(ErasureMarks).table,
  turns: null,
  itemsMax: 256,
  plan(context, { key, value }) {
    const { lanes, nowUs } = context.state;
    const { queue, atUs, entryIndex } = decodeMark(value);
    const isNeeded = lanes
      .rowsOf(queue)
      .some(
        (row) =>
          (lanes.blocks.tails.retained(row) > 0 && lanes.blocks.tails.oldestUs(row) <= atUs) ||
          (lanes.oldestSurvivor(row)?.entryIndex ?? Infinity) <= entryIndex,
      );
    if (isNeeded)
      context.emit({ kind: 'erasureMarkPut', key, value, checkUs: nowUs + CHECK_EVERY_US });
    else context.emit({ kind: 'erasureMarkRemove', key });
  },
});
