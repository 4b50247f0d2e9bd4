// GET /api/v1/watch/queue/:queue/partition/:partition (wire contract §11.4).

import {
  BrokerError,
  DEFAULT_TENANT,
  handedOver,
  isGranted,
  notGranted,
  QueryError,
  shown,
} from '@queen-ts/protocol';
import type { HotEdge } from '../../edge.ts';
import { requestHeader } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import { principalOf } from '../../http/request/principal.ts';
import { pathSegment } from '../../http/request/target.ts';
import { isEventSource, STREAM_HEADERS } from '../../http/watch/event-source.ts';
import { watchKey } from '../../http/watch/source.ts';
import type { Position } from '../../http/watch/source.ts';
import { queryOf, refuseLongNames } from '../control.ts';
import { requireGrants } from '../tenancy/require-grants.ts';
import { expiryUsOf, streamResponse } from './stream.ts';

const SEGMENT = { QUEUE: 4, PARTITION: 6 } as const;

/** Sends the messages of a partition as server-sent events. */
export async function watch(edge: HotEdge, exchange: Exchange): Promise<Response> {
  const queue = pathSegment(exchange, SEGMENT.QUEUE);
  const partition = pathSegment(exchange, SEGMENT.PARTITION);
  refuseLongNames({ queue, partition });
  requireGrants(edge, [{ kind: 'queue', op: 'read', name: queue, partition }]);
  if (!isGranted(edge.access?.grants, queue))
    throw new BrokerError('forbidden', notGranted(queue).message);
  const query = queryOf(exchange);
  const waits = query.boolean('wait') ?? true;
  const after = requestHeader(exchange, 'last-event-id') || query.text('after');
  const position = positionOf(query.text('offset'), after);
  if (exchange.req.method === 'HEAD') return new Response(null, { headers: STREAM_HEADERS });
  const key = watchKey(edge.access?.tenant ?? DEFAULT_TENANT, queue, partition);
  const { session } = principalOf(exchange);
  const common = {
    key,
    caller: edge.caller,
    waits,
    isEventSource: isEventSource(exchange),
    session,
    untilUs: await expiryUsOf(edge, exchange),
  };
  const first = await edge.watchers.firstPage({ key, ...position }, edge.caller);
  if (waits && first.isHandedOver) throw handedOver();
  return streamResponse(exchange, waits, (sink) => edge.watchers.add({ ...common, sink }, first));
}

/** A browser repeats the URL when it reconnects, so the header wins. */
function positionOf(offset = '', lastEventId = ''): Position {
  if (!/^(\d{1,15}|start|end|)$/.test(offset)) {
    throw new QueryError(
      `query parameter offset must be a whole number, "start" or "end", not ${shown(offset)}`,
    );
  }
  if (lastEventId === '') {
    return {
      log: '',
      offset: offset === 'end' ? offset : /^\d/.test(offset) ? Number(offset) : 'start',
    };
  }
  const [, log, next] = /^(\w{1,8}-\d{1,16}|):(\d{1,15})$/.exec(lastEventId) ?? [];
  if (log !== undefined) return { log, offset: Number(next) };
  const message =
    '?after= and Last-Event-ID must be the id of an event: to begin at an offset, send ?offset= instead';
  throw new BrokerError('bad_request', message);
}
