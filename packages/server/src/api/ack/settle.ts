// Acks with receipts. A request is split into items with and without a receipt, and the results are merged.

import {
  ackOfItems,
  ackSummary,
  BrokerError,
  codeWithoutReceipt,
  lacksReceipt,
  RECEIPT_CODE,
  receiptCodeName,
  RECEIPTS_MAX,
  renderMixedAck,
  settleOfItems,
} from '@queen-ts/protocol';
import type {
  AckEcho,
  AckRequest,
  MixedVerdicts,
  OpenedItem,
  VerdictPlace,
} from '@queen-ts/protocol';
import { deadlineIn } from '../../edge.ts';
import type { HotEdge } from '../../edge.ts';
import { jsonBytes } from '../../http/response/responses.ts';
import { submitCommand } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';

/** A request with at least one receipt. */
export type ReceiptAckRequest = AckRequest & {
  readonly receipts: NonNullable<AckRequest['receipts']>;
};

/** Responds 200 with one result per item, and a summary in a header. */
export async function settle(
  edge: HotEdge,
  { exchange, body }: { readonly exchange: Exchange; readonly body: Uint8Array },
  request: ReceiptAckRequest,
): Promise<Response> {
  const { command, receipts } = request;
  if (receipts.size > RECEIPTS_MAX) {
    const message = `a request may contain at most ${RECEIPTS_MAX} receipts: send the rest in another request`;
    throw new BrokerError('bad_request', message);
  }
  const tokens = [...receipts.values()].map(({ token }) => token);
  const opened = await edge.receipts.open(tokens, deadlineIn(edge, edge.config.statementTimeoutMs));
  const places: VerdictPlace[] = [];
  const items: OpenedItem[] = [];
  const others: number[] = [];
  // The receipts are in the order of their positions.
  let next = 0;
  for (let position = 0; position < command.itemCount; position += 1) {
    const sent = receipts.get(position);
    const receipt = sent && opened[next++];
    if (receipt === undefined) {
      places.push({ kind: 'ack', item: others.length });
      others.push(position);
    } else if ('code' in receipt) {
      places.push({ kind: 'refused', code: receipt.code });
    } else if (sent!.isMismatch) {
      places.push({ kind: 'refused', code: RECEIPT_CODE.MISMATCH });
    } else {
      places.push({ kind: 'settle', item: items.length });
      items.push({ position, fields: receipt.fields });
    }
  }
  const write = { exchange, body };
  const [ack, settled] = await Promise.all([
    others.length === 0 ? undefined : submitCommand(edge, write, ackOfItems(command, others)),
    items.length === 0
      ? undefined
      : submitCommand(edge, { ...write, part: 'receipts' }, settleOfItems(request, items)),
  ]);
  edge.counters.ackMessages += command.itemCount;
  return respondWithVerdicts(edge, { places, ack, settle: settled }, request.echo);
}

/** Renders the results when a pop-mode group is involved. It counts refusals and reports them in the header. */
export function respondWithVerdicts(
  edge: HotEdge,
  verdicts: MixedVerdicts,
  echo: AckEcho,
): Response {
  const { places, ack, settle: settled } = verdicts;
  for (const place of places) {
    if (place.kind === 'ack') continue;
    const code = place.kind === 'refused' ? place.code : settled!.codes[place.item]!;
    if (code !== 0) edge.counters.countReceiptError('ack', receiptCodeName(code));
  }
  for (const error of ack?.errors ?? []) {
    if (lacksReceipt(error)) edge.counters.countReceiptError('ack', codeWithoutReceipt(error)!);
  }
  return jsonBytes(renderMixedAck(verdicts, echo, edge.broker.calendar), 200, {
    'Queen-Ack-Summary': ackSummary(verdicts),
  });
}
