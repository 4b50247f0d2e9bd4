// A receipt identifies one delivery of one message to a group in pop mode. Its token is `r1.<key id>.<fields>.<tag>`.
// A run of messages may share a tag: its token has their count as a further field, and `.<position>` follows it.
// The tag proves that the cluster issued it, so tokens are not stored, and any node can recreate one.

import { ByteWriter } from '@queen-ts/base';

/** Columns of one receipt in a command. */
export const RECEIPT = {
  PARTITION: 0,
  GROUP: 1,
  /** How often the receipts of the group were revoked. The next column counts the same for the partition. */
  EPOCH: 2,
  TURN: 3,
  OFFSET: 4,
  /** Delivery of the message, from 1. */
  ATTEMPT: 5,
  /** Renewal of the delivery that replaced its receipt, from 0. */
  GENERATION: 6,
  WIDTH: 7,
} as const;

/** First part of a token, and the form of the fields. */
export const RECEIPT_PREFIX = 'r1.';

/** No token is longer. */
export const RECEIPT_LENGTH_MAX = 160;

/** A key of receipts. */
export interface ReceiptKey {
  /** Consecutive, from 1. */
  readonly id: number;
  /** 32 random bytes. */
  readonly secret: Uint8Array;
  /** When a newer key took its place, in microseconds; 0 for the one in use. */
  readonly retiredUs: number;
}

/** Makes tokens. */
export interface ReceiptSigner {
  /** The token of `RECEIPT.WIDTH` fields. With a count after them, that of a run of offsets. */
  sign(key: ReceiptKey, fields: ArrayLike<number>): string;
}

/** The fields as bytes: varints in the order of {@link RECEIPT}. */
export function encodeReceipt(fields: ArrayLike<number>): Uint8Array {
  const writer = new ByteWriter({ capacity: 48 });
  for (let i = 0; i < RECEIPT.WIDTH; i += 1) writer.varint(fields[i]!);
  return writer.copy();
}

/** Reads {@link encodeReceipt} from the first `size` bytes; undefined when they are not `width` fields. */
export function decodeReceipt(
  bytes: Uint8Array,
  size = bytes.length,
  width: number = RECEIPT.WIDTH,
): readonly number[] | undefined {
  const fields: number[] = [];
  let value = 0;
  let scale = 1;
  for (let at = 0; at < size; at += 1) {
    const byte = bytes[at]!;
    value += (byte & 0x7f) * scale;
    scale *= 0x80;
    if (byte >= 0x80) continue;
    if (!Number.isSafeInteger(value)) return undefined;
    fields.push(value);
    value = 0;
    scale = 1;
  }
  return scale === 1 && fields.length === width ? fields : undefined;
}
