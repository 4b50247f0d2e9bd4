// POST /api/v1/lease/:leaseId/extend (wire contract §4).

import { assert } from '@queen-ts/base';
import { Findings, parseExtend, RECEIPT_PREFIX, renderExtend } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { jsonBytes } from '../../http/response/responses.ts';
import { refusalResponse } from '../../http/response/error-response.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { requestOptions } from '../request-options.ts';
import { pathSegment } from '../../http/request/target.ts';
import { withBody } from '../../http/body/with-body.ts';
import { acceptsLate } from '../ack/late.ts';
import { extendReceipt } from '../pop-mode/renew.ts';
import type { Handler } from '../route.ts';

/** Position of the lease id in the path. */
const LEASE_SEGMENT = 3;

/** Creates the handler that extends a lease. */
export function extendHandler(edge: Edge): Handler {
  const admission = { budget: edge.ackBudget, bytesMax: edge.config.bodyBytesMax };
  const handle = (exchange: Exchange, body: Uint8Array): Promise<Response> =>
    extend(edge, exchange, body);
  return (exchange) => withBody(exchange, admission, handle);
}

async function extend(edge: Edge, exchange: Exchange, body: Uint8Array): Promise<Response> {
  const leaseId = pathSegment(exchange, LEASE_SEGMENT);
  const findings = new Findings();
  const command = parseExtend(leaseId, body, findings);
  reportFindings(exchange, findings);
  if (leaseId.startsWith(RECEIPT_PREFIX)) return extendReceipt(edge, { exchange, body }, leaseId);
  const outcome = await edge.broker.submit(
    acceptsLate(exchange) ? { ...command, acceptsLate: true } : command,
    requestOptions(edge, { exchange, body, timeoutMs: edge.config.statementTimeoutMs }),
  );
  if (outcome.kind === 'refused') return refusalResponse(outcome, edge.counters);
  assert(outcome.kind === 'extend', () => `an extension came to ${outcome.kind}`);
  return jsonBytes(renderExtend(outcome, leaseId, edge.broker.calendar));
}
