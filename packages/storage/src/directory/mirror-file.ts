// mirror.json marks a data directory as the copy of another cluster, so that no node ever leads that cluster's history from it.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

import { crc32 } from '@node-rs/crc32';

import { corruption, hasSystemCode } from '../errors.ts';
import { writeFileAtomically } from '../files.ts';

/** File name inside the data directory. */
export const MIRROR_FILE = 'mirror.json';

/** The contents of the file. */
export interface MirrorFile {
  /** The id of the source. The file has no effect once the state has another id. */
  readonly sourceId: string;
  readonly seededAtUs: number;
  /** Set when the mirror has stopped copying: entries from this term on are its own cluster's. */
  readonly ownTerm?: number | undefined;
  /** Why the mirror must neither copy nor join a cluster any more. */
  readonly halted?: string | undefined;
  /** Set from cluster version 6 on, if the source did not respond at the promotion. */
  readonly fencesSource?: true | undefined;
}

/** Replaces the file durably. Calls must not overlap. */
export function writeMirrorFile(directory: string, file: MirrorFile): Promise<void> {
  return writeFileAtomically(join(directory, MIRROR_FILE), render(file));
}

/** Undefined if there is no file. Throws CORRUPTION. */
export async function readMirrorFile(directory: string): Promise<MirrorFile | undefined> {
  const path = join(directory, MIRROR_FILE);
  try {
    const text = await readFile(path, 'utf8');
    const { sourceId, seededAtUs, ownTerm, halted, fencesSource } = (JSON.parse(text) ??
      {}) as MirrorFile;
    const file = { sourceId, seededAtUs, ownTerm, halted, fencesSource };
    if (render(file) === text) return file;
  } catch (error) {
    if (hasSystemCode(error, 'ENOENT') || hasSystemCode(error, 'ENOTDIR')) return undefined;
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw corruption(path, 'checksum mismatch');
}

function render({ sourceId, seededAtUs, ownTerm, halted, fencesSource }: MirrorFile): string {
  const fields = { sourceId, seededAtUs, ownTerm, halted, fencesSource };
  return `${JSON.stringify({ ...fields, checksum: crc32(JSON.stringify(fields)) }, undefined, 2)}\n`;
}
