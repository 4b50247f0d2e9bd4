// The deleted queues that had messages, from cluster version 6 on. The feed reports them to readers that are behind.

import type { EffectOf } from '@queen-ts/protocol';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import type { State } from '../state.ts';
import { Removals } from './removals.ts';

/** Beyond this size, the oldest rows move to {@link Removals}, which summarises them. It is part of the format. */
const BYTES_MAX = 8 * 1024 * 1024;

const NO_VALUE = new Uint8Array(0);

/** A queue's name, and the newest entry with a message of it. */
export type Deletion = readonly [name: string, through: number];

export class DeletedQueues {
  /** By tenant, entry and name. The entry is also a row's deadline, which finds the oldest of all tenants. */
  readonly table: OrderedTable = new OrderedTable({ usedBytes: 0 });
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
  }

  apply({ tenant, name, through }: EffectOf<'deletedQueuePut'>): void {
    const { table } = this;
    table.set(keyOf(tenant, [name, through]), NO_VALUE, through);
    while (table.usedBytes > BYTES_MAX) {
      const { key, deadlineUs } = table.firstDue(table.nextDeadlineUs)!;
      const [owner, , oldest] = splitTableKey(key, 2);
      table.delete(key);
      this.#state
        .feature(Removals)
        .applyDeleted({ kind: 'queueLost', tenant: owner, name: oldest, through: deadlineUs });
    }
  }

  /** Up to `count` of a tenant's deletions that follow one, oldest first. */
  after(tenant: string, last: Deletion, count: number): Deletion[] {
    const found: Deletion[] = [];
    for (const { key, deadlineUs } of this.table.rows({
      prefix: tableKey(tenant, ''),
      after: keyOf(tenant, last),
    }))
      if (found.push([splitTableKey(key, 2)[2]!, deadlineUs]) === count) break;
    return found;
  }

  has(tenant: string): boolean {
    return this.table.countOf(tableKey(tenant, '')) > 0;
  }

  forget(tenant: string): void {
    this.table.deletePrefix(tableKey(tenant, ''));
  }
}

function keyOf(tenant: string, [name, through]: Deletion): Uint8Array {
  return tableKey(tenant, through.toString(36).padStart(11, '0'), name);
}
