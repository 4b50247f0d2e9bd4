// Repeats a request beyond the client's `retryAttempts`, for work that no caller could repeat:
// buffered pushes and the acks of workers.

import { withUnknownOutcome } from '../errors.ts';
import type { QueenError } from '../errors.ts';
import { askedPauseMs, isBrokerResponse } from './failures.ts';
import type { HttpClient, Request } from './http-client.ts';
import { REFUSAL_GRACE_MS } from './persistence.ts';

/** Clients whose denial has outlasted the grace time. The requests behind it do not wait again. */
const denied = new WeakSet<HttpClient>();

/**
 * Sends a request again and again for as long as its failure is temporary, a repeat is safe and
 * `shouldRetry` agrees. A `keyed` request must bring its key.
 */
export function sendPersistently(
  http: HttpClient,
  request: Request,
  retryMs: number,
  shouldRetry: () => boolean = () => true,
): Promise<unknown> {
  const isUnsafe = request.repeat === 'unsafe';
  return repeatPersistently(http, () => http.send(request), { retryMs, shouldRetry, isUnsafe });
}

interface Repeats {
  readonly retryMs: number;
  readonly shouldRetry: () => boolean;
  /** It must not be repeated after a failure with an unknown outcome. */
  readonly isUnsafe?: boolean;
}

/** The same for a step that may make several requests. */
export async function repeatPersistently<T>(
  http: HttpClient,
  send: () => Promise<T>,
  { retryMs, shouldRetry, isUnsafe = false }: Repeats,
): Promise<T> {
  let isInDoubt = false;
  let pauseMs: number | undefined;
  let deniedSinceMs: number | undefined;
  for (;;) {
    try {
      if (pauseMs !== undefined) await http.pause(pauseMs);
      const body = await send();
      denied.delete(http);
      return body;
    } catch (caught) {
      const error = caught as QueenError;
      isInDoubt ||= !error.outcomeKnown;
      deniedSinceMs = isPassingDenial(http, error) ? (deniedSinceMs ?? http.now()) : undefined;
      if (http.now() - (deniedSinceMs ?? Infinity) >= REFUSAL_GRACE_MS) denied.add(http);
      const mayPass = error.retryable || (deniedSinceMs !== undefined && !denied.has(http));
      const isSafe = mayPass && !(isInDoubt && isUnsafe);
      if (!isSafe || !shouldRetry()) throw isInDoubt ? withUnknownOutcome(error) : error;
      pauseMs = Math.max(retryMs, askedPauseMs(error));
    }
  }
}

/** A gateway responds with 403 while its authorization service is down, but also to a payload it blocks. */
function isPassingDenial(http: HttpClient, error: QueenError): boolean {
  return http.mayAcceptTokenLater(error) || (error.status === 403 && !isBrokerResponse(error));
}
