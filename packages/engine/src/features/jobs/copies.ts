// Links the partition of a reading queue to the jobs that were delivered from it, so that its erasure takes what
// their workers wrote. A link goes by names, because a record outlasts the copy, its partition and its queue.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import type { GroupAt } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import {
  BEYOND,
  SIDE,
  WIDE,
  hashOfNames,
  lastNumber,
  numbersKey,
  sideKey,
} from './records/keys.ts';
import type { Job } from './records/record.ts';
import { keepLink } from './records/side-rows.ts';
import { Jobs } from './records/state.ts';

type Tenant = Pick<Scope, 'state' | 'tenant'>;

/** The key of a link, or without a serial the prefix of a partition's links. */
export function copyKey(
  { state, tenant }: Tenant,
  queue: string,
  partition: string,
  ...serial: readonly number[]
): Uint8Array {
  const hashes = [partition, queue].map((name) => hashOfNames(state, tenant, name)[0]);
  return sideKey(tenant, SIDE.COPY, ...hashes, ...serial);
}

/** Call it when a group of a reading queue gets a job. */
export function linkToCopy(context: PlanContext, job: Job, { group, row }: GroupAt): void {
  const { state } = context;
  const { name, tenant } = group.queue.base;
  const key = copyKey({ state, tenant }, name, state.partitions.names.nameText(row), job.serial);
  keepLink(context, key, job, Uint8Array.of(...encodeUtf8(name), ...numbersKey(job.serial)));
}

/** The names of the queues that have links under a partition name. The state may change between two. */
export function* queuesWithCopies({ state, tenant }: Tenant, partition: string): Generator<string> {
  if (state.feature(Jobs).side.count === 0) return;
  const [entity] = hashOfNames(state, tenant, partition);
  const prefix = sideKey(tenant, SIDE.COPY, entity);
  for (let after = prefix; ;) {
    const [row] = state.feature(Jobs).side.rows({ prefix, after });
    if (row === undefined) return;
    after = sideKey(tenant, SIDE.COPY, entity, lastNumber(row.key, 1), BEYOND);
    yield decodeUtf8(row.value, 0, row.value.length - WIDE)!;
  }
}
