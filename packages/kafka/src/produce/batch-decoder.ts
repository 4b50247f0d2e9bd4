// Turns the records of a batch into the columns of a push. A record's key names its partition, or else a name that
// starts with `~` does.

import { encodeUtf8, skipNonAscii } from '@queen-ts/base';
import type { HashKey, Id128 } from '@queen-ts/base';
import {
  DEFAULT_TENANT,
  NAME_BUDGET_BYTES,
  PUSH_ITEMS_MAX,
  PushColumns,
  pushCommandOf,
} from '@queen-ts/protocol';
import type { PushCommand } from '@queen-ts/protocol';
import { hash } from 'node:crypto';
import { batchTooLarge, invalidBatch } from './batch-error.ts';
import type { BatchHeader } from './batch-header.ts';
import type { BodyPool } from './body-pool.ts';
import { inflate } from './compression/inflate.ts';
import { Output } from './compression/output.ts';
import { HEX } from './json-text.ts';
import { BODY_BYTES_KEPT_MAX, MessageWriter } from './message-writer.ts';
import { NULL_SIZE, RecordReader } from './record-reader.ts';
import { STEP_BYTES } from './steps.ts';
import type { Steps } from './steps.ts';

/** Limits of one batch, which the leader plans in one step. */
export const BATCH_LIMITS = {
  records: PUSH_ITEMS_MAX,
  /** Bytes of its records after decompression. A topic with a higher `max.message.bytes` has that limit. */
  inflatedBytes: 16 * 1024 * 1024,
} as const;

/** What a record adds to a step besides its bytes. */
const RECORD_STEP_BYTES = 64;

/** A longer key that cannot be a name is represented by its SHA-256. */
const HEX_KEY_BYTES_MAX = 32;

const TILDE = 0x7e;
const LETTER_X = 0x78;
const NO_BYTES = new Uint8Array(0);

/** Where a batch goes, and what its topic's settings say about it. */
export interface BatchTarget {
  readonly topic: string;
  readonly lane: number;
  /** `kafkaKeys: ignore`. */
  readonly ignoresKeys: boolean;
  /** `cleanup.policy=compact`. */
  readonly requiresKeys: boolean;
  /** `message.timestamp.type=LogAppendTime`. */
  readonly usesAppendTime: boolean;
  /** `max.message.bytes`. */
  readonly batchBytesMax: number;
  /** The node's limit. Below it, the messages may take twice the limit of the records. */
  readonly storedBytesMax: number;
  /** The `sub` of the producer's token. */
  readonly producerSub: string | null;
  /** The inflated bytes for which there is memory now, if that may be less than the limit. */
  readonly roomBytes?: number;
}

/** The most bytes of a batch's records after decompression. */
export function inflatedMaxOf({ batchBytesMax, storedBytesMax }: BatchTarget): number {
  return Math.min(Math.max(BATCH_LIMITS.inflatedBytes, batchBytesMax), storedBytesMax);
}

/** What decoding needs from its node. */
export interface DecoderParts {
  readonly hashKey: HashKey;
  readonly mintIds: (count: number) => Id128;
}

/** Decodes one batch at a time, and keeps its buffers for the next. */
export class BatchDecoder {
  readonly #parts: DecoderParts;
  readonly #bodies: BodyPool;
  readonly #names: { readonly hashKey: HashKey; readonly tenantSize: number };
  readonly #output = new Output();
  readonly #record = new RecordReader();
  readonly #columns = new PushColumns();
  readonly #messages: MessageWriter;
  /** The group of the records without a key, or -1 before the first one. */
  #keylessGroup = -1;

  constructor(parts: DecoderParts, bodies: BodyPool) {
    this.#bodies = bodies;
    this.#parts = parts;
    this.#names = { hashKey: parts.hashKey, tenantSize: DEFAULT_TENANT.length };
    this.#messages = new MessageWriter(this.#record, parts.hashKey);
  }

  /** Returns a push that refers to neither the batch nor this decoder. Throws BatchError. */
  *decode(batch: BatchHeader, target: BatchTarget): Steps<PushCommand> {
    if (batch.count > BATCH_LIMITS.records) {
      throw batchTooLarge(`the batch has more than ${BATCH_LIMITS.records} records`);
    }
    if (batch.records.length > STEP_BYTES) yield;
    const columns = this.#columns;
    const inflatedMax = inflatedMaxOf(target);
    this.#output.reset(Math.min(inflatedMax, target.roomBytes ?? Infinity));
    this.#messages.sizeMax = Math.min(2 * inflatedMax, target.storedBytesMax);
    try {
      this.#begin(yield* inflate(batch.codec, batch.records, this.#output));
      const topic = encodeUtf8(target.topic);
      columns.takeQueue(columns.stage(topic, 0, topic.length), this.#parts.hashKey);
      while (!this.#readRecords(batch, target)) yield;
      if (this.#record.end !== this.#record.bytes.length) {
        throw invalidBatch(`the batch has bytes after its ${batch.count} records`);
      }
      const { body } = this.#messages;
      const { mintIds } = this.#parts;
      const push = pushCommandOf(columns, { mintIds, producerSub: target.producerSub });
      return {
        ...push,
        body:
          body.length > BODY_BYTES_KEPT_MAX ? body.written() : this.#bodies.copyOf(body.written()),
      };
    } finally {
      this.#output.reset(0);
      this.#begin(NO_BYTES);
    }
  }

  #begin(records: Uint8Array): void {
    this.#record.reset(records);
    this.#messages.reset();
    this.#columns.clear();
    this.#keylessGroup = -1;
  }

  /** Does one step. Returns true when all records are read. */
  #readRecords({ count, baseTimestampMs }: BatchHeader, target: BatchTarget): boolean {
    const record = this.#record;
    const columns = this.#columns;
    const messages = this.#messages;
    const nameBytesMax = NAME_BUDGET_BYTES - this.#names.tenantSize - target.topic.length;
    for (let stepEnd = record.end + STEP_BYTES; columns.count < count; columns.count += 1) {
      if (record.end >= stepEnd) return false;
      stepEnd -= RECORD_STEP_BYTES;
      record.next();
      const { bytes, keyStart, keySize } = record;
      const hasKey = keySize !== NULL_SIZE;
      if (!hasKey && target.requiresKeys) {
        throw record.invalid('has no key, which a topic with cleanup.policy=compact requires');
      }
      const isKeyed = hasKey && !target.ignoresKeys;
      const isNamed = isKeyed && keySize <= nameBytesMax && isName(bytes, keyStart, keySize);
      const group = isKeyed ? this.#groupOfKey(isNamed) : this.#groupOfLane(target.lane);
      const from = messages.body.length;
      const timestampMs = baseTimestampMs + record.timestampDelta;
      messages.write(target.usesAppendTime ? undefined : timestampMs, hasKey && !isNamed);
      columns.beginItem(group, from, messages.body.length);
      columns.setMinted();
    }
    return true;
  }

  #groupOfLane(lane: number): number {
    if (this.#keylessGroup < 0) {
      const name = encodeUtf8(`~${lane}`);
      this.#keylessGroup = this.#takeGroup(this.#columns.stage(name, 0, name.length));
    }
    return this.#keylessGroup;
  }

  #groupOfKey(isNamed: boolean): number {
    const { bytes, keyStart, keySize } = this.#record;
    if (isNamed) return this.#takeGroup(this.#columns.stage(bytes, keyStart, keyStart + keySize));
    if (keySize <= HEX_KEY_BYTES_MAX) return this.#groupOfHex(bytes, keyStart, keySize);
    const digest = hash('sha256', bytes.subarray(keyStart, keyStart + keySize), 'buffer');
    return this.#groupOfHex(digest, 0, digest.length);
  }

  #groupOfHex(bytes: Uint8Array, from: number, size: number): number {
    const length = 2 + 2 * size;
    this.#columns.reserveText(length);
    const { text, textSize: at } = this.#columns;
    text[at] = TILDE;
    text[at + 1] = LETTER_X;
    for (let i = 0; i < size; i += 1) {
      text[at + 2 + 2 * i] = HEX[bytes[from + i]! >> 4]!;
      text[at + 3 + 2 * i] = HEX[bytes[from + i]! & 15]!;
    }
    return this.#takeGroup(length);
  }

  /** The group of the staged name. Every name fits the budget, since a topic's has at most 249 bytes. */
  #takeGroup(length: number): number {
    return this.#columns.takeGroup(0, length, this.#names);
  }
}

/** Whether a key is UTF-8 without control characters, and does not look like one of our own names. */
function isName(bytes: Uint8Array, from: number, size: number): boolean {
  if (size === 0 || bytes[from] === TILDE) return false;
  const end = from + size;
  for (let at = from, validEnd = from; at < end; at += 1) {
    const byte = bytes[at]!;
    if (byte < 0x20 || byte === 0x7f) return false;
    if (byte < 0x80) continue;
    if (at >= validEnd) validEnd = skipNonAscii(bytes, at, end);
    // U+0080 to U+009F are control characters too.
    if (validEnd < 0 || (byte === 0xc2 && bytes[at + 1]! < 0xa0)) return false;
  }
  return true;
}
