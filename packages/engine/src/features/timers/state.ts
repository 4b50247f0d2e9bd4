// Pending timers: one row each in an ordered table, keyed by tenant, queue and timer key. A row holds
// the time and the place of the timer's record in the log; the message itself stays on disk (ADR 0037).
//
//   value   varints: created, entry index, record start, head size, payload size, attempts; last error;
//           deduplication key of a delayed push

import { ByteReader, ByteWriter, cloneBytes, decodeUtf8 } from '@queen-ts/base';
import type { EffectOf } from '@queen-ts/protocol';
import { WaitingLines } from '../../state/background/waiting-lines.ts';
import type { State } from '../../state/state.ts';
import { StateBudget } from '../../state/state-budget.ts';
import { equalBytes } from '../../tables/bytes.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../../tables/page.ts';
import type { Row } from '../../tables/page.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { addressOf, delayedKey } from './key.ts';
import { PARKED_US, PARTITION_DIGITS, splitError, waiterOf } from './order.ts';

/** A row, decoded. It shares no memory with the table. */
export type TimerRow = Omit<EffectOf<'timerPut'>, 'kind'>;

/** Upper bound on the size of a row's value before its first failed attempt. */
export const TIMER_VALUE_BYTES_MAX = 32;

/** The size of the deduplication key of a delayed push. */
export const DEDUP_KEY_SIZE = 16;

/** Upper bound on the memory that a deduplication key adds to a timer whose key has `keySize` bytes. */
export function indexRowBytes(keySize: number): number {
  return ROW_OVERHEAD_BYTES + keySize + 2 * DEDUP_KEY_SIZE;
}

/** The pending timers of a tenant or of one of its queues. */
export interface TimerUsage {
  count: number;
  /** Size of their records on disk. */
  bytes: number;
}

interface TenantUsage extends TimerUsage {
  /** Size of their rows in memory, at most. */
  rowBytes: number;
  readonly queues: Map<string, QueueUsage>;
}

interface QueueUsage extends TimerUsage {
  rowBytes: number;
  /** The timers with a deduplication key; absent while there is none. */
  indexed?: number;
  /** The timers that wait for their partition; absent while there is none. */
  waiting?: number;
}

/** Results of the attempts to fire while this node led. Not replicated. */
export interface FireCounts {
  appended: number;
  duplicate: number;
  failed: number;
}

/** The timers of all tenants. */
export class Timers {
  readonly table: OrderedTable;
  readonly fires: FireCounts = { appended: 0, duplicate: 0, failed: 0 };
  /** Derived from the rows: the timers that wait for their partition. */
  readonly waiting: WaitingLines;
  /** Derived from the rows: the timer key of a delayed push, by tenant, queue and deduplication key. */
  readonly #index: OrderedTable;
  /** Usage by tenant, derived from the rows. Tenants and queues without timers have no entry. */
  readonly #usage = new Map<string, TenantUsage>();
  #queueCount = 0;
  readonly #value = new ByteWriter({ capacity: 64 });
  /** Caches the owner of the last key. Adjacent keys usually share it, so it is seldom decoded. */
  #owner = { prefix: new Uint8Array(0), tenant: '', queue: '' };

  constructor(state: State) {
    this.table = new OrderedTable(state.feature(StateBudget));
    this.waiting = new WaitingLines(PARTITION_DIGITS, state.feature(StateBudget));
    this.#index = new OrderedTable(state.feature(StateBudget));
  }

  /** The tenants that have timers. */
  get usage(): ReadonlyMap<string, Readonly<TenantUsage>> {
    return this.#usage;
  }

  /** Distinct queue names that have timers, over all tenants. */
  get queueCount(): number {
    return this.#queueCount;
  }

  /** The returned row shares the `key` array with the caller. */
  get(key: Uint8Array): TimerRow | undefined {
    const row = this.table.get(key);
    return row && decodeValue(key, row);
  }

  /** The pending timer of a queue that has this deduplication key. */
  find(tenant: string, queue: string, dedupKey: Uint8Array): TimerRow | undefined {
    const indexed = this.#index.get(tableKey(tenant, queue, dedupKey));
    if (indexed === undefined) return undefined;
    const { value } = indexed;
    return this.get(delayedKey(tenant, queue, decodeUtf8(value, 0, value.length)!));
  }

  /** The tenant and queue of a key. */
  ownerOf(key: Uint8Array): { readonly tenant: string; readonly queue: string } {
    const { prefix } = this.#owner;
    const isSame =
      key.lastIndexOf(0) + 1 === prefix.length && equalBytes(key, 0, prefix, 0, prefix.length);
    if (isSame) return this.#owner;
    const { tenant, queue } = addressOf(key);
    this.#owner = { prefix: key.slice(0, key.lastIndexOf(0) + 1), tenant, queue };
    return this.#owner;
  }

  /** Inserts or replaces a row; returns the one that it replaced. */
  put(row: TimerRow): TimerRow | undefined {
    const old = this.get(row.key);
    const value = this.#value;
    value.clear();
    value.varint(row.createdUs);
    value.varint(row.entryIndex);
    value.varint(row.recordStart);
    value.varint(row.headSize);
    value.varint(row.payloadSize);
    value.varint(row.attempts);
    if (row.attempts > 0) value.string(row.lastError);
    if (row.dedupKey !== undefined) value.raw(row.dedupKey);
    this.table.set(row.key, value.written(), row.dueUs);
    this.#count(row, 1);
    if (old !== undefined) this.#count(old, -1);
    // The new row of a postponed timer has the key of the old one.
    if (old !== undefined) this.#setIndexed(old, false);
    this.#setIndexed(row, true);
    return old;
  }

  /** Removes a row and returns it; undefined when there is none. */
  delete(key: Uint8Array): TimerRow | undefined {
    const old = this.get(key);
    if (old === undefined) return undefined;
    this.#count(old, -1);
    this.#setIndexed(old, false);
    this.table.delete(key);
    return old;
  }

  /** Appends a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, (stored) => {
      const row = decodeValue(stored.key, stored);
      this.#count(row, 1);
      this.#setIndexed(row, true);
    });
  }

  #setIndexed({ key, dueUs, dedupKey, lastError }: TimerRow, isIndexed: boolean): void {
    const sortKey = lastError && splitError(lastError).sortKey;
    if (sortKey) {
      const waiter = waiterOf(sortKey, key);
      this.waiting[isIndexed ? 'add' : 'remove'](waiter);
      if (isIndexed && dueUs === PARKED_US) this.waiting.retry(waiter, 1);
    }
    if (dedupKey === undefined) return;
    const { tenant, queue } = this.ownerOf(key);
    const indexKey = tableKey(tenant, queue, dedupKey);
    if (isIndexed) this.#index.set(indexKey, key.subarray(indexKey.length - DEDUP_KEY_SIZE));
    else this.#index.delete(indexKey);
  }

  #count({ key, headSize, payloadSize, dedupKey, lastError }: TimerRow, sign: 1 | -1): void {
    const { tenant, queue } = this.ownerOf(key);
    const ofTenant: TenantUsage = this.#usage.get(tenant) ?? {
      count: 0,
      bytes: 0,
      rowBytes: 0,
      queues: new Map(),
    };
    const ofQueue = ofTenant.queues.get(queue) ?? { count: 0, bytes: 0, rowBytes: 0 };
    if (ofQueue.count === 0) {
      this.#usage.set(tenant, ofTenant);
      ofTenant.queues.set(queue, ofQueue);
      this.#queueCount += 1;
    }
    const bytes = sign * (headSize + payloadSize);
    const rowBytesBefore = ofTenant.rowBytes;
    ofTenant.count += sign;
    ofTenant.bytes += bytes;
    ofTenant.rowBytes += sign * (ROW_OVERHEAD_BYTES + key.length + TIMER_VALUE_BYTES_MAX);
    if (lastError && splitError(lastError).sortKey) {
      ofTenant.rowBytes += sign * (ROW_OVERHEAD_BYTES + key.length + 2 * lastError.length);
      ofQueue.waiting = (ofQueue.waiting ?? 0) + sign;
      if (ofQueue.waiting === 0) delete ofQueue.waiting;
    }
    ofQueue.count += sign;
    ofQueue.bytes += bytes;
    if (dedupKey !== undefined) {
      ofTenant.rowBytes += sign * indexRowBytes(key.length);
      ofQueue.indexed = (ofQueue.indexed ?? 0) + sign;
      if (ofQueue.indexed === 0) delete ofQueue.indexed;
    }
    ofQueue.rowBytes += ofTenant.rowBytes - rowBytesBefore;
    if (ofQueue.count > 0) return;
    this.#queueCount -= 1;
    ofTenant.queues.delete(queue);
    if (ofTenant.count === 0) this.#usage.delete(tenant);
  }
}

/** Decodes a row of the table. */
export function decodeRow(row: Row): TimerRow {
  return decodeValue(row.key.slice(), row);
}

function decodeValue(key: Uint8Array, { value, deadlineUs }: Row): TimerRow {
  const reader = new ByteReader(value);
  const createdUs = reader.varint();
  const entryIndex = reader.varint();
  const recordStart = reader.varint();
  const headSize = reader.varint();
  const payloadSize = reader.varint();
  const attempts = reader.varint();
  const lastError = attempts > 0 ? reader.string() : '';
  return {
    key,
    dueUs: deadlineUs,
    createdUs,
    entryIndex,
    recordStart,
    headSize,
    payloadSize,
    attempts,
    lastError,
    ...(reader.remaining > 0 && { dedupKey: cloneBytes(reader.raw(DEDUP_KEY_SIZE)) }),
  };
}
