// Ephemeral queues: `/api/v1/ephemeral` (control-plane reference §1). Their messages are in memory only;
// their declarations and the switch are entries of the log.

import {
  BrokerError,
  renderEphemeralAck,
  parseEphemeralAck,
  parseEphemeralConfigure,
} from '@queen-ts/protocol';
import { parseEphemeralPop, parseEphemeralPush, parseEphemeralReset } from '@queen-ts/protocol';
import type { Refused } from '@queen-ts/protocol';
import { deadlineIn } from '../../edge.ts';
import type { Edge } from '../../edge.ts';
import { json, jsonBytes } from '../../http/answers.ts';
import { bodyHandler, queryOf, submitCommand } from '../../http/control.ts';
import { codeAnswer } from '../../http/error-answer.ts';
import type { Exchange } from '../../http/exchange.ts';
import { readJsonBody } from '../../http/json-body.ts';
import { LongAnswers } from '../../http/long-answers.ts';
import { parseQuery } from '../../http/query.ts';
import { pathSegment, rawQuery } from '../../http/target.ts';
import { withBody } from '../../http/with-body.ts';
import { MaintenanceBody } from '../maintenance/schemas.ts';
import { WaitingEphemeralPop } from './ephemeral-pop.ts';
import type { Route } from '../route.ts';
import { methodNotAllowed } from '../unknown.ts';

const BASE = '/api/v1/ephemeral';
const SWITCH_PATH = '/api/v1/system/ephemeral';

/** Position of the name in `/api/v1/ephemeral/queue/:queue`, and in `…/queues/:queue/depth`. */
const QUEUE_SEGMENT = 4;

/** What members of other versions of the product ask each other; ours have a connection of their own. */
const INTERNAL_ROUTES = [
  ['POST', '_adopt'],
  ['POST', '_leaving'],
  ['GET', '_ready'],
] as const;

/** The routes. */
export function ephemeralRoutes(edge: Edge): readonly Route[] {
  const pushes = { budget: edge.pushBudget, bytesMax: edge.config.bodyBytesMax };
  return [
    {
      method: 'POST',
      path: `${BASE}/push`,
      handler: (exchange) => withBody(exchange, pushes, (_exchange, body) => push(edge, body)),
    },
    { method: 'GET', path: `${BASE}/pop`, handler: popHandler(edge) },
    {
      method: 'POST',
      path: `${BASE}/ack`,
      handler: bodyHandler(edge, (_exchange, body) => ack(edge, body)),
    },
    {
      method: 'POST',
      path: `${BASE}/configure`,
      handler: bodyHandler(edge, (exchange, body) => configure(edge, exchange, body)),
    },
    {
      method: 'POST',
      path: `${BASE}/reset`,
      handler: bodyHandler(edge, async (_exchange, body) => {
        const { queue } = accepted(parseEphemeralReset(body));
        return json({ queue, dropped: edge.ephemeral.reset(queue) });
      }),
    },
    {
      method: 'DELETE',
      path: `${BASE}/queue/:queue`,
      handler: (exchange) => remove(edge, exchange),
    },
    { method: 'GET', path: `${BASE}/queues`, handler: () => list(edge) },
    {
      method: 'GET',
      path: `${BASE}/queues/:queue/depth`,
      handler: (exchange) => depth(edge, exchange),
    },
    ...INTERNAL_ROUTES.map(([method, name]) => ({
      method,
      path: `${BASE}/${name}`,
      handler: refuseInternal,
    })),
    { method: 'GET', path: SWITCH_PATH, handler: () => json(switchOf(edge)) },
    { method: 'POST', path: SWITCH_PATH, handler: switchHandler(edge) },
  ];
}

async function push(edge: Edge, body: Uint8Array): Promise<Response> {
  const request = accepted(parseEphemeralPush(body));
  await edge.ephemeral.push(request, deadlineIn(edge, edge.config.pushTimeoutMs));
  return json({ pushed: request.spans.length / 2 }, 201);
}

function popHandler(edge: Edge): Route['handler'] {
  const answers = new LongAnswers(edge.popsMax);
  return (exchange) => {
    // Hono answers HEAD by the GET route: that would take messages and drop them.
    if (exchange.req.method === 'HEAD') return methodNotAllowed(exchange, 'GET');
    const query = parseQuery(rawQuery(exchange));
    const parsed = parseEphemeralPop((name) => query.get(name), edge.config.popTimeoutMs);
    const request = accepted(parsed);
    return answers.answer(exchange, request.wait, () => new WaitingEphemeralPop(edge, request));
  };
}

async function ack(edge: Edge, body: Uint8Array): Promise<Response> {
  const request = accepted(parseEphemeralAck(body));
  const deadlineUs = deadlineIn(edge, edge.config.statementTimeoutMs);
  const outcomes = await edge.ephemeral.ack(request, deadlineUs);
  return jsonBytes(renderEphemeralAck(request, outcomes));
}

async function configure(edge: Edge, exchange: Exchange, body: Uint8Array): Promise<Response> {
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
  return json({ queue, options, declared: true }, 201);
}

async function remove(edge: Edge, exchange: Exchange): Promise<Response> {
  const queue = pathSegment(exchange, QUEUE_SEGMENT);
  const command = { kind: 'declareEphemeral', queue, options: undefined } as const;
  const { wasDeclared } = await submitCommand(edge, { exchange }, command);
  const wasThere = await edge.ephemeral.delete(queue);
  return json({ queue, deleted: wasThere || wasDeclared, declared: wasDeclared });
}

function list({ ephemeral }: Edge): Response {
  const { queues, bytes } = ephemeral.list();
  return json({ queues, count: queues.length, cellBytes: bytes });
}

function depth(edge: Edge, exchange: Exchange): Response {
  const queue = pathSegment(exchange, QUEUE_SEGMENT);
  const group = queryOf(exchange).text('group') ?? '';
  const view = edge.ephemeral.depth(queue, group === '' ? undefined : group);
  if (view !== undefined) return json(view);
  const message = 'this node has no ephemeral queue of that name: a push or a pop creates it';
  throw new BrokerError('ephemeral_queue_not_found', message);
}

function refuseInternal(): Response {
  return codeAnswer('internal_only', 'members use this route among themselves; clients cannot');
}

function switchOf({ ephemeral }: Edge): { readonly ephemeralEnabled: boolean } {
  return { ephemeralEnabled: ephemeral.isEnabled };
}

function switchHandler(edge: Edge): Route['handler'] {
  return bodyHandler(edge, async (exchange, body) => {
    const { enabled } = readJsonBody(MaintenanceBody, body);
    const command = { kind: 'maintenance', requests: 'ephemeral', paused: !enabled } as const;
    const { ephemeralPaused } = await submitCommand(edge, { exchange, body }, command);
    return json({ ephemeralEnabled: !ephemeralPaused, mirrored: true });
  });
}

/** What a parser has read. Throws its refusal. */
function accepted<T extends object>(request: T | Refused): T {
  if (!('kind' in request) || request.kind !== 'refused') return request as T;
  const { code, message } = request as Refused;
  throw new BrokerError(code, message);
}
