// A swap file for 32-bit words that are evicted from memory and read back by the same process. The
// file is unlinked as soon as it is open, so nothing remains however the process ends. It is never
// synced.

import { openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import type { FailureLatch } from '../failure-latch.ts';
import { closeInBackground } from '../files.ts';

/**
 * An append-only file private to this process. Every method may throw STORAGE_FAILED, which is
 * fatal.
 */
export class SpillFile {
  readonly #path: string;
  readonly #latch: FailureLatch;
  readonly #file: number;
  #size = 0;

  /**
   * @param path the file's name until it is unlinked. A file left by a killed process is
   * overwritten.
   */
  constructor(path: string, latch: FailureLatch) {
    this.#path = path;
    this.#latch = latch;
    this.#file = this.#attempt('creating', () => {
      const file = openSync(path, 'w+', 0o600);
      unlinkSync(path);
      return file;
    });
  }

  /** Adds words at the end. */
  append(words: Uint32Array): void {
    const bytes = bytesOf(words);
    this.#attempt('writing', () => {
      for (let at = 0; at < bytes.length;) {
        at += writeSync(this.#file, bytes, at, bytes.length - at, this.#size + at);
      }
      this.#size += bytes.length;
    });
  }

  /** Reads `into.length` words from word `position` on, all of which have been appended. */
  read(position: number, into: Uint32Array): void {
    const bytes = bytesOf(into);
    const start = position * into.BYTES_PER_ELEMENT;
    this.#attempt('reading', () => {
      for (let at = 0; at < bytes.length;) {
        const length = readSync(this.#file, bytes, at, bytes.length - at, start + at);
        if (length === 0)
          throw new Error(`the file ends before byte ${start + at} of ${this.#size}`);
        at += length;
      }
    });
  }

  /** Closes the file, which frees its space. It must be the last call, and be made only once. */
  close(): void {
    closeInBackground(this.#file);
  }

  #attempt<T>(what: string, action: () => T): T {
    try {
      return action();
    } catch (error) {
      throw this.#latch.trip(`${what} ${this.#path}`, error);
    }
  }
}

function bytesOf(words: Uint32Array): Uint8Array {
  return new Uint8Array(words.buffer, words.byteOffset, words.byteLength);
}
