// The values of peer calls: MessagePack, written by msgpackr. Values describe
// themselves, so new fields and command kinds need no change here. What msgpackr would alter or copy
// travels as an extension type. Format: docs/internals/format/peer-protocol.md.

import { CodecError, Slab } from '@queen-ts/base';
import { addExtension, Packr } from 'msgpackr/pack';
import { Buffer } from 'node:buffer';
import { PREDEFINED_RECORDS } from './peer-records.ts';

/** Maximum nesting of a value; also what stops a cyclic one. */
const DEPTH_MAX = 64;

/** A larger value gets its own buffer: msgpackr would allocate four times the size and keep it. */
const SHARED_BYTES_MAX = 64 * 1024;

/** Initial size of the buffer that msgpackr packs smaller values into, one after the other. */
const SHARED_BUFFER_BYTES = 8 * 1024;

/** Upper bound on the bytes of a number, or of the header of any other value. */
const HEADER_BYTES_MAX = 9;

const BYTE_ORDER_MARK = 0xfeff;

/** Decoded columns are as short-lived as the commands and outcomes that hold them. */
const COLUMNS = new Slab();

/** The data of an extension type. Our own classes keep the extensions from affecting other packers. */
abstract class Extension<T> {
  readonly data: T;

  constructor(data: T) {
    this.data = data;
  }
}

class Words extends Extension<Uint8Array> {}
class Floats extends Extension<Uint8Array> {}
class Utf16Text extends Extension<Uint8Array> {}
class Entries extends Extension<unknown> {}

const dataOf = <T>({ data }: Extension<T>): T => data;

addExtension({ type: 0x51, Class: Words, pack: dataOf, unpack: readWords });
addExtension({ type: 0x52, Class: Floats, pack: dataOf, unpack: readFloats });
addExtension({ type: 0x53, Class: Utf16Text, pack: dataOf, unpack: readUtf16 });
addExtension({ type: 0x54, Class: Entries, write: dataOf, read: Object.fromEntries });

/** The number of msgpackr record ids that fit in one byte. */
const RECORD_IDS = 64;

/** Objects are records, which leaves MessagePack maps to `Map`. */
const PACKER = new Packr({
  useRecords: true,
  // With `isShared`, a message that defines one of these ids again affects no later message.
  structures: PREDEFINED_RECORDS.map((names) => Object.assign([...names], { isShared: true })),
  maxSharedStructures: PREDEFINED_RECORDS.length,
  maxOwnStructures: RECORD_IDS - PREDEFINED_RECORDS.length,
  mapsAsObjects: false,
  useToJSON: false,
});

const PREDEFINED_NAMES = new Set(PREDEFINED_RECORDS.flat());

/** An upper bound on the packed size of what was visited so far. */
interface SizeBound {
  bytes: number;
}

/**
 * Encodes null, undefined, booleans, numbers, strings, `Uint8Array`, `Uint32Array`, `Float64Array`, and
 * arrays, maps and objects of those. Typed arrays are copied once; -0 becomes 0. Throws CodecError.
 */
export function encodeValue(value: unknown): Uint8Array {
  const size: SizeBound = { bytes: 0 };
  const packable = toPackable(value, size, 0);
  if (size.bytes <= SHARED_BYTES_MAX) return bytesOf(PACKER.pack(packable));
  // msgpackr leaves the last few bytes of a buffer unused.
  PACKER.useBuffer(Buffer.allocUnsafeSlow(size.bytes + 2 * HEADER_BYTES_MAX));
  try {
    return bytesOf(PACKER.pack(packable));
  } finally {
    PACKER.useBuffer(Buffer.allocUnsafeSlow(SHARED_BUFFER_BYTES));
  }
}

/** Decodes one value. Byte arrays are views of `bytes`. Throws CodecError. */
export function decodeValue(bytes: Uint8Array): unknown {
  try {
    // A view of its own: msgpackr adds a property to its input.
    return PACKER.unpack(bytesOf(bytes));
  } catch (error) {
    if (error instanceof CodecError) throw error;
    // Not msgpackr's message, which may quote payloads.
    throw new CodecError(`${bytes.length} bytes are not one MessagePack value`);
  }
}

/** A copy of the value's structure in which everything is of a type that msgpackr keeps intact. */
function toPackable(value: unknown, size: SizeBound, depth: number): unknown {
  size.bytes += HEADER_BYTES_MAX;
  switch (typeof value) {
    case 'undefined':
    case 'boolean':
    case 'number':
      return value;
    case 'string':
      size.bytes += 3 * value.length;
      return isPlainText(value) ? value : new Utf16Text(Buffer.from(value, 'utf16le'));
    case 'object':
      return value === null ? null : objectToPackable(value, size, depth + 1);
    default:
      throw new CodecError(`a ${typeof value} cannot be sent to a peer`);
  }
}

function objectToPackable(value: object, size: SizeBound, depth: number): unknown {
  if (depth > DEPTH_MAX) throw new CodecError('a value is nested too deeply');
  if (Array.isArray(value)) return value.map((item) => toPackable(item, size, depth));
  if (ArrayBuffer.isView(value)) {
    size.bytes += value.byteLength;
    if (value instanceof Uint8Array) return value;
    if (value instanceof Uint32Array) return new Words(bytesOf(value));
    if (value instanceof Float64Array) return new Floats(bytesOf(value));
  } else if (value instanceof Map) {
    const map = new Map<unknown, unknown>();
    for (const [key, item] of value as ReadonlyMap<unknown, unknown>) {
      map.set(toPackable(key, size, depth), toPackable(item, size, depth));
    }
    return map;
  } else if (Object.prototype.toString.call(value) === '[object Object]') {
    return recordToPackable(value as Readonly<Record<string, unknown>>, size, depth);
  }
  throw new CodecError(`a ${value.constructor.name} cannot be sent to a peer`);
}

function recordToPackable(
  value: Readonly<Record<string, unknown>>,
  size: SizeBound,
  depth: number,
): unknown {
  const names = Object.keys(value);
  if (!names.every(isPlainName)) return new Entries(toPackable(Object.entries(value), size, depth));
  const record = { ...value };
  for (const name of names) {
    size.bytes += HEADER_BYTES_MAX + 3 * name.length;
    const item = value[name];
    const packable = toPackable(item, size, depth);
    if (packable !== item) record[name] = packable;
  }
  return record;
}

/** msgpackr replaces lone surrogates, and drops a byte order mark at the start of a long string. */
function isPlainText(text: string): boolean {
  return text.isWellFormed() && text.charCodeAt(0) !== BYTE_ORDER_MARK;
}

/** msgpackr renames `__proto__`, and uses `__keys__` itself. */
function isPlainName(name: string): boolean {
  return PREDEFINED_NAMES.has(name) || (isPlainText(name) && !name.startsWith('__'));
}

function readWords(bytes: Uint8Array): Uint32Array {
  const words = COLUMNS.words(countOf(bytes, Uint32Array.BYTES_PER_ELEMENT));
  bytesOf(words).set(bytes);
  return words;
}

function readFloats(bytes: Uint8Array): Float64Array {
  const floats = COLUMNS.floats(countOf(bytes, Float64Array.BYTES_PER_ELEMENT));
  bytesOf(floats).set(bytes);
  return floats;
}

function readUtf16(bytes: Uint8Array): string {
  const size = 2 * countOf(bytes, 2);
  return Buffer.from(bytes.buffer, bytes.byteOffset, size).toString('utf16le');
}

function countOf({ length }: Uint8Array, elementSize: number): number {
  if (length % elementSize === 0) return length / elementSize;
  throw new CodecError(`${length} bytes are not a multiple of ${elementSize}`);
}

/** The elements as they lie in memory: all supported processors are little-endian. */
function bytesOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}
