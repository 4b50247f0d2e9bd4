// The response of a read by offset (wire contract §11.1). Payloads are spliced as they were pushed.

import { BLOCK_FRAME, BlockReader } from '../../block/block-reader.ts';
import type { BlockFrames } from '../../block/block-reader.ts';
import type { PayloadReader } from '../../block/block.ts';
import { isPlaceholder } from '../../block/placeholder.ts';
import { isSealed, openFrames } from '../../block/sealing.ts';
import type { PayloadOpener } from '../../block/sealing.ts';
import { MINTED_TXN } from '../../commands/commands.ts';
import type { BlockSpan } from '../../commands/outcomes.ts';
import { Calendar } from '../../features/clock/calendar.ts';
import { writeContent } from '../../responses/content.ts';
import { fragment, JsonWriter } from '../../responses/json-writer.ts';
import { commaSeparated } from '../../responses/piece.ts';
import type { Piece } from '../../responses/piece.ts';

const OFFSET = fragment('{"offset":');
const NEXT_OFFSET = fragment(',{"offset":');
const TRANSACTION_ID = fragment(',"transactionId":"');
const PAYLOAD = fragment('","payload":');
const LOST = fragment('null,"lost":true');

/** Size of one record's fixed parts. */
const RECORD_SIZE_HINT = 140;

/** The result of one entry of a fetch. */
export interface FetchedRow {
  readonly queue: string;
  readonly partition: string;
  /** The partition's number. */
  readonly number?: number;
  readonly spans: readonly BlockSpan[];
  readonly highWatermark: number;
  readonly logStartOffset: number;
  readonly error: string | undefined;
}

/** Where payloads come from. */
export interface PayloadSource {
  readonly payloads: PayloadReader;
  readonly opener: PayloadOpener;
  readonly calendar?: Calendar;
}

/**
 * Renders a fetch. Throws CodecError when a stored block is damaged, and what {@link PayloadOpener.open}
 * throws.
 */
export function* renderFetch(rows: readonly FetchedRow[], source: PayloadSource): Generator<Piece> {
  yield '{"entries":[';
  yield* commaSeparated(rows, (row) => renderRow(row, source));
  yield ']}';
}

function* renderRow(row: FetchedRow, source: PayloadSource): Generator<Piece> {
  const { payloads, opener, calendar = Calendar.UNCORRECTED } = source;
  const { queue, partition, highWatermark, logStartOffset, error } = row;
  yield `${JSON.stringify({ queue, partition }).slice(0, -1)},"records":[`;
  for (const [position, span] of row.spans.entries()) {
    const block = new BlockReader(payloads, span, row.number);
    let frames = block.frames(span.first, span.count);
    if (isSealed(block)) {
      const { first } = span;
      frames = yield* inPieces(openFrames({ block, first, frames }, row, opener));
    }
    yield renderSpan(span, { block, frames, isFirstSpan: position === 0, calendar });
  }
  const tail = { highWatermark, logStartOffset, ...(error === undefined ? {} : { error }) };
  yield `],${JSON.stringify(tail).slice(1)}`;
}

/** Yields an empty piece for each step of a generator, so that its work is paced with the response. */
function* inPieces<T>(steps: Generator<undefined, T>): Generator<Piece, T> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    yield '';
  }
}

function renderSpan(
  span: BlockSpan,
  {
    block,
    frames,
    isFirstSpan,
    calendar,
  }: {
    readonly block: BlockReader;
    readonly frames: BlockFrames;
    readonly isFirstSpan: boolean;
    readonly calendar: Calendar;
  },
): Uint8Array {
  const { bytes, spans } = frames;
  const writer = new JsonWriter(bytes.length + span.count * RECORD_SIZE_HINT);
  const tail = fragment(`,"ts":"${calendar.formatUs(block.createdUs)}"}`);
  const id = new Uint32Array(4);
  const isLost = isPlaceholder(block);
  for (let i = 0; i < span.count; i++) {
    const row = i * BLOCK_FRAME.WIDTH;
    const txnStart = spans[row + BLOCK_FRAME.TXN_START]!;
    const txnSize = spans[row + BLOCK_FRAME.TXN_LENGTH]!;
    writer.raw(isFirstSpan && i === 0 ? OFFSET : NEXT_OFFSET);
    writer.integer(span.baseOffset + span.first + i);
    writer.raw(TRANSACTION_ID);
    block.writeMessageId(span.first + i, id, 0);
    if (txnSize === MINTED_TXN) writer.uuid(id, 0);
    else writer.text(bytes, txnStart, txnStart + txnSize);
    writer.raw(PAYLOAD);
    if (isLost) writer.raw(LOST);
    else writeContent(writer, frames, i);
    writer.raw(tail);
  }
  return writer.finish();
}
