// Waits for jobs, and reads the results that a job gets from others.

import type { CancelSignal } from '@queen-ts/cluster';
import { openSecretBytes, readDependencies, readJobsById } from '@queen-ts/engine';
import type { FoundJobs } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { verbatim } from '../../http/response/paced-json.ts';
import type { Rendered } from '../../http/response/paced-json.ts';
import { clientSignal } from '../../http/sockets/delivery.ts';
import type { Call } from '../contract/index.ts';
import { readState } from '../control.ts';
import { requireGrants } from '../tenancy/require-grants.ts';
import { partOf } from './render.ts';

/** The timeout of a wait. */
export const JOB_WAIT_MS = { default: 30_000, max: 600_000 };

/** When to look again at a record that the leader has yet to adopt after an upgrade. */
export const UNADOPTED_WAIT_US = 250_000;

/** Aborts when the client has left. */
export function signalOf(exchange: Exchange): CancelSignal {
  const outgoing = exchange.env?.outgoing;
  return outgoing === undefined ? exchange.req.raw.signal : clientSignal(outgoing);
}

/** Resolves with the jobs that have ended or are missing, once there is one or the time is over. */
export async function awaitEnd(
  edge: Edge,
  exchange: Exchange,
  ids: readonly string[],
  timeoutMs = JOB_WAIT_MS.default,
): Promise<FoundJobs> {
  const { broker, clock, caller } = edge;
  const signal = signalOf(exchange);
  const endUs = clock.monotonicUs() + Math.min(timeoutMs, JOB_WAIT_MS.max) * 1000;
  for (let from: 'leader' | 'node' = 'leader'; ; from = 'node') {
    const found = await readState(edge, (view) => readJobsById(view, ids, true), from);
    const { open } = found;
    const waitUs = endUs - clock.monotonicUs();
    const isOver = waitUs <= 0 || signal.aborted || edge.stopping?.aborted === true;
    if (open.length < Math.max(1, ids.length) || isOver) return found;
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

/** A prefix needs the grant for the whole queue, because it reads all of its jobs. */
export function requireReadGrant(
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

/** The results of a job's dependencies. */
export async function showResults({
  edge,
  params: { jobId: id },
  query: { from },
}: Call<{ jobId: string }, { from: number | undefined }>): Promise<Rendered<never>> {
  const { jobs, next } = await readState(
    edge,
    (view) => readDependencies(view, id, from),
    'leader',
  );
  function* pieces(): Generator<string | Uint8Array> {
    yield '{"results":[';
    for (const [i, job] of jobs.entries()) {
      const result = openSecretBytes(job, 'result', edge.encryption.opener);
      if (i > 0) yield ',';
      yield result === undefined ? 'null' : partOf(result);
    }
    yield next === undefined ? ']}' : `],"next":${next}}`;
  }
  return verbatim(pieces());
}
