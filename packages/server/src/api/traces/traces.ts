// The handlers of message traces.

import { encodeUtf8 } from '@queen-ts/base';
import { readMessageTraces, readTraceNames, readTracesByName } from '@queen-ts/engine';
import type { StoredTrace, TracePage, TracePaging } from '@queen-ts/engine';
import { parseTrace, partitionIdText, TRACE_RETENTION_SECONDS_DEFAULT } from '@queen-ts/protocol';
import type { Calendar } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json, jsonBytes } from '../../http/response/responses.ts';
import { bodyHandler, queryOf, readState, submitCommand } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { queryPage } from '../../http/request/query-parameters.ts';
import { pathSegment } from '../../http/request/target.ts';
import { addressOf } from '../dead-letters/dead-letters.ts';
import type { Handler } from '../route.ts';

/** Page sizes. */
export const NAME_PAGE = { limitDefault: 100, limitMax: 1000 };
export const EVENT_PAGE = { limitDefault: 200, limitMax: 1000 };

/** Position in `/api/v1/traces/by-name/:traceName`. */
const NAME_SEGMENT = 4;

/** `POST /api/v1/traces`. */
export function recordHandler(edge: Edge): Handler {
  const retentionSeconds = edge.config.traceRetentionSeconds ?? TRACE_RETENTION_SECONDS_DEFAULT;
  return bodyHandler(edge, async (exchange, body) => {
    const command = { ...parseTrace(body), mintedId: edge.ids.mint(1), retentionSeconds };
    const { traceId } = await submitCommand(
      edge,
      { exchange, body },
      { kind: 'trace', ...command },
    );
    if (traceId === undefined) return json({ success: false, error: 'Partition not found' }, 404);
    return json({ success: true, traceId }, 201);
  });
}

/** `GET /api/v1/traces/names`. */
export async function listNames(edge: Edge, exchange: Exchange): Promise<Response> {
  const pagination = queryPage(queryOf(exchange), NAME_PAGE);
  const { rows, total } = await readState(edge, (view) => readTraceNames(view, pagination));
  const names = rows.map(({ name, events, messages, lastUs }) => ({
    trace_name: name,
    trace_count: events,
    message_count: messages,
    last_seen: edge.broker.calendar.formatUs(lastUs),
  }));
  return json({ trace_names: names, total, pagination });
}

/** `GET /api/v1/traces/by-name/:traceName`. */
export async function listByName(edge: Edge, exchange: Exchange): Promise<Response> {
  const paging = queryPage(queryOf(exchange), EVENT_PAGE);
  const name = pathSegment(exchange, NAME_SEGMENT);
  const page = await readState(edge, (view) => readTracesByName(view, name, paging));
  return eventList(page, paging, edge.broker.calendar);
}

/** `GET /api/v1/traces/:partitionId/:transactionId`. */
export async function listByMessage(edge: Edge, exchange: Exchange): Promise<Response> {
  const paging = queryPage(queryOf(exchange), EVENT_PAGE);
  const message = addressOf(exchange);
  const page = await readState(edge, (view) => readMessageTraces(view, message, paging));
  return eventList(page, paging, edge.broker.calendar);
}

function eventList(
  { rows, total }: TracePage<StoredTrace>,
  paging: TracePaging,
  calendar: Calendar,
): Response {
  const events = `[${rows.map((row) => renderEvent(row, calendar)).join(',')}]`;
  const rest = `"total":${total},"pagination":${JSON.stringify(paging)}`;
  return jsonBytes(encodeUtf8(`{"traces":${events},"events":${events},${rest}}`));
}

/** Queen MQ's clients read either spelling of a field. `data` stays the text that was sent. */
function renderEvent(event: StoredTrace, calendar: Calendar): string {
  const { traceId, messageId, transactionId, consumerGroup, eventType, worker, names } = event;
  const hasPartition = event.partition !== 0;
  const partitionId = hasPartition ? partitionIdText(event.partition) : null;
  const createdAt = calendar.formatUs(event.createdUs);
  const fields = JSON.stringify({
    traceId,
    partitionId,
    messageId,
    transactionId,
    consumerGroup,
    eventType,
    worker,
    names,
    createdAt,
    trace_id: traceId,
    partition_id: partitionId,
    message_id: messageId,
    transaction_id: transactionId,
    consumer_group: consumerGroup,
    event_type: eventType,
    worker_id: worker,
    trace_names: names,
    created_at: createdAt,
    queue_name: hasPartition ? event.queue : null,
    partition_name: hasPartition ? event.partitionName : null,
    message_payload: null,
  });
  return `${fields.slice(0, -1)},"data":${event.data}}`;
}
