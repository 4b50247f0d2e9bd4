// Counts over many queues: labels, overview, busiest partitions; and the refresh of statistics, which
// are never stale here (wire contract §7).

import { formatTimestampMs } from '@queen-ts/base';
import { readBusiestPartitions, readLabels, readOverview } from '@queen-ts/engine';
import type { BusyPartition, LabelRollup, LagRange } from '@queen-ts/engine';
import { partitionIdText } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { queryOf, readState } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { queryPage } from '../../http/request/query-parameters.ts';
import { arrayPieces, objectPieces, pacedJson, Pieces } from '../../http/response/paced-json.ts';

/** Rows of the busiest partitions. */
const BUSIEST_DEFAULT = 610;
const BUSIEST_MAX = 10_000;

/** Counts by namespace or task; `member` is the field of the response that holds the rows. */
export async function listLabels(
  edge: Edge,
  label: 'namespace' | 'task',
  member: string,
): Promise<Response> {
  const rollups = await readState(edge, (view) => readLabels(view, label));
  const row = ({ label: name, queues, partitions, ...messages }: LabelRollup): unknown => ({
    [label]: name,
    queues,
    partitions,
    messages,
  });
  return pacedJson(edge.clock, objectPieces([[member, new Pieces(arrayPieces(rollups, row))]]));
}

/** Shows totals over all queues. */
export async function showOverview(edge: Edge): Promise<Response> {
  const { queues, partitions, namespaces, tasks, messages, lag } = await readState(
    edge,
    readOverview,
  );
  const { total, pending, processing, completed, deadLetter, pendingIsLowerBound } = messages;
  return json({
    queues,
    partitions,
    namespaces,
    tasks,
    messages: { total, pending, processing, completed, failed: 0, deadLetter, pendingIsLowerBound },
    lag: { time: rangeOf(lag.time), offset: rangeOf(lag.offset) },
    timestamp: formatTimestampMs(edge.clock.wallUs()),
    statsAge: 0,
  });
}

function rangeOf({ avg, median, min, max }: LagRange): unknown {
  return {
    avg: Math.round(avg),
    median: Math.round(median),
    min: Math.round(min),
    max: Math.round(max),
  };
}

/** Lists the partitions with the largest backlog. */
export async function listBusiest(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const queue = query.text('queue') ?? '';
  const { limit } = queryPage(query, { limitDefault: BUSIEST_DEFAULT, limitMax: BUSIEST_MAX });
  const busiest = await readState(edge, (view) => readBusiestPartitions(view, { queue, limit }));
  const rows = new Pieces(arrayPieces(busiest, busiestRow));
  return pacedJson(edge.clock, objectPieces([['partitions', rows]]));
}

function busiestRow(row: BusyPartition): unknown {
  const { queue, partition, pending, processing, lagSeconds } = row;
  return {
    queue,
    partition,
    id: partitionIdText(row.number),
    partitionId: partitionIdText(row.number),
    pending,
    processing,
    lagSeconds: lagSeconds === undefined ? null : Math.round(lagSeconds),
  };
}
