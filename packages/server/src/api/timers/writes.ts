// Schedules, cancels and fires timers.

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
import type { OutcomeFor, TimersCommand, TimersContext } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json, jsonBytes } from '../../http/response/responses.ts';
import { queryOf, submitCommand } from '../control.ts';
import { errorResponse } from '../../http/response/error-response.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { readJsonBody } from '../../http/body/json-body.ts';
import { requestOptions } from '../request-options.ts';
import type { Write } from '../request-options.ts';
import { withBody } from '../../http/body/with-body.ts';
import { requireRole } from '../../security/auth/operation-role.ts';
import { withProducer } from '../../security/auth/producer.ts';
import type { Handler } from '../route.ts';
import { addressOf, checkedName, timerSettings } from './request.ts';
import { FireTimerBody } from './schemas.ts';

const CANCEL_HINT = 'nothing was changed; cancels sent without schedules are not refused';

/** Creates the handler of `POST /timers`. Its body holds messages, so it counts against the push budget. */
export function timersHandler(edge: Edge): Handler {
  const context: TimersContext = {
    mintIds: (count) => edge.ids.mint(count),
    producerSub: null,
    tenant: DEFAULT_TENANT,
    ...timerSettings(edge),
  };
  const admission = { budget: edge.pushBudget, bytesMax: edge.config.bodyBytesMax };
  const handle = async (exchange: Exchange, body: Uint8Array): Promise<Response> => {
    const command = parseAndReview(exchange, body, withProducer(context, exchange));
    if (command.operations.some(({ op }) => op === 'cancel')) {
      requireRole(exchange, 'read-write', 'cancelling a timer');
    }
    if (command.operations.length === 0) return json({ results: [] });
    return submit(edge, { exchange, body, command }, (outcome) =>
      renderTimerResults(command, outcome, edge.broker.calendar),
    );
  };
  return (exchange) => withBody(exchange, admission, handle);
}

/** Cancels the timer of the path. */
export async function cancelTimer(edge: Edge, exchange: Exchange): Promise<Response> {
  const operation = {
    op: 'cancel',
    ...addressOf(exchange),
    txn: queryOf(exchange).text('txn'),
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

/** Fires the timer of the body now. */
export async function fireTimer(
  edge: Edge,
  exchange: Exchange,
  body: Uint8Array,
): Promise<Response> {
  const sent = readJsonBody(FireTimerBody, body);
  const queue = checkedName(sent.queue, { field: 'queue', reason: 'timers_queue_required' });
  const timerKey = checkedName(sent.timerKey, { field: 'timerKey', reason: 'timers_key_required' });
  const command = { kind: 'fireTimer', queue, timerKey } as const;
  const { txn = null, duplicate } = await submitCommand(edge, { exchange, body }, command);
  const ok = txn !== null;
  return json({ ok, status: ok ? 'fired' : 'absent', queue, timerKey, txn, duplicate });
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
