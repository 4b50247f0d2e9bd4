// The memory of the first storage error. One latch is shared by everything a data directory writes,
// so that after one failed write or sync nothing at all is acknowledged any more (I11).

import { describeError, isDamage, StorageError } from './errors.ts';

/** Set once, never cleared: recovery from a storage error is a restart. */
export class FailureLatch {
  readonly #onFailure: (error: StorageError) => void;
  #failure: StorageError | undefined;

  /** @param onFailure called once, with the first failure, before anyone is told of it. */
  constructor(onFailure: (error: StorageError) => void) {
    this.#onFailure = onFailure;
  }

  /** The error every later write rejects with; `undefined` while all is well. */
  get failure(): StorageError | undefined {
    return this.#failure;
  }

  /** Records a failure of `what`; returns the STORAGE_FAILED error to reject with. */
  trip(what: string, cause: unknown): StorageError {
    if (this.#failure !== undefined) return this.#failure;
    const message = `${what} failed: ${describeError(cause)}`;
    this.#failure = new StorageError({ code: 'STORAGE_FAILED', message, cause });
    this.#onFailure(this.#failure);
    return this.#failure;
  }

  /** Runs a read of `what`; damage or an I/O error is thrown as it is and ends all writing, too (I10, I11). */
  verified<T>(what: string, read: () => T): T {
    try {
      return read();
    } catch (error) {
      const isIoError = error instanceof StorageError && error.code === 'STORAGE_FAILED';
      if (isDamage(error) || isIoError) this.trip(`reading ${what}`, error);
      throw error;
    }
  }

  /** Throws the recorded failure, if there is one. */
  check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }
}
