// Finds where the records that a Kafka consumer has read in an earlier generation end in this one.

import { ancestorsOf, EPOCH, epochOf } from '../../features/site/generations.ts';
import { laneBounds } from '../../messaging/lanes/queries.ts';
import type { TopicView } from '../../messaging/lanes/queries.ts';
import { eachSurvivor } from '../../messaging/lanes/read-survivors.ts';
import { blockAt } from '../../messaging/lanes/read.ts';
import type { EngineView, Read } from '../../state/view.ts';

/** Positions of `epoch` are valid up to the returned offset. For an epoch of an unknown history, that is the lane's start. */
export function* epochEnd(
  view: EngineView,
  topic: TopicView,
  lane: number,
  epoch: number,
): Read<number> {
  const { start, end } = laneBounds(view, topic, lane);
  const ancestor = ancestorsOf(view.state).find((it) => it.epoch === epoch);
  // Some clients commit 0 where they mean no epoch.
  if (epoch < EPOCH.MIN || epoch === epochOf(view.state)) return end;
  if (ancestor === undefined) return start;
  let [low, high] = [start, end];
  let branch = end;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const block = blockAt(view, topic, lane, middle);
    if (block !== undefined && block.entryIndex <= ancestor.lastIndex)
      low = block.baseOffset + block.count;
    else {
      branch = Math.min(branch, block?.baseOffset ?? end);
      high = Math.min(middle, branch);
    }
    if (view.spend(0)) yield;
  }
  // The search has found an older block, or nothing was compacted before the first newer one.
  if (low > start || branch <= start) return Math.max(start, low);
  yield* eachSurvivor(view, { queue: topic.number, lane }, ({ entryIndex, offset }) => {
    if (entryIndex > ancestor.lastIndex) branch = Math.min(branch, offset);
    return true;
  });
  return Math.max(start, branch);
}
