// Submits the job of a task.

import type { ClientParts } from '../../core/client-parts.ts';
import type { Settings } from '../../core/options.ts';
import { QueenError } from '../../errors.ts';
import { payloadParser } from '../../input/exact-json.ts';
import { mintJobId } from '../../platform/ids.ts';
import { JobHandle } from '../jobs/handle.ts';
import { definitionOf, encodeTaskJob, readJob } from './definition.ts';
import type { Submitter } from './definition.ts';
import { prepareQueue } from './queues.ts';
import type { TaskSubmitOptions } from './types.ts';

/** A client's parser and clock. */
export function submitterOf({ parseJson, timers }: Settings): Submitter {
  return { parse: payloadParser(parseJson), wallNow: () => timers.wallNow?.() ?? Date.now() };
}

/** Resolves once the job is stored. */
export async function submitTask<Result>(
  parts: ClientParts,
  task: unknown,
  input: unknown,
  options: TaskSubmitOptions | undefined,
): Promise<JobHandle<Result>> {
  const { connection, consumers } = parts;
  const definition = definitionOf('submit()', task);
  const job = readJob(definition, input, options, submitterOf(connection.settings));
  const span = connection.telemetry?.startSend(job.queue, 1);
  try {
    const id = job.id ?? mintJobId();
    const text = encodeTaskJob(job, id, span?.headers);
    if (job.validation !== undefined) await job.validation;
    const preparation = prepareQueue(connection.http, definition.policy);
    if (preparation !== undefined) await preparation;
    const submitted = await consumers.jobRoutes.submit(text);
    if (!('id' in submitted))
      throw new QueenError(submitted.code, submitted.error, { body: submitted });
    span?.end();
    // After a lost response, the repeat of the request finds this call's own job.
    const isCreated = job.id === undefined ? submitted.id === id : submitted.created;
    return new JobHandle(parts, submitted.id, isCreated);
  } catch (error) {
    span?.end(error);
    throw error;
  }
}
