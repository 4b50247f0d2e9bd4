// Reads the pauses and limits of queues and groups.

import { tenantField } from '@queen-ts/protocol';
import type { GroupLimits, Pause, ScopedPause } from '@queen-ts/protocol';
import { inFlightOf, isLimited, NO_LIMITS } from '../state/flow-controls.ts';
import type { FlowCounts, GroupControl } from '../state/flow-controls.ts';
import { decodePause, PartitionPauses } from '../state/partition-pauses.ts';
import type { GroupState, QueueState } from '../state/queue-state.ts';
import { scanRows } from '../state/scans.ts';
import type { EngineView, Read } from '../state/view.ts';
import { tableKey } from '../tables/table-keys.ts';

/** What applies to a queue, or to one of its groups. */
export interface FlowControlView {
  /** Absent for the default tenant. */
  readonly tenant?: string;
  readonly queue: string;
  /** Undefined for the queue itself. */
  readonly group: string | undefined;
  /** In a listing, the queue's or group's own pause. In a single read, whichever pause holds the group back. */
  readonly pause: ScopedPause | undefined;
  readonly limits: GroupLimits;
  /** The messages that count against `maxInFlight`. */
  readonly inFlight: number;
  /** In a single read: whether this group has never popped from the queue, although another has. */
  readonly isUnused?: boolean;
  readonly blocked: GroupControl['blocked'] | undefined;
}

/** Reads a queue or a group, which need not exist. Undefined without the queue. */
export function* readFlowControl(
  view: EngineView,
  at: { readonly queue: string; readonly group: string | undefined },
): Read<FlowControlView | undefined> {
  if (view.spend(1)) yield;
  const queue = view.queueNamed(at.queue, at.group);
  if (queue === undefined) return undefined;
  const group = at.group === undefined ? undefined : queue.groupByName(at.group);
  const pause = view.state.flow.pauseOf(queue, group, view.nowUs);
  const isUnused = at.group !== undefined && !hasPopped(group) && queue.groups.some(hasPopped);
  return { ...viewOf(view, queue, group, undefined), group: at.group, pause, isUnused };
}

function hasPopped(group: GroupState | undefined): boolean {
  return group !== undefined && (group.isRegistered || group.cursors > 0);
}

/**
 * Lists up to `limit` queues and groups that have a pause or a limit, queues first.
 * @param filter `isAllTenants` ignores the caller's scope, for metrics.
 */
export function* readFlowControls(
  view: EngineView,
  filter: { readonly queue?: string | undefined; limit: number; isAllTenants?: boolean },
): Read<FlowControlView[]> {
  const { flow } = view.state;
  const rows: FlowControlView[] = [];
  for (const [queue, group] of placesOf(view, filter.queue)) {
    if (rows.length >= filter.limit) break;
    const pause = flow.ownPause(queue, group, view.nowUs);
    const isSet = pause !== undefined || isLimited(flow.limitsOf(group));
    if (isSet && (filter.isAllTenants === true || view.scope.has(queue))) {
      rows.push(viewOf(view, queue, group, pause));
    }
    if (view.spend(1)) yield;
  }
  return rows;
}

/** A partition that is paused for a group. */
interface PausedPartition {
  readonly queue: string;
  readonly group: string;
  readonly partition: string;
  readonly pause: ScopedPause;
}

/** Lists up to `limit` of the caller's paused partitions. */
export function* readPausedPartitions(
  view: EngineView,
  filter: { readonly queue?: string | undefined; readonly limit: number },
): Read<PausedPartition[]> {
  const { groups, partitions } = view.state;
  const { table } = view.state.feature(PartitionPauses);
  const rows: PausedPartition[] = [];
  yield* scanRows(view, { table, prefix: tableKey(view.scope.tenant, '') }, (stored) => {
    const { partition, group, pause } = decodePause(stored);
    const row = partitions.numbers.get(partition);
    const queue = view.scope.queueOf(row)?.name;
    if (
      queue !== undefined &&
      queue === (filter.queue ?? queue) &&
      stored.deadlineUs > view.nowUs
    ) {
      rows.push({
        queue,
        group: groups.get(group)!.name,
        partition: partitions.names.nameText(row),
        pause,
      });
    }
    return rows.length < filter.limit;
  });
  return rows;
}

/** A group that has partitions which `pauseOnFailure` has paused. */
export type FailurePauses = Pick<FlowControlView, 'tenant' | 'queue' | 'group'> & {
  readonly count: number;
};

/** Lists up to `limit` such groups of all tenants, for metrics. */
export function* readFailurePauses(view: EngineView, limit: number): Read<FailurePauses[]> {
  const rows: FailurePauses[] = [];
  for (const [number, count] of view.state.feature(PartitionPauses).failedByGroup) {
    if (rows.length >= limit) break;
    const group = view.state.groups.get(number);
    if (group?.queue.isDeleted === false) {
      rows.push({
        ...tenantField(group.queue.tenant),
        queue: group.queue.name,
        group: group.name,
        count,
      });
    }
    if (view.spend(1)) yield;
  }
  return rows;
}

/** What operators did while this node led. */
export function* readFlowCounts(view: EngineView): Read<FlowCounts> {
  if (view.spend(1)) yield;
  return { ...view.state.flow.counts };
}

function* placesOf(
  view: EngineView,
  name: string | undefined,
): Generator<readonly [QueueState, GroupState | undefined]> {
  const { queuePauses, groups } = view.state.flow;
  if (name === undefined) {
    for (const queue of queuePauses.keys()) yield [queue, undefined];
    for (const group of groups.keys()) yield [group.queue, group];
    return;
  }
  const queue = view.queueNamed(name);
  if (queue === undefined) return;
  yield [queue, undefined];
  for (const group of queue.withHidden.flatMap((it) => it.groups)) yield [group.queue, group];
}

function viewOf(
  { state: { flow } }: EngineView,
  queue: QueueState,
  group: GroupState | undefined,
  pause: Pause | undefined,
): FlowControlView {
  const control = group && flow.groups.get(group);
  return {
    ...tenantField(queue.tenant),
    queue: queue.name,
    group: group?.name,
    pause: pause && { ...pause, scope: group === undefined ? 'queue' : 'group' },
    limits: control?.limits ?? NO_LIMITS,
    inFlight: group === undefined ? 0 : inFlightOf(group),
    blocked: control && { ...control.blocked },
  };
}
