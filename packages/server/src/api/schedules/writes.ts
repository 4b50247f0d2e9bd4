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
import type { Exchange } from '../../http/exchange.ts';
import { principalOf } from '../../http/request/principal.ts';
import type { Call, Shown } from '../contract/index.ts';
import { refusal, readState, submitCommand } from '../control.ts';
import { requestOptions } from '../request-options.ts';
import { cronProblem } from './cron/cron.ts';
import { cronWarning } from './cron/dialects.ts';
import { checkedName, notFound, runsFrom } from './reads.ts';
import type { ScheduleResult } from './schemas.ts';

/** Creates a schedule, or replaces its definition. */
export async function putSchedule({
  edge,
  exchange,
  write,
  params,
  body,
}: Call<{ name: string }, unknown, Uint8Array>): Promise<Shown<typeof ScheduleResult>> {
  const name = checkedName(params.name);
  // A sealed payload is bound to its partition, so the leader cannot choose it.
  const stored = await readState(edge, (view) => readSchedule(view, name), 'leader');
  const definition = readDefinition(edge, exchange, body, stored?.definition.partition ?? name);
  const outcome = await edge.encryption.submit(
    { kind: 'schedule', op: 'put', name, definition, sealing: SEALING.NONE },
    requestOptions(edge, { ...write, timeoutMs: edge.config.statementTimeoutMs }),
  );
  if (outcome.kind === 'refused') throw refusal(outcome);
  assert(outcome.kind === 'schedule', () => `a schedule came to ${outcome.kind}`);
  return respond(name, outcome);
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

/** Acts on the schedule of the path. Deleting one that does not exist is no error. */
export async function act(
  { edge, write, params }: Call<{ name: string }>,
  op: Exclude<ScheduleCommand['op'], 'put'>,
): Promise<Shown<typeof ScheduleResult>> {
  const name = checkedName(params.name);
  const outcome = await submitCommand(edge, write, { kind: 'schedule', op, name });
  if (outcome.status === 'absent' && op !== 'delete') throw notFound(name);
  return respond(name, outcome);
}

function respond(
  name: string,
  { status, next, transactionId, jobId }: OutcomeFor<'schedule'>,
): Shown<typeof ScheduleResult> {
  return { name, status, nextRuns: next === undefined ? [] : runsFrom(next), transactionId, jobId };
}
