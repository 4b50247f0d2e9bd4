// Finds the messages that links name.

import type { BlockRecord, PushLink } from '@queen-ts/protocol';
import { MESSAGE_OVERHEAD_BYTES, spanOf, storedBlock } from '../../messaging/pop/spans.ts';
import { openBlock } from '../../messaging/stored-blocks.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { readRecords } from './offset-reads.ts';
import type { FetchedEntry, FetchEntry } from './offset-reads.ts';

/** For each link, an entry whose first span begins with its message; undefined where there is none. */
export function* readLinkSources(
  view: EngineView,
  links: readonly PushLink[],
): Read<(FetchedEntry | undefined)[]> {
  const found = links.map((): FetchedEntry | undefined => undefined);
  const byPartition = new Map<number, { readonly entry: FetchedEntry; readonly links: number[] }>();
  for (const [i, { from, offset, group }] of links.entries()) {
    const names = typeof from === 'number' ? namesOf(view, from) : { ...from, asGroup: group };
    const [entry] = names ? yield* readRecords(view, [{ ...names, offset, maxBytes: 0 }], 0) : [];
    if (view.spend(4)) yield;
    if (entry === undefined || entry.error !== undefined || offset >= entry.highWatermark) continue;
    if (typeof from === 'number' && entry.number !== from) continue;
    if (!byPartition.has(entry.number)) byPartition.set(entry.number, { entry, links: [] });
    byPartition.get(entry.number)!.links.push(i);
  }
  // Opening a block costs as much as it has messages, so each is opened once for all its links.
  for (const { entry, links: own } of byPartition.values()) {
    own.sort((a, b) => links[a]!.offset - links[b]!.offset);
    const offsetAt = (at: number): number => (at < own.length ? links[own[at]!]!.offset : Infinity);
    for (let at = 0; at < own.length;) {
      if (view.spend(32)) yield;
      const record = yield* blockAt(view, entry.number, offsetAt(at));
      if (record === undefined) {
        at += 1;
        continue;
      }
      const block = openBlock(view.state, record);
      for (; offsetAt(at) < record.baseOffset + record.count; at += 1) {
        const ordinal = offsetAt(at) - record.baseOffset;
        const storedBytes = block.frameSize(ordinal);
        const sizeBytes = storedBytes + MESSAGE_OVERHEAD_BYTES;
        found[own[at]!] = {
          ...entry,
          spans: [spanOf(record, ordinal, 1)],
          sizeBytes,
          storedBytes,
        };
        view.charge(4);
      }
    }
  }
  return found;
}

/** Loads the block of a message; undefined if the message has been removed meanwhile. */
export function* blockAt(
  view: EngineView,
  partition: number,
  offset: number,
): Read<BlockRecord | undefined> {
  const { blocks, partitions } = view.state;
  const end = { offset: offset + 1, us: Infinity, payloadBytes: 1 };
  yield* view.loading(() => blocks.prefetch(partitions.numbers.get(partition), offset, end));
  const row = partitions.numbers.get(partition);
  if (view.scope.queueOf(row) === undefined || offset < partitions.logStart.get(row))
    return undefined;
  return storedBlock(blocks.firstAtOrAfter(row, offset), offset);
}

function namesOf(
  { scope, state }: EngineView,
  number: number,
): Pick<FetchEntry, 'queue' | 'partition' | 'asGroup'> | undefined {
  const row = scope.partitionRow(number);
  const queue = scope.queueOf(row);
  if (queue === undefined) return undefined;
  const partition = state.partitions.names.nameText(row);
  return { queue: queue.name, partition, asGroup: queue.routing?.route?.group };
}
