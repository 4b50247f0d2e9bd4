// What is replicated of pools: their definitions, and the overrides and pauses of their keys
// (docs/internals/format/pools.md).

import { decodeUtf8 } from '@queen-ts/base';
import type { EffectOf, KeyOverride, Pause, PoolDefinition } from '@queen-ts/protocol';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../../tables/page.ts';
import { addTo } from '../../tables/sums.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { StateBudget } from '../state-budget.ts';
import type { State } from '../state.ts';
import { PoolMemory, runningBytes } from './memory.ts';

/** The kinds of rows. The letters are stored. */
export const POOL_ROW = { OVERRIDE: 'o', DEFINITION: 'p', PAUSE: 'z' } as const;

/** A pool of a tenant. */
export interface PoolName {
  readonly tenant: string;
  readonly name: string;
}

/** What is set on one key. A timed pause stays a moment after its end. */
export interface KeySettings {
  readonly override: KeyOverride | undefined;
  readonly pause: Pause | undefined;
}

export function poolRowKey(
  { tenant, name }: PoolName,
  kind: string,
  key: string | Uint8Array = '',
): Uint8Array {
  return tableKey(tenant, name, kind, key);
}

export function parseRow<T>(value: Uint8Array | undefined): T | undefined {
  return value && (JSON.parse(decodeUtf8(value, 0, value.length)!) as T);
}

export class PoolDefinitions {
  readonly table: OrderedTable;
  readonly bytesByTenant = new Map<string, number>();
  readonly rowsByTenant = new Map<string, number>();
  /** How many of the rows are definitions. */
  count = 0;
  /** From a tenant, a queue and a group to the name of their pool. Derived. */
  readonly #byGroup = new Map<string, string>();
  readonly #memory: PoolMemory;

  constructor(state: State) {
    this.#memory = state.feature(PoolMemory);
    this.table = new OrderedTable(state.feature(StateBudget));
  }

  /** Whether any key has an override or a pause. */
  get hasSettings(): boolean {
    return this.table.count > this.count;
  }

  /** A tenant's part of the state budget: its rows, and its running pools. */
  stateBytesOf(tenant: string): number {
    return (this.bytesByTenant.get(tenant) ?? 0) + (this.#memory.bytesByTenant.get(tenant) ?? 0);
  }

  get(pool: PoolName): PoolDefinition | undefined {
    return parseRow(this.table.get(poolRowKey(pool, POOL_ROW.DEFINITION))?.value);
  }

  /** The name of the pool that a group is in. */
  poolOf(tenant: string, queue: string, group: string): string | undefined {
    return this.rowsByTenant.has(tenant)
      ? this.#byGroup.get(groupKey(tenant, queue, group))
      : undefined;
  }

  /** Undefined if nothing is set on the key. */
  settingsOf(pool: PoolName, key: string | Uint8Array): KeySettings | undefined {
    if (!this.hasSettings) return undefined;
    const override = parseRow<KeyOverride>(
      this.table.get(poolRowKey(pool, POOL_ROW.OVERRIDE, key))?.value,
    );
    const pause = parseRow<Pause>(this.table.get(poolRowKey(pool, POOL_ROW.PAUSE, key))?.value);
    return (override ?? pause) && { override, pause };
  }

  set({ key, value, dueUs }: EffectOf<'poolRowSet'>): void {
    const { table } = this;
    const [tenant, name, kind] = splitTableKey(key, 3);
    const [bytes, rows] = [table.usedBytes, table.count];
    const pool = { tenant, name: name! };
    if (kind === POOL_ROW.DEFINITION) {
      this.#index(pool, this.get(pool), false);
      this.#index(pool, parseRow(value), true);
    }
    if (value !== undefined) table.set(key, value, dueUs);
    else if (kind === POOL_ROW.DEFINITION) table.deletePrefix(tableKey(tenant, name!, ''));
    else table.delete(key);
    addTo(this.bytesByTenant, tenant, table.usedBytes - bytes);
    addTo(this.rowsByTenant, tenant, table.count - rows);
  }

  /** Loads a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, ({ key, value }) => {
      const [tenant, name, kind] = splitTableKey(key, 3);
      if (kind === POOL_ROW.DEFINITION) this.#index({ tenant, name: name! }, parseRow(value), true);
      addTo(this.bytesByTenant, tenant, ROW_OVERHEAD_BYTES + key.length + value.length);
      addTo(this.rowsByTenant, tenant, 1);
    });
  }

  #index(
    { tenant, name }: PoolName,
    definition: PoolDefinition | undefined,
    isAdded: boolean,
  ): void {
    if (definition === undefined) return;
    this.count += isAdded ? 1 : -1;
    this.#memory.add(tenant, (isAdded ? 1 : -1) * runningBytes(definition));
    for (const { queue, group } of definition.groups) {
      if (isAdded) this.#byGroup.set(groupKey(tenant, queue, group), name);
      else this.#byGroup.delete(groupKey(tenant, queue, group));
    }
  }
}

function groupKey(tenant: string, queue: string, group: string): string {
  return `${tenant}\n${queue.length}\n${queue}${group}`;
}
