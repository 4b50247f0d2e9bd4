// POST /api/v1/transaction (wire contract §5): acks, pushes and riders, all of them or none.

import { assert } from '@queen-ts/base';
import {
  asksForCounts,
  BrokerError,
  DEFAULT_TENANT,
  Findings,
  inflationBytes,
  parseTransaction,
  parseTransactionInSteps,
  RECEIPTS_MAX,
  renderRolledBack,
  renderTransactionCounts,
  renderTransactionInSteps,
  splitTransaction,
  tokensOf,
} from '@queen-ts/protocol';
import type {
  CommandOf,
  Outcome,
  RolledBack,
  TransactionCommand,
  SplitTransaction,
  TransactionContext,
  TransactionRequest,
} from '@queen-ts/protocol';
import type { RequestOptions } from '@queen-ts/cluster';
import { deadlineIn } from '../../edge.ts';
import type { Edge, HotEdge } from '../../edge.ts';
import { jsonBytes } from '../../http/response/responses.ts';
import { binarySettings } from '../../http/body/binary-body.ts';
import type { Reservation } from '../../http/budgets/byte-budget.ts';
import { refusalResponse } from '../../http/response/error-response.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { takeItemRoom } from '../../http/budgets/item-room.ts';
import { requestOptions } from '../request-options.ts';
import { withBody } from '../../http/body/with-body.ts';
import { withProducer } from '../../security/auth/producer.ts';
import { paced } from '../../system/paced.ts';
import { submittedAck } from '../ack/late.ts';
import type { Handler } from '../route.ts';
import { timerSettings } from '../timers/request.ts';
import { submitWithLinks } from './links.ts';
import { guardProtectedRow } from '../kv/protected-row.ts';
import { bytesMaxOf, isSmallRead, isUnconditional } from '../kv/read-size.ts';
import { reserveResponse } from '../tenancy/within-shares.ts';

/** A larger body is parsed in steps between which others are served, and so cannot use the shared scratch. */
const AT_ONCE_BYTES_MAX = 64 * 1024;

/** Creates the handler. A transaction may store messages, so its body counts against the push budget. */
export function transactionHandler(edge: HotEdge): Handler {
  const context: TransactionContext = {
    hashKey: edge.broker.hashKey,
    mintIds: (count) => edge.ids.mint(count),
    producerSub: null,
    tenant: DEFAULT_TENANT,
    defaultSubscriptionMode: edge.config.defaultSubscriptionMode,
    binary: binarySettings(edge.config.bodyBytesMax),
    scratch: edge.scratch,
    ...timerSettings(edge),
  };
  const admission = { budget: edge.pushBudget, bytesMax: edge.config.bodyBytesMax };
  const handle = (
    exchange: Exchange,
    body: Uint8Array,
    reservation: Reservation,
  ): Promise<Response> => commit(edge, context, { exchange, body, reservation });
  return (exchange) => withBody(exchange, admission, handle);
}

async function commit(
  edge: HotEdge,
  context: TransactionContext,
  from: {
    readonly exchange: Exchange;
    readonly body: Uint8Array;
    readonly reservation: Reservation;
  },
): Promise<Response> {
  const { exchange, body, reservation } = from;
  const { config, counters, encryption } = edge;
  const inflatedBytes = inflationBytes(body, config.bodyBytesMax);
  if (inflatedBytes > 0) await reservation.widen(reservation.bytes + inflatedBytes);
  const findings = new Findings();
  const own = withProducer(context, exchange);
  const request =
    body.length + inflatedBytes > AT_ONCE_BYTES_MAX
      ? await paced(
          edge.clock,
          parseTransactionInSteps(body, { ...own, scratch: undefined }, findings),
        )
      : parseTransaction(body, own, findings);
  reportFindings(exchange, findings, request.kind === 'request' ? request.echo.body : body);
  if (request.kind === 'refused') return refusalResponse(request, counters);
  if (request.kind === 'rolledBack') {
    counters.countError('bad_request');
    return jsonBytes(renderRolledBack(request), request.status);
  }
  const split = await splitReceipts(edge, request);
  if (split.kind === 'rolledBack') return jsonBytes(renderRolledBack(split));
  const acks = split.command.acks.map((ack) => submittedAck(exchange, ack));
  const command = { ...split.command, acks };
  await takeItemRoom(reservation, request.echo.positions.length);
  const kv = command.riders?.find(({ kind }) => kind === 'kv') as CommandOf<'kv'> | undefined;
  if (kv !== undefined) guardProtectedRow(exchange, kv.ops);
  const readBytes = kv === undefined ? 0 : bytesMaxOf(kv.ops.filter(isUnconditional));
  if (!isSmallRead(exchange, readBytes)) await reserveResponse(edge, exchange, readBytes);
  const options = requestOptions(edge, { exchange, body, timeoutMs: config.statementTimeoutMs });
  const outcome = await (command.push?.links === undefined
    ? encryption.submit(command, options)
    : submitLinking(edge, command, options));
  if (outcome.kind === 'refused') return refusalResponse(outcome, counters);
  counters.state.countTransaction(command, outcome);
  if (outcome.kind === 'rolledBack') {
    if (outcome.conflict !== undefined) counters.pushConflicts += 1;
    return jsonBytes(renderRolledBack(outcome, request.echo.sources.length));
  }
  assert(outcome.kind === 'transaction', () => `a transaction came to ${outcome.kind}`);
  counters.pushMessages += command.push?.itemCount ?? 0;
  counters.ackMessages += request.command.acks.reduce((sum, { itemCount }) => sum + itemCount, 0);
  const [joined, { calendar }] = [split.join(outcome), edge.broker];
  if (asksForCounts(body)) return jsonBytes(renderTransactionCounts(joined, request, calendar));
  return jsonBytes(await paced(edge.clock, renderTransactionInSteps(joined, request, calendar)));
}

function submitLinking(
  edge: HotEdge,
  command: TransactionCommand,
  options: RequestOptions,
): Promise<Outcome> {
  // A worker thread cannot read messages, so the core thread does this when it gets the command.
  return 'watched' in edge
    ? submitWithLinks(edge as Edge, command, options)
    : edge.broker.submit(command, options);
}

/** Opens the receipts of a transaction, if it has any. */
async function splitReceipts(
  edge: HotEdge,
  { command, receipts }: TransactionRequest,
): Promise<SplitTransaction | RolledBack> {
  if (receipts === undefined) return { kind: 'split', command, join: (outcome) => outcome };
  const tokens = tokensOf(receipts);
  if (tokens.length > RECEIPTS_MAX) {
    const message = `a transaction may contain at most ${RECEIPTS_MAX} receipts`;
    throw new BrokerError('bad_request', message);
  }
  const opened = await edge.receipts.open(tokens, deadlineIn(edge, edge.config.statementTimeoutMs));
  const fieldsOf = new Map(tokens.map((token, i) => [token, opened[i]!]));
  return splitTransaction(command, receipts, (token) => {
    const receipt = fieldsOf.get(token);
    return receipt !== undefined && 'fields' in receipt ? receipt.fields : undefined;
  });
}
