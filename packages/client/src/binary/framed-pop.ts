// Decodes a `QPF1` pop response into the messages that its JSON form has.

import type { Message } from '../consume/message.ts';

const MAGIC = [0x51, 0x50, 0x46, 0x31];
const FLAG_TRACE_ID = 1;
const FLAG_PRODUCER = 2;
const ID_SIZE = 16;

/** The broker's partition ids: this, and the partition's number in twelve hexadecimal digits. */
const PARTITION_ID_PREFIX = '7175656e-7473-8000-8000-';

const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));
const DECODER = new TextDecoder('utf-8', { ignoreBOM: true });

type ParseJson = (text: string) => unknown;

/** What the messages of a record share. */
type Shared = Omit<Message, 'id' | 'transactionId' | 'traceId' | 'data' | 'producerSub' | 'offset'>;

/** Whether a response body is in this form. */
export function isFramedPop(bytes: Uint8Array): boolean {
  return MAGIC.every((byte, i) => bytes[i] === byte);
}

/** Returns the messages and the keys beside them. Throws when the body is malformed. */
export function decodeFramedPop(bytes: Uint8Array, parseJson: ParseJson): { messages: Message[] } {
  const source = new ByteSource(bytes);
  source.skip(MAGIC.length);
  const version = source.u8();
  if (version > 1) throw new RangeError(`unknown version ${version}`);
  const side = version === 0 ? {} : (JSON.parse(source.text(source.u32())) as object);
  source.skip(source.u16());
  const leaseId = source.text(source.u16());
  const consumerGroup = source.text(source.u16());
  const messages: Message[] = [];
  for (let claims = source.u32(); claims > 0; claims--) {
    const partitionId = PARTITION_ID_PREFIX + source.u64().toString(16).padStart(12, '0');
    const partition = source.text(source.u16());
    const [first, last, deliveryAttempt] = [source.u64(), source.u64(), source.u32()];
    const claim = { partitionId, partition, leaseId, consumerGroup, deliveryAttempt };
    for (let records = source.u32(); records > 0; records--) {
      readRecord(source, { claim, first, last, parseJson }, messages);
    }
  }
  return { ...side, messages };
}

/** Adds the messages whose offsets are in [first, last]: a record may hold others. */
function readRecord(
  source: ByteSource,
  from: { claim: Omit<Shared, 'createdAt'>; first: number; last: number; parseJson: ParseJson },
  messages: Message[],
): void {
  const { claim, first, last, parseJson } = from;
  const [start, createdAt, count] = [source.u64(), timestamp(source.u64()), source.u32()];
  if (source.u8() !== 0) throw new RangeError('a record is compressed');
  const frames = source.part(source.u32());
  const shared = { createdAt, ...claim };
  for (let offset = start; offset < start + count; offset++) {
    const end = frames.u32() + frames.position;
    if (offset < first || offset > last) frames.skip(end - frames.position);
    else messages.push(readMessage(frames, { end, offset, shared, parseJson }));
  }
}

function readMessage(
  source: ByteSource,
  frame: { end: number; offset: number; shared: Shared; parseJson: ParseJson },
): Message {
  const { end, offset, shared, parseJson } = frame;
  const flags = source.u8();
  if ((flags & ~(FLAG_TRACE_ID | FLAG_PRODUCER)) !== 0) {
    throw new RangeError(`a message has the flags ${flags}`);
  }
  const id = source.uuid();
  const traceId = flags & FLAG_TRACE_ID ? source.uuid() : null;
  const transactionId = source.text(source.u16());
  const producerSub = flags & FLAG_PRODUCER ? source.text(source.u16()) : null;
  const data = end === source.position ? null : parseJson(source.text(end - source.position));
  return { id, transactionId, traceId, data, producerSub, ...shared, offset };
}

function timestamp(us: number): string {
  const ms = new Date(Math.floor(us / 1000)).toISOString();
  return `${ms.slice(0, -1)}${String(us % 1000).padStart(3, '0')}Z`;
}

/** Reads little-endian values in order. Throws RangeError at the end of the bytes. */
class ByteSource {
  position = 0;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  /** Returns the position of the first byte that it skips. */
  skip(size: number): number {
    const at = this.position;
    if (size < 0 || at + size > this.#bytes.length) throw new RangeError('it is truncated');
    this.position = at + size;
    return at;
  }

  u8(): number {
    return this.#view.getUint8(this.skip(1));
  }

  u16(): number {
    return this.#view.getUint16(this.skip(2), true);
  }

  u32(): number {
    return this.#view.getUint32(this.skip(4), true);
  }

  u64(): number {
    return this.u32() + this.u32() * 2 ** 32;
  }

  text(size: number): string {
    return DECODER.decode(this.#bytes.subarray(this.skip(size), this.position));
  }

  part(size: number): ByteSource {
    return new ByteSource(this.#bytes.subarray(this.skip(size), this.position));
  }

  uuid(): string {
    const start = this.skip(ID_SIZE);
    let text = '';
    for (let i = 0; i < ID_SIZE; i++) {
      if (i === 4 || i === 6 || i === 8 || i === 10) text += '-';
      text += HEX[this.#bytes[start + i]!]!;
    }
    return text;
  }
}
