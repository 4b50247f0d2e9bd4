// Verifies the values of a snapshot as they arrive, in key order: every record must pass its own
// checksums, and every missing one must be marked as purged. These are the rules for reading the records
// before the log start, applied before any of the snapshot is used.

import type { LogPosition } from '@queen-ts/raft';

import { decodeHoles, decodePurgePage, isProblem } from '../migrations/purge-bitmaps/index.ts';
import { HOLES_CHUNK, parseLogKey, parsePurgePageKey } from '../log/keys.ts';
import type { PurgeMap } from '../log/purge-map.ts';
import { checkPayloadChunk, decodeRecord, payloadChunksOf } from '../log/record.ts';
import type { RecordHeader } from '../log/record-fields.ts';
import type { StreamedValue } from './value-stream.ts';

interface OpenRecord {
  readonly header: RecordHeader;
  readonly chunks: ReadonlySet<number>;
  /** The chunks received so far. `holes` lists the purged ones. */
  readonly seen: Set<number>;
  holes: ReadonlySet<number>;
}

/** Verifies one snapshot. Every method returns what is wrong, or `undefined`. */
export class SnapshotVerifier {
  readonly #position: LogPosition;
  readonly #purges: PurgeMap;
  #lastPage = -1;
  #lastIndex = 0;
  #lastChunk = 0;
  #term = 0;
  #open: OpenRecord | undefined;

  /** @param purges the purge map, backed by the pages that were accepted so far. */
  constructor(position: LogPosition, purges: PurgeMap) {
    this.#position = position;
    this.#purges = purges;
  }

  /** Takes the next value. */
  accept({ key, value }: StreamedValue): string | undefined {
    const page = parsePurgePageKey(key);
    if (page !== undefined) return this.#page(page, value);
    const found = parseLogKey(key);
    if (found === undefined) return `unexpected key ${Buffer.from(key).toString('hex')}`;
    const { index, chunk } = found;
    const problem = chunk === 0 ? this.#header(index, value) : this.#chunk(found, value);
    return problem && `record ${index} chunk ${chunk}: ${problem}`;
  }

  /** Runs the final checks, after the last value. */
  finish(): string | undefined {
    return this.#closeRecord() ?? this.#checkGap(this.#position.index + 1);
  }

  #page(number: number, value: Uint8Array): string | undefined {
    if (number <= this.#lastPage || this.#lastIndex > 0) return `purge page ${number} out of order`;
    this.#lastPage = number;
    const page = decodePurgePage(number, value);
    return isProblem(page) ? `purge page ${number}: ${page.problem}` : undefined;
  }

  #header(index: number, value: Uint8Array): string | undefined {
    if (index <= this.#lastIndex || index > this.#position.index) return 'out of order';
    const problem = this.#closeRecord() ?? this.#checkGap(index);
    if (problem !== undefined) return problem;
    const record = decodeRecord(value);
    if (typeof record === 'string') return record;
    const { header } = record;
    if (header.index !== index) return `holds record ${header.index}`;
    if (header.term < this.#term) return `term ${header.term} after ${this.#term}`;
    if (index === this.#position.index && !this.#isAtPosition(header)) return 'of another history';
    this.#open = {
      header,
      chunks: new Set(payloadChunksOf(header)),
      seen: new Set(),
      holes: new Set(),
    };
    this.#lastIndex = index;
    this.#lastChunk = 0;
    this.#term = header.term;
    return undefined;
  }

  #chunk(key: { index: number; chunk: number }, value: Uint8Array): string | undefined {
    const open = this.#open;
    const { index, chunk } = key;
    if (open?.header.index !== index || chunk <= this.#lastChunk) return 'out of order';
    this.#lastChunk = chunk;
    const { header } = open;
    if (chunk === HOLES_CHUNK && header.packing === undefined) {
      const holes = decodeHoles(index, header.payloadChecksums.length, value);
      if (typeof holes === 'string') return holes;
      open.holes = holes;
      return undefined;
    }
    if (!open.chunks.has(chunk)) return 'beyond the payload';
    open.seen.add(chunk);
    return checkPayloadChunk(header, chunk, value);
  }

  #closeRecord(): string | undefined {
    const open = this.#open;
    if (open === undefined) return undefined;
    const { header, chunks, seen, holes } = open;
    for (const chunk of chunks) {
      if (seen.has(chunk) !== holes.has(chunk)) continue;
      return `record ${header.index} chunk ${chunk}: missing, or present although marked as purged`;
    }
    return undefined;
  }

  /** Checks that every record between the last one and `index` was purged. */
  #checkGap(index: number): string | undefined {
    const missing = this.#purges.nextKept(this.#lastIndex + 1, index);
    return missing === undefined ? undefined : `record ${missing} is missing`;
  }

  #isAtPosition({ term, checksum }: RecordHeader): boolean {
    return term === this.#position.term && checksum === this.#position.checksum;
  }
}
