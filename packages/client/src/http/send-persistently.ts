// Repeats a request beyond the client's `retryAttempts`, for work that no caller could repeat:
// buffered pushes and the acks of workers.

import { withUnknownOutcome } from '../errors.ts';
import type { QueenError } from '../errors.ts';
import { retryAfterMs } from '../timers.ts';
import type { HttpClient, Request } from './http-client.ts';

/**
 * Sends a request again and again for as long as its failure is temporary, a repeat is safe and
 * `shouldRetry` agrees. A `keyed` request must bring its key.
 */
export async function sendPersistently(
  http: HttpClient,
  request: Request,
  retryMs: number,
  shouldRetry: () => boolean = () => true,
): Promise<unknown> {
  let isInDoubt = false;
  let pauseMs: number | undefined;
  for (;;) {
    try {
      if (pauseMs !== undefined) await http.pause(pauseMs);
      return await http.send(request);
    } catch (caught) {
      const error = caught as QueenError;
      isInDoubt ||= !error.outcomeKnown;
      const isSafe = error.retryable && !(isInDoubt && request.repeat === 'unsafe');
      if (!isSafe || !shouldRetry()) throw isInDoubt ? withUnknownOutcome(error) : error;
      pauseMs = Math.max(retryMs, retryAfterMs(error.retryAfterSeconds ?? 0));
    }
  }
}
