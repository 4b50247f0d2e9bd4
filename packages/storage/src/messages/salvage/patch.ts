// Writes a segment again, without its unreadable pieces and with placeholders.

import { ROW, RowList } from '@queen-ts/base';
import type { Placeholder } from '@queen-ts/base';

import type { SegmentShape, SegmentWriter } from '../format/segment-writer.ts';
import type { CopyRow } from '../repair/copy-scan.ts';

const PIECE_BYTES = 64 * 1024;
const NO_BYTES = new Uint8Array(0);

/** Merges rows and placeholders. Yields the bytes of the new segment, and then its shape. */
export async function* patchSegment(
  writer: SegmentWriter,
  rows: AsyncIterable<CopyRow> | readonly CopyRow[],
  placeholders: readonly Placeholder[],
): AsyncGenerator<Uint8Array | SegmentShape> {
  const waiting = placeholders.toSorted(
    (a, b) => b.stream - a.stream || b.entryIndex - a.entryIndex || b.blockStart - a.blockStart,
  );
  const scratch = new RowList();
  let last: Placeholder | undefined;
  function* addWaiting(until?: CopyRow): Generator<Uint8Array> {
    while (waiting.length > 0 && (until === undefined || compare(waiting.at(-1)!, until) <= 0)) {
      last = waiting.pop()!;
      addPlaceholder(writer, scratch, last);
      if (writer.hasOutput) yield writer.take();
    }
  }
  for await (const row of rows) {
    for (const bytes of addWaiting(row)) yield bytes;
    if (last !== undefined && compare(last, row) === 0) continue;
    const bytes = row.isPointer ? NO_BYTES : await row.bytes(row.from);
    if (bytes === undefined && row.get(ROW.BLOCK_SIZE) === 0) continue;
    scratch.shift(scratch.count);
    scratch.addCopy(row.rows, row.row);
    // A lost block keeps its row as a pointer to nothing, so that its placeholder gets the same address.
    if (bytes === undefined)
      for (const column of [ROW.LENGTH, ROW.OWNER]) scratch.set(0, column, 0);
    // Pieces can outlive the row of their block. Searches need their offsets to ascend.
    if (last?.stream === row.get(ROW.SERIES) && row.get(ROW.OFFSET) < last.baseOffset + last.count)
      setBlock(scratch, last);
    writer.add(scratch, 0, bytes ?? NO_BYTES, 0);
    if (writer.hasOutput) yield writer.take();
  }
  yield* addWaiting();
  yield* writer.finish();
}

/** Negative if the placeholder comes before the row, and 0 if they overlap. */
function compare({ stream, entryIndex, blockStart, blockSize }: Placeholder, row: CopyRow): number {
  return (
    stream - row.get(ROW.SERIES) ||
    entryIndex - row.get(ROW.INDEX) ||
    Number(blockStart >= row.end) - Number(blockStart + blockSize <= row.from)
  );
}

function addPlaceholder(writer: SegmentWriter, scratch: RowList, block: Placeholder): void {
  const bytes = block.encode();
  for (let at = 0; at < block.blockSize; at += PIECE_BYTES) {
    scratch.shift(scratch.count);
    scratch.add();
    scratch.set(0, ROW.SERIES, block.stream);
    scratch.set(0, ROW.INDEX, block.entryIndex);
    scratch.set(0, ROW.FROM, block.blockStart + at);
    scratch.set(0, ROW.LENGTH, Math.min(PIECE_BYTES, block.blockSize - at));
    scratch.set(0, ROW.BLOCK_SIZE, at === 0 ? block.blockSize : 0);
    setBlock(scratch, block);
    writer.add(scratch, 0, bytes, at);
  }
}

function setBlock(scratch: RowList, { baseOffset, count, createdUs }: Placeholder): void {
  scratch.set(0, ROW.OFFSET, baseOffset);
  scratch.set(0, ROW.COUNT, count);
  scratch.set(0, ROW.CREATED_US, createdUs);
}
