// A replicated set of partitions, for the features that mark some of them. A mark goes with its partition.

import type { EngineFeature } from '../../state/feature.ts';
import type { State } from '../../state/state.ts';
import { putSerial, serialAt, serialSize } from '../../tables/key-numbers.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';

const NO_VALUE = new Uint8Array(0);

/** The keys are partition numbers. The limit on partitions bounds the rows, so they are outside the state memory budget. */
export class PartitionMarks {
  readonly table: OrderedTable = new OrderedTable({ usedBytes: 0 });

  has(partition: number): boolean {
    return this.table.count > 0 && this.table.get(keyOf(partition)) !== undefined;
  }

  /** The number that a mark was added with, or 0. */
  get(partition: number): number {
    const value = this.table.count > 0 ? this.table.get(keyOf(partition))?.value : undefined;
    return value?.length ? serialAt(value, 0) : 0;
  }

  add(partition: number, value?: number): void {
    this.table.set(keyOf(partition), value === undefined ? NO_VALUE : keyOf(value));
  }
}

/** The parts that all such features share. `meaning` ends a line of the dump. */
export function marksFeature(
  marksOf: (state: State) => PartitionMarks,
  meaning: string,
): Pick<EngineFeature, 'commands' | 'dump' | 'digest' | 'data'> {
  return {
    commands: {},
    *dump(state) {
      for (const { key, value } of marksOf(state).table.rows())
        yield `partition ${serialAt(key, 0)} ${meaning}${value.length > 0 ? ` ${serialAt(value, 0)}` : ''}`;
    },
    digest: (state) => marksOf(state).table.count,
    data: {
      stateBytes: null,
      otherBytes: null,
      removeTenant: null,
      messages: null,
      queueDeleted: null,
      partitionRemoved(state, partition) {
        if (marksOf(state).has(partition)) marksOf(state).table.delete(keyOf(partition));
      },
    },
  };
}

function keyOf(partition: number): Uint8Array {
  const key = new Uint8Array(serialSize(partition));
  putSerial(key, 0, partition);
  return key;
}
