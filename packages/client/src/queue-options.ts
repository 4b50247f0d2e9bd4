// The options of a queue, and a lookup of the two that the SDK itself depends on.

import type { HttpClient } from './http/http-client.ts';
import { api } from './http/paths.ts';

/** The options of a queue. Times are in seconds unless the name says otherwise. */
export interface QueueOptions {
  leaseTime: number;
  retryLimit: number;
  deadLetterQueue: boolean;
  dlqAfterMaxRetries: boolean;
  dedupWindowSeconds: number;
  delayedProcessing: number;
  windowBuffer: number;
  retentionEnabled: boolean;
  retentionSeconds: number;
  completedRetentionSeconds: number;
  maxWaitTimeSeconds: number;
  encryptionEnabled: boolean;
  retentionSinkHold: string;
  retentionSinkHoldMaxSeconds: number;
  /** Milliseconds. */
  minPopWaitTime: number;
  priority: number;
  retryDelay: number;
  ttl: number;
  maxSize: number;
  maxDeliveries?: number;
  backoffMs?: readonly number[];
  windowBufferMaxSeconds?: number;
  dlqRetentionSeconds?: number;
}

/** Options to change. One that is left out keeps its value; null restores its default. */
export type QueueConfig = {
  readonly [Name in keyof QueueOptions]?: QueueOptions[Name] | null | undefined;
} & { readonly namespace?: string; readonly task?: string };

/** The broker's defaults for a queue that `create()` makes. The SDK does not send them. */
export const QUEUE_DEFAULTS = Object.freeze({
  leaseTime: 300,
  retryLimit: 3,
  priority: 0,
  delayedProcessing: 0,
  windowBuffer: 0,
  maxSize: 0,
  retentionSeconds: 0,
  completedRetentionSeconds: 0,
  encryptionEnabled: false,
});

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
