// Chooses the partition of each child that names none, so that a child which keeps failing holds up no other parent.

import { utf8Size } from '@queen-ts/base';
import type { JobItem, JobsCommand } from '@queen-ts/protocol';
import {
  defaultPartition,
  jobTransactionId,
  mintedJobId,
  nameBudgetError,
  SEALING,
} from '@queen-ts/protocol';
import { keyOfPartition } from '../../../messaging/pools/plan.ts';
import { maySubmit } from '../../../messaging/refuse-narrowed.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { PoolDefinitions } from '../../../state/pools/definitions.ts';
import { unpassedFrom } from '../../../state/pools/priorities.ts';
import type { GroupState } from '../../../state/queue-state.ts';
import { chargeWork } from '../../../state/work.ts';
import { rowNamed } from '../places.ts';
import { priorityOfJob } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { sealAgain } from '../records/secrets.ts';

/** How many partitions the children of one partition's parents take in a queue, if those parents run side by side. */
const PARTITIONS_MAX = 64;

/**
 * The children of a call, with their partitions and priorities. `group` runs `parent`. A child keeps the default
 * partition if the better one would get the call refused.
 */
export function placeChildren(
  context: PlanContext,
  { items, idBase }: JobsCommand,
  parent: Job,
  group: GroupState,
): JobItem[] {
  const { state, scope } = context;
  const hasRoom = !context.spent.partition && context.partitionRoom >= items.length;
  const names = new Map<string, string | undefined>();
  return items.map((sent, position) => {
    const item = { ...sent, priority: sent.priority ?? priorityOfJob(parent) };
    if (item.isUnplaced !== true) return item;
    const { queue, payload, id = mintedJobId(idBase, position) } = item;
    if (!names.has(queue)) names.set(queue, ownPartition(context, queue, parent, group));
    const partition = names.get(queue) ?? defaultPartition(item.priority);
    const isUsable =
      partition !== item.partition &&
      (hasRoom || rowNamed(state, scope.queueNamed(queue), partition) !== 0) &&
      fitsNames(scope.tenant, { ...item, partition }) &&
      maySubmit(scope.narrowing, { ...sent, partition });
    if (!isUsable) return item;
    if (item.sealing !== SEALING.SEALED) return { ...item, partition };
    const txn = jobTransactionId(id, item.group);
    const message = { id, transactionId: txn, payload, isEncrypted: true, isMinted: false };
    const place = { tenant: scope.tenant, queue, partition };
    const sealed = sealAgain(state, place, { ...message, partition: item.partition }, txn);
    return sealed === undefined ? item : { ...item, partition, payload: sealed };
  });
}

/**
 * The name begins with the parent's, so a prefix that covers one covers both. It is longer than that of any ancestor, so
 * no child is behind one. Undefined for a queue that is read only in pop mode, where no message waits for another,
 * unless a pool takes its keys from the partitions. There it is the parent's own, if a longer name would have another key.
 */
function ownPartition(
  { state, scope }: PlanContext,
  name: string,
  parent: Job,
  { isPopMode }: GroupState,
): string | undefined {
  const queue = scope.queueNamed(name);
  const groups = queue?.groups ?? [];
  const pools = state.feature(PoolDefinitions);
  const needsNone = (it: GroupState): boolean =>
    it.isPopMode && pools.poolOf(scope.tenant, name, it.name) === undefined;
  if (groups.length > 0 && groups.every(needsNone)) return undefined;
  const base = `${parent.partition}/children`;
  const losesKey = ({ name: group }: GroupState): boolean => {
    const { tenant } = scope;
    const poolName = pools.poolOf(tenant, name, group);
    const pool = poolName === undefined ? undefined : pools.get({ tenant, name: poolName });
    const keyOf = (partition: string): string =>
      keyOfPartition(pool!, { queue: name, group, partition });
    return pool !== undefined && keyOf(base) !== keyOf(parent.partition);
  };
  if (groups.every((it) => it.isPopMode) && groups.some(losesKey)) return parent.partition;
  if (!isPopMode) return base;
  for (let n = 0; n < PARTITIONS_MAX; n += 1) {
    const row = rowNamed(state, queue, `${base}-${n}`);
    chargeWork(state, 1 + groups.length);
    const isPassedBy = (group: GroupState): boolean =>
      unpassedFrom(state, group, row) >= state.partitions.tail.get(row);
    if (row === 0 || (groups.length > 0 && groups.every(isPassedBy))) return `${base}-${n}`;
  }
  return `${base}-${parent.serial % PARTITIONS_MAX}`;
}

function fitsNames(tenant: string, { queue, partition, group = '' }: JobItem): boolean {
  const sizes = { tenant: utf8Size(tenant), queue: utf8Size(queue), group: utf8Size(group) };
  return nameBudgetError({ ...sizes, partition: utf8Size(partition) }) === undefined;
}
