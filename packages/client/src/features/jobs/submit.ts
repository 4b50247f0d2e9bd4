// Submits a job: one transaction stores its message and its record.

import { groupName } from '../../consume/acks.ts';
import type { WorkerSettings } from '../../consume/handler.ts';
import type { ClientParts } from '../../core/client-parts.ts';
import { withTraceContext } from '../../core/telemetry.ts';
import { invalidArgument } from '../../errors.ts';
import { durationMs, knownKeys, wholeNumber } from '../../input/arguments.ts';
import { encodeItem, encodePayload, readItem, validatePayloads } from '../../produce/items.ts';
import type { SendOptions } from '../../produce/push-types.ts';
import { newJobId, putOf, transactionIdOf } from './convention.ts';
import type { JobRecord } from './convention.ts';

/** Options of `submit()`. */
export interface SubmitOptions extends Pick<SendOptions, 'partition' | 'headers'> {
  /** How long the record of a job without a result lasts after its latest change. Default: `'7d'`. */
  readonly ttl?: string | undefined;
  /** How long the record of a completed job lasts. Default: `'24h'`. */
  readonly keep?: string | undefined;
}

/** The broker's limit for a TTL. It would refuse a longer `keep` only after the job has run. */
const SECONDS_MAX = 100 * 365 * 86_400;

/** Resolves with the id of the job, once it is stored. */
export async function submitJob(
  { connection, consumers }: ClientParts,
  settings: WorkerSettings & { readonly queue: string },
  data: unknown,
  options: SubmitOptions,
): Promise<string> {
  if (typeof options !== 'object' || options === null)
    throw invalidArgument('the options of submit() must be an object, such as { partition }');
  knownKeys('submit()', options, ['partition', 'headers', 'ttl', 'keep']);
  const { queue, schema } = settings;
  const { partition, headers, ttl = '7d', keep = '24h' } = options;
  const [id, group] = [newJobId(), groupName(settings.group)];
  const transactionId = transactionIdOf(id, group);
  const destination = { queue, partition: settings.partition };
  const item = readItem({ data, partition, headers, transactionId }, destination);
  if ([queue, item.partition, group].some((name) => name === '.' || name === '..'))
    throw invalidArgument('a job cannot use the names "." and "..", which no URL can hold');
  const record: JobRecord = {
    state: 'waiting',
    queue,
    partition: item.partition,
    group,
    ttlSeconds: secondsOf('ttl', ttl),
    keepSeconds: secondsOf('keep', keep),
  };
  const payload = encodePayload(data);
  const span = connection.telemetry?.startSend(queue, 1);
  try {
    const push = encodeItem(withTraceContext(item, span?.headers), payload);
    const validation = schema && validatePayloads(schema, [payload]);
    if (validation !== undefined) await validation;
    // The id is new, so a conflict means that an earlier attempt of the request has stored the job.
    await consumers.jobRecords.write({ put: putOf(id, 0, record), push });
  } catch (error) {
    span?.end(error);
    throw error;
  }
  span?.end();
  return id;
}

function secondsOf(option: string, duration: string): number {
  const seconds = Math.ceil(durationMs(option, duration) / 1000);
  if (seconds > SECONDS_MAX) throw invalidArgument(`${option} must be at most 100 years`);
  return wholeNumber(`${option} in seconds`, seconds, 1);
}
