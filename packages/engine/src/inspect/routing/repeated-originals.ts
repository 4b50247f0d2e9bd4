// Routes, links and clients can bring one message id into a partition twice. Copies from before cluster version 6 lack
// the offset of their original, so they are paired with the originals in order, from the newest on.

import { STAMP_SLACK_US } from '../../state/routing/append-list.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { eachId } from './message-ids.ts';
import type { Copy, PartitionPair } from './message-ids.ts';
import { firstUnrouted } from './route-offset.ts';

/**
 * Maps the offsets of copies to those of their originals. It reads both partitions back to the oldest of them.
 * @param sought the copies by offset. Removed ones are read from their dead letters.
 */
export function* pairRepeats(
  view: EngineView,
  { source, hidden }: PartitionPair,
  sought: ReadonlyMap<number, Copy>,
): Read<Map<number, number>> {
  const { state } = view;
  const { numbers, tail } = state.partitions;
  const originals = new Map<number, number>();
  const [sourceRow, row] = [numbers.get(source), numbers.get(hidden)];
  const route = state.queueOf(row)?.routing?.route;
  if (sourceRow === 0 || route === undefined) return originals;
  // Both ends are taken before the first pause, because the route goes on.
  const [sourceEnd, below] = [firstUnrouted(state, route, sourceRow), tail.get(row)];
  const offsets = [...sought.keys()].sort((a, b) => b - a);
  const unpaired = new Map<string, { offset: number; entryIndex: number; createdUs: number }[]>();
  for (const { id } of sought.values()) unpaired.set(id.join(), []);
  const retainedFrom = yield* eachId(
    view,
    { partition: hidden, from: offsets.at(-1) ?? below, below },
    (key, offset, { entryIndex, createdUs }) =>
      unpaired.get(key)?.push({ offset, entryIndex, createdUs }),
  );
  for (const offset of offsets.filter((it) => it < retainedFrom)) {
    const { id, createdUs } = sought.get(offset)!;
    unpaired.get(id.join())!.push({ offset, entryIndex: Infinity, createdUs });
  }
  const isDone = (): boolean => originals.size === sought.size;
  const range = { partition: source, from: 0, below: sourceEnd, isDone };
  yield* eachId(view, range, (key, offset, { entryIndex, createdUs }) => {
    const copies = unpaired.get(key);
    // A message that is newer than the copy was left out by a later filter.
    if (copies?.[0] === undefined || copies[0].entryIndex < entryIndex) return;
    // Of a removed copy, only the time is known.
    if (copies[0].createdUs + STAMP_SLACK_US < createdUs) return;
    const copy = copies.shift()!;
    if (sought.has(copy.offset)) originals.set(copy.offset, offset);
    // A group that was deleted and created again may have copied the original of its dead letter a second time.
    const older = copies[0];
    if (older === undefined || older.offset >= retainedFrom || copy.offset < retainedFrom) return;
    if (createdUs <= older.createdUs + STAMP_SLACK_US && older.createdUs < copy.createdUs)
      originals.set(copies.shift()!.offset, offset);
  });
  return originals;
}
