// The three pop routes (wire contract §2): wildcard, pinned, discovery.

import {
  BrokerError,
  DEFAULT_TENANT,
  Findings,
  parsePop,
  renderPopRefusal,
} from '@queen-ts/protocol';
import type { PopCommand, PopContext, PopPath } from '@queen-ts/protocol';
import type { HotEdge } from '../../edge.ts';
import { jsonBytes, text } from '../../http/response/responses.ts';
import { refusalResponse } from '../../http/response/error-response.ts';
import { requestHeader } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { parseQuery } from '../../http/request/query.ts';
import { requestIds } from '../request-options.ts';
import { pathSegment, rawQuery } from '../../http/request/target.ts';
import type { Handler } from '../route.ts';
import { methodNotAllowed } from '../mounting/unknown.ts';
import { WaitingPop } from './waiting-pop.ts';

/** Positions of the names in `/api/v1/pop/queue/:queue/partition/:partition`. */
const QUEUE_SEGMENT = 4;
const PARTITION_SEGMENT = 6;

/** A header, as the SDKs send it. A node that does not know a version ignores it. */
const FRAMES_2 = /application\/x-queen-pop\s*;\s*version=2\b/i;

/** Shared by all requests: it is filled and reported within one turn of the event loop. */
const findings = new Findings();

/** Creates the handler that pops from any partitions of a queue. */
export function popQueueHandler(edge: HotEdge): Handler {
  const pops = new PopHandler(edge);
  return (exchange) =>
    pops.handle(exchange, { kind: 'queue', queue: pathSegment(exchange, QUEUE_SEGMENT) });
}

/** Creates the handler that pops from one partition. */
export function popPartitionHandler(edge: HotEdge): Handler {
  const pops = new PopHandler(edge);
  return (exchange) =>
    pops.handle(exchange, {
      kind: 'partition',
      queue: pathSegment(exchange, QUEUE_SEGMENT),
      partition: pathSegment(exchange, PARTITION_SEGMENT),
    });
}

/** Creates the handler that pops from all queues with a namespace or task. */
export function popLabelsHandler(edge: HotEdge): Handler {
  const pops = new PopHandler(edge);
  return (exchange) => pops.handle(exchange, { kind: 'labels' });
}

/** What the parser of pops needs of an edge. */
export function popContextOf(edge: HotEdge): PopContext {
  return {
    mintIds: (count) => edge.ids.mint(count),
    tenant: DEFAULT_TENANT,
    defaultTimeoutMs: edge.config.popTimeoutMs,
    defaultSubscriptionMode: edge.config.defaultSubscriptionMode,
    keyId: edge.encryption.keyIdBytes,
    readKeyIds: edge.encryption.readKeyIdsForPop,
    hashKey: edge.broker.hashKey,
  };
}

/** Adds the number in `Queen-Pop-Retry`. Throws `bad_request` if it is malformed. */
function withRetry(command: PopCommand, exchange: Exchange): PopCommand {
  if (command.shared?.attemptId === undefined) return command;
  const retry = requestHeader(exchange, 'queen-pop-retry');
  if (retry === undefined) return command;
  if (!/^\d{1,9}$/.test(retry))
    throw new BrokerError(
      'bad_request',
      'Queen-Pop-Retry must be a whole number of at most 9 digits',
    );
  return { ...command, shared: { ...command.shared, retry: Number(retry) } };
}

/** Parses pops and hands them to the broker. */
class PopHandler {
  readonly #edge: HotEdge;
  readonly #context: PopContext;

  constructor(edge: HotEdge) {
    this.#edge = edge;
    this.#context = popContextOf(edge);
  }

  async handle(exchange: Exchange, path: PopPath): Promise<Response> {
    // Hono routes HEAD to the GET handler, which would claim messages without returning them.
    if (exchange.req.method === 'HEAD') return methodNotAllowed(exchange, 'GET');
    const { counters } = this.#edge;
    const query = parseQuery(rawQuery(exchange));
    const request = parsePop(path, (name) => query.get(name), this.#context, findings);
    reportFindings(exchange, findings);
    if (request.kind === 'refused') return refusalResponse(request, counters);
    if (request.kind !== 'request') {
      counters.countError('bad_request');
      if (request.kind === 'badQuery') return text(request.message, 400);
      return jsonBytes(renderPopRefusal(request.message), 400);
    }
    // A leased pop needs no idempotency key, because its messages are redelivered unless they are acked.
    const isFinal = request.command.autoAck;
    const requestId = isFinal ? requestIds(this.#edge, { exchange })?.('') : undefined;
    counters.popRequests += 1;
    const acceptsRuns =
      request.acceptsFrames && FRAMES_2.test(requestHeader(exchange, 'accept') ?? '');
    const command = withRetry(request.command, exchange);
    const options = { ...request, command, requestId, acceptsRuns };
    return this.#edge.pops.respond(exchange, request.wait, () => {
      return new WaitingPop(this.#edge, path, options);
    });
  }
}
