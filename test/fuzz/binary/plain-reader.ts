// A slow and simple reader of binary requests, which translates one into the JSON request that means the same.

import { zstdDecompressSync } from 'node:zlib';
import { Cursor, strictText } from '../../support/binary-forms.ts';

const UUID_V7 = /^.{14}7.{4}[89ab]/;

/** One message: its item in a JSON push, and the id that its frame gave it. */
export interface PlainItem {
  readonly json: string;
  readonly id: string | undefined;
}

/** Returns the messages of a `QPB1` or `QTB1` body. Throws when it is malformed. */
export function readPlainly(bytes: Uint8Array): PlainItem[] {
  let body = new Cursor(bytes);
  const isTransaction = body.bytes(4).toString() === 'QTB1';
  let flags = body.uint(1);
  if (isTransaction) {
    check((flags & ~2) === 0);
    flags = 8;
    const head = body.text(4);
    check(head === '' || /^\s*\{/.test(head));
    JSON.parse(head || '{}');
  }
  if (flags & 1) {
    check((flags & 8) === 0);
    const size = body.uint(4);
    body = new Cursor(inflate(body.rest).content);
    check(body.rest.length === size);
  }
  return body.list(4, () => readGroup(body, flags)).flat();
}

function readGroup(body: Cursor, flags: number): PlainItem[] {
  const place = { queue: body.text(2), partition: body.text(2) };
  check(place.queue !== '');
  if ((flags & 8) === 0) {
    return body.list(4, () => {
      const transactionId = flags & 4 ? body.text(2) : '';
      return { json: itemJson({ ...place, transactionId }, body.sized(4)), id: undefined };
    });
  }
  const count = body.uint(4);
  const packed = body.sized(4);
  const { content, usedBytes } = inflate(packed);
  // The descriptor says whether the content size is stated.
  check(usedBytes === packed.length && packed[4]! >= 0x20);
  const frames = new Cursor(content);
  const items: PlainItem[] = [];
  while (items.length < count) items.push(readFrame(new Cursor(frames.sized(4)), place));
  frames.end();
  return items;
}

function readFrame(frame: Cursor, place: object): PlainItem {
  const [flags, id, transactionId] = [frame.uint(1), frame.uuid(), frame.text(2)];
  check((flags === 0 || flags === 8) && UUID_V7.test(id) && transactionId !== '');
  let headers: object | undefined;
  if (flags === 8) {
    const block = new Cursor(frame.sized(2));
    const pairs = block.list(2, () => [block.text(1), block.text(2)] as const);
    block.end();
    check(pairs.length > 0 && pairs.every(([name], i) => i === 0 || pairs[i - 1]![0] < name));
    headers = Object.fromEntries(pairs);
  }
  return { json: itemJson({ ...place, transactionId, headers }, frame.rest), id };
}

function itemJson(fields: object, payload: Uint8Array): string {
  const text = strictText(payload);
  JSON.parse(text);
  return `${JSON.stringify(fields).slice(0, -1)},"payload":${text}}`;
}

function inflate(frame: Buffer): { content: Buffer; usedBytes: number } {
  check(frame.readUInt32LE(0) === 0xfd2fb528);
  // Node returns what it has of a truncated frame. With more input it fails, or uses some of that.
  const padded = Buffer.concat([frame, Buffer.alloc(64, 0xff)]);
  const result = zstdDecompressSync(padded, { info: true, maxOutputLength: 1 << 20 }) as unknown;
  const { buffer, engine } = result as { buffer: Buffer; engine: { bytesWritten: number } };
  check(engine.bytesWritten <= frame.length);
  return { content: buffer, usedBytes: engine.bytesWritten };
}

function check(condition: boolean): void {
  if (!condition) throw new Error('malformed');
}
