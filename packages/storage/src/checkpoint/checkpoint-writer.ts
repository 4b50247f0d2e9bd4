// Writes one checkpoint to a temporary file, and renames it when it is complete and durable, so
// that a crash leaves either all of it or nothing. It never touches the log.

import { rename, rm, type FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';

import { crc32 } from '@node-rs/crc32';
import { assert } from '@queen-ts/base';
import type { AttachmentSource } from '@queen-ts/base';
import type { CheckpointMeta, CheckpointWriter, LogPosition } from '@queen-ts/raft';
import { isOutOfFiles } from '@queen-ts/raft';

import {
  CHECKPOINT_HEADER_BYTES,
  encodeDescription,
  encodeHeader,
  PIECE_HEADER_BYTES,
  pieceHeader,
  SYNC_BYTES,
  WRITE_BYTES,
} from './checkpoint-file.ts';
import type { AttachmentDirectory } from './attachment-directory.ts';
import type { AttachmentReference } from './checkpoint-file.ts';
import type { FailureLatch } from '../failure-latch.ts';
import { openSyncable, syncDirectory } from '../files.ts';

/** Options of a {@link CheckpointFileWriter}. */
export interface WriterOptions {
  /** The file that is written, and then renamed to `pathOf(index)`. */
  readonly temporaryPath: string;
  readonly pathOf: (index: number) => string;
  readonly attachments: AttachmentDirectory;
  readonly latch: FailureLatch;
  /** Returns the position of the durable log record at an index. */
  readonly positionOf: (index: number) => LogPosition;
  /** Called after the rename. `onEnded` is called whenever writing ends, successfully or not. */
  readonly onFinished: (finished: { index: number; sizeBytes: number }) => Promise<void>;
  readonly onEnded: () => void;
}

/** {@link CheckpointWriter} on a file. */
export class CheckpointFileWriter implements CheckpointWriter {
  readonly #options: WriterOptions;
  readonly #handle: FileHandle;
  readonly #references: AttachmentReference[] = [];
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  #unsyncedBytes = 0;
  #pieceCount = 0;
  #piecesChecksum = 0;
  #sizeBytes = CHECKPOINT_HEADER_BYTES;
  #isEnded = false;

  private constructor(options: WriterOptions, handle: FileHandle) {
    this.#options = options;
    this.#handle = handle;
  }

  /** Creates the temporary file; what a crash left there is overwritten. */
  static async create(options: WriterOptions): Promise<CheckpointFileWriter> {
    const handle = await openSyncable(options.temporaryPath, 'w');
    const writer = new CheckpointFileWriter(options, handle);
    writer.#collect(new Uint8Array(CHECKPOINT_HEADER_BYTES));
    return writer;
  }

  async write(piece: Uint8Array): Promise<void> {
    assert(!this.#isEnded, 'a piece for a checkpoint that has ended');
    this.#append(piece);
    this.#pieceCount++;
    if (this.#pendingBytes >= WRITE_BYTES) await this.#guarded(() => this.#flush());
  }

  async attach(source: AttachmentSource): Promise<void> {
    await this.#guarded(async () => {
      this.#references.push(await this.#options.attachments.store(source));
    });
  }

  async finish(meta: CheckpointMeta): Promise<void> {
    assert(!this.#isEnded, 'a checkpoint is finished once');
    await this.#guarded(() => this.#finish(meta));
  }

  async abandon(): Promise<void> {
    if (this.#isEnded) return;
    await this.#guarded(async () => {
      this.#end();
      await this.#handle.close();
      await rm(this.#options.temporaryPath, { force: true });
    });
  }

  async #finish(meta: CheckpointMeta): Promise<void> {
    const { temporaryPath, pathOf, positionOf, onFinished } = this.#options;
    const position = positionOf(meta.index);
    const pieceCount = this.#pieceCount;
    const description = encodeDescription({ meta, references: this.#references });
    this.#append(description);
    await this.#flush();
    const header = encodeHeader(
      {
        position,
        pieceCount,
        piecesChecksum: this.#piecesChecksum,
        sizeBytes: this.#sizeBytes,
        descriptionBytes: description.byteLength,
      },
      this.#references.length > 0,
    );
    await this.#handle.write(header, 0, header.byteLength, 0);
    await this.#handle.sync();
    this.#end();
    await this.#handle.close();
    await rename(temporaryPath, pathOf(meta.index));
    await syncDirectory(dirname(temporaryPath));
    await onFinished({ index: meta.index, sizeBytes: this.#sizeBytes });
  }

  #append(piece: Uint8Array): void {
    const header = pieceHeader(piece);
    this.#piecesChecksum = crc32(header, this.#piecesChecksum);
    this.#sizeBytes += PIECE_HEADER_BYTES + piece.byteLength;
    this.#collect(header);
    this.#collect(piece);
  }

  #collect(bytes: Uint8Array): void {
    this.#pending.push(bytes);
    this.#pendingBytes += bytes.byteLength;
  }

  async #flush(): Promise<void> {
    const bytes = Buffer.concat(this.#pending);
    this.#pending = [];
    this.#pendingBytes = 0;
    await this.#handle.appendFile(bytes);
    this.#unsyncedBytes += bytes.byteLength;
    if (this.#unsyncedBytes < SYNC_BYTES) return;
    this.#unsyncedBytes = 0;
    await this.#handle.datasync();
  }

  #end(): void {
    this.#isEnded = true;
    this.#options.onEnded();
  }

  /** Runs a write. A failure stops all writes to the data directory (I11). */
  async #guarded(run: () => Promise<void>): Promise<void> {
    const { latch, temporaryPath } = this.#options;
    try {
      latch.check();
      await run();
    } catch (error) {
      if (!this.#isEnded) this.#end();
      // Ignore a failed close, so that the original error is the one reported.
      await this.#handle.close().catch(() => undefined);
      throw isOutOfFiles(error) ? error : latch.trip(`writing ${temporaryPath}`, error);
    }
  }
}
