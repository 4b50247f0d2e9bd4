// A file that reserves disk space for opening the log after the disk has filled up. Opening converts LevelDB's
// write-ahead file to a table, which needs as much space again. The file is deleted before the log opens, and
// recreated once there is space.

import { isError } from '@queen-ts/base';
import { openSyncable } from '@queen-ts/storage';
import { rm, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';

/** The largest reserve: twice the largest write-ahead file (`WRITE_BUFFER_BYTES` of storage). */
export const RESERVE_BYTES_MAX = 64 * 1024 * 1024;

/** The reserve takes this part of a small disk. */
const RESERVE_SHARE = 0.1;

/** The free space that a node needs to move and delete messages. The reserve is no smaller, and never takes it. */
export const WORKING_BYTES = 8 * 1024 * 1024;

/** Opening the log and deleting from it each write up to two tables, also after starts on a full disk have shrunk the reserve. */
const WRITE_BUFFERS_A_RESERVE = 8;

const RESERVE_FILE = 'reserve';
const PIECE_BYTES = 1024 * 1024;

/** The file is missing or unreadable. Opening the data directory reports the cause. */
const MISSING_CODES: readonly unknown[] = ['ENOENT', 'ENOTDIR', 'EACCES'];

const FULL_CODES: readonly unknown[] = ['ENOSPC', 'EDQUOT'];

/** The size of the reserve on a disk of `totalBytes`, which is 0 if the file system does not tell. */
export function reserveBytesOn(totalBytes: number): number {
  const shareBytes = totalBytes === 0 ? Infinity : Math.floor(totalBytes * RESERVE_SHARE);
  return Math.min(RESERVE_BYTES_MAX, Math.max(WORKING_BYTES, shareBytes));
}

/** The largest write buffer with which the reserve of such a disk suffices to open the log. */
export function writeBufferBytesOn(totalBytes: number): number {
  return Math.floor(reserveBytesOn(totalBytes) / WRITE_BUFFERS_A_RESERVE);
}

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

  async free(): Promise<void> {
    await rm(this.#path, { force: true });
  }

  /** Lets the file grow to `sizeBytes`, unless it lacks less than a MiB. If the disk fills up meanwhile, it keeps its size. */
  async growTo(sizeBytes: number): Promise<void> {
    const size = await this.size();
    if (sizeBytes - size < PIECE_BYTES) return;
    try {
      await this.#append(sizeBytes - size);
    } catch (error) {
      await (size === 0 ? this.free() : truncate(this.#path, size));
      if (!hasCode(error, FULL_CODES)) throw error;
    }
  }

  async #append(sizeBytes: number): Promise<void> {
    const file = await openSyncable(this.#path, 'a');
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
