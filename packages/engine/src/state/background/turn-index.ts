// Deadlines by tenant and queue, for a table whose own keys do not start with them.

import { OrderedTable } from '../../tables/ordered-table.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { byQueue } from './due-rows.ts';

const NO_VALUE = new Uint8Array(0);

/** The queue that a row's work is charged to. */
export interface Owner {
  readonly tenant: string;
  readonly queue: string;
}

/** Derived, and outside the state memory budget: each row here stands for a larger one that the budget counts. */
export class TurnIndex {
  readonly table = new OrderedTable({ usedBytes: 0 });

  /** Sets the deadline of the row with this key in its own table. Infinity removes it. */
  set(owner: Owner, key: Uint8Array, deadlineUs: number): void {
    if (deadlineUs !== Infinity) this.put(owner, key, deadlineUs);
    else if (this.table.count > 0) this.table.delete(tableKey(owner.tenant, owner.queue, key));
  }

  /** As {@link set}, but a row without a deadline stays, for an index that also lists the rows of a queue. */
  put({ tenant, queue }: Owner, key: Uint8Array, deadlineUs: number): void {
    this.table.set(tableKey(tenant, queue, key), NO_VALUE, deadlineUs);
  }
}

/** The key that was passed to {@link TurnIndex.set}. */
export function indexedKey(key: Uint8Array): Uint8Array {
  return key.subarray(byQueue(key));
}
