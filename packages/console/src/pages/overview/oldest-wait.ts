// Asks why a group's backlog is not delivered.

import type { GroupPartition, Queen, WaitReason } from '@queen-ts/client';

/** Usually enough to find one that no worker holds. */
const EXAMINED_PARTITIONS = 100;

/** What the oldest partition that no worker holds waits for; null if there is none. */
export interface OldestWait {
  readonly queue: string;
  readonly group: string;
  readonly reason: WaitReason | null;
  /** The oldest partition in which a failed message waits for its retry. */
  readonly blocked?: GroupPartition | undefined;
}

/** Takes two requests, because only the explanation of one partition includes the limits of a pool. */
export async function readOldestWait(
  admin: Queen['admin'],
  queue: string,
  group: string,
): Promise<OldestWait> {
  const { partitions } = await admin.listGroupPartitions(queue, group, {
    sort: 'lag',
    limit: EXAMINED_PARTITIONS,
  });
  const oldest = partitions.find(({ reason }) => reason !== 'leased');
  const reason = oldest ? (await admin.explain(queue, group, oldest.partition)).reason : null;
  return { queue, group, reason, blocked: partitions.find((it) => it.reason === 'backoff') };
}
