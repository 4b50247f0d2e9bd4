// Packs the messages between two threads into one buffer that is transferred, not copied. It takes the same
// values as peer calls do, and the receiver's typed arrays are views of the buffer (ADR 0040).
//
// The buffer holds the typed arrays, each aligned to 8 bytes, and then a tape of float64 pairs: a tag and its
// operand. Strings travel beside it, each once. Field names and `kind` values are sent only in the first batch
// that uses them, because V8 must intern every new copy of a string before it can be a key.
//
// Bytes in a shared ring stay there. The batch has their address, and a reference that the reader releases (ADR 0076).

import { assert, InvariantError, setBytes } from '@queen-ts/base';
import type { SharedRing } from '@queen-ts/base';

const TAG = {
  UNDEFINED: 0,
  NULL: 1,
  BOOLEAN: 2,
  /** Read back as a small integer, which V8 does not box. */
  INTEGER: 3,
  FLOAT: 4,
  /** The operand is a position in `strings`, or `~position` in the table of names. */
  STRING: 5,
  /** From here on the operand is the number of elements. */
  ARRAY: 6,
  OBJECT: 7,
  MAP: 8,
  BYTES: 9,
  WORDS: 10,
  FLOATS: 11,
  /** The typed arrays of the next value get buffers of their own. */
  DETACHED: 12,
  /** The next pair is the number of a ring, and the start in it. */
  SHARED: 13,
  /** Byte arrays that the reader joins, because some are shared. */
  PARTS: 14,
} as const;

const ALIGNMENT = Float64Array.BYTES_PER_ELEMENT;
const TAPE_LENGTH_MIN = 8192;

/** Further and longer names travel as other strings do. */
const NAMES_MAX = 512;
const NAME_LENGTH_MAX = 32;

const NO_TAPE = new Float64Array(0);

type Column = Uint8Array | Uint32Array | Float64Array;

/** Byte arrays that the receiver gets as one, which saves the sender a copy. */
export class JoinedBytes {
  readonly parts: readonly Uint8Array[];
  readonly byteLength: number = 0;

  constructor(parts: readonly Uint8Array[]) {
    this.parts = parts;
    for (const part of parts) this.byteLength += part.length;
  }

  /** Copies the parts to `target`, from position `at` on. */
  copyTo(target: Uint8Array, at: number): void {
    for (const part of this.parts) {
      setBytes(target, part, at);
      at += part.length;
    }
  }
}

/** How one end of a link uses shared memory. */
export interface Sharing {
  /** In the same order at both ends. */
  readonly rings: readonly SharedRing[];
  /** If true, the receiver gets views that it must retain to use after it has returned. Otherwise it gets copies. */
  readonly borrows: boolean;
}

const NO_SHARING: Sharing = { rings: [], borrows: false };

/** What `postMessage` carries. */
export type Batch = readonly [
  buffer: ArrayBuffer,
  /** Byte offset of the tape, which ends with the buffer. */
  tapeStart: number,
  strings: readonly string[],
  newNames: readonly string[],
];

/** Collects values. Their typed arrays are read by {@link finish}, and must not change before. */
export class BatchWriter {
  #tape = new Float64Array(TAPE_LENGTH_MIN);
  #length = 0;
  #columns: (Column | JoinedBytes)[] = [];
  #columnBytes = 0;
  #strings = new Map<string, number>();
  readonly #names = new Map<string, number>();
  #newNames: string[] = [];
  readonly #rings: Sharing['rings'];
  /** The shared arrays of the value that is being added. */
  readonly #shared: Uint8Array[] = [];

  constructor({ rings }: Sharing = NO_SHARING) {
    this.#rings = rings;
  }

  get isEmpty(): boolean {
    return this.#length === 0;
  }

  /** Bytes of the typed arrays so far. */
  get columnBytes(): number {
    return this.#columnBytes;
  }

  /**
   * Adds a value, or throws InvariantError and adds nothing.
   * @param isLongLived the receiver gets copies of its typed arrays, since a view keeps the whole batch alive.
   */
  add(value: unknown, isLongLived = false): void {
    const length = this.#length;
    const columnCount = this.#columns.length;
    const columnBytes = this.#columnBytes;
    try {
      if (isLongLived) this.#put(TAG.DETACHED, 0);
      this.#write(value);
    } catch (error) {
      this.#length = length;
      this.#columns.length = columnCount;
      this.#columnBytes = columnBytes;
      this.#shared.length = 0;
      throw error;
    }
    for (let view = this.#shared.pop(); view; view = this.#shared.pop()) {
      this.#rings[ringOf(this.#rings, view)]!.retain(view);
    }
  }

  /** Returns the batch, and starts an empty one. */
  finish(): Batch {
    const tapeStart = this.#columnBytes;
    const { buffer } = Buffer.allocUnsafeSlow(tapeStart + this.#length * ALIGNMENT);
    const bytes = new Uint8Array(buffer);
    const words = new Uint32Array(buffer);
    const floats = new Float64Array(buffer);
    let at = 0;
    for (const column of this.#columns) {
      if (column instanceof Uint8Array) bytes.set(column, at);
      else if (column instanceof Uint32Array) words.set(column, at / 4);
      else if (column instanceof Float64Array) floats.set(column, at / 8);
      else column.copyTo(bytes, at);
      at += aligned(column.byteLength);
    }
    floats.set(this.#tape.subarray(0, this.#length), tapeStart / ALIGNMENT);
    const batch = [buffer, tapeStart, [...this.#strings.keys()], this.#newNames] as const;
    if (this.#length > 16 * TAPE_LENGTH_MIN) this.#tape = new Float64Array(TAPE_LENGTH_MIN);
    this.#length = 0;
    this.#columns = [];
    this.#columnBytes = 0;
    this.#strings = new Map();
    this.#newNames = [];
    return batch;
  }

  #write(value: unknown): void {
    if (typeof value === 'number')
      this.#put((value | 0) === value ? TAG.INTEGER : TAG.FLOAT, value);
    else if (typeof value === 'string') this.#writeString(value);
    else if (typeof value === 'boolean') this.#put(TAG.BOOLEAN, value ? 1 : 0);
    else if (value === undefined) this.#put(TAG.UNDEFINED, 0);
    else if (value === null) this.#put(TAG.NULL, 0);
    else if (typeof value === 'object') this.#writeObject(value);
    else throw new InvariantError(`a ${typeof value} cannot be sent to another thread`);
  }

  #writeString(text: string): void {
    let position = this.#strings.get(text);
    if (position === undefined) {
      position = this.#strings.size;
      this.#strings.set(text, position);
    }
    this.#put(TAG.STRING, position);
  }

  #writeName(name: string): void {
    let position = this.#names.get(name);
    if (position === undefined) {
      position = this.#names.size;
      if (position === NAMES_MAX || name.length > NAME_LENGTH_MAX) return this.#writeString(name);
      this.#names.set(name, position);
      this.#newNames.push(name);
    }
    this.#put(TAG.STRING, ~position);
  }

  #writeObject(value: object): void {
    if (Array.isArray(value)) {
      this.#put(TAG.ARRAY, value.length);
      for (const item of value) this.#write(item);
    } else if (value instanceof Uint8Array && ringOf(this.#rings, value) >= 0) {
      this.#put(TAG.SHARED, value.length);
      this.#put(ringOf(this.#rings, value), value.byteOffset);
      this.#shared.push(value);
    } else if (ArrayBuffer.isView(value)) {
      const column = value as Column;
      this.#put(tagOf(column), column.length);
      this.#columns.push(column);
      this.#columnBytes += aligned(column.byteLength);
    } else if (value instanceof JoinedBytes) {
      this.#writeJoined(value);
    } else if (value instanceof Map) {
      this.#put(TAG.MAP, value.size);
      for (const [key, item] of value) {
        this.#write(key);
        this.#write(item);
      }
    } else {
      assert(!(Symbol.iterator in value), 'only arrays and maps can be sent to another thread');
      const names = Object.keys(value);
      this.#put(TAG.OBJECT, names.length);
      for (const name of names) {
        const item = (value as Record<string, unknown>)[name];
        this.#writeName(name);
        if (name === 'kind' && typeof item === 'string') this.#writeName(item);
        else this.#write(item);
      }
    }
  }

  #writeJoined(joined: JoinedBytes): void {
    if (joined.parts.some((part) => ringOf(this.#rings, part) >= 0)) {
      this.#put(TAG.PARTS, joined.parts.length);
      for (const part of joined.parts) this.#writeObject(part);
      return;
    }
    this.#put(TAG.BYTES, joined.byteLength);
    this.#columns.push(joined);
    this.#columnBytes += aligned(joined.byteLength);
  }

  #put(tag: number, operand: number): void {
    if (this.#length === this.#tape.length) {
      const tape = new Float64Array(2 * this.#length);
      tape.set(this.#tape);
      this.#tape = tape;
    }
    this.#tape[this.#length] = tag;
    this.#tape[this.#length + 1] = operand;
    this.#length += 2;
  }
}

/** Reads the values of all batches of one writer, in order. */
export class BatchReader {
  readonly #names: string[] = [];
  #buffer = NO_TAPE.buffer;
  #strings: readonly string[] = [];
  #tape = NO_TAPE;
  #position = 0;
  #columnStart = 0;
  #isDetaching = false;
  readonly #rings: Sharing['rings'];
  #borrows: boolean;
  /** The shared arrays of the batch that is being read. */
  readonly #shared: Uint8Array[] = [];

  constructor({ rings, borrows }: Sharing = NO_SHARING) {
    this.#rings = rings;
    this.#borrows = borrows;
  }

  /** Passes each value of the next batch to `receive`. */
  read([buffer, tapeStart, strings, newNames]: Batch, receive: (value: unknown) => void): void {
    for (const name of newNames) this.#names.push(internalized(name));
    this.#buffer = buffer;
    this.#strings = strings;
    this.#tape = new Float64Array(buffer, tapeStart);
    this.#position = 0;
    this.#columnStart = 0;
    while (this.#position < this.#tape.length) receive(this.#next());
    for (let view = this.#shared.pop(); view; view = this.#shared.pop()) {
      this.#rings[ringOf(this.#rings, view)]!.release(view);
    }
    // An idle channel must not keep a large batch alive.
    this.#buffer = NO_TAPE.buffer;
    this.#strings = [];
    this.#tape = NO_TAPE;
  }

  #next(): unknown {
    const tag = this.#tape[this.#position]! | 0;
    const operand = this.#tape[this.#position + 1]!;
    this.#position += 2;
    switch (tag) {
      case TAG.INTEGER:
        return operand | 0;
      case TAG.STRING:
        return this.#stringAt(operand | 0);
      case TAG.FLOAT:
        return operand;
      case TAG.OBJECT:
        return this.#readObject(operand | 0);
      case TAG.ARRAY:
        return this.#readArray(operand | 0);
      case TAG.BYTES:
        return this.#take(new Uint8Array(this.#buffer, this.#columnStart, operand));
      case TAG.WORDS:
        return this.#take(new Uint32Array(this.#buffer, this.#columnStart, operand));
      case TAG.FLOATS:
        return this.#take(new Float64Array(this.#buffer, this.#columnStart, operand));
      case TAG.UNDEFINED:
        return undefined;
      case TAG.NULL:
        return null;
      case TAG.BOOLEAN:
        return operand === 1;
      case TAG.MAP:
        return new Map(Array.from({ length: operand }, () => [this.#next(), this.#next()]));
      case TAG.DETACHED:
        return this.#readDetached();
      case TAG.SHARED:
        return this.#readShared(operand);
      case TAG.PARTS:
        return this.#readParts(operand | 0);
      default:
        throw new InvariantError(`a batch has the unknown tag ${tag}`);
    }
  }

  #stringAt(position: number): string {
    return position < 0 ? this.#names[~position]! : this.#strings[position]!;
  }

  #readArray(length: number): unknown[] {
    const items: unknown[] = [];
    for (let i = 0; i < length; i += 1) items.push(this.#next());
    return items;
  }

  #readObject(size: number): object {
    let object: Record<string, unknown> = {};
    for (let i = 0; i < size; i += 1) {
      const name = this.#stringAt(this.#tape[this.#position + 1]! | 0);
      this.#position += 2;
      // An assignment would set the prototype.
      if (name === '__proto__') object = { ...object, [name]: this.#next() };
      else object[name] = this.#next();
    }
    return object;
  }

  #readShared(length: number): Uint8Array {
    const { memory } = this.#rings[this.#tape[this.#position]!]!;
    const view = new Uint8Array(memory.bytes, this.#tape[this.#position + 1], length);
    this.#position += 2;
    this.#shared.push(view);
    return this.#borrows ? view : joined([view]);
  }

  #readParts(count: number): Uint8Array {
    const borrows = this.#borrows;
    this.#borrows = true;
    const parts = this.#readArray(count) as Uint8Array[];
    this.#borrows = borrows;
    return joined(parts);
  }

  #readDetached(): unknown {
    this.#isDetaching = true;
    const value = this.#next();
    this.#isDetaching = false;
    return value;
  }

  #take(column: Column): Column {
    this.#columnStart += aligned(column.byteLength);
    return this.#isDetaching ? column.slice() : column;
  }
}

/** The position of the ring that has these bytes, or -1. */
function ringOf(rings: Sharing['rings'], view: Uint8Array): number {
  for (let i = 0; i < rings.length; i += 1) if (rings[i]!.contains(view)) return i;
  return -1;
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  const all = new JoinedBytes(parts);
  const bytes = new Uint8Array(Buffer.allocUnsafeSlow(all.byteLength).buffer);
  all.copyTo(bytes, 0);
  return bytes;
}

/** The copy of `name` that V8 compares by identity. */
function internalized(name: string): string {
  return Object.keys({ [name]: true })[0]!;
}

function tagOf(column: Column): number {
  if (column instanceof Uint8Array) return TAG.BYTES;
  if (column instanceof Uint32Array) return TAG.WORDS;
  assert(column instanceof Float64Array, 'this typed array cannot be sent to another thread');
  return TAG.FLOATS;
}

function aligned(size: number): number {
  return Math.ceil(size / ALIGNMENT) * ALIGNMENT;
}
