// Routes that read by offset, without a cursor or lease.

import { KEY_ERRORS } from '../../http/operation.ts';
import { feature, returns, route, takes } from '../contract/index.ts';
import { MICROSECONDS, MILLISECONDS, PARTITION_ID } from '../examples.ts';
import { fetchRecords, findOffsets, listChanged } from './offset-reads.ts';
import * as schemas from './schemas.ts';

export const OFFSET_READS_API = feature({ section: 'Reads by offset', scope: 'tenant', schemas }, [
  route({
    on: 'POST /api/v1/fetch',
    id: 'fetch',
    role: 'read-only',
    input: { tolerated: ['maxBytes'] },
    errors: [...KEY_ERRORS, 'standby'],
    summary: 'Reads messages starting at an offset, without a cursor or lease.',
    description:
      'Waits up to `maxWaitMs` for `minBytes` to be available. Reads this node’s replica.',
    body: takes(schemas.FetchBody, {
      'wait for new messages': {
        entries: [{ queue: 'orders', partition: 'cust-42', offset: 17 }],
        maxWaitMs: 5000,
      },
    }),
    responses: {
      200: returns(
        schemas.FetchAnswer,
        {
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
        'The records or an error for each entry.',
      ),
    },
    bodyBudget: 'brief',
    handle: fetchRecords,
  }),
  route({
    on: 'POST /api/v1/fetch/offsets',
    id: 'findOffsets',
    role: 'read-only',
    summary: 'Finds the first offset at or after a time.',
    body: takes(schemas.OffsetsBody, {
      'a time as text': {
        entries: [{ queue: 'orders', partition: 'cust-42', timestamp: MILLISECONDS }],
      },
      'milliseconds since the epoch': {
        entries: [{ queue: 'orders', timestamp: 1_790_000_000_000 }],
      },
    }),
    responses: {
      200: returns(
        schemas.OffsetsAnswer,
        {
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
        'One offset per entry.',
      ),
    },
    handle: findOffsets,
  }),
  route({
    on: 'POST /api/v1/partitions/changed',
    id: 'listChangedPartitions',
    role: 'read-only',
    summary: 'Lists the partitions written to since a given time, with pagination.',
    body: takes(schemas.ChangedBody, {
      'since a time': { entries: [{ queue: 'orders', since: MILLISECONDS }] },
    }),
    responses: {
      200: returns(
        schemas.ChangedAnswer,
        {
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
        'A page or an error for each entry.',
      ),
    },
    handle: listChanged,
  }),
]);
