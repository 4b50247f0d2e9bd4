// Texts that only inspections read, in one ordered table. The part of a key after the tenant says what a row is:
//
//   e, group, partition   u56 offset of the message that is being retried | its last error
//   s, group, partition, offset   nothing: a repair has skipped that message
//   w, hash of a name     the name of a worker
//
// Numbers in keys are in base 36. Every row has a deadline.

import { decodeUtf8 } from '@queen-ts/base';
import type { CursorPutEffect } from '@queen-ts/protocol';
import type { State } from '../../state/state.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { readU56, ROW_OVERHEAD_BYTES } from '../../tables/page.ts';
import type { Row } from '../../tables/page.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { openError, splitStack } from '../ack/error-text.ts';
import type { ErrorText } from '../ack/error-text.ts';

/** Size of the offset in front of an error. */
export const OFFSET_BYTES = 7;

const RADIX = 36;

/** A cursor, by the numbers of its group and partition. */
export type CursorPlace = Pick<CursorPutEffect, 'group' | 'partition'>;

/** The key of a cursor's last error. */
export function errorKey(tenant: string, { group, partition }: CursorPlace): Uint8Array {
  return tableKey(tenant, 'e', group.toString(RADIX), partition.toString(RADIX));
}

/** The key of a skipped message; without an offset, the prefix of all those of a cursor. */
export function skipKey(
  tenant: string,
  { group, partition }: CursorPlace,
  offset?: number,
): Uint8Array {
  return tableKey(
    tenant,
    's',
    group.toString(RADIX),
    partition.toString(RADIX),
    offset?.toString(RADIX) ?? '',
  );
}

/** The key of a worker's name. */
export function workerKey(tenant: string, worker: number): Uint8Array {
  return tableKey(tenant, 'w', worker.toString(RADIX));
}

/**
 * The replicated notes. They have a budget of their own, so they never take memory from KV or
 * timers.
 */
export class DeliveryNotes {
  readonly table = new OrderedTable({ usedBytes: 0 });
  /** Derived: bytes by tenant and kind of row, and the number of errors by group. */
  readonly #shares = new Map<string, number>();
  readonly #errorCounts = new Map<number, number>();

  /** The bytes of the rows that have the tenant and the kind of `key`. */
  shareOf(key: Uint8Array): number {
    return this.#shares.get(ownerOf(key).share) ?? 0;
  }

  /** The bytes of all of a tenant's rows. */
  bytesOf(tenant: string): number {
    return ['e', 's', 'w'].reduce((sum, kind) => sum + (this.#shares.get(kind + tenant) ?? 0), 0);
  }

  /** The name with this hash, if it is known. */
  workerName(tenant: string, worker: number): string | undefined {
    const row = this.table.get(workerKey(tenant, worker));
    return row && decodeUtf8(row.value, 0, row.value.length);
  }

  /** The last error of the message at `offset`. */
  lastError(
    state: State,
    tenant: string,
    place: CursorPlace,
    offset: number,
  ): ErrorText | undefined {
    const value = this.table.get(errorKey(tenant, place))?.value;
    if (value === undefined || readU56(value, 0) !== offset) return undefined;
    return splitStack(
      openError(state, tenant, decodeUtf8(value, OFFSET_BYTES, value.length) ?? ''),
    );
  }

  /** Up to `max` of the offsets that repairs have skipped, none below `from`. */
  skipped(tenant: string, place: CursorPlace, max: number, from = 0): number[] {
    if (!this.#shares.has(`s${tenant}`)) return [];
    const prefix = skipKey(tenant, place);
    const offsets: number[] = [];
    for (const { key } of this.table.rows({ prefix })) {
      const offset = Number.parseInt(decodeUtf8(key, prefix.length, key.length)!, RADIX);
      if (offset >= from && offsets.push(offset) === max) break;
    }
    return offsets;
  }

  /** Whether a repair has skipped a message. */
  isSkipped(tenant: string, place: CursorPlace, offset: number): boolean {
    return (
      this.#shares.has(`s${tenant}`) && this.table.get(skipKey(tenant, place, offset)) !== undefined
    );
  }

  /** Removes the error of a cursor that moves or is removed. It costs nothing in a group without errors. */
  forgetError(tenant: string, place: CursorPlace): void {
    if (this.hasErrors(place.group)) this.remove(errorKey(tenant, place));
  }

  /** Whether any cursor of a group has an error. */
  hasErrors(group: number): boolean {
    return this.#errorCounts.has(group);
  }

  put(row: Row): void {
    this.remove(row.key);
    this.table.set(row.key, row.value, row.deadlineUs);
    this.#count(row, 1);
  }

  remove(key: Uint8Array): void {
    const row = this.table.get(key);
    if (row === undefined) return;
    this.#count(row, -1);
    this.table.delete(key);
  }

  /** Appends a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, (row) => this.#count(row, 1));
  }

  #count({ key, value }: Row, sign: 1 | -1): void {
    const { share, group } = ownerOf(key);
    add(this.#shares, share, sign * (ROW_OVERHEAD_BYTES + key.length + value.length));
    if (group !== undefined) add(this.#errorCounts, group, sign);
  }
}

function ownerOf(key: Uint8Array): { readonly share: string; readonly group: number | undefined } {
  const [tenant, kind, rest = ''] = splitTableKey(key, 2);
  const group = kind === 'e' ? Number.parseInt(rest, RADIX) : undefined;
  return { share: `${kind}${tenant}`, group };
}

function add<Key>(sums: Map<Key, number>, key: Key, change: number): void {
  const sum = (sums.get(key) ?? 0) + change;
  if (sum === 0) sums.delete(key);
  else sums.set(key, sum);
}
