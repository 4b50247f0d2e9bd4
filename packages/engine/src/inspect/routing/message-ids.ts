// Reads the ids of a partition's messages.

import type { BlockReader, BlockRecord, Id128 } from '@queen-ts/protocol';
import { openBlock } from '../../messaging/stored-blocks.ts';
import { BLOCK_READ_UNITS } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { blockAt } from '../messages/link-sources.ts';

/** The most messages that are visited without a pause. */
const STEP_MESSAGES = 1024;

/** The numbers of a partition, and of the one that holds a filtered group's copies of its messages. */
export interface PartitionPair {
  readonly source: number;
  readonly hidden: number;
}

/** A message of a hidden queue. */
export interface Copy {
  readonly id: Id128;
  readonly offset: number;
  /** Undefined if it was made before cluster version 6. */
  readonly originalOffset: number | undefined;
  readonly createdUs: number;
}

/** Reads a copy, or a message that may be its original; undefined if it has been removed. */
export function* readCopy(
  view: EngineView,
  partition: number,
  offset: number,
): Read<Copy | undefined> {
  if (view.spend(BLOCK_READ_UNITS)) yield;
  const record = yield* blockAt(view, partition, offset);
  return record && copyIn(openBlock(view.state, record), offset - record.baseOffset);
}

export function copyIn(block: BlockReader, ordinal: number): Copy {
  return {
    id: block.messageId(ordinal),
    offset: block.baseOffset + ordinal,
    originalOffset: block.originalOffset(ordinal),
    createdUs: block.createdUs,
  };
}

/** The first offset that was appended at or after a time. */
export function offsetAt({ state }: EngineView, partition: number, us: number): number {
  const { blocks, partitions } = state;
  const row = partitions.numbers.get(partition);
  return row === 0 ? 0 : (blocks.firstSince(row, us)?.baseOffset ?? partitions.tail.get(row));
}

/** The offsets from `from` up to, but not including, `below`. */
interface IdRange {
  readonly partition: number;
  readonly from: number;
  readonly below: number;
  /** Is asked between steps, and ends the read early. */
  readonly isDone?: () => boolean;
}

/** Visits messages newest first, with their ids as keys. Returns the offset below which it has visited none. */
export function* eachId(
  view: EngineView,
  { partition, from, below, isDone }: IdRange,
  visit: (key: string, offset: number, record: BlockRecord) => void,
): Read<number> {
  let offset = below - 1;
  while (offset >= from && isDone?.() !== true) {
    if (view.spend(BLOCK_READ_UNITS)) yield;
    const record = yield* blockAt(view, partition, offset);
    if (record === undefined) break;
    const block = openBlock(view.state, record);
    const first = Math.max(from, record.baseOffset, offset + 1 - STEP_MESSAGES);
    view.charge(offset + 1 - first);
    for (; offset >= first; offset -= 1)
      visit(block.messageId(offset - record.baseOffset).join(), offset, record);
  }
  return offset + 1;
}
