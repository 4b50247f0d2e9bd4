// The definitions of tasks, by tenant and name. One outlasts its queue and its group, which a running worker creates again.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import type { EffectOf, TaskDefinition } from '@queen-ts/protocol';
import { OrderedTable } from '../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../tables/page.ts';
import type { Row } from '../tables/page.ts';
import { addTo } from '../tables/sums.ts';
import { splitTableKey, tableKey } from '../tables/table-keys.ts';
import type { KnownTask, QueueState } from './queue-state.ts';
import { StateBudget } from './state-budget.ts';
import type { State } from './state.ts';

/** How long a definition outlasts its queue or group. A worker checks it at least every minute. */
const OUTLASTS_US = 300_000_000;

/** The value of a row. */
export type StoredTask = Omit<KnownTask, 'isExpiring'>;

export class Tasks {
  readonly table: OrderedTable;
  readonly bytesByTenant = new Map<string, number>();
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
    this.table = new OrderedTable(state.feature(StateBudget));
  }

  /** For a queue that exists, `queue.task` is faster. */
  get(tenant: string, name: string): KnownTask | undefined {
    const row = this.table.count === 0 ? undefined : this.table.get(tableKey(tenant, name));
    return row && taskOf(row);
  }

  set({ key, value, dueUs = Infinity }: EffectOf<'taskSet'>): void {
    const { table } = this;
    const before = table.usedBytes;
    if (value === undefined) table.delete(key);
    else table.set(key, value, dueUs);
    this.#note(key, table.usedBytes - before, value && taskOf({ value, deadlineUs: dueUs }));
  }

  /** Loads a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, (row) =>
      this.#note(row.key, ROW_OVERHEAD_BYTES + row.key.length + row.value.length, taskOf(row)),
    );
  }

  #note(key: Uint8Array, addedBytes: number, task: KnownTask | undefined): void {
    const [tenant, name] = splitTableKey(key, 1);
    addTo(this.bytesByTenant, tenant, addedBytes);
    const queue = this.#state.tenants.queuesOf(tenant).get(name!);
    if (queue !== undefined) queue.task = task;
  }
}

function taskOf({ value, deadlineUs }: Pick<Row, 'value' | 'deadlineUs'>): KnownTask {
  const stored = JSON.parse(decodeUtf8(value, 0, value.length)!) as StoredTask;
  return { ...stored, isExpiring: deadlineUs !== Infinity };
}

/** The task of a name, whose queue may be missing. */
export function taskNamed(
  { state, scope }: { readonly state: State; readonly scope: { readonly tenant: string } },
  name: string,
  queue: QueueState | undefined,
): KnownTask | undefined {
  return queue === undefined ? state.feature(Tasks).get(scope.tenant, name) : queue.task;
}

/** Equal definitions have equal texts. */
export function definitionText({
  ordered,
  debounce,
  checksResults,
  options,
}: TaskDefinition): string {
  return JSON.stringify({ ordered, debounce, checksResults, options });
}

/** The effect that stores a task for good. */
export function taskSet(
  { tenant, name }: Pick<QueueState, 'tenant' | 'name'>,
  { ordered, debounce, checksResults, options, isProvisional, orderedSinceUs }: StoredTask,
): EffectOf<'taskSet'> & { readonly value: Uint8Array } {
  const text = JSON.stringify({
    ordered,
    debounce,
    checksResults,
    options,
    isProvisional,
    orderedSinceUs,
  });
  return {
    kind: 'taskSet',
    key: tableKey(tenant, name),
    value: encodeUtf8(text),
    dueUs: undefined,
  };
}

/** The effect for a task that has just lost its queue or its group. */
export function taskExpiry({ nowUs }: State, queue: QueueState): EffectOf<'taskSet'> {
  return { ...taskSet(queue, queue.task!), dueUs: nowUs + OUTLASTS_US };
}
