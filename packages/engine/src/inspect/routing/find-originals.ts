// Finds the originals of a filtered group's copies. A copy has the offset of its original. One from before cluster
// version 6 has only the id, which may occur several times in a partition.

import { idsEqual } from '@queen-ts/base';
import { STAMP_SLACK_US } from '../../state/routing/append-list.ts';
import { sameNameRow } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { findByTime } from './id-search.ts';
import { readCopy } from './message-ids.ts';
import type { Copy, PartitionPair } from './message-ids.ts';
import { pairRepeats } from './repeated-originals.ts';

/** The offset of each copy's original in the source partition; undefined for one that it does not retain. */
export function* findOriginals(
  view: EngineView,
  partitions: PartitionPair,
  copies: readonly (Copy | undefined)[],
): Read<(number | undefined)[]> {
  const found = yield* findCandidates(view, partitions.source, copies);
  const uncertain = new Map<number, Copy>();
  for (const [i, copy] of copies.entries()) {
    if (found[i] !== undefined && copy!.originalOffset === undefined)
      uncertain.set(copy!.offset, copy!);
  }
  if (uncertain.size === 0) return found;
  const paired = yield* pairRepeats(view, partitions, uncertain);
  return copies.map((it, i) => (it && uncertain.has(it.offset) ? paired.get(it.offset) : found[i]));
}

/** Whether a message is a filtered group's copy of one that its queue retains. */
export function* hasOriginal(view: EngineView, partition: number, offset: number): Read<boolean> {
  const { partitions } = view.state;
  const row = partitions.numbers.get(partition);
  const queue = view.state.queueOf(row);
  const source = queue?.isHidden === true ? sameNameRow(view, queue.base, row) : 0;
  if (source === 0 || source === row) return false;
  const number = partitions.number.get(source);
  const [found] = yield* findCandidates(view, number, [yield* readCopy(view, partition, offset)]);
  return found !== undefined;
}

/** The offset of each copy's original or, for a copy without that offset, of any message with its id. */
function* findCandidates(
  view: EngineView,
  partition: number,
  copies: readonly (Copy | undefined)[],
): Read<(number | undefined)[]> {
  const withoutOffset = copies.map((it) => (it?.originalOffset === undefined ? it : undefined));
  const found = yield* findByTime(view, partition, withoutOffset);
  for (const [i, copy] of copies.entries()) {
    if (copy?.originalOffset === undefined) continue;
    const there = yield* readCopy(view, partition, copy.originalOffset);
    // A partition that was cleaned up and created again has other messages at its offsets.
    if (there && idsEqual(there.id, copy.id) && there.createdUs <= copy.createdUs + STAMP_SLACK_US)
      found[i] = there.offset;
  }
  return found;
}
