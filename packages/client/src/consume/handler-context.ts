// The second argument of a handler, and the timeout that aborts its signal.

import { QueenError } from '../errors.ts';
import type { Timers } from '../platform/time.ts';
import type { JobContext } from './handler.ts';

/** A handler that still runs this long after its timeout counts as ignoring its signal. */
const UNWIND_MS = 1000;

const NO_RESULTS: readonly unknown[] = Object.freeze([]);

function ignore(): void {}

/** Most handlers never ask for the signal, so it is created on demand. */
export class Context implements JobContext {
  /** The attempt at a job replaces these two. */
  progress: JobContext['progress'] = ignore;
  results = NO_RESULTS;
  #controller: AbortController | undefined;

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  abort(reason: QueenError): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }
}

interface Timeout {
  readonly context: Context;
  readonly timers: Timers;
  readonly timeoutMs: number;
  /** The handler ignores its signal. Returns what to call when it ends. */
  readonly onOverrun: (error: QueenError) => () => void;
}

/**
 * Settles like `call`, or aborts the signal and rejects with `handler_timeout`. It always waits for the handler,
 * which cannot be stopped and must not run beside the next delivery.
 */
export async function withTimeout(
  call: () => unknown,
  { context, timers, timeoutMs, onOverrun }: Timeout,
): Promise<unknown> {
  let timeout: QueenError | undefined;
  let cleanUp = timers.schedule(timeoutMs, () => {
    const message = `the handler did not finish within ${timeoutMs} ms`;
    const error = (timeout = new QueenError('handler_timeout', message));
    cleanUp = timers.schedule(UNWIND_MS, () => (cleanUp = onOverrun(error)));
    context.abort(error);
  });
  try {
    const result = await call();
    if (timeout === undefined) return result;
  } catch (error) {
    if (timeout === undefined) throw error;
  } finally {
    cleanUp();
  }
  throw timeout;
}
