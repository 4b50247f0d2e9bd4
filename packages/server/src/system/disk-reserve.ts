// A file that reserves disk space for opening the log after the disk has filled up. Opening converts LevelDB's
// write-ahead file to a table, which needs as much space again. The file is deleted before the log opens, and
// recreated once there is space.

import { isError } from '@queen-ts/base';
import { openSyncable } from '@queen-ts/storage';
import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';

/** Size of the reserve: twice the largest write-ahead file (`WRITE_BUFFER_BYTES` of storage). */
export const RESERVE_BYTES = 64 * 1024 * 1024;

/** A smaller reserve would be useless. */
const RESERVE_BYTES_MIN = 4 * 1024 * 1024;

const RESERVE_FILE = 'reserve';
const PIECE_BYTES = 1024 * 1024;

/** The file is missing or unreadable. Opening the data directory reports the cause. */
const MISSING_CODES: readonly unknown[] = ['ENOENT', 'ENOTDIR', 'EACCES'];

const FULL_CODES: readonly unknown[] = ['ENOSPC', 'EDQUOT'];

/** The reserve of one data directory. */
export class DiskReserve {
  readonly #path: string;

  constructor(dataDirectory: string) {
    this.#path = join(dataDirectory, RESERVE_FILE);
  }

  /** Size of the file in bytes, 0 when there is none. */
  async size(): Promise<number> {
    try {
      return (await stat(this.#path)).size;
    } catch (error) {
      if (hasCode(error, MISSING_CODES)) return 0;
      throw error;
    }
  }

  /** Deletes the file and returns its size. */
  async free(): Promise<number> {
    const size = await this.size();
    await rm(this.#path, { force: true });
    return size;
  }

  /**
   * Creates the file, and returns whether there was enough space. An incomplete file is deleted, and one below 4 MiB
   * is not created.
   */
  async take(sizeBytes: number): Promise<boolean> {
    if (sizeBytes < RESERVE_BYTES_MIN) return false;
    try {
      await this.#write(sizeBytes);
      return true;
    } catch (error) {
      await rm(this.#path, { force: true });
      if (hasCode(error, FULL_CODES)) return false;
      throw error;
    }
  }

  async #write(sizeBytes: number): Promise<void> {
    const file = await openSyncable(this.#path, 'w');
    try {
      // The content is not zeros, because some file systems allocate no space for those.
      const piece = Buffer.alloc(PIECE_BYTES, this.#path);
      for (let at = 0; at < sizeBytes;) {
        // On a disk that fills up a piece may be written in part; only the next write says why.
        const { bytesWritten } = await file.write(piece, 0, Math.min(PIECE_BYTES, sizeBytes - at));
        at += bytesWritten;
      }
      await file.datasync();
    } finally {
      await file.close();
    }
  }
}

function hasCode(error: unknown, codes: readonly unknown[]): boolean {
  return isError(error) && 'code' in error && codes.includes(error.code);
}
