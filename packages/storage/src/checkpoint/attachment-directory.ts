// The attachments of a node's checkpoints. One is deleted when no checkpoint refers to it and nobody has it open.
//
//   attachments/<id>.a, <id>.b          two equal files
//   attachments/writing.a, writing.b    being written, or left by a crash: removed by the next start

import { randomBytes } from 'node:crypto';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { crc32 } from '@node-rs/crc32';
import type { AttachmentSource } from '@queen-ts/base';

import { hasSystemCode } from '../errors.ts';
import type { FailureLatch } from '../failure-latch.ts';
import { openSyncable, syncDirectory } from '../files.ts';
import { AttachmentFile } from './attachment-file.ts';
import { pieceHeader, SYNC_BYTES, WRITE_BYTES } from './checkpoint-file.ts';
import type { AttachmentReference } from './checkpoint-file.ts';

/** Directory name inside the data directory. */
export const ATTACHMENT_DIRECTORY = 'attachments';

const TEMPORARY_ID = 'writing';
const NAME_PATTERN = /^([\da-f]{16})\.[ab]$/;

/** Writes, opens and deletes attachments. Writing and deleting must not overlap. */
export class AttachmentDirectory {
  readonly #path: string;
  readonly #latch: FailureLatch;
  readonly #warn: (warning: string) => void;
  readonly #open = new Set<{ readonly id: string }>();
  readonly #damaged = new Set<string>();

  constructor(path: string, latch: FailureLatch, warn: (warning: string) => void) {
    this.#path = path;
    this.#latch = latch;
    this.#warn = warn;
  }

  /** Throws CORRUPTION. */
  open(reference: AttachmentReference): AttachmentFile {
    const { id } = reference;
    const use = { id };
    this.#open.add(use);
    return new AttachmentFile(reference, {
      paths: this.#pathsOf(id),
      latch: this.#latch,
      onClose: () => this.#open.delete(use),
      onDamage: (problem) => {
        if (!this.#damaged.has(id))
          this.#warn(`${problem}; using its copy until the next checkpoint replaces both`);
        this.#damaged.add(id);
      },
    });
  }

  /** Makes a source durable, unless it is stored and not known to be damaged. */
  async store(source: AttachmentSource): Promise<AttachmentReference> {
    const { stored } = source;
    if (stored instanceof AttachmentFile && !this.#damaged.has(stored.reference.id))
      return stored.reference;
    await mkdir(this.#path, { recursive: true });
    await syncDirectory(dirname(this.#path));
    const temporary = this.#pathsOf(TEMPORARY_ID);
    const handles: FileHandle[] = [];
    let reference: AttachmentReference;
    try {
      for (const path of temporary) handles.push(await openSyncable(path, 'w'));
      reference = await writeAttachment(source, handles);
    } finally {
      for (const handle of handles) await handle.close();
    }
    for (const [copy, path] of this.#pathsOf(reference.id).entries())
      await rename(temporary[copy]!, path);
    await syncDirectory(this.#path);
    const file = this.open(reference);
    file.isInUse = true;
    source.adopt(file);
    return reference;
  }

  async removeUnfinished(): Promise<void> {
    for (const path of this.#pathsOf(TEMPORARY_ID)) await rm(path, { force: true });
  }

  /** @param referenced lists what the checkpoints refer to. */
  async removeUnused(referenced: () => Promise<readonly AttachmentReference[]>): Promise<void> {
    const names = await readdir(this.#path).catch((error: unknown) => {
      if (hasSystemCode(error, 'ENOENT')) return [];
      throw error;
    });
    if (names.length === 0) return;
    const used = new Set([...(await referenced()), ...this.#open].map(({ id }) => id));
    for (const name of names) {
      const id = NAME_PATTERN.exec(name)?.[1];
      if (id === undefined || used.has(id)) continue;
      this.#damaged.delete(id);
      await rm(join(this.#path, name), { force: true });
    }
  }

  #pathsOf(id: string): string[] {
    return [join(this.#path, `${id}.a`), join(this.#path, `${id}.b`)];
  }
}

async function writeAttachment(
  source: AttachmentSource,
  handles: readonly FileHandle[],
): Promise<AttachmentReference> {
  const headers: Uint8Array[] = [];
  const pending: Uint8Array[] = [];
  let [size, written, synced] = [0, 0, 0];
  const flush = async (mustSync: boolean): Promise<void> => {
    const bytes = Buffer.concat(pending.splice(0));
    for (const handle of handles) {
      await handle.appendFile(bytes);
      if (mustSync) await handle.datasync();
    }
    written = size;
    if (mustSync) synced = size;
  };
  for (const piece of source.pieces()) {
    headers.push(pieceHeader(piece));
    pending.push(piece);
    size += piece.length;
    if (size - written >= WRITE_BYTES) await flush(size - synced >= SYNC_BYTES);
  }
  const table = Buffer.concat(headers);
  pending.push(table);
  await flush(true);
  return {
    id: randomBytes(8).toString('hex'),
    tableAt: size,
    tableChecksum: crc32(table),
    pieceCount: headers.length,
    statePieceCount: source.statePieceCount,
  };
}
