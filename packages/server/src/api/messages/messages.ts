// Messages: list and detail (wire contract §10). They take nothing and change nothing.

import {
  lookUpMessage,
  MESSAGE_PAGE_BYTES,
  MESSAGE_STATUSES,
  readMessages,
} from '@queen-ts/engine';
import type { MessageFilter } from '@queen-ts/engine';
import { BrokerError, NO_PARTITION, renderMessage, renderMessages } from '@queen-ts/protocol';
import type { Calendar, QueryReader } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { queryOf, readState } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { queryInstant, queryPage } from '../../http/request/query-parameters.ts';
import { pacedJson } from '../../http/response/paced-json.ts';
import { addressOf } from '../dead-letters/dead-letters.ts';

/** The size of a page, and the largest offset. The offset is bounded because skipped rows must be kept sorted too. */
const LIMIT_DEFAULT = 200;
const LIMIT_MAX = 1000;
const OFFSET_MAX = 100_000;

/** The range of time without `from`, and the step to which `to` is rounded. */
const RANGE_DEFAULT_US = 3_600_000_000;
const MINUTE_US = 60_000_000;

/** Lists a page of messages. */
export async function listMessages(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const { calendar } = edge.broker;
  const filter = readFilter(query, calendar);
  if (filter.offset > OFFSET_MAX) {
    throw new BrokerError('bad_request', `offset is larger than ${OFFSET_MAX}: narrow the range`);
  }
  const hourAgoUs = calendar.logUs(edge.clock.wallUs() - RANGE_DEFAULT_US);
  const list = await readState(edge, (view) => {
    // After a wrong clock, the last hour of log time and that of the wall clock differ: both count.
    const fromUs = filter.fromUs ?? Math.min(view.nowUs - RANGE_DEFAULT_US, hourAgoUs);
    return readMessages(view, { ...filter, fromUs });
  });
  const { limit, offset } = filter;
  return pacedJson(edge.clock, renderMessages({ ...list, limit, offset }, messageSource(edge)));
}

/** What is needed to render the rows of a page. */
export function messageSource({ broker, encryption }: Edge): Parameters<typeof renderMessages>[1] {
  const { payloads, hashKey, calendar } = broker;
  return {
    payloads,
    opener: encryption.opener,
    hashKey,
    calendar,
    payloadBytesMax: MESSAGE_PAGE_BYTES,
  };
}

function readFilter(
  query: QueryReader,
  calendar: Calendar,
): Omit<MessageFilter, 'fromUs'> & { readonly fromUs: number | undefined } {
  const asked = query.text('status') ?? '';
  const status = MESSAGE_STATUSES.find((name) => name === asked);
  const toUs = queryInstant(query, 'to') ?? Infinity;
  const fromUs = queryInstant(query, 'from');
  // A status that no message has matches none.
  const isNothing = asked !== '' && status === undefined;
  const toUsExclusive = isNothing
    ? 0
    : calendar.logUs(Math.floor(toUs / MINUTE_US + 1) * MINUTE_US);
  return {
    queue: query.text('queue') ?? '',
    partition: query.text('partition') ?? '',
    namespace: query.text('namespace') ?? '',
    task: query.text('task') ?? '',
    status,
    fromUs: fromUs === undefined ? undefined : calendar.logUs(fromUs),
    toUsExclusive,
    ...queryPage(query, { limitDefault: LIMIT_DEFAULT, limitMax: LIMIT_MAX }),
  };
}

/** Shows one message and its state in each group. */
export async function showMessage(edge: Edge, exchange: Exchange): Promise<Response> {
  const address = addressOf(exchange);
  const message =
    address.partition === NO_PARTITION
      ? undefined
      : await readState(edge, (view) => lookUpMessage(view, address));
  if (message === 'incomplete') {
    const error =
      'Message not found in the part of the partition that a lookup reads: search all of it with GET /api/v1/find/messages';
    return json({ error, complete: false }, 404);
  }
  if (message === undefined) return json({ error: 'Message not found' }, 404);
  const { payloads, calendar } = edge.broker;
  const source = { payloads, opener: edge.encryption.opener, calendar };
  const pieces = renderMessage(message, message.readers, source);
  return pacedJson(edge.clock, pieces);
}
