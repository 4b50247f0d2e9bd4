// Keeps the order of the timers that wait for one partition. A retry changes a row's due time, and its partition is
// only on disk, so the row also stores a sort key: a hash of the partition, then the requested time, in hexadecimal.

import { decodeUtf8, encodeUtf8, hash128, HASH_WORDS } from '@queen-ts/base';
import type { Waiter } from '../../state/background/waiting-lines.ts';
import type { State } from '../../state/state.ts';
import { addressOf, delayedKey } from './key.ts';

/** The due time of a parked timer, which never comes: only its line tries it. */
export const PARKED_US = 2 ** 52;

/** The length of the part of a sort key that stands for the partition. */
export const PARTITION_DIGITS = 16;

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

/** The timer whose row has `key`, as its line has it. */
export function waiterOf(sortKey: string, key: Uint8Array): Waiter {
  const { tenant, queue, timerKey } = addressOf(key);
  return { tenant, queue, place: encodeUtf8(sortKey + timerKey) };
}

/** The key that was passed to {@link waiterOf}. */
export function keyOfWaiter({ tenant, queue, place }: Waiter): Uint8Array {
  return delayedKey(tenant, queue, decodeUtf8(place, SORT_KEY_DIGITS, place.length)!);
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}
