// Creates, changes, pauses, runs and deletes schedules.

import { assert } from '@queen-ts/base';
import { readSchedule } from '@queen-ts/engine';
import {
  BrokerError,
  DEFAULT_TENANT,
  HEADER_LIMITS_DEFAULT,
  parseSchedule,
  SEALING,
} from '@queen-ts/protocol';
import type { OutcomeFor, ScheduleCommand } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { bodyHandler, readState, requireCapability, submitCommand } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { requestOptions } from '../request-options.ts';
import { principalOf } from '../../http/request/principal.ts';
import type { Handler } from '../route.ts';
import { cronProblem } from './cron/cron.ts';
import { cronWarning } from './cron/dialects.ts';
import { nameOf, notFound, runsFrom } from './reads.ts';

/** Creates the handler of `PUT /schedules/:name`. */
export function putScheduleHandler(edge: Edge): Handler {
  const { statementTimeoutMs: timeoutMs } = edge.config;
  return bodyHandler(edge, async (exchange, body) => {
    const name = nameOf(exchange);
    // A sealed payload is bound to its partition, so the leader cannot choose it.
    const stored = await readState(edge, (view) => readSchedule(view, name), 'leader');
    const definition = readDefinition(edge, exchange, body, stored?.definition.partition ?? name);
    if (definition.priority) await requireCapability(edge, 'envelopes', "a schedule's priority");
    const outcome = await edge.encryption.submit(
      { kind: 'schedule', op: 'put', name, definition, sealing: SEALING.NONE },
      requestOptions(edge, { exchange, body, timeoutMs }),
    );
    if (outcome.kind === 'schedule') return respond(name, outcome);
    assert(outcome.kind === 'refused', () => `a schedule came to ${outcome.kind}`);
    const { code, message, retryAfterSeconds } = outcome;
    throw new BrokerError(code, message, { retryAfterSeconds });
  });
}

/** Reads and checks the body of `PUT /schedules/:name`. `partition` applies unless the body names one. */
export function readDefinition(
  edge: Edge,
  exchange: Exchange,
  body: Uint8Array,
  partition: string,
): ReturnType<typeof parseSchedule> {
  const { headerLimits = HEADER_LIMITS_DEFAULT } = edge.config;
  const producerSub = principalOf(exchange).subject;
  const definition = parseSchedule(body, {
    tenant: DEFAULT_TENANT,
    partition,
    producerSub,
    headerLimits,
  });
  const { cron, timezone } = definition;
  const problem = cron === '' ? undefined : (cronProblem(cron, timezone) ?? cronWarning(cron));
  if (problem !== undefined) throw new BrokerError('bad_request', problem);
  return definition;
}

/** Creates the handler of an action on the schedule of the path. Deleting one that does not exist is no error. */
export function actionHandler(edge: Edge, op: Exclude<ScheduleCommand['op'], 'put'>): Handler {
  return async (exchange) => {
    const name = nameOf(exchange);
    const outcome = await submitCommand(edge, { exchange }, { kind: 'schedule', op, name });
    if (outcome.status === 'absent' && op !== 'delete') throw notFound(name);
    return respond(name, outcome);
  };
}

function respond(
  name: string,
  { status, next, transactionId, jobId }: OutcomeFor<'schedule'>,
): Response {
  return json({
    name,
    status,
    nextRuns: next === undefined ? [] : runsFrom(next),
    transactionId,
    jobId,
  });
}
