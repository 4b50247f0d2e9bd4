// Segment files in memory, on a disk that can be full and that loses what was not synced.

import { assert } from '@queen-ts/base';

import { corruption } from '../errors.ts';
import type { NewFile, SegmentFiles } from '../messages/segment-files.ts';

export type FileOperation =
  'read' | 'create' | 'append' | 'sync' | 'close' | 'remove' | 'manifest' | 'syncDirectory';

/** Runs before each operation. It rejects to make that fail, and never settles once the process is dead. */
export type BeforeOperation = (operation: FileOperation) => Promise<void>;

/** An error as Node.js reports it for a system call. */
export function systemError(code: string): Error {
  return Object.assign(new Error(code), { code, syscall: 'write' });
}

/** The directory of one store. It outlives the processes that use it. */
export class MemorySegments {
  readonly contents = new Map<number, Buffer>();
  manifest: string | undefined;
  /** The room for segments. */
  capacityBytes = 2 ** 40;
  readonly #unsynced = new Set<number>();
  /** The manifest at the last sync of the directory, and the files that were removed since. */
  #durableManifest: string | undefined;
  readonly #removed = new Map<number, Buffer>();

  get durableManifest(): string | undefined {
    return this.#durableManifest;
  }

  get usedBytes(): number {
    return [...this.contents.values()].reduce((sum, { length }) => sum + length, 0);
  }

  /** Undoes each unsynced change for which `isLost` says so. An unsynced file that stays is torn. */
  cutPower(isLost: (change: 'create' | 'remove' | 'manifest') => boolean): void {
    for (const id of this.#unsynced) {
      const bytes = this.contents.get(id)!;
      if (isLost('create')) this.contents.delete(id);
      else bytes.fill(0, bytes.length >> 1);
    }
    this.#unsynced.clear();
    for (const [id, bytes] of this.#removed) if (isLost('remove')) this.contents.set(id, bytes);
    if (this.manifest !== this.#durableManifest && isLost('manifest'))
      this.manifest = this.#durableManifest;
    this.#syncDirectory();
  }

  /** What a power cut would leave at worst. */
  copy(): MemorySegments {
    const copy = new MemorySegments();
    for (const [id, bytes] of [...this.#removed, ...this.contents])
      if (!this.#unsynced.has(id)) copy.contents.set(id, Buffer.from(bytes));
    copy.manifest = this.#durableManifest;
    copy.#durableManifest = this.#durableManifest;
    copy.capacityBytes = this.capacityBytes;
    return copy;
  }

  /** The files as one process uses them. */
  open(before: BeforeOperation = () => Promise.resolve()): SegmentFiles {
    const sync = (): Promise<void> => before('syncDirectory').then(() => this.#syncDirectory());
    return {
      pathOf,
      sync,
      readSync: (id, at, size) => this.#read(id, at, size),
      read: (id, at, size) => before('read').then(() => this.#read(id, at, size)),
      create: (id) => before('create').then(() => this.#create(id, before)),
      remove: async (id) => {
        await before('remove');
        const bytes = this.contents.get(id);
        if (bytes !== undefined) this.#removed.set(id, bytes);
        this.contents.delete(id);
        this.#unsynced.delete(id);
      },
      list: async () => new Map([...this.contents].map(([id, { length }]) => [id, length])),
      readManifest: async () => this.manifest,
      writeManifest: async (text) => {
        await before('manifest');
        this.manifest = text;
        await sync();
      },
      room: async () => ({
        freeBytes: this.capacityBytes - this.usedBytes,
        totalBytes: this.capacityBytes,
      }),
      close: () => undefined,
    };
  }

  #create(id: number, before: BeforeOperation): NewFile {
    assert(!this.contents.has(id), () => `${pathOf(id)} exists`);
    this.contents.set(id, Buffer.alloc(0));
    this.#unsynced.add(id);
    return {
      append: async (bytes) => {
        await before('append');
        const fitting = bytes.subarray(0, Math.max(0, this.capacityBytes - this.usedBytes));
        this.contents.set(id, Buffer.concat([this.contents.get(id)!, fitting]));
        if (fitting.length < bytes.length) throw systemError('ENOSPC');
      },
      sync: async () => {
        await before('sync');
        this.#unsynced.delete(id);
        this.#syncDirectory();
      },
      close: () => before('close'),
    };
  }

  #read(id: number, at: number, size: number): Uint8Array {
    const bytes = this.contents.get(id);
    if (bytes === undefined) throw corruption(pathOf(id), 'the file is missing');
    if (at + size > bytes.length) throw corruption(pathOf(id), 'the file is cut off');
    return Buffer.from(bytes.subarray(at, at + size));
  }

  #syncDirectory(): void {
    this.#durableManifest = this.manifest;
    this.#removed.clear();
  }
}

function pathOf(id?: number): string {
  return id === undefined ? 'messages/manifest' : `messages/${id}.segment`;
}
