// The KV rows of all tenants, in one ordered table. A row's key is `tableKey(tenant, namespace, key)`, its
// deadline is its expiry, and its value is
//
//   u56 version | u56 time of the last write in microseconds | JSON text

import { assert, decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import { DEFAULT_TENANT, JOBS_NAMESPACE } from '@queen-ts/protocol';
import type { EffectOf, KvRow } from '@queen-ts/protocol';
import { hasJobsInKv } from '../../migrations/old-versions/index.ts';
import type { State } from '../../state/state.ts';
import { StateBudget } from '../../state/state-budget.ts';
import { equalBytes } from '../../tables/bytes.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { readU56, ROW_OVERHEAD_BYTES, writeU56 } from '../../tables/page.ts';
import type { Row } from '../../tables/page.ts';
import { SizeSketch } from '../../tables/size-sketch.ts';
import { addTo } from '../../tables/sums.ts';
import { splitTableKey } from '../../tables/table-keys.ts';

const UPDATED_AT = 7;

const JOBS_PART = encodeUtf8(`\0${JOBS_NAMESPACE}\0`);

/** Bytes before the JSON text in a row's value. */
export const KV_HEADER_BYTES = 14;

/** The replicated state of KV. */
export class KvState {
  readonly table: OrderedTable;
  /** Each tenant's share of the table's `usedBytes`. A tenant without rows has no entry. */
  readonly bytesByTenant = new Map<string, number>();
  /** Each tenant's share of the table's `count`. */
  readonly rowsByTenant = new Map<string, number>();
  /** By `tableKey(tenant, namespace, '')`. Clients choose the number of namespaces, so they get no entry each. */
  readonly bytesByNamespace: SizeSketch;
  /**
   * The highest version ever assigned. All keys share one counter, so a deleted key never repeats a
   * version.
   */
  lastVersion = 0;
  /** This node assigns only versions above this floor. Not replicated. */
  versionFloor = 0;
  /** Rows that this engine removed for their TTL while it led. */
  expiredCount = 0;
  /** The tenants whose rows may be records of jobs, each with the last key that this node has checked. Not replicated. */
  readonly unadopted = new Map<string, Uint8Array | undefined>();
  readonly #state: State;
  #scratch = new Uint8Array(0);

  constructor(state: State) {
    this.#state = state;
    this.bytesByNamespace = new SizeSketch(state.tableSeed);
    this.table = new OrderedTable(state.feature(StateBudget));
  }

  /** The version of the next write. */
  get nextVersion(): number {
    return Math.max(this.lastVersion, this.versionFloor) + 1;
  }

  put({ key, value, version, updatedUs, expiresUs }: EffectOf<'kvPut'>): void {
    const length = KV_HEADER_BYTES + value.length;
    if (this.#scratch.length < length) this.#scratch = new Uint8Array(length * 2);
    const stored = this.#scratch.subarray(0, length);
    writeU56(stored, 0, version);
    writeU56(stored, UPDATED_AT, updatedUs);
    stored.set(value, KV_HEADER_BYTES);
    const { usedBytes, count } = this.table;
    this.table.set(key, stored, expiresUs);
    if (hasJobsInKv(this.#state)) this.#noteRecord(key);
    this.#charge(key, this.table.usedBytes - usedBytes, this.table.count - count);
    this.lastVersion = Math.max(this.lastVersion, version);
  }

  delete(key: Uint8Array): void {
    const before = this.table.usedBytes;
    assert(this.table.delete(key), 'a KV row to delete does not exist');
    this.#charge(key, this.table.usedBytes - before, -1);
  }

  /** Loads one page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, ({ key, value }) => {
      this.#charge(key, ROW_OVERHEAD_BYTES + key.length + value.length, 1);
      this.#noteRecord(key);
    });
  }

  #noteRecord(key: Uint8Array): void {
    if (jobIdStart(key) > 0) this.unadopted.set(splitTableKey(key, 1)[0], undefined);
  }

  #charge(key: Uint8Array, bytes: number, rows: number): void {
    if (bytes === 0) return;
    const tenant = key[0] === 0 ? DEFAULT_TENANT : splitTableKey(key, 1)[0];
    addTo(this.bytesByTenant, tenant, bytes);
    this.bytesByNamespace.add(key, key.indexOf(0, key.indexOf(0) + 1) + 1, bytes);
    addTo(this.rowsByTenant, tenant, rows);
  }
}

/** Where the id begins in a key of the namespace of jobs; 0 in any other key. */
function jobIdStart(key: Uint8Array): number {
  const at = key[0] === 0 ? 0 : key.indexOf(0);
  return equalBytes(key, at, JOBS_PART, 0, JOBS_PART.length) ? at + JOBS_PART.length : 0;
}

/** Copies a row of the table into a result. */
export function kvRowOf({ value, deadlineUs }: Row, key: string, hasValue: boolean): KvRow {
  const text = hasValue ? decodeUtf8(value, KV_HEADER_BYTES, value.length) : undefined;
  assert(!hasValue || text !== undefined, 'a KV value is not UTF-8');
  return {
    key,
    value: text,
    version: readU56(value, 0),
    updatedUs: readU56(value, UPDATED_AT),
    expiresUs: deadlineUs === Infinity ? undefined : deadlineUs,
  };
}
