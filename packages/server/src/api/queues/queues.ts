// Queue resources: list, detail, depth, sizes, deletion (wire contract §7).

import { assert } from '@queen-ts/base';
import {
  QUEUE_SORTS,
  readKvUsage,
  readQueueDepth,
  readQueueDetail,
  readQueueLanes,
  readQueuePage,
  readQueueSizes,
  readRoute,
  readTimerUsage,
} from '@queen-ts/engine';
import type { PageFilter, QueueFilter } from '@queen-ts/engine';
import { ignoredValue, quoted, renderDeleteQueue } from '@queen-ts/protocol';
import type { QueryReader } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json, jsonBytes } from '../../http/response/responses.ts';
import { queryOf, readState } from '../control.ts';
import { refusalResponse } from '../../http/response/error-response.ts';
import type { Exchange } from '../../http/exchange.ts';
import { warn } from '../../http/input/warn.ts';
import { objectPieces, pacedJson, Pieces } from '../../http/response/paced-json.ts';
import { queryPage } from '../../http/request/query-parameters.ts';
import { requestOptions } from '../request-options.ts';
import { pathSegment } from '../../http/request/target.ts';
import { fullQueueList, shortQueueList, queueDepth, queueDetail } from './queue-list.ts';

/** Position of the queue in the path. */
const QUEUE_SEGMENT = 4;

/** Most partitions that one response shows; `limit` and `offset` page through more. */
const PARTITIONS_MAX = 10_000;

/** Lists queues, in full or in the short form. */
export async function listQueues(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const filter = readFilter(exchange, query);
  if (query.text('stats') === 'lanes') {
    const rows = await readState(edge, (view) => readQueueLanes(view, filter));
    return pacedJson(edge.clock, shortQueueList(rows, edge.broker.calendar));
  }
  const { rows, total } = await readState(edge, (view) => readQueuePage(view, filter));
  const timers = await readState(edge, readTimerUsage);
  const kv = await readState(edge, readKvUsage);
  return pacedJson(
    edge.clock,
    fullQueueList(
      rows,
      { kv, timers },
      filter.withLag === true ? total : undefined,
      edge.broker.calendar,
    ),
  );
}

function readFilter(exchange: Exchange, query: QueryReader): QueueFilter {
  const order = readChoice(exchange, query, 'order', ['asc', 'desc']);
  const limit = query.unsigned('limit');
  return {
    namespace: query.text('namespace') ?? '',
    task: query.text('task') ?? '',
    search: query.text('search') ?? '',
    offset: query.unsigned('offset') ?? 0,
    ...(limit === undefined ? {} : { limit }),
    sort: readChoice(exchange, query, 'sort', QUEUE_SORTS),
    isAscending: order === undefined ? undefined : order === 'asc',
    withLag: query.boolean('totals') === true,
  };
}

/** An unknown value only draws a warning: clients may have sent these names while they had no effect. */
function readChoice<T extends string>(
  exchange: Exchange,
  query: QueryReader,
  name: string,
  choices: readonly T[],
): T | undefined {
  const text = query.text(name) ?? '';
  const choice = choices.find((it) => it.toLowerCase() === text.toLowerCase());
  if (choice === undefined && text !== '') {
    warn(
      exchange,
      ignoredValue(`${name} must be one of ${choices.join(', ')}, not ${quoted(text)}`),
    );
  }
  return choice;
}

/** Shows a queue with a page of its partitions. */
export async function showQueue(edge: Edge, exchange: Exchange): Promise<Response> {
  const name = pathSegment(exchange, QUEUE_SEGMENT);
  const page = optionalPage(queryOf(exchange));
  const queue = await readState(edge, (view) => readQueueDetail(view, name, page));
  if (queue === undefined) return notFound();
  // The partitions and lanes of a topic share their blocks.
  const retainedBytes = Math.max(queue.retainedBytes, queue.laneBytes ?? 0);
  const diskBytes = edge.broker.diskBytesOf?.(queue.number, retainedBytes);
  return pacedJson(edge.clock, queueDetail(queue, diskBytes, edge.broker.calendar));
}

/** Shows the backlog of a group, read at the leader's commit index. */
export async function showDepth(edge: Edge, exchange: Exchange): Promise<Response> {
  const name = pathSegment(exchange, QUEUE_SEGMENT);
  const query = queryOf(exchange);
  const asked = query.text('group');
  const group = asked === '' ? undefined : asked;
  const filter = { ...optionalPage(query), group };
  const depth = await readState(edge, (view) => readQueueDepth(view, name, filter), 'leader');
  return depth === undefined ? notFound() : pacedJson(edge.clock, queueDepth(depth, group));
}

/** Shows retained bytes by partition. */
export async function showSizes(edge: Edge, exchange: Exchange): Promise<Response> {
  const queue = pathSegment(exchange, QUEUE_SEGMENT);
  const page = partitionPage(queryOf(exchange));
  const sizes = await readState(edge, (view) => readQueueSizes(view, queue, page));
  if (sizes === undefined) return notFound();
  const partitions = objectPieces(sizes.map(({ name, bytes }) => [name, bytes]));
  return pacedJson(
    edge.clock,
    objectPieces([
      ['queue', queue],
      ['partitions', new Pieces(partitions)],
    ]),
  );
}

function optionalPage(query: QueryReader): PageFilter {
  const page = partitionPage(query);
  return query.boolean('includePartitions') === false ? { limit: 0, offset: 0 } : page;
}

function partitionPage(query: QueryReader): PageFilter {
  return queryPage(query, { limitDefault: PARTITIONS_MAX, limitMax: PARTITIONS_MAX });
}

function notFound(): Response {
  return json({ error: 'Queue not found' }, 404);
}

/** Deletes the queue that the path names; the name may be empty. */
export async function deleteQueue(edge: Edge, exchange: Exchange): Promise<Response> {
  const queue = pathSegment(exchange, QUEUE_SEGMENT);
  const isForced = /^(?:true|1)$/i.test(queryOf(exchange).text('force') ?? '');
  const outcome = await edge.broker.submit(
    { kind: 'deleteQueue', queue, ...(isForced && { isForced }) },
    requestOptions(edge, { exchange, timeoutMs: edge.config.statementTimeoutMs }),
  );
  if (outcome.kind === 'refused' && outcome.code === 'has_readers') {
    edge.counters.countError(outcome.code);
    const route = await readState(edge, (view) => readRoute(view, queue));
    const readers =
      route?.readers.filter(({ group }) => group === undefined).map((it) => it.queue) ?? [];
    return json({ deleted: false, code: outcome.code, error: outcome.message, readers }, 409);
  }
  if (outcome.kind === 'refused') return refusalResponse(outcome, edge.counters);
  assert(outcome.kind === 'deleteQueue', () => `a deletion came to ${outcome.kind}`);
  return jsonBytes(renderDeleteQueue(outcome));
}
