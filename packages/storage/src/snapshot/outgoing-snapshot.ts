// Reads a snapshot for another member: a view of the log up to a checkpoint, and that
// checkpoint's file, which stays readable through its handle when it is superseded. Every byte of a
// record is verified before it is given out.

import type { LogPosition, OutgoingSnapshot, RecordFilter } from '@queen-ts/raft';
import { SNAPSHOT_PIECE_BYTES_MAX } from '@queen-ts/raft';

import type { OpenCheckpoint } from '../checkpoint/checkpoint-export.ts';
import { ChunkPacker } from '../chunk-packer.ts';
import { StorageError } from '../errors.ts';
import { HOLES_CHUNK, logKey, purgePageKey } from '../log/keys.ts';
import type { LogWrite } from '../log/log-database.ts';
import type { LogView } from '../log/log-view.ts';
import { mergeRanges } from '../log/packing/packer.ts';
import { PurgeMap } from '../log/purge-map.ts';
import { touchesHole } from '../migrations/purge-bitmaps/index.ts';
import type { RecordHeader } from '../log/record-fields.ts';
import { payloadChunksOf } from '../log/record.ts';
import type { Held } from '../messages/transfer/catch-up.ts';
import type { OutgoingSegments } from '../messages/transfer/outgoing.ts';
import { PIECE_HEAD_BYTES, PieceChain } from './snapshot-piece.ts';
import { frameValue } from './value-stream.ts';

/** What a snapshot is read from. */
interface Sources {
  readonly view: LogView;
  readonly checkpoint: OpenCheckpoint;
  readonly segments: OutgoingSegments;
  /** See `LogStore.term`. */
  readonly termAt: (index: number) => number | undefined;
}

/** An {@link OutgoingSnapshot} over a log view, an open checkpoint and pinned segments. Closing it closes them all. */
export class LevelOutgoingSnapshot implements OutgoingSnapshot {
  readonly position: LogPosition;
  readonly membership: Uint8Array;
  expectedBytes = 0;
  readonly #termAt: Sources['termAt'];
  readonly #view: LogView;
  readonly #checkpoint: OpenCheckpoint;
  readonly #pieces: Generator<Uint8Array>;
  readonly #segments: OutgoingSegments;
  readonly #segmentPackets: AsyncGenerator<Uint8Array>;
  readonly #bodyBytes: number;
  readonly #filter: RecordFilter | undefined;
  #valueCount = 0;
  #stateAt = 0;
  /** The part of the snapshot that {@link next} is reading. */
  #stage: 'values' | 'state' | 'done' = 'values';
  readonly #chain = new PieceChain();
  #isClosed = false;

  constructor(
    { view, checkpoint, segments, termAt }: Sources,
    pieceBytes = SNAPSHOT_PIECE_BYTES_MAX,
    filter?: RecordFilter,
  ) {
    this.#filter = filter;
    this.#bodyBytes = pieceBytes - PIECE_HEAD_BYTES;
    this.#view = view;
    this.#termAt = termAt;
    this.#segments = segments;
    this.#segmentPackets = segments.packets(this.#bodyBytes);
    this.#checkpoint = checkpoint;
    this.position = checkpoint.loaded.position;
    this.membership = checkpoint.loaded.meta.membership;
    this.#pieces = this.#valuePieces();
  }

  omit(held: Uint8Array): number {
    const offers = JSON.parse(Buffer.from(held).toString()) as Held[];
    return this.#segments.omit(offers, (index) => this.#termAt(index) ?? this.#storedTerm(index));
  }

  async next(): Promise<Uint8Array | undefined> {
    if (this.expectedBytes === 0 && !this.#segments.isClosed)
      this.expectedBytes = this.#checkpoint.loaded.sizeBytes + (await this.#segments.estimate());
    if (
      this.#isClosed ||
      this.#segments.isClosed ||
      (this.#stage === 'values' && this.#view.isClosed)
    )
      throw this.#closedError();
    if (this.#stage === 'values') {
      const step = this.#view.verified(() => this.#pieces.next());
      if (step.done !== true) return step.value;
      this.#stage = 'state';
      // The log may delete records again while the segments are sent.
      this.#view.close();
    }
    return this.#stage === 'state' ? this.#statePiece() : undefined;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#view.close();
    await this.#segments.close();
    await this.#segmentPackets.return(undefined);
    await this.#checkpoint.close();
  }

  /** When moves fall behind the log's start, neither Raft's log nor the manifest has the terms in between. */
  #storedTerm(index: number): number | undefined {
    const { reader } = this.#view;
    if (index <= this.#segments.movedIndex || index > this.position.index) return undefined;
    return this.#view.verified(() =>
      reader.purges.nextKept(index, index + 1) === index ? reader.header(index).term : undefined,
    );
  }

  async #statePiece(): Promise<Uint8Array> {
    const { loaded } = this.#checkpoint;
    const length = Math.min(this.#bodyBytes, loaded.sizeBytes - this.#stateAt);
    if (length === 0) {
      const packet = await this.#segmentPackets.next();
      if (packet.done !== true)
        return this.#chain.encode({ kind: 'segments', bytes: packet.value });
      this.#stage = 'done';
      const stateBytes = this.#stateAt;
      return this.#chain.encode({ kind: 'end', valueCount: this.#valueCount, stateBytes });
    }
    const bytes = await this.#checkpoint.read(length);
    this.#stateAt += length;
    return this.#chain.encode({ kind: 'state', bytes });
  }

  /** Yields the `begin` piece, then all values, packed into pieces of the chosen size. */
  *#valuePieces(): Generator<Uint8Array> {
    yield this.#chain.encode({
      kind: 'begin',
      position: this.position,
      movedIndex: this.#segments.movedIndex,
      afterIndex: this.#segments.afterIndex,
      expectedBytes: this.expectedBytes,
    });
    const packer = new ChunkPacker(this.#bodyBytes);
    const pieceOf = (chunk: Uint8Array[]): Uint8Array =>
      this.#chain.encode({ kind: 'values', bytes: Buffer.concat(chunk) });
    for (const value of this.#values()) {
      this.#valueCount++;
      for (const chunk of packer.add(value)) yield pieceOf(chunk);
    }
    for (const chunk of packer.flush()) yield pieceOf(chunk);
  }

  /** Framed values in the order of their keys. */
  *#values(): Generator<Uint8Array> {
    const { reader } = this.#view;
    const { index: lastIndex } = this.position;
    const firstIndex = this.#segments.movedIndex + 1;
    for (
      let page = PurgeMap.pageCount(firstIndex) - 1;
      page < PurgeMap.pageCount(lastIndex);
      page++
    ) {
      const key = purgePageKey(page);
      const value = this.#view.get(key);
      if (value !== undefined) yield frameValue(key, value);
    }
    let index = reader.purges.nextKept(firstIndex, lastIndex + 1);
    while (index !== undefined) {
      yield* this.#recordValues(index);
      index = reader.purges.nextKept(index + 1, lastIndex + 1);
    }
  }

  *#recordValues(index: number): Generator<Uint8Array> {
    const { reader } = this.#view;
    // Reading the record verifies that it exists and is intact.
    const { header, head } = reader.record(index);
    const holes = reader.holes(header);
    const isFiltered = header.type === 'command' && index <= (this.#filter?.lastIndex ?? 0);
    const left = isFiltered ? this.#filter!.keep({ index, head }) : undefined;
    // A record that a purge has rewritten already holds only the payloads of the effects in its
    // head.
    const isRewritten = header.packing?.slices !== undefined;
    if (left !== undefined && !(isRewritten && left.head.length === head.length)) {
      return yield* this.#sparseValues(header, left, holes);
    }
    for (const chunk of [0, ...payloadChunksOf(header)]) {
      if (holes.has(chunk)) continue;
      const value =
        chunk === 0 ? this.#view.get(logKey(index, 0)) : reader.storedChunk(header, chunk);
      if (value !== undefined) yield frameValue(logKey(index, chunk), value);
    }
    const key = logKey(index, HOLES_CHUNK);
    const value = holes.size === 0 ? undefined : this.#view.get(key);
    if (value !== undefined) yield frameValue(key, value);
  }

  /** Yields the values of the record with only its kept parts. */
  *#sparseValues(
    header: RecordHeader,
    { head, kept }: ReturnType<RecordFilter['keep']>,
    holes: ReadonlySet<number>,
  ): Generator<Uint8Array> {
    const { reader, packer } = this.#view;
    // Skip ranges in purged chunks: they stopped being needed long before the checkpoint.
    const present = kept.filter((range) => !touchesHole(holes, range));
    const ranges = mergeRanges(present).map(({ from, toExclusive }) => {
      return { from, bytes: reader.payload(header, from, toExclusive) };
    });
    const writes: LogWrite[] = [];
    packer.pushSparse(writes, header, { head, ranges });
    for (const write of writes.toSorted((a, b) => Buffer.compare(a.key, b.key))) {
      if (write.type === 'put') yield frameValue(write.key, write.value);
    }
  }

  #closedError(): StorageError {
    const message = `the snapshot at ${this.position.index} is closed`;
    return new StorageError({ code: 'STORE_CLOSED', message });
  }
}
