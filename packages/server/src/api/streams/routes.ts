// The routes that stream runners use.

import { BODY_READ_ERRORS, READ_ERRORS, STORE_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import {
  SCHEMAS,
  StreamClaimBody,
  StreamClaimed,
  StreamCycleBody,
  StreamCycleFailed,
  StreamCycleResult,
  StreamDeleted,
  StreamDenied,
  StreamMismatch,
  StreamNotFound,
  StreamPartitionList,
  StreamPartitionsBody,
  StreamQueryBody,
  StreamQueryList,
  StreamRegistered,
  StreamStateBody,
  StreamStateRows,
} from './schemas.ts';
import {
  claimHandler,
  cycleHandler,
  deleteQuery,
  listQueries,
  partitionsHandler,
  registerHandler,
  stateHandler,
} from './streams.ts';

const STREAMS = {
  method: 'POST',
  role: 'read-write',
  scope: 'tenant',
  section: 'Streams',
} as const;

const QUERY = { query_id: '0199c82c-c000-7000-8000-000000000001' };
const PLACE = { ...QUERY, partition_id: '7175656e-7473-8000-8000-000000000001' };
const NOW = { now_ms: 1_760_000_000_000 };

const NOT_FOUND = {
  description: 'The caller has no such query or partition.',
  schema: StreamNotFound,
  example: { error: 'not found' },
};

const ROUTES: readonly RouteRecord[] = [
  {
    ...STREAMS,
    path: '/streams/v1/queries',
    id: 'registerStreamQuery',
    summary: 'Registers a query, or confirms the one of that name.',
    description: 'Its queues need not exist. A reset keeps the id and moves no cursor.',
    takesIdempotencyKey: true,
    body: {
      schema: StreamQueryBody,
      isRequired: true,
      examples: { start: { name: 'totals', source_queue: 'orders', config_hash: 'v1' } },
    },
    responses: {
      200: {
        description: 'The query is registered with this hash.',
        schema: StreamRegistered,
        example: {
          success: true,
          ...QUERY,
          name: 'totals',
          config_hash: 'v1',
          fresh: true,
          reset: false,
        },
      },
      403: {
        description: 'A new name, of a tenant that is suspended or may have no more queries.',
        schema: StreamDenied,
        example: {
          success: false,
          denied: true,
          error: 'the tenant is suspended',
          code: 'feature_gated',
        },
      },
      409: {
        description: 'The query has another hash, and `reset` was not set.',
        schema: StreamMismatch,
        example: { success: false, ...QUERY, name: 'totals', error: 'config_hash mismatch' },
      },
    },
    errors: [...WRITE_ERRORS, 'state_full'],
    handler: registerHandler,
  },
  {
    ...STREAMS,
    method: 'GET',
    path: '/streams/v1/queries',
    id: 'listStreamQueries',
    summary: 'Lists the registered queries.',
    responses: {
      200: { description: 'By name.', schema: StreamQueryList, example: { queries: [] } },
    },
    errors: READ_ERRORS,
    handler: (edge) => () => listQueries(edge),
  },
  {
    ...STREAMS,
    method: 'DELETE',
    path: '/streams/v1/queries/:query',
    id: 'deleteStreamQuery',
    summary: 'Deletes a query and its state.',
    description: 'Its consumer group stays.',
    takesIdempotencyKey: true,
    responses: {
      200: {
        description: '`deleted` is false when there was no such query.',
        schema: StreamDeleted,
        example: { success: true, deleted: true },
      },
    },
    errors: [...WRITE_ERRORS],
    handler: (edge) => (exchange) => deleteQuery(edge, exchange),
  },
  {
    ...STREAMS,
    role: 'read-only',
    path: '/streams/v1/state/get',
    id: 'getStreamState',
    summary: 'Reads the state of a query in one partition.',
    body: { schema: StreamStateBody, isRequired: true, examples: { all: PLACE } },
    responses: {
      200: {
        description: 'The rows that pass every filter, in key order.',
        schema: StreamStateRows,
        example: { success: true, rows: [], state_version: 0, ...NOW },
      },
      404: NOT_FOUND,
    },
    errors: BODY_READ_ERRORS,
    handler: stateHandler,
  },
  {
    ...STREAMS,
    path: '/streams/v1/state/partitions',
    id: 'listStreamPartitions',
    returnsPages: true,
    summary: 'Lists the partitions in which a query has state.',
    body: { schema: StreamPartitionsBody, isRequired: true, examples: { all: QUERY } },
    responses: {
      200: {
        description: 'Oldest partition first.',
        schema: StreamPartitionList,
        example: { success: true, partitions: [], next: null, ...NOW },
      },
      404: NOT_FOUND,
    },
    errors: BODY_READ_ERRORS,
    handler: partitionsHandler,
  },
  {
    ...STREAMS,
    path: '/streams/v1/claim',
    id: 'claimStreamPartitions',
    summary: 'Leases idle partitions, so that one runner closes their windows.',
    description: 'The lease has no messages. A cycle that acks it with `count` 0 ends it.',
    takesIdempotencyKey: true,
    body: {
      schema: StreamClaimBody,
      isRequired: true,
      examples: { one: { ...QUERY, partition_ids: [PLACE.partition_id] } },
    },
    responses: {
      200: {
        description: 'The status of each partition.',
        schema: StreamClaimed,
        example: {
          success: true,
          lease_id: QUERY.query_id,
          lease_seconds: 30,
          ...NOW,
          partitions: [{ partition_id: PLACE.partition_id, partition: 'cust-42', status: 'busy' }],
        },
      },
      404: NOT_FOUND,
    },
    errors: [...WRITE_ERRORS, 'no_such_route'],
    handler: claimHandler,
  },
  {
    ...STREAMS,
    path: '/streams/v1/cycle',
    id: 'commitStreamCycle',
    input: { unsupported: ['expectedOffset'] },
    summary: 'Changes state, pushes results and acks a batch, all or nothing.',
    takesIdempotencyKey: true,
    body: {
      schema: StreamCycleBody,
      isRequired: true,
      examples: {
        flush: {
          ...PLACE,
          state_ops: [{ type: 'delete', key: 'window' }],
          push_items: [{ queue: 'totals', payload: { sum: 3 } }],
          ack: null,
        },
      },
    },
    responses: {
      200: {
        description: 'Committed, or with `success` false not applied at all.',
        schema: StreamCycleResult,
        example: { success: false, error: 'invalid or expired lease', reason: 'rejected_ack' },
      },
      404: {
        description: NOT_FOUND.description,
        schema: StreamCycleFailed,
        example: { success: false, error: 'query not found', reason: 'not_found' },
      },
    },
    errors: [...STORE_ERRORS, 'maintenance', 'payload_too_large', 'state_full'],
    handler: cycleHandler,
  },
];

export const STREAMS_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
