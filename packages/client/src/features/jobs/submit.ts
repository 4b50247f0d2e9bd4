// Submits one job.

import type { WorkerSettings } from '../../consume/handler.ts';
import type { ClientParts } from '../../core/client-parts.ts';
import { mintJobId } from '../../platform/ids.ts';
import type { Submitted } from './jobs.ts';
import { encodePayload, validatePayloads } from '../../produce/items.ts';
import { encodeJob } from './encode.ts';
import type { SubmitOptions } from './encode.ts';

/** Resolves once the job is stored. */
export async function submitJob(
  { connection, consumers }: ClientParts,
  settings: WorkerSettings & { readonly queue: string },
  data: unknown,
  options: SubmitOptions,
): Promise<Submitted> {
  const { queue, partition, group, schema } = settings;
  const payload = encodePayload(data);
  const span = connection.telemetry?.startSend(queue, 1);
  try {
    const id = mintJobId();
    const text = encodeJob({ id, queue, partition, group }, payload, options, span?.headers);
    const validation = schema && validatePayloads(schema, [payload], connection.settings);
    if (validation !== undefined) await validation;
    const submitted = await consumers.jobRoutes.submit(text);
    span?.end();
    // After a lost response, the repeat of the request finds this call's own job.
    return { id: submitted.id, created: submitted.id === id };
  } catch (error) {
    span?.end(error);
    throw error;
  }
}
