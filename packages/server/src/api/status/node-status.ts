// Queen MQ's small status routes: one queue, the process, and the log of this node.

import { formatUuid } from '@queen-ts/base';
import { readQueueDetail } from '@queen-ts/engine';
import { showQueueOptions } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { queryOf, readState } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { arrayPieces, objectPieces, pacedJson, Pieces } from '../../http/response/paced-json.ts';
import { queryPage } from '../../http/request/query-parameters.ts';
import { pathSegment } from '../../http/request/target.ts';
import { partitionRow } from '../queues/queue-list.ts';

/** Position of the queue in the path. */
const QUEUE_SEGMENT = 4;

/** The page of a queue's partitions. */
export const PARTITION_PAGE = { limitDefault: 10_000, limitMax: 10_000 } as const;

/** Shows a queue with its options, its totals and a page of its partitions. */
export async function showQueueStatus(edge: Edge, exchange: Exchange): Promise<Response> {
  const name = pathSegment(exchange, QUEUE_SEGMENT);
  const page = queryPage(queryOf(exchange), PARTITION_PAGE);
  const detail = await readState(edge, (view) => readQueueDetail(view, name, page));
  if (detail === undefined) return json({ error: 'Queue not found' }, 404);
  const { id, options, createdUs, partitions, partitionCount } = detail;
  const { namespace, task, priority } = options;
  const { calendar } = edge.broker;
  const createdAt = calendar.formatUs(createdUs);
  const config = showQueueOptions(options);
  return pacedJson(
    edge.clock,
    objectPieces([
      ['queue', { id: formatUuid(id), name, namespace, task, priority, createdAt, config }],
      ['partitions', new Pieces(arrayPieces(partitions, (row) => partitionRow(row, calendar)))],
      ['partitionCount', partitionCount],
      ['totals', { messages: detail.totals }],
    ]),
  );
}

/** Shows which process this is. */
export function showProcess({ admin }: Edge): Response {
  const { nodeId, hostname, version, uptimeSeconds } = admin.view();
  return json({ status: 'ok', engine: 'raft', nodeId, hostname, version, uptimeSeconds });
}

/** Shows how many entries this node has in its log and has not applied. */
export function showBuffers({ broker }: Edge): Response {
  const { lastIndex, appliedIndex } = broker.status();
  const pending = Math.max(0, lastIndex - appliedIndex);
  return json({ pending, failed: 0, worker: 0, engine: 'raft', spool: false });
}

/** Shows how far this node's copy of the replicated state is. */
export function showSharedState({ admin, broker }: Edge): Response {
  const { appliedIndex, durableIndex } = admin.view();
  const { queues } = broker.status();
  return json({ enabled: true, reason: 'raft_state_machine', appliedIndex, durableIndex, queues });
}
