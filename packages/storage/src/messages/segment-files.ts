// The files of the message store, and their implementation on a directory. The store does all its I/O through
// this interface, so tests can give it a disk that fails.

import { openSync, read, readSync } from 'node:fs';
import { readdir, readFile, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

import { isOutOfFiles } from '@queen-ts/raft';

import { readDiskSpace } from '../disk-space.ts';
import { corruption, describeError, hasSystemCode, StorageError } from '../errors.ts';
import {
  closeInBackground,
  makeDirectory,
  openSyncable,
  syncDirectory,
  writeFileAtomically,
} from '../files.ts';

/** Directory name inside the data directory. */
export const MESSAGES_DIRECTORY = 'messages';

const MANIFEST_FILE = 'manifest';
const SEGMENT_NAME = /^(\d+)\.segment$/;
const OPEN_FILES_MAX = 48;

/** A new file is synced after each so many bytes, so that the log's own syncs never wait for much of it. */
const SYNC_BYTES = 4 * 1024 * 1024;

const readAsync = promisify(read);

/** A segment file that is being written. */
export interface NewFile {
  append(bytes: Uint8Array): Promise<void>;
  /** Lets another thread append through the descriptor. Await `appended` after that, with the number of bytes. */
  readonly shared?: { readonly fd: number; appended(size: number): Promise<void> };
  /** Makes the file durable, with its name. */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** Reads throw CORRUPTION if the file is missing or too short, and STORAGE_FAILED for other errors. */
export interface SegmentFiles {
  /** The path of a segment, or without an id that of the manifest. */
  pathOf(id?: number): string;
  /** @param memory may be used for the result, and has room for it. */
  readSync(id: number, at: number, size: number, memory?: Uint8Array): Uint8Array;
  read(id: number, at: number, size: number): Promise<Uint8Array>;
  create(id: number): Promise<NewFile>;
  /** Removes a file, if it exists. */
  remove(id: number): Promise<void>;
  /** The size of each segment file, by id. */
  list(): Promise<Map<number, number>>;
  readManifest(): Promise<string | undefined>;
  /** Replaces the manifest atomically and durably. */
  writeManifest(text: string): Promise<void>;
  /** Makes the names in the directory durable. */
  sync(): Promise<void>;
  room(): Promise<{ readonly freeBytes: number; readonly totalBytes: number }>;
  /** Closes the descriptors. A later read opens its file again. */
  close(): void;
}

interface Descriptor {
  readonly fd: number;
  /** The reads in progress, plus one while it is in the pool. */
  users: number;
}

/** {@link SegmentFiles} in a directory, which is created with its first file. */
export class SegmentDirectory implements SegmentFiles {
  readonly #path: string;
  /** Least recently used first. */
  readonly #pool = new Map<number, Descriptor>();
  #isMade = false;

  constructor(path: string) {
    this.#path = path;
  }

  pathOf(id?: number): string {
    return join(
      this.#path,
      id === undefined ? MANIFEST_FILE : `${String(id).padStart(10, '0')}.segment`,
    );
  }

  readSync(id: number, at: number, size: number, memory?: Uint8Array): Uint8Array {
    try {
      const bytes = memory?.subarray(0, size) ?? Buffer.allocUnsafe(size);
      return this.#whole(id, bytes, readSync(this.#open(id).fd, bytes, 0, size, at));
    } catch (error) {
      throw this.#readError(id, error);
    }
  }

  async read(id: number, at: number, size: number): Promise<Uint8Array> {
    let descriptor: Descriptor | undefined;
    try {
      descriptor = this.#open(id);
      descriptor.users += 1;
      const bytes = Buffer.allocUnsafe(size);
      return this.#whole(id, bytes, (await readAsync(descriptor.fd, bytes, 0, size, at)).bytesRead);
    } catch (error) {
      throw this.#readError(id, error);
    } finally {
      release(descriptor);
    }
  }

  async create(id: number): Promise<NewFile> {
    await this.#make();
    const handle = await openSyncable(this.pathOf(id), 'wx');
    let unsyncedBytes = 0;
    const appended = async (size: number): Promise<void> => {
      unsyncedBytes += size;
      if (unsyncedBytes < SYNC_BYTES) return;
      unsyncedBytes = 0;
      await handle.datasync();
    };
    return {
      append: (bytes) => handle.appendFile(bytes).then(() => appended(bytes.length)),
      shared: { fd: handle.fd, appended },
      sync: () => handle.sync().then(() => this.sync()),
      close: () => handle.close(),
    };
  }

  async remove(id: number): Promise<void> {
    await rm(this.pathOf(id), { force: true });
    this.#evict(id);
  }

  async list(): Promise<Map<number, number>> {
    const names = (await readdir(this.#path).catch(ifMissing)) ?? [];
    const ids = names.flatMap((name) => SEGMENT_NAME.exec(name)?.[1] ?? []).map(Number);
    const sizes = new Map<number, number>();
    for (const id of ids) {
      const stats = await stat(this.pathOf(id)).catch(ifMissing);
      if (stats !== undefined) sizes.set(id, stats.size);
    }
    return sizes;
  }

  readManifest(): Promise<string | undefined> {
    return readFile(this.pathOf(), 'utf8').catch(ifMissing);
  }

  async writeManifest(text: string): Promise<void> {
    await this.#make();
    await writeFileAtomically(this.pathOf(), text);
  }

  sync(): Promise<void> {
    return syncDirectory(this.#path);
  }

  async room(): ReturnType<SegmentFiles['room']> {
    // A file system that does not tell its size counts as empty, as it does for the disk gate.
    const disk = await readDiskSpace(dirname(this.#path)).catch(() => undefined);
    if (disk === undefined || disk.totalBytes === 0)
      return { freeBytes: Infinity, totalBytes: Infinity };
    return disk;
  }

  close(): void {
    for (const id of this.#pool.keys()) this.#evict(id);
  }

  async #make(): Promise<void> {
    if (this.#isMade) return;
    await makeDirectory(this.#path);
    await syncDirectory(dirname(this.#path));
    this.#isMade = true;
  }

  #open(id: number): Descriptor {
    const descriptor = this.#pool.get(id) ?? { fd: openSync(this.pathOf(id), 'r'), users: 1 };
    this.#pool.delete(id);
    this.#pool.set(id, descriptor);
    if (this.#pool.size > OPEN_FILES_MAX) this.#evict(this.#pool.keys().next().value!);
    return descriptor;
  }

  #evict(id: number): void {
    release(this.#pool.get(id));
    this.#pool.delete(id);
  }

  #whole(id: number, bytes: Uint8Array, bytesRead: number): Uint8Array {
    if (bytesRead < bytes.length) throw corruption(this.pathOf(id), 'the file is cut off');
    return bytes;
  }

  #readError(id: number, cause: unknown): StorageError {
    if (cause instanceof StorageError) return cause;
    if (hasSystemCode(cause, 'ENOENT')) return corruption(this.pathOf(id), 'the file is missing');
    const where = this.pathOf(id);
    const message = `${where}: ${describeError(cause)}`;
    return new StorageError({ code: 'STORAGE_FAILED', message, cause, details: { where } });
  }
}

/** Whether space or descriptors ran out. Nothing is lost then, because no new file is relied on before it is complete. */
export function isShortage(error: unknown): boolean {
  // The error of a read is wrapped, and comes from the store's thread only as text.
  if (error instanceof StorageError)
    return error.code === 'STORAGE_FAILED' && /E[MN]FILE:|too many open files/i.test(error.summary);
  return hasSystemCode(error, 'ENOSPC') || hasSystemCode(error, 'EDQUOT') || isOutOfFiles(error);
}

function release(descriptor: Descriptor | undefined): void {
  if (descriptor !== undefined && --descriptor.users === 0) closeInBackground(descriptor.fd);
}

function ifMissing(error: unknown): undefined {
  if (!hasSystemCode(error, 'ENOENT')) throw error;
}
