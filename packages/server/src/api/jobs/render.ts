// Renders jobs. Progress, results and payloads keep the bytes that were sent.

import { decodeUtf8 } from '@queen-ts/base';
import type { JobMessage, JobView } from '@queen-ts/engine/internal';
import { openJobError, openSecret } from '@queen-ts/engine/internal';
import { BrokerError } from '@queen-ts/protocol';
import { headersOf, openPayload } from '@queen-ts/protocol/internal';
import type { Edge } from '../../edge.ts';
import { jsonBytes } from '../../http/response/responses.ts';

/** The JSON of a job. Throws `encryption_key_mismatch`. */
export function jobJson(
  { broker: { calendar }, encryption: { opener } }: Edge,
  {
    job,
    dependsOn,
    waitingFor,
    resultLost,
    message,
  }: JobView & { readonly message?: JobMessage | undefined },
): string {
  const { id, state, queue, partition, group, key, attempts } = job;
  const time = (us: number): string | undefined => (us === 0 ? undefined : calendar.formatUs(us));
  const failure = openJobError(job, opener);
  const updatedAt = time(job.updatedUs);
  let text = JSON.stringify({
    id,
    state,
    queue,
    partition,
    group,
    key,
    attempts,
    submittedAt: time(job.submittedUs),
    updatedAt,
    startedAt: time(job.startedUs),
    finishedAt: job.finishedUs === job.updatedUs ? updatedAt : time(job.finishedUs),
    dueAt: time(job.dueUs),
    dependsOn,
    waitingFor,
    resultLost,
    error: failure?.error,
    errorStack: failure?.errorStack,
    headers: message && headersOf(message.headers),
  }).slice(0, -1);
  if (job.progress !== undefined) text += `,"progress":${openSecret(job, 'progress', opener)!}`;
  if (job.result !== undefined) text += `,"result":${openSecret(job, 'result', opener)!}`;
  const payload = message && openPayload(message, message, opener);
  return payload?.length
    ? `${text},"payload":${decodeUtf8(payload, 0, payload.length)!}}`
    : `${text}}`;
}

/** A job that this node cannot decrypt goes without its data, and so does not fail the others. */
function listedJson(edge: Edge, view: JobView): string {
  try {
    return jobJson(edge, view);
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    const job = { ...view.job, progress: undefined, result: undefined, error: undefined };
    return `${jobJson(edge, { ...view, job }).slice(0, -1)},"unreadable":true}`;
  }
}

/** Responds with `jobs`, and the members of `rest`. */
export function jobsResponse(edge: Edge, jobs: readonly JobView[], rest: object): Response {
  const members = JSON.stringify(rest).slice(1, -1);
  return jsonText(
    `{"jobs":[${jobs.map((it) => listedJson(edge, it)).join()}]${members && ','}${members}}`,
  );
}

export function jsonText(text: string, status = 200): Response {
  return jsonBytes(Buffer.from(text), status);
}
