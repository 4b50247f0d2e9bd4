// LevelDB's text log, the file `LOG`. It gets lines for every compaction, and LevelDB replaces it only at a start.

import { stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';

const BYTES_MAX = 1024 * 1024;
const BLOCK_BYTES = 512;

/** Frees the file's space once it is large. LevelDB goes on at its old offset, so the file then begins with a hole. */
export async function trimTextLog(databasePath: string): Promise<void> {
  const path = join(databasePath, 'LOG');
  try {
    if ((await stat(path)).blocks * BLOCK_BYTES > BYTES_MAX) await truncate(path);
  } catch {
    // Nothing depends on the file, and an operator may have removed it.
  }
}
