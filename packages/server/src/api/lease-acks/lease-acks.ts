// POST /api/v1/ack/leases (wire contract §3.5). The ack and the pop are two commands that are submitted
// together, and so usually share a log entry. The status of the response is that of the ack alone.

import { assert } from '@queen-ts/base';
import {
  BrokerError,
  Findings,
  leaseAckResults,
  parseLeaseAcks,
  parsePop,
} from '@queen-ts/protocol';
import type { AckLeasesCommand, PopContext, PopPath } from '@queen-ts/protocol';
import type { HotEdge } from '../../edge.ts';
import { framedPop, json, jsonBytes } from '../../http/response/responses.ts';
import { socketSides } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { parseQuery } from '../../http/request/query.ts';
import { requestOptions } from '../request-options.ts';
import { rawQuery } from '../../http/request/target.ts';
import { withBody } from '../../http/body/with-body.ts';
import { acceptsLate } from '../ack/late.ts';
import { popContextOf } from '../pop/pop.ts';
import { WaitingPop } from '../pop/waiting-pop.ts';
import type { Handler } from '../route.ts';

/** Any of these parameters asks for a pop. */
const POP_SCOPES = ['queue', 'partition', 'namespace', 'task'];

const CLOSING_BRACE = Buffer.from('}');

/** Starts the pop of a request. Throws what refuses it. */
type StartPop = () => WaitingPop;

export function leaseAcksHandler(edge: HotEdge): Handler {
  const admission = { budget: edge.ackBudget, bytesMax: edge.config.bodyBytesMax };
  const popContext = popContextOf(edge);
  const handle = (exchange: Exchange, body: Uint8Array): Promise<Response> =>
    ackLeases(edge, { exchange, body }, readPop(edge, exchange, popContext));
  return (exchange) => withBody(exchange, admission, handle);
}

async function ackLeases(
  edge: HotEdge,
  write: { readonly exchange: Exchange; readonly body: Uint8Array },
  startPop: StartPop | undefined,
): Promise<Response> {
  const { exchange, body } = write;
  const { broker, config, counters } = edge;
  counters.ackRequests += 1;
  const leases = parseLeaseAcks(body);
  const isLate = acceptsLate(exchange);
  const command: AckLeasesCommand = { kind: 'ackLeases', leases, acceptsLate: isLate };
  const options = requestOptions(edge, { ...write, timeoutMs: config.statementTimeoutMs });
  const acking = broker.submit(command, options);
  const pop = startPop && admit(edge, exchange, startPop);
  try {
    const outcome = await acking;
    if (outcome.kind === 'refused') throw new BrokerError(outcome.code, outcome.message, outcome);
    assert(outcome.kind === 'ackLeases', () => `an ack by lease came to ${outcome.kind}`);
    for (const { acked, failed } of outcome.queues) counters.ackMessages += acked + failed;
    const results = { leases: leaseAckResults(leases, outcome) };
    if (pop === undefined) return json(results);
    return respondWithPop(edge, exchange, results, pop);
  } catch (error) {
    if (pop instanceof WaitingPop) void pop.due.then(() => pop.discard());
    throw error;
  }
}

/** Reads the pop that the query asks for. Throws for a query that cannot be read, before anything is acked. */
function readPop(edge: HotEdge, exchange: Exchange, context: PopContext): StartPop | undefined {
  const query = parseQuery(rawQuery(exchange));
  if (POP_SCOPES.every((name) => query.get(name) === undefined)) return undefined;
  const path = popPathOf(query.get('queue'), query.get('partition'));
  const findings = new Findings();
  const request = parsePop(path, (name) => query.get(name), context, findings);
  reportFindings(exchange, findings);
  if (request.kind === 'refused') {
    return () => {
      throw new BrokerError(request.code, request.message);
    };
  }
  if (request.kind !== 'request') {
    throw new BrokerError('bad_request', `nothing was acked: ${request.message}`);
  }
  if (request.command.autoAck) {
    const message = 'nothing was acked: a pop that goes with an ack cannot have commitOnDelivery';
    throw new BrokerError('bad_request', message);
  }
  const command = request.wait ? { ...request.command, prefersFullBatch: true } : request.command;
  const options = { ...request, command, wait: false, requestId: undefined };
  return () => new WaitingPop(edge, path, options);
}

function popPathOf(queue: string | undefined, partition: string | undefined): PopPath {
  if (queue === '' || partition === '' || (queue === undefined && partition !== undefined)) {
    const message =
      'nothing was acked: queue and partition must be names, and partition needs queue';
    throw new BrokerError('bad_request', message);
  }
  if (queue === undefined) return { kind: 'labels' };
  return partition === undefined
    ? { kind: 'queue', queue }
    : { kind: 'partition', queue, partition };
}

/** Starts the pop, or returns why it was refused. */
function admit(edge: HotEdge, exchange: Exchange, startPop: StartPop): WaitingPop | Error {
  edge.counters.popRequests += 1;
  try {
    return edge.pops.begin(exchange, startPop);
  } catch (error) {
    return error as Error;
  }
}

async function respondWithPop(
  edge: HotEdge,
  exchange: Exchange,
  results: object,
  pop: WaitingPop | Error,
): Promise<Response> {
  try {
    if (!(pop instanceof WaitingPop)) throw pop;
    await pop.due;
    const { body, isFramed, isEmpty, emptyReason } = await pop.deliver(
      socketSides(exchange)?.outgoing,
      results,
    );
    if (body === undefined || isEmpty) return json({ ...results, popReason: emptyReason });
    if (isFramed) return framedPop(body);
    const head = Buffer.from(`${JSON.stringify(results).slice(0, -1)},"pop":`);
    return jsonBytes(Buffer.concat([head, body, CLOSING_BRACE]));
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    edge.counters.countError(error.code);
    return json({ ...results, popError: { code: error.code, error: error.message } });
  }
}
