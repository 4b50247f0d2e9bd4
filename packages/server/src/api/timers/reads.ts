// Shows pending timers. Every read sees each write that was acknowledged before it, on any node.

import { encodeUtf8, formatUuid } from '@queen-ts/base';
import { readTimer, readTimerCount, readTimers } from '@queen-ts/engine';
import type { TimerView } from '@queen-ts/engine';
import { badTimers, headersJson, SealBindings, shown } from '@queen-ts/protocol';
import type { Calendar, TimerAddress } from '@queen-ts/protocol';
import { parameter } from '../contract/index.ts';
import type { Call, Shown, Values } from '../contract/index.ts';
import { queryOf, readState } from '../control.ts';
import { requireGrants } from '../tenancy/require-grants.ts';
import { checkedAddress, checkedName, checkedQueue } from './request.ts';
import type { TimerAnswer, TimerListAnswer, TimerRow } from './schemas.ts';
import { openCursor, sealCursor } from './sealed-cursor.ts';

/** Shows the timer of the path with its payload. */
export async function peekTimer({
  edge,
  params,
}: Call<TimerAddress>): Promise<Shown<typeof TimerAnswer>> {
  const address = checkedAddress(params);
  requireGrants(edge, [{ kind: 'timers', op: 'read', name: address.queue, key: address.timerKey }]);
  const timer = await readState(edge, (view) => readTimer(view, address), 'leader');
  if (timer === undefined) return { found: false };
  const { queue, partition, txn, payload } = timer;
  const opened = timer.isSealed
    ? edge.encryption.opener.open(
        payload,
        new SealBindings(queue, partition).given(encodeUtf8(txn)),
      )
    : payload;
  const row = rowOf(timer, edge.broker.calendar);
  return { found: true, ...row, payload: Buffer.from(opened).toString('base64') };
}

/** Lists or counts the timers of the path's queue. */
export async function listTimers({
  edge,
  exchange,
  params,
  query,
}: Call<
  { queue: string },
  Values<typeof PAGE> & { mode: string; prefix: string | undefined }
>): Promise<Shown<typeof TimerListAnswer>> {
  const [queue, { mode, after, limit }] = [checkedQueue(params.queue), query];
  const reason = mode === 'count' ? 'timers_count_prefix_invalid' : 'timers_prefix_invalid';
  const prefix = checkedName(query.prefix ?? '', { field: 'prefix', reason });
  requireGrants(edge, [{ kind: 'timers', op: 'read', name: queue, key: { prefix } }]);
  if (mode === 'list') {
    const { hashKey } = edge.broker;

    const page = { queue, prefix, limit, after: openCursor(hashKey, after) };
    const { timers, isTruncated, skippedKey } = await readState(
      edge,
      (it) => readTimers(it, page),
      'leader',
    );
    const last =
      skippedKey === undefined ? timers.at(-1)?.timerKey : sealCursor(hashKey, skippedKey);
    const nextAfter = isTruncated ? last! : null;
    const rows = timers.map((timer) => rowOf(timer, edge.broker.calendar));
    return { rows, truncated: isTruncated, nextAfter };
  }
  if (mode !== 'count') {
    const message = `mode must be "list" or "count", not ${shown(mode)}`;
    throw badTimers('timers_read_mode_unknown', message);
  }
  if (after || queryOf(exchange).text('limit')) {
    const message = 'a count has no pages: leave out after and limit';
    throw badTimers('timers_count_paged', message);
  }
  const count = await readState(edge, (view) => readTimerCount(view, { queue, prefix }), 'leader');
  return { count };
}

/** The parameters of a page by name. */
export const PAGE = {
  after: parameter.mapped(
    parameter.text('The `nextAfter` of the previous page.'),
    (sent) => sent ?? '',
  ),
  limit: parameter.limit(100, 1000),
};

function rowOf(timer: TimerView, calendar: Calendar): Shown<typeof TimerRow> {
  const { queue, timerKey, partition, txn, headers, producerSub, attempts } = timer;
  return {
    queue,
    timerKey,
    partition,
    deliverAt: calendar.formatUs(timer.deliverUs),
    txn,
    messageId: formatUuid(timer.messageId),
    ...(headers.length > 0 && {
      headers: JSON.parse(Buffer.from(headersJson(headers)).toString()) as Record<string, string>,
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
