// Shows pending timers. Every read sees each write that was acknowledged before it, on any node.

import { encodeUtf8, formatUuid } from '@queen-ts/base';
import { readTimer, readTimerCount, readTimerQueues, readTimers } from '@queen-ts/engine';
import type { TimerView } from '@queen-ts/engine';
import { badTimers, headersJson, SealBindings, shown } from '@queen-ts/protocol';
import type { Calendar, QueryReader } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { queryOf, readState } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { addressOf, checkedName, queueOf } from './request.ts';
import { requireGrants } from '../tenancy/require-grants.ts';
import { openCursor, sealCursor } from './sealed-cursor.ts';

/** Rows of a page. */
export const TIMER_PAGE = { limitDefault: 100, limitMax: 1000 } as const;

/** Shows the timer of the path with its payload. */
export async function peekTimer(edge: Edge, exchange: Exchange): Promise<Response> {
  const address = addressOf(exchange);
  requireGrants(edge, [{ kind: 'timers', op: 'read', name: address.queue, key: address.timerKey }]);
  const timer = await readState(edge, (view) => readTimer(view, address), 'leader');
  if (timer === undefined) return json({ found: false });
  const { queue, partition, txn, payload } = timer;
  const opened = timer.isSealed
    ? edge.encryption.opener.open(
        payload,
        new SealBindings(queue, partition).given(encodeUtf8(txn)),
      )
    : payload;
  const row = rowOf(timer, edge.broker.calendar);
  return json({ found: true, ...row, payload: Buffer.from(opened).toString('base64') });
}

/** Lists or counts the timers of the path's queue. */
export async function listTimers(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const queue = queueOf(exchange);
  const mode = query.text('mode') || 'list';
  const reason = mode === 'count' ? 'timers_count_prefix_invalid' : 'timers_prefix_invalid';
  const prefix = checkedName(query.text('prefix') ?? '', { field: 'prefix', reason });
  requireGrants(edge, [{ kind: 'timers', op: 'read', name: queue, key: { prefix } }]);
  if (mode === 'list') {
    const { hashKey } = edge.broker;
    const { after, limit } = pageOf(query);
    const page = { queue, prefix, limit, after: openCursor(hashKey, after) };
    const { timers, isTruncated, skippedKey } = await readState(
      edge,
      (it) => readTimers(it, page),
      'leader',
    );
    const last =
      skippedKey === undefined ? timers.at(-1)?.timerKey : sealCursor(hashKey, skippedKey);
    const nextAfter = isTruncated ? last : null;
    const rows = timers.map((timer) => rowOf(timer, edge.broker.calendar));
    return json({ rows, truncated: isTruncated, nextAfter });
  }
  if (mode !== 'count') {
    const message = `mode must be "list" or "count", not ${shown(mode)}`;
    throw badTimers('timers_read_mode_unknown', message);
  }
  if (query.text('after') || query.text('limit')) {
    const message = 'a count has no pages: leave out after and limit';
    throw badTimers('timers_count_paged', message);
  }
  const count = await readState(edge, (view) => readTimerCount(view, { queue, prefix }), 'leader');
  return json({ count });
}

/** Lists the queues that have timers. */
export async function listTimerQueues(edge: Edge, exchange: Exchange): Promise<Response> {
  const page = pageOf(queryOf(exchange));
  const { queues, isTruncated } = await readState(
    edge,
    (it) => readTimerQueues(it, page),
    'leader',
  );
  const nextAfter = isTruncated ? queues.at(-1)!.queue : null;
  return json({ queues, truncated: isTruncated, nextAfter });
}

/** The page that `after` and `limit` ask for. */
export function pageOf(query: QueryReader): { readonly after: string; readonly limit: number } {
  const limit = query.int32('limit') ?? TIMER_PAGE.limitDefault;
  return {
    after: query.text('after') ?? '',
    limit: Math.min(Math.max(1, limit), TIMER_PAGE.limitMax),
  };
}

function rowOf(timer: TimerView, calendar: Calendar): object {
  const { queue, timerKey, partition, txn, headers, producerSub, attempts } = timer;
  return {
    queue,
    timerKey,
    partition,
    deliverAt: calendar.formatUs(timer.deliverUs),
    txn,
    messageId: formatUuid(timer.messageId),
    ...(headers.length > 0 && {
      headers: JSON.parse(Buffer.from(headersJson(headers)).toString()) as object,
    }),
    payloadZstd: false,
    encrypted: timer.isSealed,
    producerSub,
    attempts,
    lastError: attempts === 0 ? null : timer.lastError,
    claimed: false,
    createdAt: calendar.formatUs(timer.createdUs),
    updatedAt: calendar.formatUs(timer.scheduledUs),
  };
}
