// Finds originals in a queue that can get one message along two routes. An id then has several originals and several
// copies, which are paired in order, from the newest on.

import type { Id128 } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { eachId } from './message-ids.ts';
import { firstUnrouted } from './route-offset.ts';

/** Whether two chains of routes may have led to a queue from the same one. */
export function mayHoldRepeats(state: State, queue: QueueState): boolean {
  const reached = new Set([queue]);
  for (const { routing } of reached) {
    for (const { source } of routing?.route?.origins ?? []) {
      const origin = state.queues.get(source);
      // The sources of a deleted queue are unknown.
      if (origin === undefined || origin.isDeleted || reached.has(origin)) return true;
      reached.add(origin);
    }
  }
  return false;
}

/**
 * Maps the offsets of copies to those of their originals. It reads both partitions back to the oldest of them.
 * @param sought the copies by offset. A removed one has the time of its dead letter.
 */
export function* pairRepeats(
  view: EngineView,
  { source, hidden }: { readonly source: number; readonly hidden: number },
  sought: ReadonlyMap<number, { readonly id: Id128; readonly createdUs: number }>,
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
    const copy = copies.shift()!;
    if (sought.has(copy.offset)) originals.set(copy.offset, offset);
    // A group that was deleted and created again may have copied the original of its dead letter a second time.
    const older = copies[0];
    if (older === undefined || older.offset >= retainedFrom || copy.offset < retainedFrom) return;
    if (createdUs <= older.createdUs && older.createdUs < copy.createdUs)
      originals.set(copies.shift()!.offset, offset);
  });
  return originals;
}
