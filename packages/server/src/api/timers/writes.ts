// Schedules and cancels timers.

import { assert } from '@queen-ts/base';
import {
  BrokerError,
  DEFAULT_TENANT,
  Findings,
  InputError,
  parseTimers,
  renderTimerResult,
  renderTimerResults,
  ZERO_ID,
} from '@queen-ts/protocol';
import type { OutcomeFor, TimerAddress, TimersCommand, TimersContext } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { errorResponse } from '../../http/response/error-response.ts';
import { jsonBytes } from '../../http/response/responses.ts';
import { requireRole } from '../../security/auth/operation-role.ts';
import { withProducer } from '../../security/auth/producer.ts';
import type { Call } from '../contract/index.ts';
import { requestOptions } from '../request-options.ts';
import type { Write } from '../request-options.ts';
import { checkedAddress, timerSettings } from './request.ts';

const CANCEL_HINT = 'nothing was changed; cancels sent without schedules are not refused';

/** Applies a list of operations. */
export async function writeTimers({
  edge,
  exchange,
  write,
  body,
}: Call<unknown, unknown, Uint8Array>): Promise<Response | { results: [] }> {
  const context: TimersContext = {
    mintIds: (count) => edge.ids.mint(count),
    producerSub: null,
    tenant: DEFAULT_TENANT,
    ...timerSettings(edge),
  };
  const command = parseAndReview(exchange, body, withProducer(context, exchange));
  if (command.operations.some(({ op }) => op === 'cancel'))
    requireRole(exchange, 'read-write', 'cancelling a timer');
  if (command.operations.length === 0) return { results: [] };
  return submit(edge, { ...write, command }, (outcome) =>
    renderTimerResults(command, outcome, edge.broker.calendar),
  );
}

/** Cancels the timer of the path. */
export async function cancelTimer({
  edge,
  exchange,
  params,
  query,
}: Call<TimerAddress, { txn: string | undefined }>): Promise<Response> {
  const operation = {
    op: 'cancel',
    ...checkedAddress(params),
    txn: query.txn,
  } as const;
  const command: TimersCommand = {
    kind: 'timers',
    operations: [operation],
    idBase: ZERO_ID,
    producerSub: null,
  };
  return submit(edge, { exchange, command }, (outcome) =>
    renderTimerResult(command, outcome, 0, edge.broker.calendar),
  );
}

/** A body that does not parse is reviewed too: a misspelled field may be the cause. */
function parseAndReview(
  exchange: Exchange,
  body: Uint8Array,
  context: TimersContext,
): TimersCommand {
  const findings = new Findings();
  findings.needsReview = true;
  try {
    return parseTimers(body, context, findings);
  } finally {
    reportFindings(exchange, findings, body);
  }
}

/** Submits a command, and responds with what `render` makes of its outcome. */
async function submit(
  edge: Edge,
  { command, ...write }: Write & { readonly command: TimersCommand },
  render: (outcome: OutcomeFor<'timers'>) => Uint8Array,
): Promise<Response> {
  const options = requestOptions(edge, { ...write, timeoutMs: edge.config.statementTimeoutMs });
  const outcome = await edge.encryption.submit(command, options);
  if (outcome.kind === 'timers') return jsonBytes(render(outcome));
  assert(outcome.kind === 'refused', () => `timer operations came to ${outcome.kind}`);
  const { code, message, retryAfterSeconds } = outcome;
  const error =
    code === 'timers_disabled'
      ? new InputError(code, code, message)
      : new BrokerError(code, message, { retryAfterSeconds });
  const response = errorResponse(edge, error, { path: write.exchange.req.path });
  const isMixed = new Set(command.operations.map(({ op }) => op)).size > 1;
  if (isMixed && code !== 'forbidden') response.headers.set('x-queen-timers-hint', CANCEL_HINT);
  return response;
}
