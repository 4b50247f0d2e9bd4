// Handlers that pause and resume queues and groups, and set and show the limits of groups.

import { readFlowControl, readFlowControls, readPausedPartitions } from '@queen-ts/engine';
import type { FlowControlView } from '@queen-ts/engine';
import { BrokerError, FLOW_LIMITS } from '@queen-ts/protocol';
import type { Calendar, CommandOf, Rate } from '@queen-ts/protocol';
import type { z } from 'zod';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { queryOf, readState, refuseLongNames, submitCommand } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { readJsonBody, readOptionalBody } from '../../http/body/json-body.ts';
import { queryPage } from '../../http/request/query-parameters.ts';
import type { Write } from '../request-options.ts';
import { pathSegment } from '../../http/request/target.ts';
import { principalOf } from '../../http/request/principal.ts';
import { pauseBody } from './pause-text.ts';
import { LimitsBody, PauseBody } from './schemas.ts';
import { partitionOfPath } from '../name-in-query.ts';

/** Size of the list. */
export const LIST_LIMITS = { limitDefault: 1000, limitMax: 10_000 };

const REFUSALS = {
  noGroup: [404, 'no_such_group', 'this group has never popped from the queue'],
  noPartition: [404, 'no_such_partition', 'the queue has no such partition'],
  nothingPending: [409, 'nothing_pending', 'the group has no pending message in this partition'],
} as const;

/** A queue, or a group in it. */
export interface Place {
  readonly queue: string;
  readonly group: string | undefined;
}

/** The names in `/api/v1/consumer-groups/:group/queues/:queue/…`. */
export function groupPlace(exchange: Exchange): Place & { readonly group: string } {
  return { queue: pathSegment(exchange, 5), group: pathSegment(exchange, 3) };
}

/** The names in `/api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/…`. */
export function partitionPlace(
  exchange: Exchange,
): Record<'queue' | 'group' | 'partition', string> {
  return { ...groupPlace(exchange), partition: partitionOfPath(exchange, 7) };
}

/** The name in `/api/v1/resources/queues/:queue/…`. */
export function queuePlace(exchange: Exchange): Place {
  return { queue: pathSegment(exchange, 4), group: undefined };
}

/** Who makes a change: the subject of the token, followed by what the request says. */
export function actorOf(exchange: Exchange, claimed?: string | null): string | undefined {
  const subject = principalOf(exchange).subject?.slice(0, FLOW_LIMITS.byLengthMax);
  const actor = subject && claimed ? `${subject} (${claimed})` : subject || claimed;
  return actor ? actor.toWellFormed() : undefined;
}

/** The error text for a queue that does not exist. */
export function missingQueue(queue: string): string {
  return `there is no queue ${JSON.stringify(queue)}: push to it or configure it first`;
}

/** The response for a queue that does not exist, or is ephemeral. */
export function noQueue(edge: Edge, queue: string): Response {
  const error =
    edge.ephemeral.depth(queue, undefined) === undefined
      ? missingQueue(queue)
      : 'this queue is ephemeral, and the operation needs a durable queue';
  return json({ success: false, code: 'no_such_queue', error }, 404);
}

/** The response for a group, partition or message that is missing. */
export function refused(result: keyof typeof REFUSALS): Response {
  const [status, code, error] = REFUSALS[result];
  return json({ success: false, code, error }, status);
}

/** Pauses a queue or a group. */
export function pause(
  edge: Edge,
  exchange: Exchange,
  body: Uint8Array,
  at: Place,
): Promise<Response> {
  return change(
    edge,
    { exchange, body },
    { kind: 'setPause', ...at, pause: askedPause(exchange, body) },
  );
}

/** The pause that a body asks for. */
export function askedPause(exchange: Exchange, body: Uint8Array): CommandOf<'setPause'>['pause'] {
  const sent = readOptionalBody(PauseBody, body) ?? {};
  return {
    durationMs: sent.durationMs ?? undefined,
    by: actorOf(exchange, sent.by),
    reason: sent.reason?.toWellFormed() || undefined,
  };
}

/** Starts the pause of a partition, or without `asked` ends it. */
export async function setPartitionPause(
  edge: Edge,
  write: Write,
  asked?: CommandOf<'setPause'>['pause'],
): Promise<Response> {
  const at = partitionPlace(write.exchange);
  refuseLongNames(at);
  const { result, pause: own } = await submitCommand(edge, write, {
    kind: 'pausePartition',
    ...at,
    pause: asked,
  });
  if (result === 'noQueue') return noQueue(edge, at.queue);
  if (result === 'noGroup' || result === 'noPartition') return refused(result);
  const shown = pauseBody(own && { ...own, scope: 'partition' }, edge.broker.calendar);
  return json({ success: true, changed: result === 'changed', ...at, pause: shown });
}

/** Ends the pause of a queue or a group. */
export function resume(edge: Edge, write: Write, at: Place): Promise<Response> {
  return change(edge, write, { kind: 'setPause', ...at, pause: undefined });
}

/** Replaces the limits of a group. */
export function setLimits(edge: Edge, exchange: Exchange, body: Uint8Array): Promise<Response> {
  const limits = readLimits(body);
  return change(edge, { exchange, body }, { kind: 'setLimits', ...groupPlace(exchange), limits });
}

/** Reads and checks the body of `PUT …/limits`. */
export function readLimits(body: Uint8Array): CommandOf<'setLimits'>['limits'] {
  const sent = readJsonBody(LimitsBody, body);
  return {
    rate: rateOf('rate', sent.rate),
    partitionRate: rateOf('partitionRate', sent.partitionRate),
    maxInFlight: sent.maxInFlight ?? undefined,
  };
}

/** Checks a rate. `name` is its field, for the error. */
export function rateOf(name: string, sent: z.infer<typeof LimitsBody>['rate']): Rate | undefined {
  if (sent == null) return undefined;
  const { count, perMs } = sent;
  const burst = sent.burst ?? count;
  if (burst <= count) return { count, perMs, burst };
  const message = `${name}.burst (${burst}) must be at most ${name}.count (${count}): for a larger burst, multiply count and perMs by the same number`;
  throw new BrokerError('bad_request', message);
}

async function change(
  edge: Edge,
  write: Write,
  command: CommandOf<'setPause' | 'setLimits'>,
): Promise<Response> {
  // The change may create the group, so its name must fit.
  refuseLongNames(command);
  const { result } = await submitCommand<typeof command.kind>(edge, write, command);
  const found = await readState(edge, (view) => readFlowControl(view, command), 'leader');
  if (result === 'noQueue' || found === undefined) return noQueue(edge, command.queue);
  return json({
    success: true,
    changed: result !== 'unchanged',
    groupCreated: result === 'created',
    ...controlBody(found, edge.broker.calendar),
  });
}

/** Shows the limits of a group, and the pause that holds it back. */
export async function showLimits(edge: Edge, exchange: Exchange): Promise<Response> {
  const at = groupPlace(exchange);
  const found = await readState(edge, (view) => readFlowControl(view, at), 'leader');
  return found ? json(controlBody(found, edge.broker.calendar)) : noQueue(edge, at.queue);
}

/** Lists what is paused or limited. */
export async function listControls(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const { limit } = queryPage(query, LIST_LIMITS);
  const filter = { queue: query.text('queue') || undefined, limit: limit + 1 };
  const rows = await readState(edge, (view) => readFlowControls(view, filter));
  const paused = await readState(edge, (view) => readPausedPartitions(view, filter));
  const partitions = paused
    .slice(0, limit)
    .map((row) => ({ ...row, pause: pauseBody(row.pause, edge.broker.calendar) }));
  return json({
    items: rows.slice(0, limit).map((row) => controlBody(row, edge.broker.calendar)),
    truncated: Math.max(rows.length, paused.length) > limit,
    ...(partitions.length > 0 && { partitions }),
  });
}

function controlBody(found: FlowControlView, calendar: Calendar): object {
  const { queue, group = null, inFlight } = found;
  const { rate = null, partitionRate = null, maxInFlight = null } = found.limits;
  const shown = pauseBody(found.pause, calendar);
  const warning = found.isUnused
    ? `group ${JSON.stringify(group)} has never popped from this queue, but others have: check its name`
    : undefined;
  return { queue, group, pause: shown, rate, partitionRate, maxInFlight, inFlight, warning };
}
