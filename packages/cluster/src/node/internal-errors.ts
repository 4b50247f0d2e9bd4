// Internal errors: unexpected exceptions that cost a request or a background item, but not the node (ADR 0068).

import { isError } from '@queen-ts/base';
import type { Scheduler } from './scheduler.ts';

/** An unexpected exception that the node survives. */
export interface InternalError {
  /** `request` covers parsing, queries and rendering; `command` is planning. */
  readonly site: 'request' | 'command' | 'background';
  /** What was running, such as a route, a kind of command or a job with its item. */
  readonly work: string;
  readonly error: unknown;
}

/** Makes an internal error known to the operator. */
export type ReportInternalError = (report: InternalError) => void;

/** Whether a store reports damaged data or failed I/O, after which the node must stop. */
export function isStorageFault(error: unknown): boolean {
  const isOfStore = isError(error) && ['StorageError', 'MemoryStoreError'].includes(error.name);
  return isOfStore && 'code' in error && error.code !== 'STORE_CLOSED';
}

/** A scheduler that passes what its tasks throw to `onError`. */
export function guardedScheduler(inner: Scheduler, onError: (error: unknown) => void): Scheduler {
  const guard = (task: () => void) => (): void => {
    try {
      task();
    } catch (error) {
      onError(error);
    }
  };
  return {
    after: (delayUs, task) => inner.after(delayUs, guard(task)),
    defer: (task) => inner.defer(guard(task)),
    shouldYield: () => inner.shouldYield?.() === true,
  };
}
