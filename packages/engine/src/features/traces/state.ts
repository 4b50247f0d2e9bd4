// The traces of all tenants, in one ordered table. The part of a key after the tenant says what a row is:
//
//   e, partition, transaction id, order   the event as JSON; the row's deadline is its expiry
//   n, name, order, queue                 the key of an event with that name
//   m, name, partition, transaction id    u56 number of that message's events with that name
//   c, name, queue                        u56 events | u56 messages | u56 time of the last event
//
// `order` sorts the newest event first. A transaction id is spelled as a JSON string, which has no NUL.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import type { EffectOf, TraceEvent } from '@queen-ts/protocol';
import type { State } from '../../state/state.ts';
import { StateBudget } from '../../state/state-budget.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { readU56, ROW_OVERHEAD_BYTES, writeU56 } from '../../tables/page.ts';
import { addTo } from '../../tables/sums.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';

/** The kinds of rows. */
export const TRACE_ROW = { EVENT: 'e', BY_NAME: 'n', MESSAGE: 'm', COUNTS: 'c' } as const;

const U56_BYTES = 7;
const ORDER_DIGITS = 11;

/** An event as it is kept. Without a partition, `partition` is 0 and both names are empty. */
export interface StoredTrace extends TraceEvent {
  readonly sequence: number;
  readonly createdUs: number;
  readonly partition: number;
  readonly queue: string;
  readonly partitionName: string;
}

/** The replicated state of traces. */
export class Traces {
  readonly table: OrderedTable;
  /** Each tenant's part of the table's `usedBytes`. */
  readonly bytesByTenant = new Map<string, number>();
  /** The number of names that each tenant's events have. */
  readonly namesByTenant = new Map<string, number>();
  /** The tenant and name of the last counts row that was loaded. */
  #loadedName = '';
  /** Sequence number of the last event; 0 while there is no event. */
  sequence = 0;

  constructor(state: State) {
    this.table = new OrderedTable(state.feature(StateBudget));
  }

  /** Upper bound on the bytes that {@link add} would add to the table. */
  growthOf(tenant: string, event: StoredTrace, eventBytes: number): number {
    const key = eventKey(tenant, event);
    let bytes = ROW_OVERHEAD_BYTES + key.length + eventBytes;
    for (const { byName, message, counts } of indexKeys(tenant, event)) {
      bytes += this.table.growthOf(byName, key.length) + this.table.growthOf(message, U56_BYTES);
      bytes += this.table.growthOf(counts, 3 * U56_BYTES);
    }
    return bytes;
  }

  add({ tenant, event: text, expiresUs }: EffectOf<'traceAdd'>): void {
    const event = JSON.parse(text) as StoredTrace;
    const key = eventKey(tenant, event);
    const before = this.table.usedBytes;
    this.table.set(key, encodeUtf8(text), expiresUs);
    for (const keys of indexKeys(tenant, event)) {
      this.table.set(keys.byName, key);
      this.#count(tenant, keys, 1, event.createdUs);
    }
    addTo(this.bytesByTenant, tenant, this.table.usedBytes - before);
    this.sequence = event.sequence;
  }

  /** Loads one page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, ({ key, value }) => {
      const [tenant, kind] = splitTableKey(key, 2);
      addTo(this.bytesByTenant, tenant, ROW_OVERHEAD_BYTES + key.length + value.length);
      if (kind !== TRACE_ROW.COUNTS) return;
      const name = `${tenant}\0${splitTableKey(key, 3)[2]}`;
      if (name !== this.#loadedName) addTo(this.namesByTenant, tenant, 1);
      this.#loadedName = name;
    });
  }

  remove(key: Uint8Array): void {
    const event = traceOf(this.table.get(key)!.value);
    const [tenant] = splitTableKey(key, 1);
    const before = this.table.usedBytes;
    this.table.delete(key);
    for (const keys of indexKeys(tenant, event)) {
      this.table.delete(keys.byName);
      this.#count(tenant, keys, -1, 0);
    }
    addTo(this.bytesByTenant, tenant, this.table.usedBytes - before);
    if (this.table.count === 0) this.sequence = 0;
  }

  #count(
    tenant: string,
    { name, message, counts }: IndexKeys,
    change: 1 | -1,
    createdUs: number,
  ): void {
    const [before = 0] = numbersOf(this.table.get(message)?.value);
    this.#store(message, [before + change]);
    const [events = 0, messages = 0, lastUs = 0] = numbersOf(this.table.get(counts)?.value);
    const messageChange = Math.sign(before + change) - Math.sign(before);
    this.#store(counts, [events + change, messages + messageChange, Math.max(lastUs, createdUs)]);
    if (events > 0 && events + change > 0) return;
    const [first, second] = this.table.rows({
      prefix: tableKey(tenant, TRACE_ROW.COUNTS, name, ''),
    });
    if ((change > 0 ? second : first) === undefined) addTo(this.namesByTenant, tenant, change);
  }

  /** A row whose first number is 0 is removed. */
  #store(key: Uint8Array, numbers: readonly number[]): void {
    const value = new Uint8Array(numbers.length * U56_BYTES);
    for (const [i, number] of numbers.entries()) writeU56(value, i * U56_BYTES, number);
    if (numbers[0] === 0) this.table.delete(key);
    else this.table.set(key, value);
  }
}

/** The event in a row's value. */
export function traceOf(value: Uint8Array): StoredTrace {
  return JSON.parse(decodeUtf8(value, 0, value.length)!) as StoredTrace;
}

/** The numbers in the value of a counting row; none for an absent one. */
export function numbersOf(value: Uint8Array | undefined): number[] {
  const length = (value?.length ?? 0) / U56_BYTES;
  return Array.from({ length }, (_, i) => readU56(value!, i * U56_BYTES));
}

/** The two parts of a key that name a message. */
export function messageParts(message: Pick<StoredTrace, 'partition' | 'transactionId'>): string[] {
  return [message.partition.toString(36), JSON.stringify(message.transactionId)];
}

/** The prefix of a partition's events. */
export function eventPrefix(tenant: string, partition: number): Uint8Array {
  return tableKey(tenant, TRACE_ROW.EVENT, partition.toString(36), '');
}

interface IndexKeys {
  readonly name: string;
  readonly byName: Uint8Array;
  readonly message: Uint8Array;
  readonly counts: Uint8Array;
}

function eventKey(tenant: string, event: StoredTrace): Uint8Array {
  return tableKey(tenant, TRACE_ROW.EVENT, ...messageParts(event), orderOf(event));
}

function indexKeys(tenant: string, event: StoredTrace): IndexKeys[] {
  return event.names.map((name) => ({
    name,
    byName: tableKey(tenant, TRACE_ROW.BY_NAME, name, orderOf(event), event.queue),
    message: tableKey(tenant, TRACE_ROW.MESSAGE, name, ...messageParts(event)),
    counts: tableKey(tenant, TRACE_ROW.COUNTS, name, event.queue),
  }));
}

function orderOf({ sequence }: StoredTrace): string {
  return (Number.MAX_SAFE_INTEGER - sequence).toString(36).padStart(ORDER_DIGITS, '0');
}

/** What the sealed `data` of an event is bound to. */
export function purposeOf(sequence: number): string {
  return `trace ${sequence}`;
}
