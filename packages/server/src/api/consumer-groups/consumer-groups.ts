// Consumer groups: what they are and how far they are (wire contract §9).

import { formatUuid } from '@queen-ts/base';
import { readGroup, readGroups, readLagging, readPositions } from '@queen-ts/engine';
import type {
  CursorView,
  GroupTotals,
  GroupView,
  LaggingCursor,
  PositionView,
} from '@queen-ts/engine';
import { partitionIdText, QUEUE_MODE_GROUP, SUBSCRIPTION_START } from '@queen-ts/protocol';
import type { Calendar } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { queryOf, readState } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { readJsonBody } from '../../http/body/json-body.ts';
import { queryPage } from '../../http/request/query-parameters.ts';
import { arrayPieces, objectPieces, pacedJson, Pieces } from '../../http/response/paced-json.ts';
import { instant } from '../queues/queue-list.ts';
import { POSITIONS_MAX, PositionsBody } from './schemas.ts';
import { pathSegment } from '../../http/request/target.ts';

/** Position of the group in the path. */
const GROUP_SEGMENT = 3;

/** A group that is farther behind counts as lagging. */
const LAGGING_SECONDS = 300;

const MIN_LAG_SECONDS_DEFAULT = 3600;
const SECONDS_PER_HOUR = 3600;

/** Most cursors that one response shows. */
const CURSORS_MAX = 10_000;

const MODE_NAMES = {
  [SUBSCRIPTION_START.ALL]: 'all',
  [SUBSCRIPTION_START.NEW]: 'new',
  [SUBSCRIPTION_START.FROM]: 'timestamp',
} as const;

/** Lists groups, one row per group and queue. */
export async function listGroups(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const filter = {
    queue: query.text('queue'),
    group: query.text('group'),
    limit: query.unsigned('limit'),
    offset: query.unsigned('offset'),
    withTotals: query.boolean('totals') === true,
  };
  const groups = await readState(edge, (view) => readGroups(view, filter));
  return pacedJson(
    edge.clock,
    arrayPieces(groups, (row) => groupRow(row, edge.broker.calendar)),
  );
}

function groupRow(view: GroupView, calendar: Calendar): unknown {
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

function totalsOf(totals: GroupTotals, calendar: Calendar): unknown {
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

function stateOf(view: GroupView): string {
  if (Math.min(view.maxLagSeconds, view.lagWithoutParentsSeconds ?? Infinity) > LAGGING_SECONDS)
    return 'Lagging';
  return view.hasConsumed ? 'Stable' : 'Dead';
}

/** Shows the cursors of the group in the path. */
export async function showGroup(edge: Edge, exchange: Exchange): Promise<Response> {
  const filter = { group: pathSegment(exchange, GROUP_SEGMENT), limit: CURSORS_MAX };
  const queues = await readState(edge, (view) => readGroup(view, filter));
  if (queues.length === 0) return json({ error: 'Consumer group not found' }, 404);
  const members = queues.map(({ queue, conflation, cursors }) => {
    const partitions = new Pieces(arrayPieces(cursors, cursorRow));
    const value = objectPieces([
      ['conflation', conflation],
      ['kind', 'queen'],
      ['partitions', partitions],
    ]);
    return [queue, new Pieces(value)] as const;
  });
  return pacedJson(edge.clock, objectPieces(members));
}

function cursorRow(cursor: CursorView): unknown {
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

/** Lists cursors that lag behind. */
export async function listLagging(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const minSeconds = Math.max(0, query.int32('minLagSeconds') ?? MIN_LAG_SECONDS_DEFAULT);
  const { limit } = queryPage(query, { limitDefault: CURSORS_MAX, limitMax: CURSORS_MAX });
  const cursors = await readState(edge, (view) => readLagging(view, { minSeconds, limit }));
  return pacedJson(
    edge.clock,
    arrayPieces(cursors, (row) => laggingRow(row, edge.broker.calendar)),
  );
}

function laggingRow(cursor: LaggingCursor, calendar: Calendar): unknown {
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

/** Lists the next offset of a group in each partition. */
export async function listPositions(edge: Edge, body: Uint8Array): Promise<Response> {
  const { consumerGroup, entries } = readJsonBody(PositionsBody, body);
  const filter = { group: consumerGroup, entries: entries ?? undefined, limit: POSITIONS_MAX };
  const positions = await readState(edge, (view) => readPositions(view, filter), 'leader');
  return pacedJson(
    edge.clock,
    objectPieces([
      ['consumerGroup', consumerGroup],
      ['entries', new Pieces(arrayPieces(positions, positionRow))],
    ]),
  );
}

/** Positions store no metadata, so an existing position shows it as empty. */
function positionRow({ queue, partition, offset }: PositionView): unknown {
  if (offset === undefined) return { queue, partition, offset: null };
  return { queue, partition, offset, metadata: '' };
}
