// The size of a file system, and how much of it is used.

import { statfs } from 'node:fs/promises';

/** Blocks that are reserved for root count as neither used nor free. */
export interface DiskSpace {
  /** 0 if the file system does not tell its size. */
  readonly totalBytes: number;
  readonly usedBytes: number;
  readonly freeBytes: number;
}

/** Queries the file system that holds `path`. */
export async function readDiskSpace(path: string): Promise<DiskSpace> {
  const { frsize, bsize, blocks, bfree, bavail } = await statfs(path);
  // The counts are in units of `frsize`, which Node has from 26.1 on. On virtiofs, `bsize` is far larger.
  const unit = frsize > 0 ? frsize : bsize;
  return {
    totalBytes: blocks * unit,
    usedBytes: (blocks - bfree) * unit,
    freeBytes: bavail * unit,
  };
}
