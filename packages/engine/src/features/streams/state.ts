// The queries and the streaming state of all tenants, in one ordered table (ADR 0039). The first byte of a
// key says what a row is:
//
//   q  tenant, name                  the query as JSON
//   i  tenant, id                    its name
//   s  partition, generation, key    u56 time of the last write | JSON text, sealed on an encrypted queue
//   p  generation, partition         u56 version | u56 bytes of its state rows; absent without any
//   x  a prefix of s or p            empty, and due at once: the state under it is to be removed
//
// A partition is a serial (`key-numbers.ts`). A generation is an id: a query gets a new one when it is reset.

import { decodeUtf8, encodeUtf8, readIdBytes, writeIdBytes } from '@queen-ts/base';
import type { EffectOf, Id128, StreamStateOp } from '@queen-ts/protocol';
import type { State } from '../../state/state.ts';
import { StateBudget } from '../../state/state-budget.ts';
import { putSerial, serialSize } from '../../tables/key-numbers.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { readU56, ROW_OVERHEAD_BYTES, writeU56 } from '../../tables/page.ts';
import { addTo } from '../../tables/sums.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { StreamUsage } from './usage.ts';

/** The first bytes of keys. */
export const STREAM_ROW = { QUERY: 0x71, ID: 0x69, STATE: 0x73, PLACE: 0x70, SWEEP: 0x78 } as const;

/** Bytes before the JSON text in the value of a state row. */
export const STATE_HEADER_BYTES = 7;

/** The size of a generation in a key. */
export const GENERATION_BYTES = 16;

const PLACE_VALUE_BYTES = 14;

/** A registered query. */
export interface StreamQuery {
  readonly id: string;
  readonly name: string;
  readonly generation: Id128;
  readonly sourceQueue: string;
  readonly sinkQueue: string | null;
  readonly configHash: string;
  readonly createdUs: number;
  readonly updatedUs: number;
}

/** Identifies the state of one query in one partition. */
export interface Place {
  readonly generation: Id128;
  readonly partition: number;
}

/** The version and size of a place's state; zeros while it is empty. */
export interface PlaceSummary {
  /** The time of its last change in microseconds, raised where needed to differ from the previous one. */
  readonly version: number;
  readonly bytes: number;
}

/** The replicated state of streams. */
export class Streams {
  readonly table: OrderedTable;
  /** Bytes of each tenant's state rows. */
  readonly usage = new StreamUsage();
  /** Bytes of each tenant's other rows: queries, their ids and summaries. */
  readonly overhead = new StreamUsage();

  constructor(state: State) {
    this.table = new OrderedTable(state.feature(StateBudget));
  }

  /** A tenant's part of the state budget. */
  bytesOf(tenant: string): number {
    return (
      (this.usage.bytesByTenant.get(tenant) ?? 0) + (this.overhead.bytesByTenant.get(tenant) ?? 0)
    );
  }

  queryNamed(tenant: string, name: string): StreamQuery | undefined {
    const row = this.table.get(queryKey(tenant, name));
    return row && queryOf(row.value);
  }

  queryWithId(tenant: string, id: string): StreamQuery | undefined {
    const row = this.table.get(idKey(tenant, id));
    return row && this.queryNamed(tenant, textOf(row.value));
  }

  queryCountOf(tenant: string): number {
    return this.table.countOf(queryKey(tenant, ''));
  }

  summaryOf(place: Place): PlaceSummary {
    const row = this.table.get(placeKey(place));
    return row === undefined ? { version: 0, bytes: 0 } : summaryIn(row.value);
  }

  /** Whether any query has state in a partition. */
  hasState(partition: number): boolean {
    if (this.table.count === 0) return false;
    const [row] = this.table.rows({ prefix: partitionPrefix(partition) });
    return row !== undefined;
  }

  /** What operations on distinct keys would add to the table, in bytes. */
  growthOf(place: Place, ops: readonly { key: string; valueBytes: number | undefined }[]): number {
    const prefix = statePrefix(place);
    let growth = 0;
    for (const { key: name, valueBytes } of ops) {
      const key = joined(prefix, encodeUtf8(name));
      if (valueBytes !== undefined) {
        growth += this.table.growthOf(key, STATE_HEADER_BYTES + valueBytes);
        continue;
      }
      const row = this.table.get(key);
      if (row !== undefined) growth -= ROW_OVERHEAD_BYTES + key.length + row.value.length;
    }
    return growth > 0 && this.summaryOf(place).bytes === 0
      ? growth + placeBytes(place.partition)
      : growth;
  }

  setQuery({ tenant, name, query: text }: EffectOf<'streamQuery'>): void {
    const old = this.queryNamed(tenant, name);
    const query = text === undefined ? undefined : (JSON.parse(text) as StreamQuery);
    if (old !== undefined && old.generation.join() !== query?.generation.join()) {
      this.#sweepLater(generationPrefix(old.generation));
      this.#assign(old.generation, undefined);
    }
    const before = this.table.usedBytes;
    if (query !== undefined) {
      this.table.set(queryKey(tenant, name), encodeUtf8(text!));
      this.table.set(idKey(tenant, query.id), encodeUtf8(name));
      this.#assign(query.generation, tenant);
    } else if (old !== undefined) {
      this.table.delete(queryKey(tenant, name));
      this.table.delete(idKey(tenant, old.id));
    }
    addTo(this.overhead.bytesByTenant, tenant, this.table.usedBytes - before);
  }

  write(effect: EffectOf<'streamState'>): void {
    const { table } = this;
    const prefix = statePrefix(effect);
    const oldBytes = this.summaryOf(effect).bytes;
    const before = table.usedBytes - oldBytes;
    for (const op of effect.ops) this.#writeRow(prefix, op, effect.version);
    const bytes = table.usedBytes - before;
    this.usage.grow(effect.generation, bytes - oldBytes);
    this.overhead.grow(
      effect.generation,
      (Math.sign(bytes) - Math.sign(oldBytes)) * placeBytes(effect.partition),
    );
    const value = new Uint8Array(PLACE_VALUE_BYTES);
    writeU56(value, 0, effect.version);
    writeU56(value, STATE_HEADER_BYTES, bytes);
    if (bytes === 0) table.delete(placeKey(effect));
    else table.set(placeKey(effect), value);
  }

  /** Loads one page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, ({ key, value }) => {
      if (key[0] === STREAM_ROW.PLACE) {
        this.usage.grow(readIdBytes(key, 1), summaryIn(value).bytes);
        this.overhead.grow(readIdBytes(key, 1), ROW_OVERHEAD_BYTES + key.length + value.length);
      }
      if (key[0] !== STREAM_ROW.QUERY && key[0] !== STREAM_ROW.ID) return;
      const [tenant] = splitTableKey(key.subarray(1), 1);
      addTo(this.overhead.bytesByTenant, tenant, ROW_OVERHEAD_BYTES + key.length + value.length);
      if (key[0] === STREAM_ROW.QUERY) this.#assign(queryOf(value).generation, tenant);
    });
  }

  /** Marks the state of a removed partition. The leader removes it later, in bounded steps. */
  dropPartition(partition: number): void {
    if (this.table.count > 0) this.#sweepLater(partitionPrefix(partition));
  }

  #assign(generation: Id128, tenant: string | undefined): void {
    this.usage.assign(generation, tenant);
    this.overhead.assign(generation, tenant);
  }

  #sweepLater(prefix: Uint8Array): void {
    const [row] = this.table.rows({ prefix });
    if (row !== undefined) this.table.set(joined([STREAM_ROW.SWEEP], prefix), new Uint8Array(0), 1);
  }

  #writeRow(prefix: Uint8Array, op: StreamStateOp, updatedUs: number): void {
    const key = joined(prefix, encodeUtf8(op.key));
    if (op.value === undefined) {
      this.table.delete(key);
      return;
    }
    const value = joined(new Uint8Array(STATE_HEADER_BYTES), encodeUtf8(op.value));
    writeU56(value, 0, updatedUs);
    this.table.set(key, value);
  }
}

/** The key of a query. With an empty name, the prefix of a tenant's queries. */
export function queryKey(tenant: string, name: string): Uint8Array {
  return joined([STREAM_ROW.QUERY], tableKey(tenant, name));
}

/** The prefix of a place's state rows; the rest of a key is the user's. */
export function statePrefix({ generation, partition }: Place): Uint8Array {
  return joined(partitionPrefix(partition), idBytes(generation));
}

/** What a sealed value is bound to. */
export function purposeOf({ generation, partition }: Place, key: string): string {
  return `stream ${generation.join()} ${partition} ${key}`;
}

/** The key of a place's summary. */
export function placeKey({ generation, partition }: Place): Uint8Array {
  return joined(generationPrefix(generation), serialBytes(partition));
}

/** The prefix of a generation's summaries. */
export function generationPrefix(generation: Id128): Uint8Array {
  return joined([STREAM_ROW.PLACE], idBytes(generation));
}

/** The value of a query's row. */
export function queryOf(value: Uint8Array): StreamQuery {
  return JSON.parse(textOf(value)) as StreamQuery;
}

/** The value of a summary's row. */
export function summaryIn(value: Uint8Array): PlaceSummary {
  return { version: readU56(value, 0), bytes: readU56(value, STATE_HEADER_BYTES) };
}

/** The text from a position of a key or value to its end. */
export function textOf(bytes: Uint8Array, from = 0): string {
  return decodeUtf8(bytes, from, bytes.length)!;
}

/** Concatenates two parts of a key. */
export function joined(head: ArrayLike<number>, tail: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(head.length + tail.length);
  bytes.set(head);
  bytes.set(tail, head.length);
  return bytes;
}

function idKey(tenant: string, id: string): Uint8Array {
  return joined([STREAM_ROW.ID], tableKey(tenant, id));
}

/** The prefix of a partition's state rows. */
export function partitionPrefix(partition: number): Uint8Array {
  return joined([STREAM_ROW.STATE], serialBytes(partition));
}

function serialBytes(value: number): Uint8Array {
  const bytes = new Uint8Array(serialSize(value));
  putSerial(bytes, 0, value);
  return bytes;
}

/** What the row of a summary takes. */
function placeBytes(partition: number): number {
  return ROW_OVERHEAD_BYTES + 1 + GENERATION_BYTES + serialSize(partition) + PLACE_VALUE_BYTES;
}

function idBytes(id: Id128): Uint8Array {
  const bytes = new Uint8Array(GENERATION_BYTES);
  writeIdBytes(id, bytes, 0);
  return bytes;
}
