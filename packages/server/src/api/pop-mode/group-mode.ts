// How a group consumes a queue, what is in flight for it, and the keys of receipts (docs/reference/pop-mode.md).

import { IN_FLIGHT_STATES, readGroupMode, readInFlight } from '@queen-ts/engine';
import type { GroupMode, InFlightCounts, InFlightMessage } from '@queen-ts/engine';
import {
  BrokerError,
  CONSUMPTION,
  consumptionName,
  messageWords,
  partitionIdText,
  QueryError,
  workerHash,
  workerText,
} from '@queen-ts/protocol';
import type { Calendar, SetModeCommand, SetModeOutcome } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { queryOf, readState, refuseLongNames, submitCommand } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { readJsonBody, readOptionalBody } from '../../http/body/json-body.ts';
import { queryPage } from '../../http/request/query-parameters.ts';
import { pathSegment } from '../../http/request/target.ts';
import { newReceiptSecret } from '../../security/receipts/receipts.ts';
import { warnOfConflict } from '../configure/conflicts.ts';
import { missingQueue } from '../flow-control/flow-control.ts';
import { InFlightRules, ModeBody, ReclaimBody } from './schemas.ts';
import { capBody } from './cap.ts';

/** Positions in `/api/v1/consumer-groups/:group/queues/:queue/mode`. */
const GROUP_SEGMENT = 3;
const QUEUE_SEGMENT = 5;

const DRAIN_TIMEOUT_MS = 600_000;
const PAGE = { limitDefault: 100, limitMax: 1000 };

const EPHEMERAL_QUEUE =
  'ephemeral queues do not support consumption modes: push to /api/v1/push to create a durable queue';
/** A DELETE has no body, so this advice cannot refer to one. */
const DELETE_IN_FLIGHT =
  'messages are in flight: add the query parameter inFlight=drain or inFlight=force';

/** Status and code of a change that was not made. */
const REFUSALS: Readonly<Partial<Record<SetModeOutcome['result'], readonly [number, string]>>> = {
  noQueue: [404, 'no_such_queue'],
  unsupported: [422, 'not_supported'],
  versionConflict: [409, 'version_conflict'],
  inFlight: [409, 'mode_in_flight'],
  badOptions: [400, 'bad_request'],
};

function placeOf(exchange: Exchange): { readonly queue: string; readonly group: string } {
  const group = pathSegment(exchange, GROUP_SEGMENT);
  return { queue: pathSegment(exchange, QUEUE_SEGMENT), group };
}

/** Sets the mode and options of a group. */
export async function putMode(edge: Edge, exchange: Exchange, body: Uint8Array): Promise<Response> {
  const sent = readJsonBody(ModeBody, body);
  return changeMode(
    edge,
    { exchange, body },
    {
      mode: sent.mode === 'pop' ? CONSUMPTION.POP : CONSUMPTION.ORDERED,
      options: definedOptions(sent.options ?? {}),
      replacesOptions: sent.optionsMode === 'replace',
      inFlight: sent.inFlight ?? 'refuse',
      drainTimeoutMs: sent.drainTimeoutMs ?? DRAIN_TIMEOUT_MS,
      expectedVersion: sent.expectedVersion ?? undefined,
      isDryRun: sent.dryRun === true,
    },
  );
}

/** Returns a group to ordered mode and removes its options. */
export async function deleteMode(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const asked = query.text('inFlight') ?? 'refuse';
  const rule = InFlightRules.safeParse(asked);
  if (!rule.success)
    throw new QueryError('query parameter inFlight must be refuse, drain or force');
  return changeMode(
    edge,
    { exchange, body: undefined },
    {
      mode: CONSUMPTION.ORDERED,
      options: {},
      replacesOptions: true,
      inFlight: rule.data,
      drainTimeoutMs: DRAIN_TIMEOUT_MS,
      expectedVersion: query.unsigned('expectedVersion'),
      isDryRun: query.boolean('dryRun') === true,
    },
  );
}

async function changeMode(
  edge: Edge,
  write: { readonly exchange: Exchange; readonly body: Uint8Array | undefined },
  change: Omit<SetModeCommand, 'kind' | 'queue' | 'group' | 'secret'>,
): Promise<Response> {
  const place = placeOf(write.exchange);
  // Setting a mode creates the group, so its name must fit the name budget.
  refuseLongNames(place);
  const secret = newReceiptSecret();
  const command = { kind: 'setMode', ...place, ...change, secret } as const;
  const outcome = await submitCommand(edge, write, command);
  const { result, message, previous } = outcome;
  // A node has a depth for every declared ephemeral queue, and for implicit ones of which it owns a partition.
  if (result === 'noQueue' && edge.ephemeral.depth(place.queue, undefined) !== undefined) {
    return json({ success: false, code: 'not_supported', error: EPHEMERAL_QUEUE }, 422);
  }
  const refusal = REFUSALS[result];
  const found = await readState(edge, (view) => readGroupMode(view, place), 'leader');
  if (refusal !== undefined || found === undefined) {
    const [status, code] = refusal ?? [404, 'no_such_queue'];
    const isInFlight = result === 'inFlight';
    const inFlight =
      isInFlight && found !== undefined
        ? showCounts(found.inFlight, edge.broker.calendar)
        : undefined;
    const isDeletion = write.body === undefined;
    const cause = code === 'no_such_queue' ? missingQueue(place.queue) : message;
    const error = isInFlight && isDeletion ? DELETE_IN_FLIGHT : cause;
    return json({ success: false, code, error, inFlight }, status);
  }
  const { consumption } = outcome;
  const previousMode = consumptionName(previous.mode);
  const shown = showGroupMode(place, { ...found, consumption }, previousMode, edge.broker.calendar);
  const warning = change.isDryRun ? undefined : await warnOfConflict(edge, write.exchange, place);
  return json({ ...shown, warning }, result === 'draining' ? 202 : 200);
}

/** Shows the mode and options of a group. */
export async function showMode(edge: Edge, exchange: Exchange): Promise<Response> {
  const place = placeOf(exchange);
  const found = await readState(edge, (view) => readGroupMode(view, place));
  if (found === undefined) return noQueue(missingQueue(place.queue));
  return json(showGroupMode(place, found, undefined, edge.broker.calendar));
}

/** Lists a page of in-flight messages. */
export async function listInFlight(edge: Edge, exchange: Exchange): Promise<Response> {
  const place = placeOf(exchange);
  const query = queryOf(exchange);
  const state = IN_FLIGHT_STATES.find((it) => it === query.text('state'));
  if (state === undefined && query.text('state') !== undefined) {
    throw new QueryError('query parameter state must be leased, waiting or ready');
  }
  const { limit } = queryPage(query, PAGE);
  const after = readAfter(query.text('after'));
  const filter = { ...place, partition: query.text('partition'), state, limit, after };
  const mode = await readState(edge, (view) => readGroupMode(view, place));
  const found = await readState(edge, (view) => readInFlight(view, filter));
  if (found === undefined || mode === undefined) return noQueue(missingQueue(place.queue));
  const last = found.items.at(-1);
  return json({
    success: true,
    mode: consumptionName(mode.consumption.mode),
    totals: showCounts(found.counts, edge.broker.calendar),
    oldestUnsettledAgeMs: Math.round(found.oldestSeconds * 1000),
    retentionHolds: found.retentionHolds,
    capped: found.capped && { ...found.capped, cap: capBody(found.capped.cap) },
    items: found.items.map((it) => showMessage(it, edge.broker.calendar)),
    next: found.isLast || last === undefined ? null : `${last.partitionNumber}-${last.offset}`,
  });
}

function readAfter(text: string | undefined): { partition: number; offset: number } | undefined {
  if (text === undefined) return undefined;
  const match = /^(\d{1,15})-(\d{1,15})$/.exec(text);
  if (match === null)
    throw new QueryError('query parameter after must be the "next" value of the previous page');
  return { partition: Number(match[1]), offset: Number(match[2]) };
}

/** Releases in-flight messages for redelivery. */
export async function reclaim(edge: Edge, exchange: Exchange, body: Uint8Array): Promise<Response> {
  const place = placeOf(exchange);
  refuseFieldsInQuery(exchange);
  const { hashKey } = edge.broker;
  const sent = readOptionalBody(ReclaimBody, body) ?? {};
  const { workerId, transactionIds } = sent;
  const command = {
    kind: 'reclaim',
    ...place,
    partition: sent.partition ?? undefined,
    worker: workerId == null ? undefined : workerHash(hashKey, workerId),
    messages: transactionIds == null ? undefined : messageWords(hashKey, transactionIds),
    reason: sent.reason?.toWellFormed() ?? '',
  } as const;
  const { found, released } = await submitCommand(edge, { exchange, body }, command);
  if (found) return json({ success: true, released });
  if (command.partition === undefined)
    return noQueue('there is no such queue, or no such group in it');
  const error = 'there is no such queue, or no such group or partition in it';
  return json({ success: false, code: 'no_such_partition', error }, 404);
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

/** Creates a new signing key for receipts. */
export async function rotateKey(
  edge: Edge,
  exchange: Exchange,
  body: Uint8Array,
): Promise<Response> {
  const command = { kind: 'rotateReceiptKey', secret: newReceiptSecret() } as const;
  const { keyId, keyCount } = await submitCommand(edge, { exchange, body }, command);
  return json({ success: true, keyId, keys: keyCount });
}

function showGroupMode(
  { queue, group }: { readonly queue: string; readonly group: string },
  { consumption, options, inFlight }: GroupMode,
  previousMode: string | undefined,
  calendar: Calendar,
): object {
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
  };
}

function showCounts({ latestDeadlineUs, ...counts }: InFlightCounts, calendar: Calendar): object {
  const latestDeadline = latestDeadlineUs === 0 ? null : calendar.formatMs(latestDeadlineUs);
  return { ...counts, latestDeadline };
}

function showMessage(message: InFlightMessage, calendar: Calendar): object {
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
function definedOptions<T extends object>(
  options: T,
): { [K in keyof T]: Exclude<T[K], undefined> } {
  const sent = Object.entries(options).filter(([, value]) => value !== undefined);
  return Object.fromEntries(sent) as { [K in keyof T]: Exclude<T[K], undefined> };
}

function noQueue(error: string): Response {
  return json({ success: false, code: 'no_such_queue', error }, 404);
}
