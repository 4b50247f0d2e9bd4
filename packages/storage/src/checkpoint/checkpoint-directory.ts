// The checkpoints of a data directory: one file each, named by index. The two newest undamaged ones
// are kept, and loading takes the newest. A damaged one is skipped with only a warning, because
// opening the log from the loaded checkpoint reveals whether anything is missing.
//
//   checkpoints/<index, 16 digits>.state    complete
//   checkpoints/<index>.copy.state          a second file of the same checkpoint, in place of an older one
//   checkpoints/writing                     being written, or left by a crash: removed by the next start

import { copyFile, mkdir, readdir, rename, rm, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { assert } from '@queen-ts/base';
import type {
  CheckpointStore,
  CheckpointVisitor,
  CheckpointWriter,
  LoadedCheckpoint,
  LogPosition,
} from '@queen-ts/raft';
import { isOutOfFiles } from '@queen-ts/raft';

import { ATTACHMENT_DIRECTORY, AttachmentDirectory } from './attachment-directory.ts';
import { exportCheckpoint } from './checkpoint-export.ts';
import type { OpenCheckpoint } from './checkpoint-export.ts';
import {
  readCheckpoint,
  readDescription,
  readOpenCheckpoint,
  VERIFYING,
} from './checkpoint-reader.ts';
import type { CheckpointPlace } from './checkpoint-reader.ts';
import { CheckpointFileWriter } from './checkpoint-writer.ts';
import { hasSystemCode, isDamage } from '../errors.ts';
import type { FailureLatch } from '../failure-latch.ts';
import { openSyncable, syncDirectory } from '../files.ts';

/** Directory name inside the data directory. */
export const CHECKPOINT_DIRECTORY = 'checkpoints';

/** The number of checkpoints kept: one spare, in case the newest is damaged at rest. */
const KEPT_COUNT = 2;

const TEMPORARY_NAME = 'writing';
const NAME_DIGITS = 16;
const NAME_PATTERN = /^(\d{16})(?:\.copy)?\.state$/;

/** {@link CheckpointStore} on files. */
export class CheckpointDirectory implements CheckpointStore {
  readonly #path: string;
  readonly #latch: FailureLatch;
  readonly #warn: (warning: string) => void;
  readonly #attachments: AttachmentDirectory;
  #positionOf: ((index: number) => LogPosition) | undefined;
  #newest: { readonly index: number; readonly sizeBytes: number } | undefined;
  #coveredIndex = 0;
  /** Paths of the checkpoints that were found damaged. */
  readonly #damaged = new Set<string>();
  #isWriting = false;

  /** @param options.path the checkpoint directory, which need not exist yet. */
  constructor(options: {
    readonly path: string;
    readonly latch: FailureLatch;
    readonly warn: (warning: string) => void;
  }) {
    this.#path = options.path;
    this.#latch = options.latch;
    this.#warn = options.warn;
    this.#attachments = new AttachmentDirectory(
      join(dirname(options.path), ATTACHMENT_DIRECTORY),
      options.latch,
      options.warn,
    );
  }

  get newest(): { readonly index: number; readonly sizeBytes: number } | undefined {
    return this.#newest;
  }

  get coveredIndex(): number {
    return this.#coveredIndex;
  }

  /**
   * Removes a crash's half-written file, in case the disk is full. Call it before writing anything.
   */
  async removeUnfinished(): Promise<void> {
    await rm(join(this.#path, TEMPORARY_NAME), { force: true });
    await this.#attachments.removeUnfinished();
  }

  /**
   * Connects the log that checkpoints are taken from. No checkpoint can be written before this
   * call.
   */
  attach(positionOf: (index: number) => LogPosition): void {
    this.#positionOf = positionOf;
  }

  async load(visitor: CheckpointVisitor): Promise<LoadedCheckpoint | undefined> {
    const candidates = await this.#candidates();
    for (const candidate of candidates) {
      const loaded = await this.#unlessDamaged(candidate, () => readCheckpoint(candidate, visitor));
      if (loaded === undefined) continue;
      this.#newest = { index: loaded.meta.index, sizeBytes: loaded.sizeBytes };
      this.#cover(candidates);
      return loaded;
    }
    return undefined;
  }

  /** Opens the newest undamaged checkpoint. */
  async openNewest(): Promise<OpenCheckpoint | undefined> {
    for (const candidate of await this.#candidates()) {
      const found = await this.#unlessDamaged(candidate, () => exportCheckpoint(candidate));
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** Resets the cached state after a snapshot has replaced all the files. */
  async replaced(): Promise<void> {
    this.#damaged.clear();
    this.#newest = undefined;
    this.#cover(await this.#candidates());
  }

  async begin(): Promise<CheckpointWriter> {
    const positionOf = this.#positionOf;
    assert(
      positionOf !== undefined && !this.#isWriting,
      'one checkpoint at a time, of an open log',
    );
    this.#latch.check();
    this.#isWriting = true;
    const temporaryPath = join(this.#path, TEMPORARY_NAME);
    try {
      const created = await mkdir(this.#path, { recursive: true });
      if (created !== undefined) await syncDirectory(dirname(this.#path));
      return await CheckpointFileWriter.create({
        temporaryPath,
        attachments: this.#attachments,
        pathOf: (index) => join(this.#path, checkpointName(index)),
        latch: this.#latch,
        positionOf,
        onFinished: (finished) => this.#finished(finished),
        onEnded: () => {
          this.#isWriting = false;
        },
      });
    } catch (error) {
      this.#isWriting = false;
      throw isOutOfFiles(error) ? error : this.#latch.trip(`writing ${temporaryPath}`, error);
    }
  }

  async duplicate(): Promise<void> {
    assert(!this.#isWriting, 'one checkpoint at a time');
    this.#latch.check();
    this.#isWriting = true;
    try {
      await this.#duplicate();
    } catch (error) {
      if (isOutOfFiles(error)) throw error;
      throw this.#latch.trip(`copying a checkpoint in ${this.#path}`, error);
    } finally {
      this.#isWriting = false;
    }
  }

  /** Copies the newest checkpoint, and verifies the copy before the older checkpoint is deleted. */
  async #duplicate(): Promise<void> {
    const source = (await this.#candidates()).find(({ path }) => !this.#damaged.has(path));
    if (source === undefined || source.index === this.#coveredIndex) return;
    const { index } = source;
    const temporary = { ...source, path: join(this.#path, TEMPORARY_NAME) };
    await copyFile(source.path, temporary.path);
    const copy = await this.#unlessDamaged(source, () => openVerified(temporary));
    if (copy === undefined) {
      // The source is damaged. Clearing `#newest` makes the next checkpoint a newly written one.
      this.#newest = undefined;
      return rm(temporary.path);
    }
    try {
      await copy.sync();
    } finally {
      await copy.close();
    }
    const original = join(this.#path, checkpointName(index));
    const path = source.path === original ? original.replace(/\.state$/, '.copy.state') : original;
    await rename(temporary.path, path);
    await syncDirectory(this.#path);
    await this.#added(path);
  }

  async #finished(finished: { index: number; sizeBytes: number }): Promise<void> {
    this.#newest = finished;
    await this.#added(join(this.#path, checkpointName(finished.index)));
  }

  /** Removes the files that a new one makes unnecessary. */
  async #added(addedPath: string): Promise<void> {
    this.#damaged.delete(addedPath);
    const candidates = await this.#candidates();
    const kept = this.#cover(candidates);
    for (const candidate of candidates) {
      const isSpare = candidate.index <= this.#coveredIndex && !kept.includes(candidate);
      if (isSpare) await rm(candidate.path);
    }
    await this.#attachments.removeUnused(async () => {
      const found = await Promise.all(
        kept.map((it) => this.#unlessDamaged(it, () => readDescription(it))),
      );
      return found.flatMap((description) => description?.references ?? []);
    });
  }

  /** Returns the undamaged checkpoints to keep, and updates `coveredIndex` from them. */
  #cover(candidates: readonly CheckpointPlace[]): readonly CheckpointPlace[] {
    const whole = candidates.filter(({ path }) => !this.#damaged.has(path));
    this.#coveredIndex = whole[KEPT_COUNT - 1]?.index ?? 0;
    return whole.slice(0, KEPT_COUNT);
  }

  async #unlessDamaged<T>(
    candidate: CheckpointPlace,
    read: () => Promise<T>,
  ): Promise<T | undefined> {
    try {
      return await read();
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.#damaged.add(candidate.path);
      this.#warn(`${error.summary}; skipped: using an older checkpoint or the log instead`);
      return undefined;
    }
  }

  /** The files whose names match a checkpoint's, newest first. */
  async #candidates(): Promise<CheckpointPlace[]> {
    const names = await readdir(this.#path).catch((error: unknown) => {
      if (hasSystemCode(error, 'ENOENT')) return [];
      throw error;
    });
    const found = names.flatMap((name) => {
      const digits = NAME_PATTERN.exec(name)?.[1];
      return digits === undefined
        ? []
        : [{ index: Number(digits), path: join(this.#path, name), attachments: this.#attachments }];
    });
    return found.sort((a, b) => b.index - a.index);
  }
}

async function openVerified(place: CheckpointPlace): Promise<FileHandle> {
  const handle = await openSyncable(place.path, 'r+');
  try {
    await readOpenCheckpoint(handle, place, VERIFYING);
    return handle;
  } catch (error) {
    await handle.close();
    throw error;
  }
}

/** File name of the checkpoint at `index`. */
export function checkpointName(index: number): string {
  return `${String(index).padStart(NAME_DIGITS, '0')}.state`;
}
