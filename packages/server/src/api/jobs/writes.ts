// Retries and completes jobs, and takes their progress.

import { readJob, readRetryFacts } from '@queen-ts/engine';
import { BrokerError, parseReport, ZERO_ID } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { verbatim } from '../../http/response/paced-json.ts';
import type { Rendered } from '../../http/response/paced-json.ts';
import type { Call, Shown } from '../contract/index.ts';
import { readState, submitCommand } from '../control.ts';
import { submitReplay } from '../dead-letters/dead-letters.ts';
import { skippedUndosOf } from './history.ts';
import { openHolders } from './holders.ts';
import { jobJson } from './render.ts';
import type { ChangedJob, RetriedJob } from './schemas.ts';

/** Only the group that failed gets the message again. */
export async function retryJob({
  edge,
  exchange,
  params: { jobId: id },
  query: { dependents, force },
}: Call<{ jobId: string }, { dependents: boolean; force: boolean }>): Promise<
  Shown<typeof RetriedJob>
> {
  const found = await readState(edge, (view) => readRetryFacts(view, id), 'leader');
  if (found.compensated)
    throw new BrokerError(
      'job_not_retryable',
      'the job has run undos, or later steps than the one that failed, which may have undone earlier ones: submit a new job',
    );
  // A repeat under an idempotency key must send the same command, so the job's state does not decide.
  const command = { kind: 'retryJob', id, dependents, force: force || undefined } as const;
  const { retried } =
    dependents || force || found.mayKeepMessage
      ? await submitCommand(edge, { exchange }, command)
      : await replayJob(edge, exchange, id, found.deadLetter);
  return { retried, job: await currentJob(edge, id) };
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

/** The job after a change. */
export async function currentJob(edge: Edge, id: string): Promise<Rendered<never>> {
  const found = await readState(edge, (view) => readJob(view, id), 'leader');
  return verbatim(jobJson(edge, { ...found, undosSkipped: await skippedUndosOf(edge, found) }));
}

/** Stores the progress of a job, or completes it. */
export async function report(
  { edge, write, params, body }: Call<{ jobId: string }, unknown, Uint8Array>,
  action: 'progress' | 'complete',
): Promise<Shown<typeof ChangedJob>> {
  const { result, progress, holder } = parseReport(body);
  if (action === 'progress' && holder === undefined)
    throw new BrokerError('bad_body', 'send the "leaseId" or "receipt" of the job\'s message');
  const rest = {
    ...(holder !== undefined && (await openHolders(edge, [holder]))[0]),
    ...(action === 'complete' && { result }),
  };
  const command = { kind: 'changeJob', id: params.jobId, action, progress, ...rest } as const;
  return { state: (await submitCommand(edge, write, command)).state };
}
