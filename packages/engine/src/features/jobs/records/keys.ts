// The keys of the tables of jobs (docs/internals/format/jobs.md).

import { ByteWriter, Slab, decodeUtf8, hash128, hash32 } from '@queen-ts/base';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import type { State } from '../../../state/state.ts';
import { uintAt } from '../../../tables/key-numbers.ts';
import type { Row } from '../../../tables/page.ts';
import { slabKey } from '../../../tables/table-keys.ts';
import { tenantText } from './record.ts';
import type { JobPlace } from './record.ts';

/** The size of a serial, an offset or a hash in a key. */
export const WIDE = 7;

/** Above every serial, offset and number. */
export const BEYOND = Number.MAX_SAFE_INTEGER;

/** The kinds of side rows. The letters are stored. */
export const SIDE = {
  /** The message of a held job. */
  MESSAGE: 'm',
  /** The ids that a job depends on. */
  DEPENDENCIES: 'd',
  /** The ids of the children of a stored pipeline's last step. */
  CHILDREN: 'k',
  /** A dependency and a job that waits for it. */
  WAITER: 'w',
  /** A dependency that has ended, and a job that may read its result or be retried with it. */
  READER: 'r',
  /** A dependency that has ended or is gone, and whose waiters are yet to be told. */
  ENDED: 'e',
  /** A parent, and a page of the archive that keeps children beyond their time for it. */
  KEEPER: 'h',
  /** Only release 0.7.0 writes it, for a failed pipeline. */
  RESULTS: 'o',
  /** The hash of a submit's transaction id. */
  ALIAS: 'a',
  /** The hash of the id of a follow-up whose message another job has got. */
  MERGED: 'i',
  /** A partition of a reading queue, and a job that was delivered from it. */
  COPY: 'c',
  /** The rest of a range of jobs that was too long for one entry. */
  SWEEP: 's',
  /** A job, and a place that it had before a replay. */
  FORMER: 'f',
  /** A cancelled job whose former places have yet to get their tombstones. */
  CANCELLATION: 'x',
  /** Adjacent messages of cancelled jobs, which no record lists. */
  TOMBSTONE: 't',
  /** A group, and the message of a cancelled job that it may be able to pass. */
  UNBLOCK: 'u',
  /** A group that may lack cursors in partitions with cancelled jobs. */
  CURSORS: 'g',
  /** A cursor that exists only because of cancelled jobs. */
  PROVISIONAL: 'p',
  /** A cursor, and the message that a `retry` ack has delayed. */
  RETRY_DELAY: 'b',
  /** The place of a job that is no longer suspended, and whose group is yet to go on. */
  RESUME: 'n',
  /** A job whose open descendants are yet to be cancelled. */
  ABORT: 'q',
  /** A stored pipeline that was retried, and a failed child. */
  RETRY: 'y',
  /** A job that was retried with its dependents, and one whose dependents are yet to be opened again. */
  REPAIR: 'z',
  /** The hash of a job's serial and of the id of an event that it has got. */
  EVENT: 'v',
  /** The hash of a queue's name, whose blocked jobs are yet to be woken. */
  WAKE: 'l',
} as const;

/** The bits of the number in the `WAITER` row of a call. Without any, the row is empty. */
export const CALL = { SPARED: 1, UNDO: 2 } as const;

export function isCallWith(link: Pick<Row, 'value'> | undefined, bit: number): boolean {
  return Boolean(link?.value.length) && (lastNumber(link!.value) & bit) !== 0;
}

/** The side rows whose value may be an address in the log. */
export const DATA_SIDES = [SIDE.MESSAGE, SIDE.DEPENDENCIES, SIDE.CHILDREN] as const;

/** Keys are not kept, and a table copies them. */
const SLAB = new Slab();

const HASHED = new ByteWriter({ capacity: 256 });

function putWide(key: Uint8Array, at: number, value: number): void {
  const high = Math.floor(value / 2 ** 32);
  const low = value >>> 0;
  for (let i = 0; i < 3; i += 1) key[at + i] = high >>> (16 - 8 * i);
  for (let i = 0; i < 4; i += 1) key[at + 3 + i] = low >>> (24 - 8 * i);
}

/** A key that sorts by these numbers. */
export function numbersKey(...numbers: readonly number[]): Uint8Array {
  const key = SLAB.bytes(numbers.length * WIDE);
  for (let i = 0; i < numbers.length; i += 1) putWide(key, i * WIDE, numbers[i]!);
  return key;
}

/** The last number of a key, or the one `back` numbers before it. */
export function lastNumber(key: Uint8Array, back = 0): number {
  return uintAt(key, key.length - WIDE * (back + 1), WIDE);
}

/** The key of a record or of a page. */
export function serialKey(serial: number): Uint8Array {
  const key = SLAB.bytes(WIDE);
  putWide(key, 0, serial);
  return key;
}

/** A keyed hash of a tenant and a text, such as a job's id. */
export function hashOfId({ identity }: State, tenant: string, id: string): number {
  HASHED.clear();
  HASHED.string(tenantText(tenant));
  HASHED.string(id.toWellFormed());
  return hash32(identity!.hashKey, HASHED.bytes, 0, HASHED.length);
}

/** A keyed hash of a serial. */
export function hashOfSerial({ identity }: State, serial: number): number {
  return hash32(identity!.hashKey, serialKey(serial), 0, WIDE);
}

export function sideKey(tenant: string, kind: string, ...numbers: readonly number[]): Uint8Array {
  return slabKey(SLAB, tenant, [kind, numbersKey(...numbers)]);
}

/** The tenant and the kind of a side row. */
export function splitSideKey(key: Uint8Array): [tenant: string, kind: string] {
  const end = key.indexOf(0);
  return [decodeUtf8(key, 0, end) || DEFAULT_TENANT, String.fromCharCode(key[end + 1]!)];
}

/** The place with which the key of a side row ends. */
export function placeIn(key: Uint8Array): JobPlace {
  return { queue: lastNumber(key, 2), partition: lastNumber(key, 1), offset: lastNumber(key) };
}

/** The queue of a `MERGED` row, or 0 for one of cluster version 7. */
export function queueOfMerged(key: Uint8Array): number {
  return key.length - key.indexOf(0) > 3 * WIDE ? lastNumber(key, 2) : 0;
}

/** A keyed hash of some names, as two numbers of 52 bits. */
export function hashOfNames(
  state: State,
  tenant: string,
  ...names: readonly string[]
): [number, number] {
  const { words, identity } = state;
  const text = slabKey(SLAB, tenant, names);
  hash128(identity!.hashKey, text, 0, text.length, words, 0);
  return [(words[0]! >>> 12) * 2 ** 32 + words[1]!, (words[2]! >>> 12) * 2 ** 32 + words[3]!];
}

/** The group and the offsets of a `TOMBSTONE` row. */
export function decodeTombstone({ key, value }: Pick<Row, 'key' | 'value'>): {
  group: string | undefined;
  first: number;
  last: number;
} {
  const group = decodeUtf8(value, 0, value.length - WIDE) || undefined;
  return { group, first: lastNumber(value), last: lastNumber(key) };
}
