// The state of idempotent Kafka producers, in one ordered table. After the tenant and the producer's id, a key has:
//
//   nothing           u8 1 if rows of the producer may have been removed before. Only this row has a deadline
//   lane " " topic    the producer's last batches on that lane (`sequences.ts`)
//
// Numbers in keys are in base 36.

import { OrderedTable } from '../../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../../tables/page.ts';
import type { Row } from '../../tables/page.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';

const RADIX = 36;

/** The key of a producer's own row. It is a prefix of the keys of its other rows. */
export function producerKey(tenant: string, id: number): Uint8Array {
  return tableKey(tenant, id.toString(RADIX), '');
}

/** The key of a producer's row for one lane. It names the topic, so a sequence continues when that is created again. */
export function laneKey(tenant: string, id: number, topic: string, lane: number): Uint8Array {
  return tableKey(tenant, id.toString(RADIX), `${lane.toString(RADIX)} ${topic}`);
}

/** The replicated producers. They have a budget of their own, so they never take memory from KV or timers. */
export class Producers {
  readonly table = new OrderedTable({ usedBytes: 0 });
  /** The highest id that was given out, or 0. */
  lastId = 0;
  /** Derived. */
  readonly #bytesByTenant = new Map<string, number>();

  /** The bytes of a tenant's rows. */
  bytesOf(tenant: string): number {
    return this.#bytesByTenant.get(tenant) ?? 0;
  }

  put({ key, value, deadlineUs }: Row): void {
    const before = this.table.usedBytes;
    this.table.set(key, value, deadlineUs);
    this.#count(key, this.table.usedBytes - before);
  }

  remove(key: Uint8Array): void {
    const before = this.table.usedBytes;
    this.table.delete(key);
    this.#count(key, this.table.usedBytes - before);
  }

  /** Appends a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, ({ key, value }) =>
      this.#count(key, ROW_OVERHEAD_BYTES + key.length + value.length),
    );
  }

  #count(key: Uint8Array, change: number): void {
    if (change === 0) return;
    const [tenant] = splitTableKey(key, 1);
    const bytes = this.bytesOf(tenant) + change;
    if (bytes === 0) this.#bytesByTenant.delete(tenant);
    else this.#bytesByTenant.set(tenant, bytes);
  }
}
