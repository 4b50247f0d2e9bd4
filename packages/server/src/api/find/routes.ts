// Routes that find messages and partitions.

import { findPartitions } from '@queen-ts/engine';
import { partitionIdText } from '@queen-ts/protocol';
import { KEY_ERRORS } from '../../http/operation.ts';
import { feature, parameter, returns, route } from '../contract/index.ts';
import { readState } from '../control.ts';
import { MICROSECONDS, PARTITION_ID } from '../examples.ts';
import { findMessagesStep, SEARCH } from './find.ts';
import * as schemas from './schemas.ts';

const FIND = { role: 'read-only' } as const;

export const FIND_API = feature({ section: 'Messages', scope: 'tenant', schemas }, [
  route({
    ...FIND,
    on: 'GET /api/v1/find/messages',
    id: 'findMessages',
    summary: 'Finds retained messages by transaction id or by text in their payload.',
    description:
      'A request is one bounded step, and may find nothing. Repeat it with `cursor` until `next` is ' +
      'null. Partitions are searched in the order of their creation, each from its oldest message on.',
    responses: {
      200: returns(
        schemas.FoundMessages,
        { messages: [], scanned: 4032, skipped: 0, next: 's17-250' },
        'The matches of this step.',
      ),
    },
    errors: KEY_ERRORS,
    query: SEARCH,
    handle: findMessagesStep,
  }),
  route({
    ...FIND,
    on: 'GET /api/v1/find/partitions',
    id: 'findPartitions',
    summary: 'Finds the partitions of one name in all queues.',
    responses: {
      200: returns(schemas.FoundPartitions, {
        partitions: [
          {
            queue: 'orders',
            partition: 'cust-42',
            partitionId: PARTITION_ID,
            messages: 18,
            lastWriteAt: MICROSECONDS,
          },
        ],
        truncated: false,
      }),
    },
    query: {
      name: parameter.required('The exact name.', 'the name of a partition'),
      limit: SEARCH.limit,
    },
    async handle({ edge, query: { name, limit } }) {
      const found = await readState(edge, (view) => findPartitions(view, name, limit + 1));
      const partitions = found.slice(0, limit).map(({ queue, number, messages, lastWriteUs }) => ({
        queue,
        partition: name,
        partitionId: partitionIdText(number),
        messages,
        lastWriteAt: lastWriteUs === 0 ? null : edge.broker.calendar.formatUs(lastWriteUs),
      }));
      return { partitions, truncated: found.length > limit };
    },
  }),
]);
