// The priorities of partitions. A row has the offset of a partition's newest message with one priority, and the
// partition has that priority for each group that has yet to deliver the message.
//
//   key     partition as a serial, then one byte: 9 minus the priority
//   value   u56 offset, u56 seconds for which the row has waited for its next check

import type { EffectOf } from '@queen-ts/protocol';
import { POOL_LIMITS } from '@queen-ts/protocol';
import { putSerial, serialAt, serialSize } from '../../tables/key-numbers.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { readU56, writeU56 } from '../../tables/page.ts';
import type { Row } from '../../tables/page.ts';
import type { GroupState } from '../queue-state.ts';
import type { State } from '../state.ts';

type Mark = EffectOf<'prioritySet'> & { readonly offset: number };

export function decodeMark({ key, value, deadlineUs: dueUs }: Row): Mark {
  const [partition, priority] = [serialAt(key, 0), POOL_LIMITS.priorityMax - key.at(-1)!];
  return {
    kind: 'prioritySet',
    partition,
    priority,
    offset: readU56(value, 0),
    dueUs,
    waitSeconds: readU56(value, 7),
  };
}

/** The first offset of a partition that a group has not passed, as far as that is known without a read. */
export function unpassedFrom(
  { cursors, partitions }: State,
  group: GroupState,
  row: number,
): number {
  const cursorRow = cursors.find(row, group.number);
  return Math.max(partitions.logStart.get(row), cursorRow === 0 ? 0 : cursors.next.get(cursorRow));
}

/** The same for the next delivery. In pop mode, a message that is leased or waits holds the cursor, and not the later ones. */
function deliverableFrom(state: State, group: GroupState, row: number): number {
  const { cursors, handouts } = state;
  const from = unpassedFrom(state, group, row);
  const cursorRow = group.isPopMode ? cursors.find(row, group.number) : 0;
  if (cursorRow === 0) return from;
  const ready = handouts.phases.readyAfter(cursorRow, -1);
  return Math.max(from, ready === 0 ? handouts.fresh(cursorRow, from) : handouts.offset.get(ready));
}

export class Priorities {
  /** It has at most nine rows for a partition, so the limit on partitions bounds it, and no push is refused for it. */
  readonly table = new OrderedTable({ usedBytes: 0 });
  readonly #state: State;
  readonly #value = new Uint8Array(14);
  #key = new Uint8Array(0);

  constructor(state: State) {
    this.#state = state;
  }

  /** The priority of the partition at `row` for a group. */
  of(group: GroupState, row: number): number {
    if (group.queue.priorityCount === 0) return 0;
    return this.from(
      this.#state.partitions.number.get(row),
      deliverableFrom(this.#state, group, row),
    );
  }

  /** The highest priority of a partition's messages from an offset on. */
  from(partition: number, offset: number): number {
    for (let below = POOL_LIMITS.priorityMax; below > 0;) {
      const mark = this.#highest(partition, below);
      if (mark === undefined) break;
      if (mark.offset >= offset) return mark.priority;
      below = mark.priority - 1;
    }
    return 0;
  }

  set({ partition, priority, offset, dueUs, waitSeconds }: EffectOf<'prioritySet'>): void {
    const key = this.#keyOf(partition, priority);
    if (offset === undefined) return this.#count(partition, -Number(this.table.delete(key)));
    writeU56(this.#value, 0, offset);
    writeU56(this.#value, 7, waitSeconds);
    this.#count(partition, Number(this.table.set(key, this.#value, dueUs)));
  }

  removePartition(partition: number): void {
    for (
      let mark;
      this.table.count > 0 && (mark = this.#highest(partition, POOL_LIMITS.priorityMax));
    )
      this.set({ ...mark, offset: undefined });
  }

  /** Loads a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, ({ key }) => this.#count(serialAt(key, 0), 1));
  }

  #highest(partition: number, priorityMax: number): Mark | undefined {
    const row = this.table.ceiling(this.#keyOf(partition, priorityMax));
    return row && serialAt(row.key, 0) === partition ? decodeMark(row) : undefined;
  }

  #count(partition: number, change: number): void {
    const { partitions, queues } = this.#state;
    const queue = queues.get(partitions.queue.get(partitions.numbers.get(partition)))!;
    queue.priorityCount += change;
    if (change === 0 || queue.priorityCount > 0) return;
    for (const { seat } of queue.groups) if (seat?.isPrivate === true) seat.dissolve();
  }

  #keyOf(partition: number, priority: number): Uint8Array {
    const size = serialSize(partition) + 1;
    if (this.#key.length !== size) this.#key = new Uint8Array(size);
    this.#key[putSerial(this.#key, 0, partition)] = POOL_LIMITS.priorityMax - priority;
    return this.#key;
  }
}
