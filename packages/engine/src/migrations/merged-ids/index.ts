// How cluster version 7 remembered the id of a submit that was merged into a follow-up. Such a row lasts ten minutes,
// so a client's repeat can meet it after an upgrade.

import type { JobItem } from '@queen-ts/protocol';
import { SIDE, hashOfNames, sideKey } from '../../features/jobs/records/keys.ts';
import type { Scope } from '../../state/tenancy/scope.ts';

/** The key of the `MERGED` row without the number of its queue. The item must have an id. */
export function oldMergedKey({ state, tenant }: Scope, item: JobItem): Uint8Array {
  const { queue, partition, id } = item;
  return sideKey(tenant, SIDE.MERGED, ...hashOfNames(state, tenant, queue, partition, id!));
}
