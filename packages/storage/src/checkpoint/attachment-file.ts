// One attachment on disk: its pieces, and then a table with the 8-byte header of each (checkpoint-file.ts). Both
// checkpoints depend on it, so it is stored twice, and a piece that is damaged in one file is read from the other.

import { closeSync, openSync, read, readSync, statSync } from 'node:fs';
import { promisify } from 'node:util';

import { crc32 } from '@node-rs/crc32';
import type { Attachment } from '@queen-ts/base';
import { isOutOfFiles } from '@queen-ts/raft';

import { viewOf } from '../big-endian.ts';
import { corruption, describeError } from '../errors.ts';
import type { FailureLatch } from '../failure-latch.ts';
import { PIECE_HEADER_BYTES } from './checkpoint-file.ts';
import type { AttachmentReference } from './checkpoint-file.ts';

const readAsync = promisify(read);

/** Where an attachment is, and whom it tells. */
export interface AttachmentPlace {
  readonly paths: readonly string[];
  readonly latch: FailureLatch;
  readonly onDamage: (problem: string) => void;
  readonly onClose: () => void;
}

/** An open attachment. */
export class AttachmentFile implements Attachment {
  readonly reference: AttachmentReference;
  readonly pieceCount: number;
  /** The headers of the pieces. */
  readonly table: Uint8Array;
  /** Until this is set, damage to both files makes a load skip the checkpoint. Afterwards it stops the node. */
  isInUse = false;
  readonly #place: AttachmentPlace;
  readonly #descriptors: (number | undefined)[] = [];
  readonly #starts = [0];

  /** Throws CORRUPTION. */
  constructor(reference: AttachmentReference, place: AttachmentPlace) {
    this.reference = reference;
    this.pieceCount = reference.pieceCount;
    this.#place = place;
    const tableBytes = this.pieceCount * PIECE_HEADER_BYTES;
    try {
      for (const path of place.paths) {
        if (statSync(path, { throwIfNoEntry: false })?.size !== reference.tableAt + tableBytes)
          place.onDamage(`${path}: missing, or of the wrong size`);
      }
      this.table = this.#read(reference.tableAt, tableBytes, reference.tableChecksum);
    } catch (error) {
      this.close();
      throw error;
    }
    const view = viewOf(this.table);
    for (let at = 0; at < tableBytes; at += PIECE_HEADER_BYTES)
      this.#starts.push(this.#starts.at(-1)! + view.getUint32(at));
  }

  read(number: number): Uint8Array {
    const piece = (): Uint8Array => this.#read(...this.#placeOf(number));
    return this.isInUse ? this.#place.latch.verified(this.#place.paths[0]!, piece) : piece();
  }

  /** As {@link read}, and blocks only if the first file is damaged. */
  async load(number: number): Promise<Uint8Array> {
    const [at, length, checksum] = this.#placeOf(number);
    const bytes = Buffer.alloc(length);
    const [descriptor] = this.#descriptors;
    if (descriptor !== undefined)
      await readAsync(descriptor, bytes, 0, length, at).catch(() => undefined);
    return crc32(bytes) === checksum ? bytes : this.read(number);
  }

  close(): void {
    for (const descriptor of this.#descriptors.splice(0))
      if (descriptor !== undefined) closeSync(descriptor);
    this.#place.onClose();
  }

  #placeOf(number: number): [at: number, length: number, checksum: number] {
    const at = this.#starts[number]!;
    return [
      at,
      this.#starts[number + 1]! - at,
      viewOf(this.table).getUint32(number * PIECE_HEADER_BYTES + 4),
    ];
  }

  #read(at: number, length: number, checksum: number): Uint8Array {
    const { paths, onDamage } = this.#place;
    const bytes = Buffer.allocUnsafe(length);
    for (const [copy, path] of paths.entries()) {
      try {
        const descriptor = (this.#descriptors[copy] ??= openSync(path, 'r'));
        if (readSync(descriptor, bytes, 0, length, at) === length && crc32(bytes) === checksum)
          return bytes;
        onDamage(`${path}: a checksum mismatch at byte ${at}`);
      } catch (error) {
        if (isOutOfFiles(error)) throw error;
        onDamage(`${path}: ${describeError(error)}`);
      }
    }
    throw corruption(paths[0]!, `missing or damaged at byte ${at}, and so is its copy`);
  }
}
