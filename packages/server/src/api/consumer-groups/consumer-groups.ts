// Consumer groups: what they are and how far they are (wire contract §9).

import { formatUuid } from '@queen-ts/base';
import type {
  CursorView,
  GroupTotals,
  GroupView,
  LaggingCursor,
  PositionView,
} from '@queen-ts/engine';
import { partitionIdText, QUEUE_MODE_GROUP, SUBSCRIPTION_START } from '@queen-ts/protocol';
import type { Calendar } from '@queen-ts/protocol';
import type { z } from 'zod';
import { instant } from '../queues/queue-list.ts';
import type { GroupDetail, GroupRow, LaggingList, PositionsAnswer } from './schemas.ts';

/** A group that is farther behind counts as lagging. */
const LAGGING_SECONDS = 300;
const SECONDS_PER_HOUR = 3600;

type GroupBody = z.infer<typeof GroupRow>;

const MODE_NAMES = {
  [SUBSCRIPTION_START.ALL]: 'all',
  [SUBSCRIPTION_START.NEW]: 'new',
  [SUBSCRIPTION_START.FROM]: 'timestamp',
} as const;

export function groupRow(view: GroupView, calendar: Calendar): GroupBody {
  const { group, queue, cursors, subscription, totals } = view;
  const named = group === QUEUE_MODE_GROUP ? undefined : subscription;
  return {
    name: group,
    topics: [queue],
    queueName: queue,
    members: cursors,
    partitionCursors: cursors,
    partitionsWithLag: view.partitionsWithLag,
    totalLag: view.totalLag,
    maxTimeLag: Math.round(view.maxLagSeconds),
    state: stateOf(view),
    storage: 'segments',
    kind: 'queen',
    subscriptionMode: named === undefined ? null : MODE_NAMES[named.mode],
    subscriptionTimestamp: named === undefined ? null : calendar.formatUs(named.fromUs),
    subscriptionCreatedAt: named === undefined ? null : calendar.formatUs(named.registeredUs),
    conflation: view.conflation,
    ...(view.where !== undefined && { filtered: true, where: view.where }),
    ...(totals && { totals: totalsOf(totals, calendar) }),
  };
}

function totalsOf(totals: GroupTotals, calendar: Calendar): GroupBody['totals'] {
  const { mode, pending, inFlight, deadLetters, partitionsWithLag } = totals;
  return {
    mode,
    pending,
    inFlight,
    deadLetters,
    partitionsWithLag,
    lagSeconds: Math.round(totals.lagSeconds),
    oldestPendingAt: instant(totals.oldestUs, calendar),
  };
}

function stateOf(view: GroupView): GroupBody['state'] {
  if (Math.min(view.maxLagSeconds, view.lagWithoutParentsSeconds ?? Infinity) > LAGGING_SECONDS)
    return 'Lagging';
  // A job that waits has been delivered, but holds its cursor.
  return view.hasConsumed || view.lagWithoutParentsSeconds !== undefined ? 'Stable' : 'Dead';
}

export function cursorRow(
  cursor: CursorView,
): z.infer<typeof GroupDetail>[string]['partitions'][number] {
  return {
    partition: cursor.partition,
    workerId: workerOf(cursor),
    lastConsumedAt: null,
    totalConsumed: cursor.next,
    offsetLag: cursor.lag,
    timeLagSeconds: Math.round(cursor.lagSeconds),
    leaseActive: cursor.isLeased,
  };
}

/** Workers have no names here: the id of the live lease tells them apart. */
function workerOf({ leaseId }: CursorView): string | null {
  return leaseId === undefined ? null : formatUuid(leaseId);
}

export function laggingRow(
  cursor: LaggingCursor,
  calendar: Calendar,
): z.infer<typeof LaggingList>[number] {
  const { lagSeconds } = cursor;
  return {
    consumer_group: cursor.group,
    queue_name: cursor.queue,
    partition_name: cursor.partition,
    partition_id: partitionIdText(cursor.partitionNumber),
    worker_id: workerOf(cursor),
    kind: 'queen',
    offset_lag: cursor.lag,
    time_lag_seconds: Math.round(lagSeconds),
    lag_hours: Math.round((lagSeconds / SECONDS_PER_HOUR) * 100) / 100,
    oldest_unconsumed_at: calendar.formatMs(cursor.oldestUs),
    last_consumed_at: null,
  };
}

/** Positions store no metadata, so an existing position shows it as empty. */
export function positionRow({
  queue,
  partition,
  offset,
}: PositionView): z.infer<typeof PositionsAnswer>['entries'][number] {
  if (offset === undefined) return { queue, partition, offset: null };
  return { queue, partition, offset, metadata: '' };
}
