// The options of a queue: their types, setting them, and a lookup of those that the SDK depends on.

import type { QueueOptions } from '../admin/responses.ts';
import type { Connection } from '../core/connection.ts';
import type { HttpClient } from '../http/http-client.ts';
import { api } from '../http/paths.ts';
import { CONFIGURED_DEFAULTS, STORED_ONLY } from './queue-defaults.ts';
import type { ReadingOptions } from './where.ts';

/** Options to change. One that is left out keeps its value; null restores its default. */
export type QueueConfig = {
  readonly [Name in keyof QueueOptions]?: QueueOptions[Name] | null | undefined;
} & { readonly namespace?: string; readonly task?: string } & ReadingOptions;

/** The broker's defaults for a queue that `create()` makes. The SDK does not send them. */
export const QUEUE_DEFAULTS = Object.freeze({
  leaseTime: CONFIGURED_DEFAULTS.leaseTime,
  retryLimit: CONFIGURED_DEFAULTS.retryLimit,
  priority: CONFIGURED_DEFAULTS.priority,
  delayedProcessing: CONFIGURED_DEFAULTS.delayedProcessing,
  windowBuffer: CONFIGURED_DEFAULTS.windowBuffer,
  maxSize: CONFIGURED_DEFAULTS.maxSize,
  retentionSeconds: CONFIGURED_DEFAULTS.retentionSeconds,
  completedRetentionSeconds: CONFIGURED_DEFAULTS.completedRetentionSeconds,
  encryptionEnabled: CONFIGURED_DEFAULTS.encryptionEnabled,
});

/**
 * Creates or changes a queue. Programs written for Queen MQ set stored-only options, so those go in a
 * second, lenient request, after the broker has checked all the others strictly.
 */
export async function configureQueue<Result>(
  { http, log }: Connection,
  request: { readonly queue: string; readonly options: QueueConfig },
): Promise<Result> {
  const { queue } = request;
  const entries = Object.entries(request.options);
  const storedOnly = entries.filter(
    ([name, value]) => STORED_ONLY.includes(name) && Boolean(value),
  );
  const options = Object.fromEntries(entries.filter((entry) => !storedOnly.includes(entry)));
  const path = api`/configure`;
  const result = await http.configure<Result>('POST', path, { ...request, options });
  if (storedOnly.length === 0) return result;
  const names = storedOnly.map(([name]) => name).join(', ');
  log('warn', `these queue options are stored but have no effect: ${names}`, { queue });
  const body = JSON.stringify({ queue, options: Object.fromEntries(storedOnly) });
  return http.send({ method: 'POST', path, body, repeat: 'keyed', isLenient: true });
}

/** The options of a queue; undefined when they cannot be read, for example for lack of permission. */
export async function lookUpOptions(
  http: HttpClient,
  queue: string,
): Promise<QueueOptions | undefined> {
  try {
    const path = api`/resources/queues/${queue}?limit=1`;
    return (await http.get<{ options?: QueueOptions }>(path)).options;
  } catch {
    return undefined;
  }
}
