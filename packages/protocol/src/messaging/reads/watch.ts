// Messages as server-sent events (wire contract §11.4). The id of an event is the position after it.

import { BlockReader } from '../../block/block-reader.ts';
import { isPlaceholder } from '../../block/placeholder.ts';
import { openPayload, payloadJson, storedMessageAt } from '../../block/stored-message.ts';
import type { BlockSpan } from '../../commands/outcomes.ts';
import { headersMember } from '../../responses/content.ts';
import type { Piece } from '../../responses/piece.ts';
import type { PayloadSource } from './fetch.ts';

const [LF, CR, SPACE] = [0x0a, 0x0d, 0x20];

interface Page {
  readonly queue: string;
  readonly partition: string;
  readonly number: number;
  readonly log: string;
  readonly isReset: boolean;
  readonly removedFrom: number;
  readonly from: number;
  readonly spans: readonly BlockSpan[];
}

/** Yields the pieces of one event at a time. Throws as `renderFetch` does. */
export function* renderEvents(page: Page, source: Required<PayloadSource>): Generator<Piece[]> {
  const { log, removedFrom, from } = page;
  if (page.isReset) yield [`event: reset\nid: ${log}:0\ndata: {}\n\n`];
  if (removedFrom < from) {
    yield [
      `event: removed\nid: ${log}:${from}\ndata: {"from":${removedFrom},"to":${from - 1}}\n\n`,
    ];
  }
  for (const span of page.spans) {
    const block = new BlockReader(source.payloads, span, page.number);
    if (isPlaceholder(block)) {
      const start = span.baseOffset + span.first;
      const gap = JSON.stringify({ from: start, to: start + span.count - 1, lost: true });
      yield [`event: removed\nid: ${log}:${start + span.count}\ndata: ${gap}\n\n`];
      continue;
    }
    const ts = source.calendar.formatUs(block.createdUs);
    for (let ordinal = span.first; ordinal < span.first + span.count; ordinal += 1) {
      const message = storedMessageAt(block, ordinal);
      const offset = span.baseOffset + ordinal;
      const head = JSON.stringify({ offset, transactionId: message.transactionId, ts }).slice(
        0,
        -1,
      );
      const payload = payloadJson(onOneLine(openPayload(message, page, source.opener)));
      yield [
        `id: ${log}:${offset + 1}\ndata: ${head},"payload":`,
        payload,
        ...headersMember(message.headers),
        '}\n\n',
      ];
    }
  }
}

/** A line break would end the event's data. In JSON it can only be white space between tokens. */
function onOneLine(json: Uint8Array): Uint8Array {
  if (!json.includes(LF) && !json.includes(CR)) return json;
  return json.map((byte) => (byte === LF || byte === CR ? SPACE : byte));
}
