// Renders jobs. Progress, results and payloads keep the bytes that were sent.

import { decodeUtf8 } from '@queen-ts/base';
import type { FoundJobs, JobMessage, JobView } from '@queen-ts/engine';
import { openJobError, openSecretBytes } from '@queen-ts/engine';
import { BrokerError, headersOf, openPayload, QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { jsonBytes } from '../../http/response/responses.ts';

/** Larger data is not decoded, so that it stays outside the JavaScript heap. */
const DECODED_BYTES_MAX = 16 * 1024;

/** JSON in parts. */
export type JsonParts = readonly (string | Uint8Array)[];

/** Stored JSON as a part. */
export function partOf(json: Uint8Array): string | Uint8Array {
  return json.length > DECODED_BYTES_MAX ? json : decodeUtf8(json, 0, json.length)!;
}

/** The JSON of a job. Throws `encryption_key_mismatch`. */
export function jobJson(
  { broker: { calendar }, encryption: { opener } }: Edge,
  {
    job,
    dependsOn,
    waitingFor,
    resultLost,
    leaseExpired,
    parent,
    failedWith,
    hasDependents,
    cancelRequested,
    deadlinePassed,
    compensated,
    undosOwed,
    undosSkipped,
    attempts,
    message,
  }: JobView & {
    readonly message?: JobMessage | undefined;
    readonly undosSkipped?: readonly string[] | undefined;
  },
): JsonParts {
  const { id, state, queue, partition, key, history } = job;
  const time = (us: number): string | undefined => (us === 0 ? undefined : calendar.formatUs(us));
  const failure = openJobError(job, opener);
  const updatedAt = time(job.updatedUs);
  const head = JSON.stringify({
    id,
    state,
    queue,
    partition,
    group: job.group === QUEUE_MODE_GROUP ? undefined : job.group,
    key,
    attempts,
    submittedAt: time(job.submittedUs),
    updatedAt,
    startedAt: time(job.startedUs),
    finishedAt: job.finishedUs === job.updatedUs ? updatedAt : time(job.finishedUs),
    dueAt: time(job.dueUs),
    deadlineAt: time(job.endByUs),
    wakeAt:
      waitingFor === 'step' || waitingFor === 'blocked' ? time(history!.wakeMs * 1000) : undefined,
    historyLength: history?.length,
    cancelRequested,
    deadlinePassed,
    compensated,
    undosOwed,
    undosSkipped,
    dependsOn,
    waitingFor,
    resultLost,
    leaseExpired,
    parent,
    failedWith,
    hasDependents,
    error: failure?.error,
    errorStack: failure?.errorStack,
    headers: message && headersOf(message.headers),
  }).slice(0, -1);
  const parts: (string | Uint8Array)[] = [head];
  if (job.progress !== undefined)
    parts.push(',"progress":', partOf(openSecretBytes(job, 'progress', opener)!));
  if (job.result !== undefined)
    parts.push(',"result":', partOf(openSecretBytes(job, 'result', opener)!));
  const payload = message && openPayload(message, message, opener);
  if (payload?.length) parts.push(',"payload":', partOf(payload));
  parts.push('}');
  return parts;
}

/** A job that this node cannot decrypt goes without its data, and so does not fail the others. */
function listedJson(edge: Edge, view: JobView): JsonParts {
  try {
    return jobJson(edge, view);
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    const job = { ...view.job, progress: undefined, result: undefined, error: undefined };
    return [...jobJson(edge, { ...view, job }).slice(0, -1), ',"unreadable":true}'];
  }
}

/** Responds with `jobs`, and the members of `rest`. `parts` is the start of the object. */
export function jobsResponse(
  edge: Edge,
  jobs: readonly JobView[],
  rest: object,
  parts: (string | Uint8Array)[] = ['{'],
): Response {
  const members = JSON.stringify(rest).slice(1, -1);
  parts.push('"jobs":[');
  for (const [i, it] of jobs.entries()) parts.push(i === 0 ? '' : ',', ...listedJson(edge, it));
  parts.push(`]${members && ','}${members}}`);
  return jsonOfParts(parts);
}

/** Responds with the ends of a subscription. A completed job has only its id and its result. */
export function endsResponse(
  edge: Edge,
  { jobs, missing }: Pick<FoundJobs, 'jobs' | 'missing'>,
): Response {
  const parts: (string | Uint8Array)[] = ['{"results":['];
  const others: JobView[] = [];
  for (const view of jobs) {
    const { job } = view;
    const result = job.state === 'completed' && !view.resultLost && resultOf(edge, view);
    if (result === false) {
      others.push(view);
      continue;
    }
    // An id needs no escapes.
    const head = `${parts.length > 1 ? ',' : ''}["${job.id}"`;
    if (result === undefined) parts.push(`${head}]`);
    else parts.push(`${head},`, partOf(result), ']');
  }
  parts.push('],');
  return jobsResponse(edge, others, { missing }, parts);
}

/** False if this node cannot decrypt it. */
function resultOf({ encryption }: Edge, { job }: JobView): Uint8Array | undefined | false {
  try {
    return openSecretBytes(job, 'result', encryption.opener);
  } catch (error) {
    if (error instanceof BrokerError) return false;
    throw error;
  }
}

export function jsonOfParts(parts: JsonParts, status = 200): Response {
  const chunks: Uint8Array[] = [];
  let text = '';
  for (const part of parts) {
    if (typeof part === 'string') text += part;
    else {
      chunks.push(Buffer.from(text), part);
      text = '';
    }
  }
  const last = Buffer.from(text);
  return jsonBytes(chunks.length === 0 ? last : Buffer.concat([...chunks, last]), status);
}
