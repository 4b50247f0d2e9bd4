// The memory that each queue, group, partition, cursor and unsettled message counts for in a
// tenant's quota, excluding names. The figures are rounded measurements of the engine benchmark.

import { utf8Size } from '@queen-ts/base';

/** Sizes in bytes. */
export const OBJECT_BYTES = {
  QUEUE: 800,
  GROUP: 1200,
  PARTITION: 150,
  LANE: 150,
  CURSOR: 50,
  HANDOUT: 150,
  /** The pause of a queue, or the pause and limits of a group. */
  FLOW_CONTROL: 1000,
} as const;

/** Bytes of a queue, group or partition with its name. */
export function namedBytes(kind: 'QUEUE' | 'GROUP' | 'PARTITION', name: string): number {
  return OBJECT_BYTES[kind] + utf8Size(name);
}
