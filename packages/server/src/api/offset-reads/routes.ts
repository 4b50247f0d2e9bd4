// Routes that read by offset, without a cursor or lease.

import { bodyHandler } from '../control.ts';
import { MICROSECONDS, MILLISECONDS, PARTITION_ID } from '../examples.ts';
import { BODY_READ_ERRORS, KEY_ERRORS } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { fetchRecords, findOffsets, listChanged } from './offset-reads.ts';
import {
  ChangedAnswer,
  ChangedBody,
  FetchAnswer,
  FetchBody,
  OffsetsAnswer,
  OffsetsBody,
  SCHEMAS,
} from './schemas.ts';

const READ = { method: 'POST', section: 'Reads by offset', errors: BODY_READ_ERRORS } as const;

const ROUTES: readonly RouteRecord[] = [
  {
    ...READ,
    path: '/api/v1/fetch',
    role: 'read-only',
    scope: 'tenant',
    id: 'fetch',
    input: { tolerated: ['maxBytes'] },
    errors: [...BODY_READ_ERRORS, ...KEY_ERRORS, 'standby'],
    summary: 'Reads messages starting at an offset, without a cursor or lease.',
    description:
      'Waits up to `maxWaitMs` for `minBytes` to be available. Reads this node’s replica.',
    body: {
      schema: FetchBody,
      isRequired: true,
      examples: {
        'wait for new messages': {
          entries: [{ queue: 'orders', partition: 'cust-42', offset: 17 }],
          maxWaitMs: 5000,
        },
      },
    },
    responses: {
      200: {
        description: 'The records or an error for each entry.',
        schema: FetchAnswer,
        example: {
          entries: [
            {
              queue: 'orders',
              partition: 'cust-42',
              records: [
                {
                  offset: 17,
                  transactionId: 'order-1001',
                  payload: { total: 9.5 },
                  ts: MICROSECONDS,
                },
              ],
              highWatermark: 18,
              logStartOffset: 0,
            },
          ],
        },
      },
    },
    handler: (edge) => (exchange) => fetchRecords(edge, exchange),
  },
  {
    ...READ,
    path: '/api/v1/fetch/offsets',
    role: 'read-only',
    scope: 'tenant',
    id: 'findOffsets',
    summary: 'Finds the first offset at or after a time.',
    body: {
      schema: OffsetsBody,
      isRequired: true,
      examples: {
        'a time as text': {
          entries: [{ queue: 'orders', partition: 'cust-42', timestamp: MILLISECONDS }],
        },
        'milliseconds since the epoch': {
          entries: [{ queue: 'orders', timestamp: 1_790_000_000_000 }],
        },
      },
    },
    responses: {
      200: {
        description: 'One offset per entry.',
        schema: OffsetsAnswer,
        example: {
          entries: [
            {
              queue: 'orders',
              partition: 'cust-42',
              offset: 17,
              ts: MICROSECONDS,
              highWatermark: 18,
              logStartOffset: 0,
            },
          ],
        },
      },
    },
    handler: (edge) => bodyHandler(edge, (_exchange, body) => findOffsets(edge, body)),
  },
  {
    ...READ,
    path: '/api/v1/partitions/changed',
    role: 'read-only',
    scope: 'tenant',
    id: 'listChangedPartitions',
    summary: 'Lists the partitions written to since a given time, with pagination.',
    body: {
      schema: ChangedBody,
      isRequired: true,
      examples: { 'since a time': { entries: [{ queue: 'orders', since: MILLISECONDS }] } },
    },
    responses: {
      200: {
        description: 'A page or an error for each entry.',
        schema: ChangedAnswer,
        example: {
          safeTime: MICROSECONDS,
          safeTimeDegraded: false,
          entries: [
            {
              queue: 'orders',
              partitions: [
                {
                  id: PARTITION_ID,
                  name: 'cust-42',
                  lastOffset: 17,
                  logStart: 0,
                  lastWriteAt: MICROSECONDS,
                },
              ],
              next: null,
            },
          ],
        },
      },
    },
    handler: (edge) => bodyHandler(edge, (_exchange, body) => listChanged(edge, body)),
  },
];

export const OFFSET_READS_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
