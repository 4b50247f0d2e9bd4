// The binary forms written and read the plain way, from their description: no code of the broker or the SDK.

import { zstdCompressSync } from 'node:zlib';

/** Text, which goes as UTF-8, or bytes as they are. */
export type Bytes = string | Uint8Array;

/** A message to push. `payload` is JSON text. */
export interface SentMessage {
  readonly payload: Bytes;
  readonly transactionId?: Bytes;
  /** Frames only: a UUID. */
  readonly id?: string;
  /** Frames only. */
  readonly headers?: readonly (readonly [name: Bytes, value: Bytes])[];
}

/** Messages for one partition. */
export interface SentGroup {
  readonly queue: Bytes;
  readonly partition: Bytes;
  readonly messages: readonly SentMessage[];
}

/** Bytes from hexadecimal digits, with any white space between them. */
export function hex(digits: string): Buffer {
  return Buffer.from(digits.replaceAll(/[\s-]/g, ''), 'hex');
}

/** The parts one after the other. */
export function join(...parts: readonly Bytes[]): Buffer<ArrayBuffer> {
  return Buffer.concat(parts.map((part) => Buffer.from(part)));
}

/** An unsigned little-endian integer of `width` bytes. */
export function uint(width: number, value: number): Buffer {
  const bytes = Buffer.alloc(width);
  bytes.writeUIntLE(value, 0, width);
  return bytes;
}

/** The parts after their total length. */
export function sized(width: number, ...parts: readonly Bytes[]): Buffer {
  const bytes = join(...parts);
  return join(uint(width, bytes.length), bytes);
}

/** A UUIDv7 that differs from its neighbours in every word. */
export function messageId(n: number): string {
  const part = (digits: number): string =>
    ((n * 2_654_435_761) % 16 ** digits).toString(16).padStart(digits, '0');
  return `019${part(5)}-${part(4)}-7${part(3)}-8${part(3)}-${part(12)}`;
}

/** A message frame as a client sends it. */
function frame({ id = messageId(1), transactionId = '', headers, payload }: SentMessage): Buffer {
  const pairs = headers?.map(([name, value]) => join(sized(1, name), sized(2, value)));
  const block = pairs === undefined ? '' : sized(2, uint(2, pairs.length), ...pairs);
  return sized(
    4,
    uint(1, pairs === undefined ? 0 : 8),
    hex(id),
    sized(2, transactionId),
    block,
    payload,
  );
}

/** Turns what a group or a group list holds into the zstd frame that is sent. */
export type Pack = (content: Buffer) => Uint8Array;

/** A `QPB1` body in the form that `flags` select. */
export function pushBody(
  flags: number,
  groups: readonly SentGroup[],
  pack: Pack = zstdCompressSync,
): Buffer<ArrayBuffer> {
  const list = groupList(flags, groups, pack);
  const rest = flags & 1 ? join(uint(4, list.length), pack(list)) : list;
  return join('QPB1', uint(1, flags), rest);
}

/** A `QTB1` body. */
export function transactionBody(
  { flags = 0, head = '' }: { readonly flags?: number; readonly head?: object | string },
  groups: readonly SentGroup[],
  pack: Pack = zstdCompressSync,
): Buffer<ArrayBuffer> {
  const json = typeof head === 'string' ? head : JSON.stringify(head);
  return join('QTB1', uint(1, flags), sized(4, json), groupList(8, groups, pack));
}

function groupList(flags: number, groups: readonly SentGroup[], pack: Pack): Buffer {
  const plain = ({ transactionId = '', payload }: SentMessage): Buffer =>
    join(flags & 4 ? sized(2, transactionId) : '', sized(4, payload));
  const parts = groups.flatMap(({ queue, partition, messages }) => [
    sized(2, queue),
    sized(2, partition),
    uint(4, messages.length),
    flags & 8
      ? sized(4, pack(Buffer.concat(messages.map(frame))))
      : Buffer.concat(messages.map(plain)),
  ]);
  return Buffer.concat([uint(4, groups.length), ...parts]);
}

/** Takes values from the front of some bytes. Throws when they run out or a text is not UTF-8. */
export class Cursor {
  rest: Buffer;

  constructor(bytes: Uint8Array) {
    this.rest = Buffer.from(bytes);
  }

  bytes(size: number): Buffer {
    if (size > this.rest.length) throw new Error('too short');
    const taken = this.rest.subarray(0, size);
    this.rest = this.rest.subarray(size);
    return taken;
  }

  uint(width: number): number {
    return this.bytes(width).reduceRight((value, byte) => value * 256 + byte, 0);
  }

  sized(width: number): Buffer {
    return this.bytes(this.uint(width));
  }

  text(width: number): string {
    return strictText(this.sized(width));
  }

  uuid(): string {
    return this.bytes(16)
      .toString('hex')
      .replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  }

  /** Reads a count of `width` bytes, and that many elements. */
  list<T>(width: number, element: () => T): T[] {
    const elements: T[] = [];
    for (let left = this.uint(width); left > 0; left--) elements.push(element());
    return elements;
  }

  end(): void {
    if (this.rest.length > 0) throw new Error('bytes are left');
  }
}

/** Throws unless the bytes are UTF-8. */
export function strictText(bytes: Uint8Array): string {
  return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
}

/** A `QPF1` response, with its messages as the JSON response has them but for a decimal `partitionId`. */
export interface FramedPop {
  readonly side: unknown;
  readonly queue: string;
  readonly messages: readonly {
    readonly id: string;
    readonly transactionId: string;
    readonly partitionId: string;
    readonly leaseId: string;
    readonly data: unknown;
  }[];
}

/** Reads a response. Throws unless every size and range in it is exact. */
export function readFramedPop(bytes: Uint8Array): FramedPop {
  const body = new Cursor(bytes);
  if (body.bytes(5).toString('latin1') !== 'QPF1\u0001') throw new Error('not a framed pop');
  const side: unknown = JSON.parse(body.text(4));
  const [queue, leaseId, consumerGroup] = [body.text(2), body.text(2), body.text(2)];
  const claims = body.list(4, () => {
    const [partitionId, partition] = [String(body.uint(8)), body.text(2)];
    const [first, last, deliveryAttempt] = [body.uint(8), body.uint(8), body.uint(4)];
    const messages = body.list(4, () => readRecord(body)).flat();
    if (messages[0]?.offset !== first || messages.at(-1)?.offset !== last) {
      throw new Error('the claim has other offsets than its records');
    }
    return messages.map((it) => ({
      ...it,
      partitionId,
      partition,
      leaseId,
      consumerGroup,
      deliveryAttempt,
    }));
  });
  body.end();
  return { side, queue, messages: claims.flat() };
}

function readRecord(body: Cursor) {
  const [first, us, count, codec] = [body.uint(8), body.uint(8), body.uint(4), body.uint(1)];
  if (codec !== 0) throw new Error('a compressed record');
  const micros = String(us % 1000).padStart(3, '0');
  const createdAt = new Date(Math.floor(us / 1000)).toISOString().replace('Z', `${micros}Z`);
  const frames = new Cursor(body.sized(4));
  const messages = Array.from({ length: count }, (_, i) => {
    const message = new Cursor(frames.sized(4));
    const flags = message.uint(1);
    if (flags > 3) throw new Error(`frame flags ${flags}`);
    return {
      id: message.uuid(),
      traceId: flags & 1 ? message.uuid() : null,
      transactionId: message.text(2),
      producerSub: flags & 2 ? message.text(2) : null,
      data: JSON.parse(strictText(message.rest)) as unknown,
      createdAt,
      offset: first + i,
    };
  });
  frames.end();
  return messages;
}
