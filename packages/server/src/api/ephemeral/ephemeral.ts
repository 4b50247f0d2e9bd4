// Ephemeral queues: `/api/v1/ephemeral` (wire contract §15). Their messages are in memory only;
// their declarations and the switch are entries of the log.

import {
  BrokerError,
  Findings,
  parseEphemeralAck,
  parseEphemeralConfigure,
  renderEphemeralAck,
} from '@queen-ts/protocol';
import { parseEphemeralPop, parseEphemeralPush, parseEphemeralReset } from '@queen-ts/protocol';
import type { Refused, RequestId } from '@queen-ts/protocol';
import { deadlineIn } from '../../edge.ts';
import type { Edge } from '../../edge.ts';
import { json, jsonBytes } from '../../http/response/responses.ts';
import {
  awaitOwnWrites,
  readState,
  bodyHandler,
  queryOf,
  requireCapability,
  submitCommand,
} from '../control.ts';
import { codeResponse } from '../../http/response/error-response.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { readJsonBody } from '../../http/body/json-body.ts';
import { parseQuery } from '../../http/request/query.ts';
import { requestIds } from '../request-options.ts';
import type { Write } from '../request-options.ts';
import { pathSegment, rawQuery } from '../../http/request/target.ts';
import { withBody } from '../../http/body/with-body.ts';
import { MaintenanceBody } from '../maintenance/schemas.ts';
import type { Handler } from '../route.ts';
import { methodNotAllowed } from '../mounting/unknown.ts';
import { WaitingEphemeralPop } from './ephemeral-pop.ts';

/** Position of the name in `/api/v1/ephemeral/queue/:queue`, and in `…/queues/:queue/depth`. */
const QUEUE_SEGMENT = 4;

/** Shared by all requests: it is filled and reported within one turn of the event loop. */
const findings = new Findings();

export function pushHandler(edge: Edge): Handler {
  const pushes = { budget: edge.pushBudget, bytesMax: edge.config.bodyBytesMax };
  return (exchange) => withBody(exchange, pushes, (_exchange, body) => push(edge, exchange, body));
}

/** Whether a request is for all nodes, and not only this one. */
async function isForAll(edge: Edge, exchange: Exchange): Promise<boolean> {
  if (queryOf(exchange).boolean('allNodes') !== true) return false;
  await requireCapability(edge, 'ephemeralTotals', 'allNodes');
  return true;
}

/** Drops the messages of a queue. */
export async function reset(edge: Edge, exchange: Exchange, body: Uint8Array): Promise<Response> {
  const { queue } = accepted(parseEphemeralReset(body));
  const method = (await isForAll(edge, exchange)) ? 'resetAll' : 'reset';
  return json({
    queue,
    dropped: await edge.ephemeral[method](queue, requestIdOf(edge, { exchange, body })),
  });
}

async function push(edge: Edge, exchange: Exchange, body: Uint8Array): Promise<Response> {
  const parsed = parseEphemeralPush(body, findings);
  reportFindings(exchange, findings, body);
  const request = accepted(parsed);
  const deadlineUs = deadlineIn(edge, edge.config.pushTimeoutMs);
  await edge.ephemeral.push(request, deadlineUs, requestIdOf(edge, { exchange, body }));
  return json({ pushed: request.spans.length / 2 }, 201);
}

export function popHandler(edge: Edge): Handler {
  const responses = edge.ephemeralPops;
  return (exchange) => {
    // Hono routes HEAD to the GET handler, which would consume messages without returning them.
    if (exchange.req.method === 'HEAD') return methodNotAllowed(exchange, 'GET');
    const query = parseQuery(rawQuery(exchange));
    const parsed = parseEphemeralPop((name) => query.get(name), edge.config.popTimeoutMs);
    const request = accepted(parsed);
    return responses.respond(exchange, request.wait, () => new WaitingEphemeralPop(edge, request));
  };
}

/** Acknowledges leased messages. */
export async function ack(edge: Edge, exchange: Exchange, body: Uint8Array): Promise<Response> {
  const parsed = parseEphemeralAck(body, findings);
  reportFindings(exchange, findings, body);
  const request = accepted(parsed);
  const deadlineUs = deadlineIn(edge, edge.config.statementTimeoutMs);
  const outcomes = await edge.ephemeral.ack(
    request,
    deadlineUs,
    requestIdOf(edge, { exchange, body }),
  );
  return jsonBytes(renderEphemeralAck(request, outcomes));
}

/** Declares a queue. */
export async function configure(
  edge: Edge,
  exchange: Exchange,
  body: Uint8Array,
): Promise<Response> {
  const { queue, options } = accepted(parseEphemeralConfigure(body));
  await submitCommand(
    edge,
    { exchange, body },
    {
      kind: 'declareEphemeral',
      queue,
      options: JSON.stringify(options),
    },
  );
  // The next push may go to any owner, which applies the options from its own copy of the log.
  await edge.allEphemeral.peers.catchUpOwners();
  return json({ queue, options, declared: true }, 201);
}

/** Deletes a queue on all members. */
export async function remove(edge: Edge, exchange: Exchange): Promise<Response> {
  const queue = pathSegment(exchange, QUEUE_SEGMENT);
  const command = { kind: 'declareEphemeral', queue, options: undefined } as const;
  const { wasDeclared } = await submitCommand(edge, { exchange }, command);
  await edge.allEphemeral.peers.catchUpOwners();
  const wasThere = await edge.ephemeral.delete(queue, requestIdOf(edge, { exchange }));
  return json({ queue, deleted: wasThere || wasDeclared, declared: wasDeclared });
}

/** Lists the queues. */
export async function list(edge: Edge, exchange: Exchange): Promise<Response> {
  const hasOwn = queryOf(exchange).boolean('ownOptions') === true;
  const { queues, bytes } = (await isForAll(edge, exchange))
    ? await edge.ephemeral.listAll()
    : await readOwn(edge, () => edge.ephemeral.list());
  const rows = hasOwn ? queues : queues.map((row) => ({ ...row, ownOptions: undefined }));
  return json({ queues: rows, count: queues.length, cellBytes: bytes });
}

/** Counts pending messages of a queue. */
export async function depth(edge: Edge, exchange: Exchange): Promise<Response> {
  const queue = pathSegment(exchange, QUEUE_SEGMENT);
  const group = queryOf(exchange).text('group') || undefined;
  const view = (await isForAll(edge, exchange))
    ? await edge.ephemeral.depthAll(queue, group)
    : await readOwn(edge, () => edge.ephemeral.depth(queue, group));
  if (view !== undefined) return json(view);
  const message = 'this node has no ephemeral queue of that name: a push or a pop creates it';
  throw new BrokerError('ephemeral_queue_not_found', message);
}

/** Reads this node's queues as a read of the state, so that it sees the node's own writes and a long list waits for memory. */
function readOwn<T>(edge: Edge, read: () => T): Promise<T> {
  // oxlint-disable-next-line require-yield -- one slice
  return readState(edge, function* () {
    return read();
  });
}

/** Rejects the node-to-node routes of Queen MQ: our members use the peer connection. */
export function refuseInternal(): Response {
  return codeResponse(
    'internal_only',
    'this route is internal to the cluster and not available to clients',
  );
}

/** Whether ephemeral queues are enabled. */
export async function showSwitch(edge: Edge): Promise<Response> {
  await awaitOwnWrites(edge);
  return json({ ephemeralEnabled: edge.ephemeral.isEnabled });
}

/** Creates the handler that enables or disables ephemeral queues. */
export function switchHandler(edge: Edge): Handler {
  return bodyHandler(edge, async (exchange, body) => {
    const { enabled } = readJsonBody(MaintenanceBody, body);
    const command = { kind: 'maintenance', requests: 'ephemeral', paused: !enabled } as const;
    const { ephemeralPaused } = await submitCommand(edge, { exchange, body }, command);
    return json({ ephemeralEnabled: !ephemeralPaused, mirrored: true });
  });
}

/** The id under which a write with an `Idempotency-Key` is applied once. */
function requestIdOf(edge: Edge, write: Write): RequestId | undefined {
  return requestIds(edge, write)?.('ephemeral');
}

/** What a parser has read. Throws its refusal. */
function accepted<T extends object>(request: T | Refused): T {
  if (!('kind' in request) || request.kind !== 'refused') return request as T;
  const { code, message } = request as Refused;
  throw new BrokerError(code, message);
}
