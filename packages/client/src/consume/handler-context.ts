// The second argument of a handler, and the timeout that aborts its signal.

import { QueenError } from '../errors.ts';
import type { Timers } from '../platform/time.ts';
import { NonRetryableError } from './failure.ts';
import type { JobContext } from './handler.ts';

const NONE: readonly never[] = Object.freeze([]);

function ignore(): void {}

/** Always throws, because the message is no job. */
export function refuseStep(): never {
  throw new NonRetryableError(
    'waitFor() needs a job of this group: send it with submit(), and consume it with each()',
  );
}

/** Who runs the handler. */
export interface ContextOwner {
  /** The handler should end now, for this reason. Returns what to call when it has. */
  expectEnd(reason: QueenError): () => void;
}

/** Most handlers never ask for the signal, so it is created on demand. */
export class Context implements JobContext {
  /** The attempt at a job replaces these. */
  progress: JobContext['progress'] = ignore;
  waitFor: JobContext['waitFor'] = refuseStep;
  results: JobContext['results'] = NONE;
  errors: JobContext['errors'] = NONE;
  step = 0;
  state: unknown;
  readonly #owner: ContextOwner | undefined;
  #controller: AbortController | undefined;

  constructor(owner?: ContextOwner) {
    this.#owner = owner;
  }

  /** A context with the same owner and a signal of its own. */
  static within(outer: Context): Context {
    return new Context(outer.#owner);
  }

  /** Aborts the signal. A handler that ignores it loses its slot. Returns what to call when the handler ends. */
  static interrupt(context: Context, reason: QueenError): () => void {
    const end = context.#owner?.expectEnd(reason) ?? ignore;
    context.abort(reason);
    return end;
  }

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
}

/**
 * Settles like `call`, or aborts the signal and rejects with `handler_timeout`. It always waits for the handler,
 * which cannot be stopped and must not run beside the next delivery.
 */
export async function withTimeout(
  call: () => unknown,
  { context, timers, timeoutMs }: Timeout,
): Promise<unknown> {
  let timeout: QueenError | undefined;
  let cleanUp = timers.schedule(timeoutMs, () => {
    const message = `the handler did not finish within ${timeoutMs} ms`;
    const error = (timeout = new QueenError('handler_timeout', message));
    cleanUp = Context.interrupt(context, error);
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
