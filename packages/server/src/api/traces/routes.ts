// The routes of message traces.

import { BAD_QUERY, pageParameters, READ_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import {
  SCHEMAS,
  TraceBody,
  TraceList,
  TraceNameList,
  TraceNotRecorded,
  TraceRecorded,
} from './schemas.ts';
import {
  EVENT_PAGE,
  listByMessage,
  listByName,
  listNames,
  NAME_PAGE,
  recordHandler,
} from './traces.ts';

const MESSAGE = '/api/v1/traces/:partitionId/:transactionId';

const READ = {
  method: 'GET',
  role: 'read-only',
  scope: 'tenant',
  section: 'Traces',
  errors: READ_ERRORS,
} as const;

const EVENTS = {
  query: pageParameters(EVENT_PAGE),
  responses: {
    200: {
      description: 'Newest first. A page ends early once its events reach 4 MiB.',
      schema: TraceList,
      example: { traces: [], events: [], total: 0, pagination: { limit: 200, offset: 0 } },
    },
    400: BAD_QUERY,
  },
};

const ROUTES: readonly RouteRecord[] = [
  {
    method: 'POST',
    path: '/api/v1/traces',
    role: 'read-write',
    scope: 'tenant',
    section: 'Traces',
    id: 'recordTrace',
    summary: 'Records an event about a message.',
    takesIdempotencyKey: true,
    body: {
      schema: TraceBody,
      isRequired: true,
      examples: {
        named: { transactionId: 'order-1', traceNames: ['checkout'], data: { step: 'paid' } },
      },
    },
    responses: {
      201: {
        description: 'The event is stored.',
        schema: TraceRecorded,
        example: { success: true, traceId: '0199c82c-c000-7000-8000-000000000001' },
      },
      404: {
        description: 'The caller has no such partition.',
        schema: TraceNotRecorded,
        example: { success: false, error: 'Partition not found' },
      },
    },
    errors: [...WRITE_ERRORS, 'feature_gated', 'payload_too_large', 'state_full', 'storage_full'],
    handler: recordHandler,
  },
  {
    ...READ,
    path: '/api/v1/traces/names',
    mountPath: '/api/v1/traces/:partitionId',
    id: 'listTraceNames',
    summary: 'Lists the names of the retained events, with their counts.',
    query: pageParameters(NAME_PAGE),
    responses: {
      200: {
        description: 'In the order of the names.',
        schema: TraceNameList,
        example: { trace_names: [], total: 0, pagination: { limit: 100, offset: 0 } },
      },
      400: BAD_QUERY,
    },
    handler: (edge) => (exchange) => listNames(edge, exchange),
  },
  {
    ...READ,
    ...EVENTS,
    path: '/api/v1/traces/by-name/:traceName',
    mountPath: MESSAGE,
    id: 'listTracesByName',
    summary: 'Lists the events that have a name.',
    handler: (edge) => (exchange) => listByName(edge, exchange),
  },
  {
    ...READ,
    ...EVENTS,
    path: MESSAGE,
    id: 'listMessageTraces',
    summary: 'Lists the events of a message.',
    handler: (edge) => (exchange) => listByMessage(edge, exchange),
  },
];

export const TRACES_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
