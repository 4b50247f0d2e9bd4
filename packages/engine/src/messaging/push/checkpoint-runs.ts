// A sealed run of transaction ids as an attachment. Its pieces are the run's record, the record of each block, the
// parts of the filter, and the list of blocks. A start reads all but the blocks.

import { assert, ByteReader, ByteWriter } from '@queen-ts/base';
import type { Attachment, AttachmentSource } from '@queen-ts/base';
import { RECORD, STORED_PIECE_BYTES_MAX, takePiece } from '../../state/checkpoint-format.ts';
import { SHARED_CLASS } from '../../state/remembered-ids.ts';
import type { RememberedIds } from '../../state/remembered-ids.ts';
import { DedupRun } from '../../tables/dedup-run.ts';
import type { FrozenRun } from '../../tables/dedup-run.ts';
import {
  readDedupClass,
  readDedupRun,
  writeDedupBlock,
  writeDedupClass,
  writeDedupRun,
} from './checkpoint-dedup.ts';

/** Offers a sealed run to a checkpoint's writer. */
export function attachmentOf(frozen: FrozenRun, idClass: number): AttachmentSource {
  const { run, blockCount } = frozen;
  return {
    stored: run.attachment,
    statePieceCount: 1 + blockCount,
    pieces: () => piecesOf(frozen, idClass),
    adopt: (attachment) => run.moveTo(attachment),
  };
}

function* piecesOf(frozen: FrozenRun, idClass: number): Generator<Uint8Array> {
  const { run, blockCount } = frozen;
  const writer = new ByteWriter({ capacity: 4096 });
  writeDedupClass(writer, idClass);
  writeDedupRun(writer, frozen);
  yield takePiece(writer);
  for (let block = 0; block < blockCount; block += 1) {
    writeDedupBlock(writer, run, block);
    yield takePiece(writer);
  }
  const filter = new Uint8Array(run.filter.buffer);
  for (let at = 0; at < filter.length; at += STORED_PIECE_BYTES_MAX)
    yield filter.subarray(at, at + STORED_PIECE_BYTES_MAX);
  writer.varint(run.filter.length);
  for (let block = 0; block < blockCount; block += 1) {
    writer.u16(run.tagTops[block]!);
    writer.varint(run.counts[block]!);
  }
  yield takePiece(writer);
}

/** Opens the run in an attachment, and adds it to its class. */
export function attachRun(ids: RememberedIds, attachment: Attachment): void {
  const last = attachment.pieceCount - 1;
  const [record, list] = [
    new ByteReader(attachment.read(0)),
    new ByteReader(attachment.read(last)),
  ];
  const first = record.u8();
  const idClass = first === RECORD.DEDUP_CLASS ? readDedupClass(record, ids) : SHARED_CLASS;
  assert(
    (idClass === SHARED_CLASS ? first : record.u8()) === RECORD.DEDUP_RUN,
    'an attachment that is no run',
  );
  const { count, slices } = readDedupRun(record);
  const run = new DedupRun(attachment, slices, new Int32Array(list.varint()));
  while (list.remaining > 0) run.list(list.u16(), list.varint());
  const filter = new Uint8Array(run.filter.buffer);
  let at = 0;
  for (let number = 1 + run.counts.length; number < last; number += 1) {
    const part = attachment.read(number);
    filter.set(part, at);
    at += part.length;
  }
  assert(run.count === count && at === filter.length, () => `an incomplete run of ${count} ids`);
  ids.use(idClass).addRun(run);
}
