// Keeps the order of the timers that wait for one partition. A retry changes a row's due time, and its partition is
// only on disk, so the row also stores a sort key: a hash of the partition, then the requested time, in hexadecimal.

import { encodeUtf8, hash128, HASH_WORDS } from '@queen-ts/base';
import type { State } from '../../state/state.ts';
import { addressOf } from './key.ts';

/** The length of the part of a sort key that stands for the partition. */
const PARTITION_DIGITS = 16;

const TIME_DIGITS = 14;

/** The length of a sort key. */
const SORT_KEY_DIGITS = PARTITION_DIGITS + TIME_DIGITS;

const HASH = new Uint32Array(HASH_WORDS);

/** The sort key of the timer whose row has `key`. */
export function sortKeyOf(
  state: State,
  key: Uint8Array,
  head: { readonly partition: string; readonly deliverUs: number },
): string {
  const { tenant, queue } = addressOf(key);
  const name = encodeUtf8(JSON.stringify([tenant, queue, head.partition]));
  hash128(state.identity!.hashKey, name, 0, name.length, HASH, 0);
  return hex(HASH[0]!, 8) + hex(HASH[1]!, 8) + hex(head.deliverUs, TIME_DIGITS);
}

/** Splits a row's `lastError`, in which a space and the sort key may follow the code. */
export function splitError(lastError: string): { code: string; sortKey: string | undefined } {
  const [code = '', sortKey] = lastError.split(' ');
  return { code, sortKey };
}

/** Orders timers by queue, partition, requested time and key. */
export function waitingKey(sortKey: string, key: Uint8Array): Uint8Array {
  const at = key.lastIndexOf(0) + 1;
  const bytes = new Uint8Array(sortKey.length + key.length);
  bytes.set(key.subarray(0, at));
  bytes.set(encodeUtf8(sortKey), at);
  bytes.set(key.subarray(at), at + sortKey.length);
  return bytes;
}

/** The key that was passed to {@link waitingKey}. */
export function keyOfWaiting(bytes: Uint8Array): Uint8Array {
  const at = bytes.lastIndexOf(0) + 1;
  const key = bytes.slice(0, -SORT_KEY_DIGITS);
  key.set(bytes.subarray(at + SORT_KEY_DIGITS), at);
  return key;
}

/** The start that a {@link waitingKey} shares with the others of its partition. */
export function partitionOfWaiting(bytes: Uint8Array): Uint8Array {
  return bytes.subarray(0, bytes.lastIndexOf(0) + 1 + PARTITION_DIGITS);
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}
