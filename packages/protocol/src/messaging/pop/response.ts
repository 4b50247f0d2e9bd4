// Renders the JSON response of the pop routes (wire contract §2.2). Payloads are copied as they were pushed.

import { encodeUtf8, formatUuid } from '@queen-ts/base';
import { BLOCK_FRAME } from '../../block/block-reader.ts';
import type { PayloadReader } from '../../block/block.ts';
import { isSealed, openFrames } from '../../block/sealing.ts';
import type { PayloadOpener } from '../../block/sealing.ts';
import { SpanReader } from '../../block/span-reader.ts';
import type { OpenSpan } from '../../block/span-reader.ts';
import type { BlockSpan, Claim, PopOutcome } from '../../commands/outcomes.ts';
import { partitionIdText } from '../../commands/partition-id.ts';
import { Calendar } from '../../features/clock/calendar.ts';
import { JsonWriter } from '../../responses/json-writer.ts';
import { popModeOf, PopReceipts } from '../pop-mode/pop-receipts.ts';
import type { ReceiptSigner } from '../pop-mode/receipt.ts';
import { showAttempts } from './attempts.ts';
import { PopMessages } from './pop-messages.ts';
import type { PopRequest } from './request.ts';

/** The size of one message without its names and payload, and that of the end of the response. */
const MESSAGE_SIZE_HINT = 380;
const END_SIZE_HINT = 400;

/** What pop mode adds to a message. */
const RECEIPT_SIZE_HINT = 220;

/** What rendering a pop needs besides its outcome. */
export interface PopSource {
  readonly payloads: PayloadReader;
  readonly opener: PayloadOpener;
  readonly signer: ReceiptSigner;
  readonly calendar?: Calendar;
  /** The queue of the path; `""` on the discovery route. */
  readonly queue: string;
  readonly autopilot?: PopRequest['autopilot'];
}

/**
 * Returns the body of a 200, or undefined for a 204 without a body: nothing was delivered and
 * neither conflation nor a filter has anything to say. Yields after each sealed payload that it opens, never otherwise.
 * Throws CodecError when a stored block is damaged, and what {@link PayloadOpener.open} throws.
 */
export function* renderPop(
  outcome: PopOutcome,
  { payloads, opener, signer, queue, autopilot, calendar = Calendar.UNCORRECTED }: PopSource,
): Generator<undefined, Uint8Array | undefined> {
  const { claims, conflation, conflationConflict, filtered } = outcome;
  if (claims.length === 0 && !conflation && !conflationConflict && !filtered) return undefined;
  const isLeased = claims.length > 0 && !outcome.autoAck;
  const lease = isLeased ? formatUuid(outcome.leaseId) : '';
  const mode = popModeOf(claims);
  const receipts = new PopReceipts(outcome, signer, calendar);
  const spans = new SpanReader(payloads, claims);
  const group = JSON.stringify(outcome.group);
  const firstLease = mode === undefined ? lease : (receipts.tokenOf(claims[0], 0) ?? lease);
  const head = headOf(claims[0], { queue, lease: firstLease, group });
  const sizeHint = MESSAGE_SIZE_HINT + (mode === undefined ? 0 : RECEIPT_SIZE_HINT) + group.length;
  const messagesSize = spans.sizeMax + outcome.messageCount * sizeHint;
  // The writer reserves three bytes for each character of a text.
  const writer = new JsonWriter(3 * head.length + messagesSize + END_SIZE_HINT);
  writer.json(head);
  const messages = new PopMessages(writer, { lease, group, calendar, receipts });
  for (let position = 0; position < claims.length; position += 1) {
    const claim = claims[position]!;
    for (let i = 0, before = 0; i < claim.spans.length; i += 1) {
      const span = claim.spans[i]!;
      let open = spans.next(span, claim.partitionNumber);
      if (isSealed(open.block)) open = yield* decrypt(open, span, claim, opener);
      if (claim.handouts === undefined) messages.writeLeased(claim, span, open);
      else messages.writeHandedOut(claim, span, open, before);
      before += span.count;
    }
  }
  const flags =
    (outcome.attempts ? `,"attempts":${JSON.stringify(showAttempts(outcome))}` : '') +
    (conflation ? ',"conflation":true' : '') +
    (conflationConflict ? ',"conflationConflict":true' : '') +
    (filtered ? ',"filtered":true' : '') +
    (outcome.holdsSlots ? ',"holdsSlots":true' : '') +
    (outcome.sharesSlots ? ',"sharesSlots":true' : '') +
    (autopilot ? `,"autopilot":${JSON.stringify(autopilot)}` : '') +
    (mode === undefined ? '' : `,"mode":"${mode}"`);
  // In pop mode, a pool may take a partition in several parts.
  const claimed =
    mode === undefined || claims.length === 1
      ? claims.length
      : new Set(claims.map((it) => it.partitionNumber)).size;
  writer.json(`],"partitionsClaimed":${claimed}${flags}}`);
  return writer.finish();
}

/** Returns the body of a 400 for pop parameters that contradict each other. */
export function renderPopRefusal(message: string): Uint8Array {
  return encodeUtf8(JSON.stringify({ success: false, error: message, messages: [] }));
}

function* decrypt(
  { block, frames: { bytes, spans } }: OpenSpan,
  { first, count }: BlockSpan,
  claim: Claim,
  opener: PayloadOpener,
): Generator<undefined, OpenSpan> {
  const frames = { bytes, spans: spans.subarray(0, count * BLOCK_FRAME.WIDTH) };
  return { block, frames: yield* openFrames({ block, first, frames }, claim, opener) };
}

function headOf(
  first: Claim | undefined,
  { queue, lease, group }: Record<'queue' | 'lease' | 'group', string>,
): string {
  const partition = first === undefined ? '""' : JSON.stringify(first.partition);
  const partitionId = first === undefined ? '' : partitionIdText(first.partitionNumber);
  return (
    `{"success":true,"queue":${JSON.stringify(queue)},"partition":${partition},` +
    `"partitionId":"${partitionId}","leaseId":"${lease}","consumerGroup":${group},"messages":[`
  );
}
