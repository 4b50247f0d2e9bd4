// The options of a queue: their types, setting them, and a lookup of those that the SDK depends on.

import type { ConfiguredQueue, QueueOptions } from '../admin/responses.ts';
import type { QueenError } from '../errors.ts';
import type { HttpClient } from '../http/http-client.ts';
import { PRESET_RETRIES } from './queue-defaults.ts';
import type { ReadingOptions } from './where.ts';

/** Options to change. One that is left out keeps its value; null restores its default. */
export type QueueConfig = {
  readonly [Name in keyof QueueOptions]?: QueueOptions[Name] | null | undefined;
} & { readonly namespace?: string; readonly task?: string } & ReadingOptions;

/** Creates or changes a queue. Strict mode makes the broker refuse a value for an option that has no effect. */
export async function configureQueue(
  http: HttpClient,
  request: {
    readonly queue: string;
    readonly mode: 'merge' | 'replace' | undefined;
    readonly options: QueueConfig;
  },
): Promise<ConfiguredQueue> {
  const named = Object.entries(request.options).filter(([, value]) => value !== undefined);
  const retries = retriesFor(request.options);
  const takesRetries =
    Object.keys(retries).length > 0 &&
    (request.mode === 'replace' || (await isNew(http, request.queue)));
  const keepsEncryption =
    request.mode === 'replace' && request.options.encryptionEnabled === undefined;
  const kept = keepsEncryption && (await encryptionOf(http, request.queue));
  const options = { ...(takesRetries && retries), ...kept, ...Object.fromEntries(named) };
  return http.call('POST /api/v1/configure', { body: { ...request, options } });
}

/** The retries of the presets. They outlast an outage, and end a message that crashes its worker. */
export function retriesFor({ preset, backoffMs, maxExpiries }: QueueConfig): QueueConfig {
  if (preset) return {};
  return {
    ...(maxExpiries === undefined && { maxExpiries: PRESET_RETRIES.maxExpiries }),
    // So many retries suit only these waits.
    ...(backoffMs === undefined && {
      retryLimit: PRESET_RETRIES.retryLimit,
      backoffMs: [...PRESET_RETRIES.backoffMs],
      backoffJitterPercent: PRESET_RETRIES.backoffJitterPercent,
    }),
  };
}

/** What keeps a queue encrypted when its options are replaced. */
async function encryptionOf(http: HttpClient, queue: string): Promise<QueueConfig> {
  if (await isNew(http, queue)) return {};
  return (await optionsOf(http, queue)).encryptionEnabled ? { encryptionEnabled: true } : {};
}

/** False also if the caller may not read the queue: its options must then stay. */
async function isNew(http: HttpClient, queue: string): Promise<boolean> {
  const isMissing = async (read: Promise<unknown>): Promise<boolean> => {
    try {
      await read;
      return false;
    } catch (error) {
      if ((error as QueenError).retryable) throw error;
      return (error as QueenError).status === 404;
    }
  };
  // A follower may not have the queue yet. The depth costs more, but is linearizable.
  return (
    (await isMissing(optionsOf(http, queue))) &&
    isMissing(http.call('GET /api/v1/resources/queues/:queue/depth', { params: { queue } }))
  );
}

/** The options of a queue; undefined when they cannot be read, for example for lack of permission. */
export async function lookUpOptions(
  http: HttpClient,
  queue: string,
): Promise<QueueOptions | undefined> {
  return optionsOf(http, queue).catch(() => undefined);
}

async function optionsOf(http: HttpClient, queue: string): Promise<QueueOptions> {
  const call = { params: { queue }, query: { limit: 1 } };
  return (await http.call('GET /api/v1/resources/queues/:queue', call)).options;
}
