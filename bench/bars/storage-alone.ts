// What bounds pushes before any request is read: how fast the disk takes bytes, and how fast a node's log does.

import { randomBytes } from 'node:crypto';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { SeededRng } from '@queen-ts/base';
import { toNodeId } from '@queen-ts/raft';
import { openDataDirectory } from '@queen-ts/storage';
import { temporaryFolder } from '../temporary-folder.ts';

/** What one synced write holds: the most that a leader plans into one entry. */
const PIECE = randomBytes(1024 * 1024);

/** Of synced writes, one after the other. */
export interface WriteSpeed {
  readonly bytesPerSecond: number;
  /** Of all threads. */
  readonly cpuUsPerByte: number;
}

/** Appends to a plain file. */
export async function fileAlone(seconds: number): Promise<WriteSpeed> {
  const folder = temporaryFolder('queen-file-');
  const file = await open(join(folder.path, 'file'), 'a');
  try {
    return await repeat(seconds, async () => {
      await file.appendFile(PIECE);
      await file.datasync();
    });
  } finally {
    await file.close();
    folder.remove();
  }
}

/** Appends to the log of a node that does nothing else. */
export async function logAlone(seconds: number): Promise<WriteSpeed> {
  const folder = temporaryFolder('queen-log-');
  const directory = await openDataDirectory({
    path: folder.path,
    nodeId: toNodeId(1),
    rng: new SeededRng(1),
    schedule: (run, delayMs) => {
      const timer = setTimeout(run, delayMs);
      return () => clearTimeout(timer);
    },
  });
  try {
    const log = await directory.openLog({});
    const entry = { term: 1, type: 'command', head: new Uint8Array(0), payload: PIECE } as const;
    return await repeat(seconds, () => log.append([{ ...entry, index: log.lastIndex + 1 }]));
  } finally {
    await directory.close();
    folder.remove();
  }
}

async function repeat(seconds: number, write: () => Promise<void>): Promise<WriteSpeed> {
  const startMs = performance.now();
  const before = process.cpuUsage();
  let bytes = 0;
  for (; performance.now() - startMs < seconds * 1000; bytes += PIECE.length) await write();
  const { user, system } = process.cpuUsage(before);
  return {
    bytesPerSecond: (bytes * 1000) / (performance.now() - startMs),
    cpuUsPerByte: (user + system) / bytes,
  };
}
