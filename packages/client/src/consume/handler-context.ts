// The second argument of a handler, and the timeout that aborts its signal.

import { QueenError } from '../errors.ts';
import type { Timers } from '../platform/time.ts';
import type { JobContext } from './handler.ts';

/** A handler that still runs this long after its timeout or cancellation counts as ignoring its signal. */
export const UNWIND_MS = 1000;

const NONE: readonly never[] = Object.freeze([]);

function ignore(): void {}

/** Who runs the handler. */
export interface ContextOwner {
  /** The handler should end now, for this reason. Returns what to call when it has. */
  expectEnd(reason: QueenError): () => void;
  /** Lets timers and renewals run, if the handler may have held the thread. Never rejects. */
  shareThread(): Promise<void>;
  /** Whether the client is closing, and the handler's outcome no longer counts. */
  readonly isRecalled: boolean;
}

/** Is told what happens to the attempt at a job. */
export interface AttemptListener {
  /** Twice a second. */
  onTick(): void;
  /** The lease is lost, the job has ended, or the client gives up waiting. */
  onAbort(reason: Error): void;
}

/** Most handlers never ask for the signal, so it is created on demand. */
export class Context implements JobContext {
  /** The attempt at a job replaces it. */
  results: JobContext['results'] = NONE;
  readonly #owner: ContextOwner | undefined;
  #controller: AbortController | undefined;
  #onProgress: ((value: unknown) => void) | undefined;
  #attempt: object | undefined;
  #listener: AttemptListener | undefined;

  constructor(owner?: ContextOwner) {
    this.#owner = owner;
  }

  /** Aborts the signal. A handler that ignores it loses its slot. Returns what to call when the handler ends. */
  static interrupt(context: Context, reason: QueenError): () => void {
    const end = context.#owner?.expectEnd(reason) ?? ignore;
    context.abort(reason);
    return end;
  }

  static attach(context: Context, attempt: object, onProgress: (value: unknown) => void): void {
    context.#attempt = attempt;
    context.#onProgress = onProgress;
  }

  static attemptOf(context: Context): object | undefined {
    return context.#attempt;
  }

  /** It costs less than a listener on the signal. */
  static listen(context: Context, listener: AttemptListener | undefined): void {
    context.#listener = listener;
  }

  static listenerOf(context: Context): AttemptListener | undefined {
    return context.#listener;
  }

  static isRecalled(context: Context): boolean {
    return context.#owner?.isRecalled === true;
  }

  get progress(): JobContext['progress'] {
    return (value) => {
      this.#onProgress?.(value);
      return this.#owner?.shareThread() ?? Promise.resolve();
    };
  }

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  abort(reason: QueenError): void {
    (this.#controller ??= new AbortController()).abort(reason);
    this.#listener?.onAbort(reason);
  }
}

/** The reason with which a timeout aborts a signal. */
export function handlerTimeout(timeoutMs: number): QueenError {
  return new QueenError('handler_timeout', `the handler did not finish within ${timeoutMs} ms`);
}

interface Timeout {
  readonly context: Pick<Context, 'abort'>;
  readonly timers: Timers;
  readonly timeoutMs: number;
  /** The handler has ignored its signal, and nobody waits for it any more. */
  readonly onAbandoned: (reason: QueenError) => void;
}

/**
 * Settles like `call`, or aborts the signal and rejects with `handler_timeout`. A handler cannot be stopped, so it gets
 * {@link UNWIND_MS} to end before the next delivery may run beside it.
 */
export async function withTimeout(
  call: () => unknown,
  { context, timers, timeoutMs, onAbandoned }: Timeout,
): Promise<unknown> {
  const startMs = timers.now();
  const abandoned = Promise.withResolvers<void>();
  let timeout: QueenError | undefined;
  const expire = (): QueenError => {
    timeout = handlerTimeout(timeoutMs);
    context.abort(timeout);
    return timeout;
  };
  let cancel = timers.schedule(timeoutMs, () => {
    const reason = expire();
    cancel = timers.schedule(UNWIND_MS, () => {
      onAbandoned(reason);
      abandoned.resolve();
    });
  });
  try {
    const result = await Promise.race([call(), abandoned.promise]);
    // No timer fires while a handler blocks the event loop.
    if (timeout === undefined && timers.now() - startMs <= timeoutMs) return result;
  } catch (error) {
    if (timeout === undefined) throw error;
  } finally {
    cancel();
  }
  throw timeout ?? expire();
}
