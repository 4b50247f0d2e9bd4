// Delays on a push. Older brokers ignore the fields and deliver at once, so unless the broker lists the
// capability, a request with a delayed item goes to a path that they do not have.

import { invalidArgument, QueenError } from '../errors.ts';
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
  const path = api`/push`;
  const request = {
    method: 'POST',
    path,
    choosePath: http.capabilities.pathChooser('delayedPushes', path, api`/push/delayed`),
    body,
    repeat: 'keyed',
    key: mintId(),
    isExpected: Array.isArray,
  } as const;
  try {
    return await (retryMs === undefined
      ? http.send(request)
      : sendPersistently(http, request, retryMs));
  } catch (cause) {
    if (!(cause instanceof QueenError) || cause.code !== 'no_such_route') throw cause;
    const message =
      'the broker cannot delay a push, so nothing was stored: upgrade it to 0.2.0, or use queen.timer()';
    throw new QueenError('not_supported', message, { status: 404, cause });
  }
}
