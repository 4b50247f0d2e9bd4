// POST /api/v1/ack and /api/v1/ack/batch (wire contract §3): either takes either body.

import { assert } from '@queen-ts/base';
import {
  DEFAULT_TENANT,
  EMPTY_ACK_ANSWER,
  EMPTY_ACK_COUNTS,
  Findings,
  lacksReceipt,
  parseAck,
  renderAck,
} from '@queen-ts/protocol';
import type { AckContext } from '@queen-ts/protocol';
import type { HotEdge } from '../../edge.ts';
import { jsonBytes } from '../../http/response/responses.ts';
import { refusalResponse } from '../../http/response/error-response.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { requestOptions } from '../request-options.ts';
import { withBody } from '../../http/body/with-body.ts';
import type { Handler } from '../route.ts';
import { submittedAck } from './late.ts';
import { respondWithVerdicts, settle } from './settle.ts';

/** Shared by all requests: it is filled and reported within one turn of the event loop. */
const findings = new Findings();

/** Creates the handler of an ack route. */
export function ackHandler(edge: HotEdge): Handler {
  const context: AckContext = {
    hashKey: edge.broker.hashKey,
    tenant: DEFAULT_TENANT,
    scratch: edge.scratch.ack,
  };
  const admission = { budget: edge.ackBudget, bytesMax: edge.config.bodyBytesMax };
  const handle = (exchange: Exchange, body: Uint8Array): Promise<Response> =>
    ack(edge, context, exchange, body);
  return (exchange) => withBody(exchange, admission, handle);
}

async function ack(
  edge: HotEdge,
  context: AckContext,
  exchange: Exchange,
  body: Uint8Array,
): Promise<Response> {
  const { broker, config, counters } = edge;
  counters.ackRequests += 1;
  const request = parseAck(body, context, findings);
  reportFindings(exchange, findings, body);
  if (request.kind === 'refused') return refusalResponse(request, counters);
  if (request.kind === 'nothing') {
    return jsonBytes(request.asksForCounts ? EMPTY_ACK_COUNTS : EMPTY_ACK_ANSWER);
  }
  const { receipts } = request;
  const command = submittedAck(exchange, request.command);
  if (receipts !== undefined)
    return settle(edge, { exchange, body }, { ...request, command, receipts });
  const outcome = await broker.submit(
    command,
    requestOptions(edge, { exchange, body, timeoutMs: config.statementTimeoutMs }),
  );
  if (outcome.kind === 'refused') return refusalResponse(outcome, counters);
  assert(outcome.kind === 'ack', () => `an ack came to ${outcome.kind}`);
  counters.ackMessages += request.command.itemCount;
  if (outcome.errors.some(lacksReceipt)) {
    const places = Array.from(outcome.errors, (_, item) => ({ kind: 'ack', item }) as const);
    return respondWithVerdicts(edge, { places, ack: outcome, settle: undefined }, request.echo);
  }
  return jsonBytes(renderAck(outcome, request.echo));
}
