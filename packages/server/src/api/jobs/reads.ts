// Reads, awaits, lists and counts jobs. Every read sees the writes that were acknowledged before it.

import type { AwaitedJob, FoundJobs } from '@queen-ts/engine';
import {
  countJobsIn,
  openJobError,
  openSecretBytes,
  readDependencies,
  readJob,
  readJobPage,
  readJobsById,
} from '@queen-ts/engine';
import { BrokerError, JOB_STATES, QueryError } from '@queen-ts/protocol';
import type { PayloadOpener } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { readJsonBody } from '../../http/body/json-body.ts';
import type { Exchange } from '../../http/exchange.ts';
import { queryLimit } from '../../http/request/query-parameters.ts';
import { pathSegment } from '../../http/request/target.ts';
import { pacedJson } from '../../http/response/paced-json.ts';
import { json } from '../../http/response/responses.ts';
import { clientSignal } from '../../http/sockets/delivery.ts';
import { queryOf, readState, takeBody } from '../control.ts';
import { requireGrants } from '../tenancy/require-grants.ts';
import { jobJson, jobsResponse, jsonOfParts, partOf } from './render.ts';
import { ReadJobsBody } from './schemas.ts';

/** The sizes of a page. */
export const JOB_PAGE = { limitDefault: 100, limitMax: 1000 };

/** The timeout of a wait. */
export const JOB_WAIT_MS = { default: 30_000, max: 600_000 };

/** When to look again at a record that the leader has yet to adopt after an upgrade. */
const UNADOPTED_WAIT_US = 250_000;

/** The id in `/api/v1/jobs/:id`. */
export function jobIdOf(exchange: Exchange): string {
  return pathSegment(exchange, 3);
}

/** `GET /jobs/:id`. */
export async function showJob(edge: Edge, exchange: Exchange): Promise<Response> {
  const [id, query] = [jobIdOf(exchange), queryOf(exchange)];
  const [withPayload, waits, timeout] = [
    query.boolean('payload'),
    query.boolean('wait'),
    query.unsigned('timeout'),
  ];
  if (waits) await awaitEnd(edge, exchange, [id], timeout);
  const found = await readState(
    edge,
    (view) => readJob(view, id, withPayload),
    waits ? 'node' : 'leader',
  );
  const { queue: name, partition } = found.message ?? found.job;
  if (withPayload) requireGrants(edge, [{ kind: 'queue', op: 'read', name, partition }]);
  return jsonOfParts(jobJson(edge, found));
}

/** `POST /jobs/read`. */
export async function showJobs(edge: Edge, exchange: Exchange): Promise<Response> {
  const sent = await takeBody(edge, exchange, (body) => readJsonBody(ReadJobsBody, body));
  const ids = [...new Set(sent.ids)];
  const { jobs, missing } = await (sent.wait === true
    ? awaitEnd(edge, exchange, ids, sent.timeout ?? undefined)
    : readState(edge, (view) => readJobsById(view, ids, false), 'leader'));
  return jobsResponse(edge, jobs, { missing });
}

/** Resolves with the jobs that have ended or are missing, once there is one or the time is over. */
async function awaitEnd(
  edge: Edge,
  exchange: Exchange,
  ids: readonly string[],
  timeoutMs = JOB_WAIT_MS.default,
): Promise<FoundJobs> {
  const { broker, clock, caller } = edge;
  const outgoing = exchange.env?.outgoing;
  const signal = outgoing === undefined ? exchange.req.raw.signal : clientSignal(outgoing);
  const endUs = clock.monotonicUs() + Math.min(timeoutMs, JOB_WAIT_MS.max) * 1000;
  for (let from: 'leader' | 'node' = 'leader'; ; from = 'node') {
    const found = await readState(edge, (view) => readJobsById(view, ids, true), from);
    const { open } = found;
    const waitUs = endUs - clock.monotonicUs();
    if (open.length < Math.max(1, ids.length) || waitUs <= 0 || signal.aborted) return found;
    if (open.includes(0))
      await broker.waitForAppends([], {
        waitUs: Math.min(waitUs, UNADOPTED_WAIT_US),
        signal,
        caller,
      });
    else if (!(await broker.waitForAppends([{ jobs: open }], { waitUs, signal, caller })))
      return found;
  }
}

/** `GET /jobs`. */
export async function listJobs(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const [queue, partition, parent, sentState, after] = [
    'queue',
    'partition',
    'parent',
    'state',
    'after',
  ].map((name) => query.text(name) || undefined);
  const state = JOB_STATES.find((it) => it === sentState);
  if (state !== sentState)
    throw new QueryError(`query parameter state must be one of ${JOB_STATES.join(', ')}`);
  const before =
    after === undefined
      ? Number.MAX_SAFE_INTEGER
      : /^\d{1,16}$/.test(after)
        ? Number(after)
        : undefined;
  if (before === undefined)
    throw new QueryError('query parameter after must be the "next" of the previous page');
  if (parent !== undefined && partition !== undefined)
    throw new QueryError('the query parameters parent and partition exclude each other: omit one');
  requireReadGrant(edge, queue, partition);
  const filter = {
    queue,
    ...partitionsOf(exchange),
    parent,
    state,
    retrying: query.boolean('retrying'),
    before,
    limit: queryLimit(query, JOB_PAGE),
  };
  const { jobs, next } = await readState(edge, (view) => readJobPage(view, filter), 'leader');
  return jobsResponse(edge, jobs, { next: next?.toString() });
}

/** `GET /jobs/counts`. */
export async function countJobs(edge: Edge, exchange: Exchange): Promise<Response> {
  const queue = queryOf(exchange).text('queue') || undefined;
  const filter = { queue, ...partitionsOf(exchange) };
  requireReadGrant(edge, queue, filter.partition);
  return json(await readState(edge, (view) => countJobsIn(view, filter), 'leader'));
}

/** The query's filter by partition. */
export function partitionsOf(
  exchange: Exchange,
): Record<'partition' | 'partitionPrefix', string | undefined> {
  const query = queryOf(exchange);
  return {
    partition: query.text('partition') || undefined,
    partitionPrefix: query.text('partitionPrefix') || undefined,
  };
}

/** A prefix needs the grant for the whole queue, because it reads all of its jobs. */
function requireReadGrant(
  edge: Edge,
  queue: string | undefined,
  partition: string | undefined,
): void {
  if (queue === undefined && edge.access?.narrowing !== undefined)
    throw new BrokerError(
      'scope_denied',
      'a key or client token must name a queue: set the query parameter queue',
    );
  requireGrants(edge, [
    { kind: 'queue', op: 'read', name: queue ?? '', partition: partition ?? { prefix: '' } },
  ]);
}

/** `GET /jobs/:id/results`. */
export async function showResults(edge: Edge, exchange: Exchange): Promise<Response> {
  const id = jobIdOf(exchange);
  const sent = queryOf(exchange).text('from');
  if (sent !== undefined && !/^\d{1,4}$/.test(sent))
    throw new QueryError('query parameter from must be 0, or the "next" of the previous page');
  const from = sent === undefined ? undefined : Number(sent);
  const step = queryOf(exchange).int32('step');
  const { jobs, next, parent, continues } = await readState(
    edge,
    (view) => readDependencies(view, id, from, step),
    'leader',
  );
  const { opener } = edge.encryption;
  const errors = continues ? jobs.map((it) => errorOf(it, opener)) : undefined;
  const carried = parent && openSecretBytes(parent, 'extra', opener)?.subarray(1, -1);
  function* pieces(): Generator<string | Uint8Array> {
    yield '{"results":[';
    for (const [i, { job, hasFailed }] of jobs.entries()) {
      const result = hasFailed ? undefined : openSecretBytes(job!, 'result', opener);
      if (i > 0) yield ',';
      yield result === undefined ? 'null' : partOf(result);
    }
    yield ']';
    if (carried?.length) yield* [',', partOf(carried)];
    const rest = JSON.stringify({ errors, step: parent?.step, next }).slice(1);
    yield rest === '}' ? rest : `,${rest}`;
  }
  return pacedJson(edge.clock, pieces());
}

function errorOf({ id, job, hasFailed }: AwaitedJob, opener: PayloadOpener): object | null {
  if (job === undefined) return { id, state: 'removed', error: 'it has no record any more' };
  return hasFailed ? { id, state: job.state, ...openJobError(job, opener) } : null;
}
