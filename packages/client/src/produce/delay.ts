// Delays on a push.

import { invalidArgument } from '../errors.ts';
import type { HttpClient } from '../http/http-client.ts';
import { api } from '../http/paths.ts';
import { sendPersistently } from '../http/send-persistently.ts';
import { mintId } from '../platform/ids.ts';
import type { PushDelay } from './push-types.ts';

/** The keys of an envelope that delay its message. */
export const DELAY_KEYS = ['delayMs', 'deliverAt'];

/** A delay as it is sent. */
export type Delay = { readonly delayMs: number } | { readonly deliverAt: string };

/** Undefined when the message is not delayed. Throws `invalid_argument`. */
export function readDelay({ delayMs, deliverAt }: PushDelay): Delay | undefined {
  if (deliverAt === undefined || deliverAt === null) {
    if (delayMs === undefined || delayMs === null) return undefined;
    if (!Number.isFinite(delayMs))
      throw invalidArgument(`delayMs must be a number, not ${delayMs}`);
    return delayMs > 0 ? { delayMs: Math.ceil(delayMs) } : undefined;
  }
  if (delayMs !== undefined && delayMs !== null) {
    throw invalidArgument('a message takes a delay or deliverAt, not both');
  }
  // An invalid date gives null.
  const text: unknown = deliverAt instanceof Date ? deliverAt.toJSON() : deliverAt;
  if (typeof text === 'string') return { deliverAt: text };
  throw invalidArgument('deliverAt must be a valid Date, or its text in ISO 8601');
}

/**
 * Sends a push with delayed items, and resolves with the response body. It has an idempotency key, because
 * deduplication would not keep a retry from undoing a cancel.
 */
export async function sendDelayed(
  http: HttpClient,
  body: string,
  retryMs: number | undefined,
): Promise<unknown> {
  const request = {
    method: 'POST',
    path: api`/push`,
    body,
    repeat: 'keyed',
    key: mintId(),
    isExpected: Array.isArray,
  } as const;
  return retryMs === undefined ? http.send(request) : sendPersistently(http, request, retryMs);
}
