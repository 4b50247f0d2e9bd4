// The partitions of messages that name none.

import { DEFAULT_PARTITION } from '../../limits.ts';
import { POOL_LIMITS } from './feature.ts';

/**
 * The partition of a message, job or timer that names none. Each priority has its own, because a priority moves only
 * whole partitions. The SDK has the same rule.
 */
export function defaultPartition(priority = 0): string {
  return priority === 0 ? DEFAULT_PARTITION : `${DEFAULT_PARTITION}.priority-${priority}`;
}

/** Whether {@link defaultPartition} gives this name for some priority. */
export function isDefaultPartition(name: string): boolean {
  return name === defaultPartition(Number(name.at(-1)) || 0);
}

/** The same for a name in UTF-8. */
export function isDefaultPartitionAt(bytes: Uint8Array, start: number, length: number): boolean {
  if (length !== DEFAULT_PARTITION.length && length !== FIRST_PRIORITY.length) return false;
  const fixed = Math.min(length, FIRST_PRIORITY.length - 1);
  for (let i = 0; i < fixed; i += 1)
    if (bytes[start + i] !== FIRST_PRIORITY.charCodeAt(i)) return false;
  const last = bytes[start + length - 1]! - FIRST_PRIORITY.charCodeAt(fixed);
  return fixed === length || (last >= 0 && last < POOL_LIMITS.priorityMax);
}

const FIRST_PRIORITY = defaultPartition(1);
