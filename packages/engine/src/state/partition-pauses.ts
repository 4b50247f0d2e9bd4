// The pauses of single partitions, in an ordered table. A key is the tenant and the decimal numbers of the partition and
// the group. A value is the pause as JSON, and its deadline is the pause's end.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import type { EffectOf, Pause, ScopedPause } from '@queen-ts/protocol';
import { OrderedTable } from '../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../tables/page.ts';
import type { Row } from '../tables/page.ts';
import { addTo } from '../tables/sums.ts';
import { splitTableKey, tableKey } from '../tables/table-keys.ts';
import { pauseEndUs } from './flow-controls.ts';
import type { GroupState, QueueState } from './queue-state.ts';
import { featureGrowth, StateBudget } from './state-budget.ts';
import type { Growth } from './state-budget.ts';
import type { State } from './state.ts';

type Change = Omit<EffectOf<'partitionPauseSet'>, 'kind'>;

/** The `by` of a pause that the queue option of this name has caused. */
export const BY_FAILURE = 'pauseOnFailure';

/** The paused partitions of all groups. */
export class PartitionPauses {
  readonly table: OrderedTable;
  /** Derived from the rows. */
  readonly bytesByTenant = new Map<string, number>();
  /** The partitions that a failure has paused, by the number of the group. */
  readonly failedByGroup = new Map<number, number>();
  readonly #countByGroup = new Map<number, number>();
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
    this.table = new OrderedTable(state.feature(StateBudget));
  }

  /** Whether any partition is paused for a group. */
  covers(group: GroupState): boolean {
    return this.#countByGroup.size > 0 && this.#countByGroup.has(group.number);
  }

  /** The pause of the partition at `row`, if it ends after `nowUs`. */
  get(group: GroupState | undefined, row: number, nowUs: number): ScopedPause | undefined {
    if (group === undefined || row === 0 || !this.covers(group)) return undefined;
    const found = this.table.get(this.#keyOf(this.#state.partitions.number.get(row), group.number));
    return found !== undefined && found.deadlineUs > nowUs ? decodePause(found).pause : undefined;
  }

  /** The number of a group for which a partition is paused, if there is any. */
  anyGroupOf(partition: number): number | undefined {
    if (this.table.count === 0) return undefined;
    const [row] = this.table.rows({ prefix: this.#keyOf(partition, '') });
    return row && decodePause(row).group;
  }

  growthOf(tenant: string, { partition, group }: Change, pause: Pause): Growth {
    const bytes = this.table.growthOf(this.#keyOf(partition, group), encodePause(pause).length);
    return featureGrowth('pauses', bytes, () => this.bytesByTenant.get(tenant) ?? 0);
  }

  set({ partition, group, pause }: Change): void {
    const key = this.#keyOf(partition, group);
    const old = this.table.get(key);
    if (old !== undefined) this.#count(old, -1);
    if (pause === undefined) return void this.table.delete(key);
    const value = encodePause(pause);
    this.table.set(key, value, pauseEndUs(pause));
    this.#count({ key, value }, 1);
  }

  /** Appends a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, (row) => this.#count(row, 1));
  }

  #keyOf(partition: number, group: number | ''): Uint8Array {
    const { queues, partitions } = this.#state;
    const { tenant } = queues.get(partitions.queue.get(partitions.numbers.get(partition)))!;
    return tableKey(tenant, String(partition), String(group));
  }

  #count({ key, value }: Pick<Row, 'key' | 'value'>, sign: 1 | -1): void {
    const [tenant, , group] = splitTableKey(key, 2);
    addTo(this.bytesByTenant, tenant, sign * (ROW_OVERHEAD_BYTES + key.length + value.length));
    addTo(this.#countByGroup, Number(group), sign);
    if (decodePause({ key, value }).pause.by === BY_FAILURE)
      addTo(this.failedByGroup, Number(group), sign);
  }
}

/** The longest of the pauses of a partition, its group and its queue. */
export function pauseAt(
  state: State,
  {
    queue,
    group,
    row,
  }: { readonly queue: QueueState; readonly group: GroupState | undefined; readonly row: number },
  nowUs: number,
): ScopedPause | undefined {
  const wider = state.flow.pauseOf(queue, group, nowUs);
  const own = state.feature(PartitionPauses).get(group, row, nowUs);
  return pauseEndUs(own) > pauseEndUs(wider) ? own : wider;
}

/** Decodes a row of the table. */
export function decodePause({
  key,
  value,
}: Pick<Row, 'key' | 'value'>): Change & { readonly pause: ScopedPause } {
  const [, partition, group] = splitTableKey(key, 2);
  const pause = JSON.parse(decodeUtf8(value, 0, value.length)!) as Pause;
  return {
    partition: Number(partition),
    group: Number(group),
    pause: { ...pause, scope: 'partition' },
  };
}

function encodePause({ sinceUs, untilUs, by, reason }: Pause): Uint8Array {
  return encodeUtf8(JSON.stringify({ sinceUs, untilUs, by, reason }));
}
