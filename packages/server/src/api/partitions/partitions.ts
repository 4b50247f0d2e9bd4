// Pages of partitions, alone or as a group sees them, and the explanation of one partition.

import { formatUuid } from '@queen-ts/base';
import { readExplanation, readGroupPartitions, readPartitionPage } from '@queen-ts/engine';
import type { Explanation, GroupPartition, PartitionFilter } from '@queen-ts/engine';
import { partitionIdText, QueryError, shown } from '@queen-ts/protocol';
import type { Calendar, QueryReader } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { queryOf, readState } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { pathSegment } from '../../http/request/target.ts';
import { pauseBody } from '../flow-control/pause-text.ts';
import { instant, partitionRow } from '../queues/queue-list.ts';
import { capBody } from '../pop-mode/cap.ts';
import { keyDetailBody } from '../pools/keys.ts';
import { sentenceOf } from './sentence.ts';
import { partitionOfPath } from '../name-in-query.ts';

/** Position of the queue in `/api/v1/resources/queues/:queue/partitions`. */
const RESOURCE_SEGMENT = 4;

/** Positions in `/api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/explain`. */
const GROUP_SEGMENT = 3;
const QUEUE_SEGMENT = 5;
const PARTITION_SEGMENT = 7;

/** Size of a page. */
export const PAGE_LIMITS = { limitDefault: 100, limitMax: 1000 };

const NO_QUEUE = { error: 'Queue not found' };

/** Lists a page of a queue's partitions. */
export async function listPartitions(edge: Edge, exchange: Exchange): Promise<Response> {
  const filter = readFilter(pathSegment(exchange, RESOURCE_SEGMENT), queryOf(exchange));
  const page = await readState(edge, (view) => readPartitionPage(view, filter));
  if (page === undefined) return json(NO_QUEUE, 404);
  return json({
    queue: filter.queue,
    partitionCount: page.partitionCount,
    partitions: page.rows.map((row) => partitionRow(row, edge.broker.calendar)),
    next: page.next?.toString() ?? null,
  });
}

/** Lists where a group stands in a page of partitions, or in its most stuck ones. */
export async function listGroupPartitions(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const group = pathSegment(exchange, GROUP_SEGMENT);
  const filter = readFilter(pathSegment(exchange, QUEUE_SEGMENT), query);
  const isByLag = readIsByLag(query, filter);
  const consistent = query.boolean('consistent') === true;
  const page = await readState(
    edge,
    (view) => readGroupPartitions(view, { ...filter, group, isByLag }),
    consistent ? 'leader' : 'node',
  );
  if (page === undefined) return json(NO_QUEUE, 404);
  return json({
    queue: filter.queue,
    group,
    partitions: page.rows.map((row) => groupPartitionRow(row, edge.broker.calendar)),
    next: page.next?.toString() ?? null,
    ...(consistent && { consistent }),
  });
}

/** Explains one partition for a group, with every write that was acknowledged before. */
export async function explainPartition(edge: Edge, exchange: Exchange): Promise<Response> {
  const queue = pathSegment(exchange, QUEUE_SEGMENT);
  const group = pathSegment(exchange, GROUP_SEGMENT);
  const at = { queue, group, partition: partitionOfPath(exchange, PARTITION_SEGMENT) };
  const found = await readState(edge, (view) => readExplanation(view, at), 'leader');
  if (found === 'no queue') return json(NO_QUEUE, 404);
  if (found === 'no partition') return json({ error: 'Partition not found' }, 404);
  return json({ queue, group, ...explanationBody(found, edge.broker.calendar) });
}

function readFilter(queue: string, query: QueryReader): PartitionFilter {
  const { limitDefault, limitMax } = PAGE_LIMITS;
  const after = query.text('after') ?? '';
  if (!/^\d{0,10}$/.test(after)) {
    throw new QueryError(`query parameter after must be the next of a page, not ${shown(after)}`);
  }
  const name = query.text('name');
  return {
    queue,
    limit: Math.min(Math.max(1, query.int32('limit') ?? limitDefault), limitMax),
    from: Number(after),
    name: name === '' ? undefined : name,
    search: query.text('search') ?? '',
  };
}

function readIsByLag(query: QueryReader, { from, name, search }: PartitionFilter): boolean {
  const sort = query.text('sort') ?? '';
  if (sort === '') return false;
  if (sort !== 'lag') throw new QueryError(`query parameter sort must be lag, not ${shown(sort)}`);
  if (from === 0 && name === undefined && search === '') return true;
  throw new QueryError('query parameter sort cannot be combined with after, name or search');
}

function groupPartitionRow(row: GroupPartition, calendar: Calendar): object {
  const { partition, tail, pending, inFlight, ready, reason } = row;
  return {
    partition,
    partitionId: partitionIdText(row.partitionNumber),
    cursor: row.cursor ?? null,
    tail,
    pending,
    inFlight,
    ready,
    lagSeconds: Math.round(row.lagSeconds),
    oldestPendingAt: instant(row.oldestUs, calendar),
    reason,
  };
}

function explanationBody(found: Explanation, calendar: Calendar): object {
  const { lease, holder, receipts, deadLetters } = found;
  const { deliveries, failed, failedToOffset, expired, lastError, lastErrorStack } = found.failures;
  return {
    mode: receipts === undefined ? 'ordered' : 'pop',
    ...groupPartitionRow(found, calendar),
    explanation: sentenceOf(found, calendar),
    until: instant(found.untilUs, calendar),
    logStart: found.logStart,
    headOffset: found.headOffset,
    isSuspect: found.isSuspect === true || undefined,
    pause: pauseBody(found.pause, calendar) ?? undefined,
    pool: found.pool && {
      name: found.pool.name,
      ...keyDetailBody(found.pool, found.pool.holders, calendar),
      // Only the leader knows these.
      ready: undefined,
      waitMs: undefined,
    },
    lease:
      lease === undefined
        ? null
        : {
            id: formatUuid(lease.id),
            expiresAt: calendar.formatUs(lease.expiresUs),
            fromOffset: lease.from,
            toOffset: lease.toExclusive - 1,
            expired: lease.isExpired,
          },
    holder:
      holder === undefined
        ? null
        : {
            worker: holder.worker ?? null,
            since: calendar.formatUs(holder.sinceUs),
            ageSeconds: holder.ageSeconds,
          },
    failures: {
      deliveries,
      failed,
      failedToOffset,
      deadLetterOffsets: found.deadLetterOffsets,
      skippedOffsets: found.skippedOffsets,
      expired,
      deadLetters,
      lastError: lastError ?? null,
      lastErrorStack,
    },
    retentionHold: found.retentionHold,
    cap: found.cap && capBody(found.cap),
    receipts: receipts ?? null,
  };
}
