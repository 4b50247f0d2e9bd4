// Submits, cancels, retries and completes jobs, and takes their progress.

import { assert, parseUuid } from '@queen-ts/base';
import { readJob } from '@queen-ts/engine';
import {
  BrokerError,
  DEFAULT_TENANT,
  Findings,
  JOBS_RIDER,
  parseJobs,
  parseReport,
  parseStep,
  QueryError,
  ZERO_ID,
} from '@queen-ts/protocol';
import type { JobHolder, JobsCommand, TimersContext } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { deadlineIn } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { refusalResponse } from '../../http/response/error-response.ts';
import { json } from '../../http/response/responses.ts';
import { withProducer } from '../../security/auth/producer.ts';
import { bodyHandler, queryOf, readState, requireCapability, submitCommand } from '../control.ts';
import { submitReplay } from '../dead-letters/dead-letters.ts';
import { requestOptions } from '../request-options.ts';
import type { Handler } from '../route.ts';
import { timerSettings } from '../timers/request.ts';
import { jobIdOf, partitionsOf } from './reads.ts';
import { jobJson, jsonOfParts } from './render.ts';
import type { JsonParts } from './render.ts';
import { FINISHED_STATES } from './schemas.ts';

/** Creates the handler of `POST /jobs` or `POST /jobs/:id/children`. Its body holds messages, so it counts against the push budget. */
export function submitHandler(edge: Edge, member: 'jobs' | 'children'): Handler {
  const context: TimersContext = {
    mintIds: (count) => edge.ids.mint(count),
    producerSub: null,
    tenant: DEFAULT_TENANT,
    ...timerSettings(edge),
  };
  const submit = async (exchange: Exchange, body: Uint8Array): Promise<Response> => {
    const findings = new Findings();
    findings.needsReview = true;
    let command: JobsCommand;
    let parsed: ReturnType<typeof parseStep> | undefined;
    try {
      const own = withProducer(context, exchange);
      parsed = member === 'children' ? parseStep(body, own, findings) : undefined;
      command = parsed?.command ?? parseJobs(body, own, findings);
    } finally {
      reportFindings(exchange, findings, body);
    }
    if (parsed !== undefined) {
      const holder = await openHolder(edge, parsed.holder);
      command = { ...command, step: { ...parsed.step, ...holder, id: jobIdOf(exchange) } };
    }
    const options = requestOptions(edge, {
      exchange,
      body,
      timeoutMs: edge.config.statementTimeoutMs,
    });
    const outcome = await edge.encryption.submit(command, options);
    if (outcome.kind === 'refused') return refusalResponse(outcome, edge.counters);
    assert(outcome.kind === 'jobs', () => `a submit came to ${outcome.kind}`);
    edge.counters.pushMessages += command.items.length;
    const results = command.items.map((_, i) => `{${JOBS_RIDER.render(command, outcome, i)}}`);
    return jsonOfParts([`{"${member}":[${results.join()}]}`], 201);
  };
  return bodyHandler(edge, submit, edge.pushBudget);
}

/** `POST /jobs/:id/cancel`. */
export async function cancelJob(edge: Edge, exchange: Exchange): Promise<Response> {
  const id = jobIdOf(exchange);
  const force = queryOf(exchange).boolean('force') || undefined;
  const { state } = await submitCommand(
    edge,
    { exchange },
    { kind: 'changeJob', id, action: 'cancel', force },
  );
  return jsonOfParts([
    `{"cancelled":${state === 'cancelled'},"job":`,
    ...(await currentJob(edge, id)),
    '}',
  ]);
}

/** `DELETE /jobs`. A filter that it cannot read refuses the request, because ignoring it would remove more. */
export async function removeJobs(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const [queue, sentState, age = '0'] = ['queue', 'state', 'olderThanSeconds'].map((it) =>
    query.text(it),
  );
  if (!queue)
    throw new QueryError(
      'set the query parameter queue to the queue whose finished jobs you want to remove',
    );
  const state = FINISHED_STATES.find((it) => it === sentState);
  if (state !== sentState)
    throw new QueryError(
      `query parameter state must be one of ${FINISHED_STATES.join(', ')}: cancel an open job first`,
    );
  if (!/^\d{1,9}$/.test(age))
    throw new QueryError(
      'query parameter olderThanSeconds must be a whole number from 0 to 999999999',
    );
  const empty = ['partition', 'partitionPrefix'].find((it) => query.text(it) === '');
  if (empty !== undefined)
    throw new QueryError(
      `query parameter ${empty} is empty: omit it to remove the jobs of all partitions`,
    );
  const partitions = partitionsOf(exchange);
  if ((partitions.partition ?? partitions.partitionPrefix) !== undefined)
    await requireCapability(edge, 'partitionRemovals', 'removing jobs by partition');
  const command = {
    kind: 'removeJobs',
    queue,
    ...partitions,
    state,
    olderThanUs: Number(age) * 1_000_000,
  } as const;
  const { removed, kept } = await submitCommand(edge, { exchange }, command);
  return json({ removed, kept });
}

/** `POST /jobs/:id/retry`. Only the group that failed gets the message again. */
export async function retryJob(edge: Edge, exchange: Exchange): Promise<Response> {
  const id = jobIdOf(exchange);
  const dependents = queryOf(exchange).boolean('dependents') === true;
  const found = await readState(edge, (view) => readJob(view, id), 'leader');
  // A repeat under an idempotency key must send the same command, so the job's state does not decide.
  const { retried } =
    dependents || found.mayKeepMessage
      ? await submitCommand(edge, { exchange }, { kind: 'retryJob', id, dependents })
      : await replayJob(edge, exchange, id, found.deadLetter);
  return jsonOfParts([`{"retried":${retried},"job":`, ...(await currentJob(edge, id)), '}']);
}

/** Without a dead letter, the leader may still remember the outcome under the request's idempotency key. */
async function replayJob(
  edge: Edge,
  exchange: Exchange,
  id: string,
  deadLetter = ZERO_ID,
): Promise<{ readonly retried: boolean }> {
  const outcome = await submitReplay(
    edge,
    { exchange },
    {
      kind: 'replayDeadLetter',
      id: deadLetter,
      queue: undefined,
      partition: undefined,
      onlyFailedGroup: true,
      job: id,
      messageId: edge.ids.mint(1),
    },
  );
  const error = outcome?.push?.errors?.get(0);
  if (error !== undefined) throw new BrokerError(error.code, error.message);
  return { retried: outcome?.result === 'moved' };
}

async function currentJob(edge: Edge, id: string): Promise<JsonParts> {
  return jobJson(edge, await readState(edge, (view) => readJob(view, id), 'leader'));
}

/** Creates the handler of `POST /jobs/:id/progress` or `POST /jobs/:id/complete`. */
export function reportHandler(edge: Edge, action: 'progress' | 'complete'): Handler {
  const report = async (exchange: Exchange, body: Uint8Array): Promise<Response> => {
    const { result, progress, holder } = parseReport(body);
    if (action === 'progress' && holder === undefined)
      throw new BrokerError('bad_body', 'send the "leaseId" or "receipt" of the job\'s message');
    const rest = {
      ...(holder !== undefined && (await openHolder(edge, holder))),
      ...(action === 'complete' && { result }),
    };
    const { state } = await submitCommand(
      edge,
      { exchange, body },
      { kind: 'changeJob', id: jobIdOf(exchange), action, progress, ...rest },
    );
    return json({ state });
  };
  return bodyHandler(edge, report, edge.ackBudget);
}

/** A text that is neither a lease id nor a genuine receipt holds nothing. */
async function openHolder(edge: Edge, text: string): Promise<JobHolder> {
  const leaseId = parseUuid(text);
  if (leaseId !== undefined) return { leaseId };
  const [opened] = await edge.receipts.open(
    [text],
    deadlineIn(edge, edge.config.statementTimeoutMs),
  );
  return 'fields' in opened! ? { receipt: Float64Array.from(opened.fields) } : {};
}
