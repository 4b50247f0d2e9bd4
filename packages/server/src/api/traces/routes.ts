// The routes of message traces.

import { readMessageTraces, readTraceNames, readTracesByName } from '@queen-ts/engine';
import type { EngineView, Read, StoredTrace, TracePage, TracePaging } from '@queen-ts/engine';
import { parseTrace, partitionIdText, TRACE_RETENTION_SECONDS_DEFAULT } from '@queen-ts/protocol';
import type { Calendar } from '@queen-ts/protocol';
import { rows, verbatim } from '../../http/response/paced-json.ts';
import { feature, parameter, Reply, returns, route, takesBytes } from '../contract/index.ts';
import type { Call, Shown } from '../contract/index.ts';
import { readState, submitCommand } from '../control.ts';
import { addressOf } from '../dead-letters/dead-letters.ts';
import * as schemas from './schemas.ts';

const READ = { role: 'read-only' } as const;

const EVENTS = {
  query: parameter.page(200, 1000),
  responses: {
    200: returns(
      schemas.TraceList,
      { traces: [], events: [], total: 0, pagination: { limit: 200, offset: 0 } },
      'Newest first. A page ends early once its events reach 4 MiB.',
    ),
  },
};

export const TRACES_API = feature({ section: 'Traces', scope: 'tenant', schemas }, [
  route({
    on: 'POST /api/v1/traces',
    id: 'recordTrace',
    takesJoinedCalls: true,
    role: 'read-write',
    summary: 'Records an event about a message.',
    body: takesBytes(schemas.TraceBody, {
      named: { transactionId: 'order-1', traceNames: ['checkout'], data: { step: 'paid' } },
    }),
    responses: {
      201: returns(
        schemas.TraceRecorded,
        { success: true, traceId: '0199c82c-c000-7000-8000-000000000001' },
        'The event is stored.',
      ),
      404: returns(
        schemas.TraceNotRecorded,
        { success: false, error: 'Partition not found' },
        'The caller has no such partition.',
      ),
    },
    errors: ['feature_gated', 'payload_too_large', 'state_full', 'storage_full'],
    async handle({ edge, write, body }) {
      const retentionSeconds = edge.config.traceRetentionSeconds ?? TRACE_RETENTION_SECONDS_DEFAULT;
      const event = { ...parseTrace(body), mintedId: edge.ids.mint(1), retentionSeconds };
      const { traceId } = await submitCommand(edge, write, { kind: 'trace', ...event });
      if (traceId !== undefined) return { success: true, traceId };
      return new Reply(404, { success: false, error: 'Partition not found' });
    },
  }),
  route({
    ...READ,
    on: 'GET /api/v1/traces/names',
    id: 'listTraceNames',
    mountPath: '/api/v1/traces/:partitionId',
    summary: 'Lists the names of the retained events, with their counts.',
    responses: {
      200: returns(
        schemas.TraceNameList,
        { trace_names: [], total: 0, pagination: { limit: 100, offset: 0 } },
        'In the order of the names.',
      ),
    },
    query: parameter.page(100, 1000),
    async handle({ edge, query: pagination }) {
      const page = await readState(edge, (view) => readTraceNames(view, pagination));
      const names = page.rows.map(({ name, events, messages, lastUs }) => ({
        trace_name: name,
        trace_count: events,
        message_count: messages,
        last_seen: edge.broker.calendar.formatUs(lastUs),
      }));
      return { trace_names: names, total: page.total, pagination };
    },
  }),
  route({
    ...READ,
    ...EVENTS,
    on: 'GET /api/v1/traces/by-name/:traceName',
    id: 'listTracesByName',
    mountPath: '/api/v1/traces/:partitionId/:transactionId',
    summary: 'Lists the events that have a name.',
    handle: (call) =>
      listEvents(call, (view) => readTracesByName(view, call.params.traceName, call.query)),
  }),
  route({
    ...READ,
    ...EVENTS,
    on: 'GET /api/v1/traces/:partitionId/:transactionId',
    id: 'listMessageTraces',
    summary: 'Lists the events of a message.',
    handle: (call) =>
      listEvents(call, (view) => readMessageTraces(view, addressOf(call.params), call.query)),
  }),
]);

async function listEvents(
  { edge, query: pagination }: Call<unknown, TracePaging>,
  read: (view: EngineView) => Read<TracePage<StoredTrace>>,
): Promise<Shown<typeof schemas.TraceList>> {
  const { rows: found, total } = await readState(edge, read);
  const show = (event: StoredTrace): Shown<typeof schemas.TraceEvent> =>
    eventBody(event, edge.broker.calendar);
  return { traces: rows(found, show), events: rows(found, show), total, pagination };
}

/** Queen MQ's clients read either spelling of a field. `data` stays the text that was sent. */
function eventBody(event: StoredTrace, calendar: Calendar): Shown<typeof schemas.TraceEvent> {
  const { traceId, messageId, transactionId, consumerGroup, eventType, worker, names } = event;
  const hasPartition = event.partition !== 0;
  const partitionId = hasPartition ? partitionIdText(event.partition) : null;
  const createdAt = calendar.formatUs(event.createdUs);
  return {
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
    data: verbatim(event.data),
  };
}
