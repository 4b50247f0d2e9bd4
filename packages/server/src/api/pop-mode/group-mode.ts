// How a group consumes a queue, and what is in flight for it (docs/reference/pop-mode.md).

import { readGroupMode, readInFlight } from '@queen-ts/engine';
import type { GroupMode, InFlightCounts, InFlightMessage } from '@queen-ts/engine';
import {
  BrokerError,
  consumptionName,
  messageWords,
  partitionIdText,
  QueryError,
  workerHash,
  workerText,
} from '@queen-ts/protocol';
import type { Calendar, SetModeCommand } from '@queen-ts/protocol';
import type { z } from 'zod';
import type { Exchange } from '../../http/exchange.ts';
import { newReceiptSecret } from '../../security/receipts/receipts.ts';
import { warnOfConflict } from '../configure/conflicts.ts';
import { Reply } from '../contract/index.ts';
import type { Call, Shown } from '../contract/index.ts';
import { queryOf, readState, refuseLongNames, submitCommand } from '../control.ts';
import { missingQueue } from '../flow-control/flow-control.ts';
import { capBody } from './cap.ts';
import { ReclaimBody } from './schemas.ts';
import type { InFlightAnswer, ModeAnswer, ModeRefusal, ReclaimAnswer } from './schemas.ts';

export const DRAIN_TIMEOUT_MS = 600_000;

const EPHEMERAL_QUEUE =
  'ephemeral queues do not support consumption modes: push to /api/v1/push to create a durable queue';
/** A DELETE has no body, so this advice cannot refer to one. */
const DELETE_IN_FLIGHT =
  'messages are in flight: add the query parameter inFlight=drain or inFlight=force';

type Place = Readonly<Record<'queue' | 'group', string>>;
type Mode = Shown<typeof ModeAnswer>;
type Refusal<Status extends number> = Reply<Status, Shown<typeof ModeRefusal>>;

/** Sets the mode and options of a group. */
export async function changeMode(
  { edge, exchange, write, params: place }: Call<Place>,
  change: Omit<SetModeCommand, 'kind' | 'queue' | 'group' | 'secret'>,
): Promise<Mode | Reply<202, Mode> | Refusal<400> | Refusal<404> | Refusal<409> | Refusal<422>> {
  // Setting a mode creates the group, so its name must fit the name budget.
  refuseLongNames(place);
  const command = { kind: 'setMode', ...place, ...change, secret: newReceiptSecret() } as const;
  const { result, message, previous, consumption } = await submitCommand(edge, write, command);
  // A node has a depth for every declared ephemeral queue, and for implicit ones of which it owns a partition.
  if (result === 'noQueue' && edge.ephemeral.depth(place.queue, undefined) !== undefined)
    return refused(422, 'not_supported', EPHEMERAL_QUEUE);
  if (result === 'unsupported') return refused(422, 'not_supported', message);
  if (result === 'versionConflict') return refused(409, 'version_conflict', message);
  if (result === 'badOptions') return refused(400, 'bad_request', message);
  const found = await readState(edge, (view) => readGroupMode(view, place), 'leader');
  if (result === 'noQueue' || found === undefined) return noQueue(place.queue);
  const { calendar } = edge.broker;
  if (result === 'inFlight') {
    const error = exchange.req.method === 'DELETE' ? DELETE_IN_FLIGHT : message;
    return new Reply(409, {
      success: false,
      code: 'mode_in_flight',
      error,
      inFlight: showCounts(found.inFlight, calendar),
    });
  }
  const mode = showGroupMode(
    place,
    { ...found, consumption },
    consumptionName(previous.mode),
    calendar,
  );
  const warning = change.isDryRun ? undefined : await warnOfConflict(edge, exchange, place);
  return result === 'draining' ? new Reply(202, { ...mode, warning }) : { ...mode, warning };
}

/** Lists a page of in-flight messages. */
export async function listInFlight({
  edge,
  params: place,
  query: { partition, state, limit, after },
}: Call<Place, Omit<Parameters<typeof readInFlight>[1], keyof Place>>): Promise<
  Shown<typeof InFlightAnswer> | Refusal<404>
> {
  const filter = { ...place, partition, state, limit, after };
  const mode = await readState(edge, (view) => readGroupMode(view, place));
  const found = await readState(edge, (view) => readInFlight(view, filter));
  if (found === undefined || mode === undefined) return noQueue(place.queue);
  const last = found.items.at(-1);
  return {
    success: true,
    mode: consumptionName(mode.consumption.mode),
    totals: showCounts(found.counts, edge.broker.calendar),
    oldestUnsettledAgeMs: Math.round(found.oldestSeconds * 1000),
    retentionHolds: found.retentionHolds,
    capped: found.capped && { ...found.capped, cap: capBody(found.capped.cap) },
    items: found.items.map((it) => showMessage(it, edge.broker.calendar)),
    next: found.isLast || last === undefined ? null : `${last.partitionNumber}-${last.offset}`,
  };
}

export function readAfter(
  text: string | undefined,
): { partition: number; offset: number } | undefined {
  if (text === undefined) return undefined;
  const match = /^(\d{1,15})-(\d{1,15})$/.exec(text);
  if (match === null)
    throw new QueryError('query parameter after must be the "next" value of the previous page');
  return { partition: Number(match[1]), offset: Number(match[2]) };
}

/** Releases in-flight messages for redelivery. */
export async function reclaim({
  edge,
  exchange,
  write,
  params: place,
  body: sent = {},
}: Call<Place, unknown, z.infer<typeof ReclaimBody> | undefined>): Promise<
  Shown<typeof ReclaimAnswer> | Refusal<404>
> {
  refuseFieldsInQuery(exchange);
  const { hashKey } = edge.broker;

  const { workerId, transactionIds } = sent;
  const command = {
    kind: 'reclaim',
    ...place,
    partition: sent.partition ?? undefined,
    worker: workerId == null ? undefined : workerHash(hashKey, workerId),
    messages: transactionIds == null ? undefined : messageWords(hashKey, transactionIds),
    reason: sent.reason?.toWellFormed() ?? '',
  } as const;
  const { found, released } = await submitCommand(edge, write, command);
  if (found) return { success: true, released };
  if (command.partition === undefined)
    return refused(404, 'no_such_queue', 'there is no such queue, or no such group in it');
  const error = 'there is no such queue, or no such group or partition in it';
  return refused(404, 'no_such_partition', error);
}

/**
 * The listing takes its filters from the query. A release that ignored them there would release every worker's
 * messages.
 */
function refuseFieldsInQuery(exchange: Exchange): void {
  const query = queryOf(exchange);
  const fields = Object.keys(ReclaimBody.shape);
  const name = [...fields, 'state', 'limit', 'after'].find((it) => query.text(it) !== undefined);
  if (name === undefined) return;
  const why = fields.includes(name)
    ? 'belongs in the JSON body, not the query'
    : 'is a filter of the in-flight list only';
  throw new BrokerError('bad_request', `${name} ${why}: nothing was released`);
}

export function showGroupMode(
  { queue, group }: Place,
  { consumption, options, inFlight, task }: GroupMode,
  previousMode: Mode['previousMode'],
  calendar: Calendar,
): Mode {
  const { drainTimedOutUs } = consumption;
  return {
    success: true,
    queue,
    consumerGroup: group,
    mode: consumptionName(consumption.mode),
    previousMode,
    state: consumption.drain === undefined ? 'active' : 'draining',
    drainTimedOutAt: drainTimedOutUs === undefined ? null : calendar.formatMs(drainTimedOutUs),
    version: consumption.version,
    inFlight: showCounts(inFlight, calendar),
    options,
    ownOptions: consumption.options,
    unsettledLimit: consumption.options.maxUnsettled ?? null,
    task: task && {
      ordered: task.ordered,
      debounce: task.debounce,
      checksResults: task.checksResults,
      ...task.options,
      provisional: task.isProvisional,
    },
  };
}

function showCounts(
  { latestDeadlineUs, ...counts }: InFlightCounts,
  calendar: Calendar,
): Mode['inFlight'] {
  const latestDeadline = latestDeadlineUs === 0 ? null : calendar.formatMs(latestDeadlineUs);
  return { ...counts, latestDeadline };
}

function showMessage(
  message: InFlightMessage,
  calendar: Calendar,
): z.infer<typeof InFlightAnswer>['items'][number] {
  const { partition, partitionNumber, transactionId, offset, state, error } = message;
  return {
    partition,
    partitionId: partitionIdText(partitionNumber),
    transactionId,
    offset,
    state,
    deliveryAttempt: message.attempt,
    failureCount: message.failures,
    worker: workerText(message.worker),
    deliveredAt: calendar.formatMs(message.deliveredUs),
    visibleAt: calendar.formatMs(message.visibleUs),
    lastError: error === '' ? null : error,
  };
}

/** Omits the options that were not sent. */
export function definedOptions<T extends object>(
  options: T,
): { [K in keyof T]: Exclude<T[K], undefined> } {
  const sent = Object.entries(options).filter(([, value]) => value !== undefined);
  return Object.fromEntries(sent) as { [K in keyof T]: Exclude<T[K], undefined> };
}

export function noQueue(queue: string): Refusal<404> {
  return refused(404, 'no_such_queue', missingQueue(queue));
}

function refused<Status extends number>(
  status: Status,
  code: z.infer<typeof ModeRefusal>['code'],
  error: string,
): Refusal<Status> {
  return new Reply(status, { success: false, code, error });
}
