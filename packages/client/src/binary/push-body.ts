// Encodes pushes as `QPB1` and transactions as `QTB1`. Whatever a form cannot carry unchanged goes as JSON,
// so the options alter no result and no error.

import type { Connection } from '../core/connection.ts';
import type { MessageHeaders } from '../input/headers.ts';
import { mintId } from '../platform/ids.ts';
import type { Compress } from '../platform/platform.ts';
import type { Item } from '../produce/items.ts';
import { partitionOf } from '../produce/items.ts';
import { ByteSink } from './byte-sink.ts';

const FLAG_TRANSACTION_IDS = 4;
const FLAG_PACKED = 8;
const FRAME_FLAG_HEADERS = 8;

/** Room for what a message takes beside its payload, in bytes. */
const MESSAGE_SIZE_HINT = 96;

/**
 * An item as it is sent: with the headers of its trace context, and its payload as JSON.
 * A class, because V8 may allocate the objects of a literal in the old generation (ADR 0021).
 */
export class EncodedItem {
  readonly item: Item;
  readonly payload: string;
  /** Set when it is first packed: only the same bytes are recognised as the repeat of a request. */
  messageId?: string;

  constructor(item: Item, payload: string) {
    this.item = item;
    this.payload = payload;
  }
}

/** The body of a push in the binary form; undefined when it must be JSON. */
export function binaryPushBody(
  connection: Connection,
  items: readonly EncodedItem[],
): Uint8Array<ArrayBuffer> | undefined {
  const compress = compressorOf(connection);
  if (compress === undefined && items.some(({ item }) => item.headers !== undefined)) {
    return undefined;
  }
  return encode(items, compress, (sink) => {
    sink.utf8('QPB1');
    sink.integer(1, compress === undefined ? FLAG_TRANSACTION_IDS : FLAG_PACKED);
  });
}

/**
 * The body of a transaction; undefined when it must be JSON.
 * @param head returns the JSON request without its pushes.
 */
export function binaryTransactionBody(
  connection: Connection,
  items: readonly EncodedItem[],
  head: () => string,
): Uint8Array<ArrayBuffer> | undefined {
  const compress = compressorOf(connection);
  if (compress === undefined || items.length === 0) return undefined;
  if (items.some(({ item }) => item.traceId !== undefined)) return undefined;
  return encode(items, compress, (sink) => {
    sink.utf8('QTB1');
    sink.integer(1, 0);
    sink.text(4, head());
  });
}

function compressorOf({ settings, platform }: Connection): Compress | undefined {
  return settings.binaryPush === true && settings.pushCompression ? platform.compress : undefined;
}

function encode(
  items: readonly EncodedItem[],
  compress: Compress | undefined,
  writeHead: (sink: ByteSink) => void,
): Uint8Array<ArrayBuffer> | undefined {
  if (!items.every(fitsBinaryForm)) return undefined;
  const ends = groupEnds(items);
  const sink = new ByteSink(compress === undefined ? sizeHint(items) : 1024);
  try {
    writeHead(sink);
    sink.integer(4, ends.length);
    let start = 0;
    for (const end of ends) {
      const group = items.slice(start, end);
      start = end;
      sink.text(2, group[0]!.item.queue);
      sink.text(2, partitionOf(group[0]!.item));
      sink.integer(4, group.length);
      if (compress === undefined) writePlain(sink, group);
      else writePacked(sink, group, compress);
    }
  } catch (error) {
    // A text is too long for its field. The broker says which, and what the limit is.
    if (error instanceof RangeError) return undefined;
    throw error;
  }
  return sink.finish();
}

/** The form has no field for a delay, a condition or a priority. UTF-8 would replace a lone surrogate silently; in JSON the broker refuses it. */
function fitsBinaryForm({ item }: EncodedItem): boolean {
  const { queue, partition = '', transactionId, delay, expectedOffset, priority } = item;
  if (delay !== undefined || expectedOffset !== undefined || priority !== undefined) return false;
  return queue.isWellFormed() && partition.isWellFormed() && transactionId.isWellFormed();
}

/** Only neighbours share a group, so that results come in the order of the items. */
function groupEnds(items: readonly EncodedItem[]): number[] {
  const ends: number[] = [];
  for (let end = 1; end <= items.length; end += 1) {
    const { item } = items[end - 1]!;
    const next = items[end]?.item;
    if (next?.queue !== item.queue || partitionOf(next) !== partitionOf(item)) ends.push(end);
  }
  return ends;
}

function sizeHint(items: readonly EncodedItem[]): number {
  const size = items.reduce((sum, { payload }) => sum + payload.length + MESSAGE_SIZE_HINT, 0);
  // Text asks for three times its length before it is written.
  return size + 2 * items.at(-1)!.payload.length;
}

function writePlain(sink: ByteSink, group: readonly EncodedItem[]): void {
  for (const { item, payload } of group) {
    sink.text(2, item.transactionId);
    sink.text(4, payload);
  }
}

function writePacked(sink: ByteSink, group: readonly EncodedItem[], compress: Compress): void {
  const frames = new ByteSink(sizeHint(group));
  for (const encoded of group) {
    const { item, payload } = encoded;
    encoded.messageId ??= item.isIdMinted ? item.transactionId : mintId();
    const headers = item.headers ?? {};
    const hasHeaders = Object.keys(headers).length > 0;
    const start = frames.open(4);
    frames.integer(1, hasHeaders ? FRAME_FLAG_HEADERS : 0);
    writeId(frames, encoded.messageId);
    frames.text(2, item.transactionId);
    if (hasHeaders) writeHeaders(frames, headers);
    frames.utf8(payload);
    frames.close(4, start);
  }
  const start = sink.open(4);
  sink.raw(compress(frames.finish()));
  sink.close(4, start);
}

function writeId(sink: ByteSink, uuid: string): void {
  const hex = uuid.replaceAll('-', '');
  for (let at = 0; at < hex.length; at += 2) {
    sink.integer(1, Number.parseInt(hex.slice(at, at + 2), 16));
  }
}

function writeHeaders(sink: ByteSink, headers: MessageHeaders): void {
  const names = Object.keys(headers).toSorted();
  const start = sink.open(2);
  sink.integer(2, names.length);
  for (const name of names) {
    sink.text(1, name);
    sink.text(2, headers[name]!);
  }
  sink.close(2, start);
}
