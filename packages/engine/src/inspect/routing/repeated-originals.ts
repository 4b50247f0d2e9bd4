// Routes and links can bring one message into a partition twice. Its id then has several originals and several
// copies, which are paired in order, from the newest on.

import type { BlockReader } from '@queen-ts/protocol';
import { splitContent } from '@queen-ts/protocol';
import { firstLinkOf } from '@queen-ts/protocol/internal';
import { openBlock } from '../../messaging/stored-blocks.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { STAMP_SLACK_US } from '../../state/routing/append-list.ts';
import type { State } from '../../state/state.ts';
import { BLOCK_READ_UNITS } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { blockAt } from '../messages/link-sources.ts';
import { eachId, offsetAt } from './message-ids.ts';
import type { Copy, PartitionPair } from './message-ids.ts';
import { firstUnrouted } from './route-offset.ts';

/** Whether two chains of routes lead to a queue from the same one. */
export function hasTwoPaths(state: State, queue: QueueState): boolean {
  const reached = new Set([queue]);
  for (const { routing } of reached) {
    for (const { source } of routing?.route?.origins ?? []) {
      const origin = state.queues.get(source);
      if (origin === undefined) continue;
      if (reached.has(origin)) return true;
      reached.add(origin);
    }
  }
  return false;
}

/**
 * Whether another message may have the id of one that was `found` for a copy. That is assumed if a route or link has
 * brought the message long before it was copied. Otherwise only the messages around the time of the copy are compared.
 */
export function* mayBeRepeats(
  view: EngineView,
  { source, hidden }: PartitionPair,
  copies: readonly (Copy | undefined)[],
  found: readonly (number | undefined)[],
): Read<boolean> {
  const { state } = view;
  const hasRoute =
    state.queueOf(state.partitions.numbers.get(source))?.routing?.route !== undefined;
  const compared: Copy[] = [];
  for (const [i, offset] of found.entries()) {
    if (view.spend(BLOCK_READ_UNITS)) yield;
    const record = offset === undefined ? undefined : yield* blockAt(view, source, offset);
    if (record === undefined) continue;
    const block = openBlock(state, record);
    // The broker has generated these ids for this block.
    if (block.hasConsecutiveIds) continue;
    const isLate = record.createdUs < copies[i]!.createdUs - STAMP_SLACK_US;
    if (isLate && (hasRoute || isLink(block, offset! - record.baseOffset))) return true;
    compared.push(copies[i]!);
  }
  return (
    (yield* hasRepeatNear(view, source, compared)) || (yield* hasRepeatNear(view, hidden, compared))
  );
}

function isLink(block: BlockReader, ordinal: number): boolean {
  block.seek(ordinal);
  const { bytes, payloadStart, payloadLength } = block;
  const { headers } = splitContent(bytes.subarray(payloadStart, payloadStart + payloadLength));
  return firstLinkOf(headers) !== undefined;
}

/** Whether a partition has the id of a copy twice around the times of the copies. */
function* hasRepeatNear(
  view: EngineView,
  partition: number,
  copies: readonly Copy[],
): Read<boolean> {
  const sought = new Set(copies.map(({ id }) => id.join()));
  const unseen = new Set(sought);
  let [below, hasRepeat] = [Infinity, false];
  const visit = (key: string): void => {
    hasRepeat ||= sought.has(key) && !unseen.delete(key);
  };
  for (const { createdUs } of copies.toSorted((a, b) => b.createdUs - a.createdUs)) {
    const from = offsetAt(view, partition, createdUs - STAMP_SLACK_US);
    below = Math.min(below, offsetAt(view, partition, createdUs + STAMP_SLACK_US));
    below = yield* eachId(view, { partition, from, below }, visit);
    if (view.spend(8)) yield;
  }
  return hasRepeat;
}

/**
 * Maps the offsets of copies to those of their originals. It reads both partitions back to the oldest of them.
 * @param sought the copies by offset. A removed one has the time of its dead letter.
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
