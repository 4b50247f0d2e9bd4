// `Default` and the partitions of its priorities share their transaction ids, because a producer names none of them.

import { encodeUtf8 } from '@queen-ts/base';
import { defaultPartition, isDefaultPartitionAt, POOL_LIMITS } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';

const NAMES = Array.from({ length: POOL_LIMITS.priorityMax + 1 }, (_, priority) =>
  encodeUtf8(defaultPartition(priority)),
);

/** The name under which a partition's transaction ids count. */
export function dedupName(name: Uint8Array): Uint8Array {
  return isDefaultPartitionAt(name, 0, name.length) ? NAMES[0]! : name;
}

/** The rows of those of a queue's default partitions that exist. */
export function defaultRows({ partitions }: State, queue: QueueState): number[] {
  const rows = NAMES.map((name) => partitions.names.find(queue.number, name, 0, name.length));
  queue.mayHavePriorityPartition = rows.some((row, priority) => priority > 0 && row !== 0);
  return rows.filter((row) => row !== 0);
}
