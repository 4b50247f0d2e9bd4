// Lists messages (wire contract §10).

import { MESSAGE_PAGE_BYTES, MESSAGE_STATUSES, readMessages } from '@queen-ts/engine';
import { BrokerError, renderMessages } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { verbatim } from '../../http/response/paced-json.ts';
import type { Rendered } from '../../http/response/paced-json.ts';
import { parameter } from '../contract/index.ts';
import type { Call, Values } from '../contract/index.ts';
import { readState } from '../control.ts';

/** Skipped rows must be kept sorted too. */
const OFFSET_MAX = 100_000;

/** The range of time without `from`, and the step to which `to` is rounded. */
const RANGE_DEFAULT_US = 3_600_000_000;
const MINUTE_US = 60_000_000;

export const MESSAGE_FILTER = {
  queue: parameter.text('Filter by queue.'),
  partition: parameter.text('Filter by partition name.'),
  namespace: parameter.text('Filter by the queue’s namespace.'),
  task: parameter.text('Filter by the queue’s task.'),
  status: parameter.filter('`pending`, `processing`, `completed` or `dead_letter`.'),
  from: parameter.instant('ISO 8601 time, inclusive; default: an hour ago.'),
  to: parameter.instant('ISO 8601 time, up to the end of its minute; default: now.'),
  ...parameter.page(200, 1000),
};

export async function listMessages({
  edge,
  query,
}: Call<unknown, Values<typeof MESSAGE_FILTER>>): Promise<Rendered<never>> {
  const {
    queue = '',
    partition = '',
    namespace = '',
    task = '',
    from,
    to = Infinity,
    limit,
    offset,
  } = query;
  if (offset > OFFSET_MAX)
    throw new BrokerError('bad_request', `offset is larger than ${OFFSET_MAX}: narrow the range`);
  const { calendar } = edge.broker;
  const status = MESSAGE_STATUSES.find((name) => name === query.status);
  // A status that no message has matches none.
  const toUsExclusive =
    status === query.status ? calendar.logUs(Math.floor(to / MINUTE_US + 1) * MINUTE_US) : 0;
  const filter = { queue, partition, namespace, task, status, toUsExclusive, limit, offset };
  const hourAgoUs = calendar.logUs(edge.clock.wallUs() - RANGE_DEFAULT_US);
  const list = await readState(edge, (view) => {
    // After a wrong clock, the last hour of log time and that of the wall clock differ: both count.
    const fromUs =
      from === undefined
        ? Math.min(view.nowUs - RANGE_DEFAULT_US, hourAgoUs)
        : calendar.logUs(from);
    return readMessages(view, { ...filter, fromUs });
  });
  return verbatim(renderMessages({ ...list, limit, offset }, messageSource(edge)));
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
