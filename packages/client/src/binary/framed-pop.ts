// Decodes a `QPF1` pop response into the messages that its JSON form has.

import type { Message } from '../consume/message.ts';

const MAGIC = [0x51, 0x50, 0x46, 0x31];
const FLAG_TRACE_ID = 1;
const FLAG_PRODUCER = 2;
const ID_SIZE = 16;
const JOB_ID_START = 'queen-job:'.length;

/** The broker's partition ids: these bytes, and the partition's number in six more. */
const PARTITION_ID_PREFIX = [0x71, 0x75, 0x65, 0x6e, 0x74, 0x73, 0x80, 0x00, 0x80, 0x00];

const HEX_DIGITS = Array.from('0123456789abcdef', (digit) => digit.charCodeAt(0));

/** Where the digits of each byte of an id stand in its text, and the characters of the id that is being read. */
const DIGITS_AT = [0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34];
const ID_CHARACTERS = Array.from({ length: 36 }, () => 0x2d);

const DECODER = new TextDecoder('utf-8', { ignoreBOM: true });

type ParseJson = (text: string) => unknown;

/** Messages in pop mode whose receipts differ only in their position. */
type ReceiptRun = readonly [
  count: number,
  token: string,
  deliveryAttempt: number,
  failureCount: number,
  deliveredAt: string,
  visibleAt: string,
  remainingMs: number,
];

interface NodeBuffer {
  toString(encoding: 'utf8', start: number, end: number): string;
}

/** The record that is being read, with what its messages share. */
interface Reading {
  /** Each message begins as a copy of it. V8 may allocate the objects of a literal in the old generation (ADR 0021). */
  readonly shared: { -readonly [Key in keyof Message]: Message[Key] };
  readonly parseJson: ParseJson;
  readonly messages: Message[];
  /** The offsets that are delivered, both inclusive: a record may hold others. */
  first: number;
  last: number;
  /** The texts of the creation times so far. The messages of one push share theirs. */
  readonly times: Map<number, string>;
}

/** Whether a response body is in this form. */
export function isFramedPop(bytes: Uint8Array): boolean {
  return MAGIC.every((byte, i) => bytes[i] === byte);
}

/** Returns the messages and the keys beside them. Throws when the body is malformed. */
export function decodeFramedPop(bytes: Uint8Array, parseJson: ParseJson): { messages: Message[] } {
  const source = new ByteSource(bytes);
  source.skip(MAGIC.length);
  const version = source.u8();
  if (version > 2) throw new RangeError(`unknown version ${version}`);
  const {
    jobRuns = [],
    jobSteps = [],
    receipts = [],
    ...side
  } = (version === 0 ? {} : JSON.parse(source.text(source.u32()))) as {
    jobRuns?: [first: number, count: number][];
    jobSteps?: [position: number, step: number][];
    receipts?: ReceiptRun[];
  };
  source.skip(source.u16());
  const shared = {
    id: '',
    transactionId: '',
    traceId: null,
    data: null,
    producerSub: null,
    createdAt: '',
    partitionId: '',
    partition: '',
    leaseId: source.text(source.u16()),
    consumerGroup: source.text(source.u16()),
    deliveryAttempt: 0,
    offset: 0,
  };
  const reading: Reading = { shared, first: 0, last: 0, parseJson, messages: [], times: new Map() };
  for (let claims = source.u32(); claims > 0; claims--) {
    shared.partitionId = source.partitionId();
    shared.partition = source.text(source.u16());
    reading.first = source.u64();
    reading.last = source.u64();
    shared.deliveryAttempt = source.u32();
    for (let records = source.u32(); records > 0; records--) readRecord(source, reading);
  }
  if (version === 2) addReceipts(reading.messages, receipts);
  for (const [first, count] of jobRuns)
    for (const message of reading.messages.slice(first, first + count)) {
      const end = message.transactionId.indexOf(':', JOB_ID_START);
      message.jobId = message.transactionId.slice(JOB_ID_START, end < 0 ? undefined : end);
    }
  for (const [position, step] of jobSteps) reading.messages[position]!.jobStep = step;
  return { ...side, messages: reading.messages };
}

function addReceipts(messages: readonly Message[], runs: readonly ReceiptRun[]): void {
  if (runs.reduce((sum, [count]) => sum + count, 0) !== messages.length)
    throw new RangeError('the receipts do not match the messages');
  let next = 0;
  for (const [count, token, attempt, failureCount, deliveredAt, visibleAt, remainingMs] of runs) {
    const head = `${token}.`;
    for (let i = 0; i < count; i++) {
      const message = messages[next++]!;
      message.leaseId = message.receipt = head + i;
      message.deliveryAttempt = attempt;
      message.failureCount = failureCount;
      message.redelivered = attempt > 1;
      message.deliveredAt = deliveredAt;
      message.visibleAt = visibleAt;
      message.remainingMs = remainingMs;
    }
  }
}

function readRecord(source: ByteSource, reading: Reading): void {
  const start = source.u64();
  const createdUs = source.u64();
  const count = source.u32();
  if (source.u8() !== 0) throw new RangeError('a record is compressed');
  const recordEnd = source.u32() + source.position;
  let createdAt = reading.times.get(createdUs);
  if (createdAt === undefined) reading.times.set(createdUs, (createdAt = timestamp(createdUs)));
  reading.shared.createdAt = createdAt;
  for (let offset = start; offset < start + count; offset++) {
    const end = source.u32() + source.position;
    if (offset < reading.first || offset > reading.last) source.skip(end - source.position);
    else reading.messages.push(readMessage(source, reading, offset, end));
  }
  source.skip(recordEnd - source.position);
}

function readMessage(source: ByteSource, reading: Reading, offset: number, end: number): Message {
  const flags = source.u8();
  if ((flags & ~(FLAG_TRACE_ID | FLAG_PRODUCER)) !== 0) {
    throw new RangeError(`a message has the flags ${flags}`);
  }
  const message = { ...reading.shared };
  message.id = source.uuid();
  if (flags & FLAG_TRACE_ID) message.traceId = source.uuid();
  message.transactionId = source.text(source.u16());
  if (flags & FLAG_PRODUCER) message.producerSub = source.text(source.u16());
  const { parseJson } = reading;
  if (end !== source.position) message.data = parseJson(source.text(end - source.position));
  message.offset = offset;
  return message;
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
  /** The same bytes if they are a Buffer, which decodes a range faster than a TextDecoder. */
  readonly #buffer: NodeBuffer | undefined;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#buffer = 'readUInt8' in bytes ? bytes : undefined;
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
    const start = this.skip(size);
    if (this.#buffer !== undefined) return this.#buffer.toString('utf8', start, start + size);
    return DECODER.decode(this.#bytes.subarray(start, start + size));
  }

  uuid(): string {
    const start = this.skip(ID_SIZE);
    for (let i = 0; i < ID_SIZE; i++) putByte(i, this.#bytes[start + i]!);
    return String.fromCharCode.apply(null, ID_CHARACTERS);
  }

  /** Reads a partition number, and returns its id. */
  partitionId(): string {
    const start = this.skip(8);
    for (let i = 0; i < ID_SIZE; i++) {
      putByte(i, PARTITION_ID_PREFIX[i] ?? this.#bytes[start + ID_SIZE - 1 - i]!);
    }
    return String.fromCharCode.apply(null, ID_CHARACTERS);
  }
}

function putByte(position: number, byte: number): void {
  const at = DIGITS_AT[position]!;
  ID_CHARACTERS[at] = HEX_DIGITS[byte >> 4]!;
  ID_CHARACTERS[at + 1] = HEX_DIGITS[byte & 15]!;
}
