// The route that streams a partition to its client.

import { BAD_QUERY, flagParameter, KEY_ERRORS, READ_ERRORS } from '../../http/operation.ts';
import { EVENT_STREAM } from '../../http/watch/event-source.ts';
import type { HotFeature, HotRouteRecord } from '../route.ts';
import { TOKEN_PARAMETER } from './stream.ts';
import { watch } from './watch.ts';

const WATCH: HotRouteRecord = {
  method: 'GET',
  path: '/api/v1/watch/queue/:queue/partition/:partition',
  role: 'read-only',
  openTo: 'clients',
  scope: 'tenant',
  id: 'watch',
  section: 'Watch',
  summary: 'Sends the messages of a partition as server-sent events.',
  description:
    'It consumes nothing and writes nothing. The header `Last-Event-ID` resumes after that event, on any ' +
    'member. The queue and the partition need not exist yet.',
  countsOwnResponse: true,
  query: [
    {
      name: 'offset',
      description:
        'The first offset, `start` for the oldest retained message, or `end` for the next new one.',
      schema: { type: 'string', default: 'start' },
    },
    {
      name: 'after',
      description: 'Resumes after the event with this id. `Last-Event-ID` wins over it.',
      schema: { type: 'string' },
    },
    TOKEN_PARAMETER,
    flagParameter('wait', 'With `false`, the response ends after the newest message.', true),
  ],
  responses: {
    200: {
      description: 'An unnamed event for each message, and the events `removed` and `reset`.',
      contentType: EVENT_STREAM,
      example:
        'id: 1x9k2-7:1\ndata: {"offset":0,"transactionId":"paid","ts":"2026-01-05T09:00:00.000000Z","payload":{"cents":900}}\n\n',
    },
    400: BAD_QUERY,
  },
  errors: [...READ_ERRORS, ...KEY_ERRORS, 'name_too_long', 'overloaded', 'standby'],
  handler: (edge) => (exchange) => watch(edge, exchange),
};

export const WATCH_API: HotFeature = { routes: [WATCH], schemas: { requests: {}, responses: {} } };
