// The route that streams a partition to its client.

import type { HotEdge } from '../../edge.ts';
import { KEY_ERRORS } from '../../http/operation.ts';
import { EVENT_STREAM } from '../../http/watch/event-source.ts';
import { feature, parameter, rawRoute } from '../contract/index.ts';
import { TOKEN_PARAMETER } from './stream.ts';
import { watch } from './watch.ts';

export const WATCH_API = feature({ section: 'Watch', scope: 'tenant' }, [
  rawRoute({
    on: 'GET /api/v1/watch/queue/:queue/partition/:partition',
    id: 'watch',
    role: 'read-only',
    openTo: 'clients',
    summary: 'Sends the messages of a partition as server-sent events.',
    description:
      'It consumes nothing and writes nothing. The header `Last-Event-ID` resumes after that event, on any ' +
      'member. The queue and the partition need not exist yet.',
    countsOwnResponse: true,
    query: {
      offset: parameter.withDefault(
        'start',
        parameter.text(
          'The first offset, `start` for the oldest retained message, or `end` for the next new one.',
        ),
      ),
      after: parameter.text('Resumes after the event with this id. `Last-Event-ID` wins over it.'),
      ...TOKEN_PARAMETER,
      wait: parameter.withDefault(
        true,
        parameter.boolean('With `false`, the response ends after the newest message.'),
      ),
    },
    responses: {
      200: {
        description: 'An unnamed event for each message, and the events `removed` and `reset`.',
        contentType: EVENT_STREAM,
        example:
          'id: 1x9k2-7:1\ndata: {"offset":0,"transactionId":"paid","ts":"2026-01-05T09:00:00.000000Z","payload":{"cents":900}}\n\n',
      },
    },
    errors: [...KEY_ERRORS, 'name_too_long', 'overloaded', 'standby'],
    handler: (edge: HotEdge) => (exchange) => watch(edge, exchange),
  }),
]);
