// What stands readable in the files of a data directory.

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';

const ZSTD_MAGIC = Buffer.from('28b52ffd', 'hex');

/** Whether a text is in these bytes, or in any zstd frame among them. */
export function holds(bytes: Buffer, text: string): boolean {
  for (let at = -1; (at = bytes.indexOf(ZSTD_MAGIC, at + 1)) >= 0;) {
    try {
      if (zstdDecompressSync(bytes.subarray(at)).includes(text)) return true;
    } catch {
      // These four bytes start no whole frame.
    }
  }
  return bytes.includes(text);
}

/** The paths of the files below a directory that hold a text, apart from a test's own `filler`. */
export async function filesWith(directory: string, text: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const found: string[] = [];
  for (const entry of entries.filter((it) => it.isFile() && it.name !== 'filler')) {
    const path = join(entry.parentPath, entry.name);
    try {
      if (holds(await readFile(path), text)) found.push(path);
    } catch (error) {
      // The file that has replaced this one is not in the list.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return filesWith(directory, text);
      throw error;
    }
  }
  return found;
}
