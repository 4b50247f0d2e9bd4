// What a job's record keeps of its history, and the bytes of that and of the entries (docs/internals/format/jobs.md).

import { ByteReader, ByteWriter, Slab } from '@queen-ts/base';

/** The older entries lie in the log, in chunks. The newest may be in the record. */
export interface History {
  /** The number of its entries, and how many of them are steps, or events from before cluster version 9. */
  readonly length: number;
  readonly steps: number;
  /** A worker must know this many entries before it adds any: up to the last of a worker, or the cancellation. */
  readonly written: number;
  /** The called children whose ends are yet to be appended. */
  readonly openChildren: number;
  /** When the job goes on if it is suspended, and otherwise when it last did. 0 for never. */
  readonly wakeMs: number;
  /** The size of all entries. */
  readonly bytes: number;
  /** See {@link chunksOf}. */
  readonly chunks: Uint8Array;
  /** The entries after those of the chunks. */
  readonly tail: Uint8Array;
  /** From cluster version 9, once any of it is needed. */
  readonly books: Books | undefined;
}

/** What the broker must know of the entries without reading them. */
export interface Books {
  /** The undos that are owed, and the open children whose completion will owe one. */
  readonly owed: number;
  readonly undoCalls: number;
  /** See {@link MARK}. */
  readonly marks: number;
  readonly events: number;
  readonly eventBytes: number;
}

export const MARK = {
  /** It has an `abort`, and that has an error. */
  ABORTED: 1,
  FAILING: 2,
  /** Its latest suspension has blocked the job. */
  BLOCKED: 4,
  /** It has an `undo` that has not run. */
  SKIPPED: 8,
  /** Its cancellation has come during a delivery whose worker may not have seen it. */
  UNSEEN: 16,
} as const;

export const NO_BOOKS: Books = { owed: 0, undoCalls: 0, marks: 0, events: 0, eventBytes: 0 };

/** `count` consecutive entries in the payload of a log entry. */
export interface Chunk {
  readonly count: number;
  readonly entryIndex: number;
  readonly blockStart: number;
  readonly blockSize: number;
}

/** Times are milliseconds of log time. `dueMs` is 0 if it starts no wait. `json` may be sealed. */
export interface Entry {
  readonly clockMs: number;
  readonly dueMs: number;
  readonly json: Uint8Array;
}

const NO_BYTES = new Uint8Array(0);

const SLAB = new Slab();

/** About what the numbers of a history take in its record. */
const HEAD_BYTES = 24;
const BOOKS_BYTES = 8;

export const NO_HISTORY: History = {
  length: 0,
  steps: 0,
  written: 0,
  openChildren: 0,
  wakeMs: 0,
  bytes: 0,
  chunks: NO_BYTES,
  tail: NO_BYTES,
  books: undefined,
};

export function hasMark(history: History | undefined, mark: number): boolean {
  return ((history?.books?.marks ?? 0) & mark) !== 0;
}

/** The same history if its books have these values. */
export function withBooks(history: History, changes: Partial<Books>): History {
  const old = history.books ?? NO_BOOKS;
  const isSame = Object.entries(changes).every(([name, it]) => old[name as keyof Books] === it);
  return isSame ? history : { ...history, books: { ...old, ...changes } };
}

export function withMark(history: History, mark: number, isSet = true): History {
  const { marks } = history.books ?? NO_BOOKS;
  return withBooks(history, { marks: isSet ? marks | mark : marks & ~mark });
}

/** A copy for a decoded record. Those are not kept, except in a small cache. */
export function copyOf(bytes: Uint8Array): Uint8Array {
  return bytes.length === 0 ? NO_BYTES : SLAB.copyBytes(bytes, bytes.length);
}

export function writeHistory(out: ByteWriter, history: History): void {
  const { chunks, tail, books } = history;
  if (books !== undefined) {
    // No history has a step without an entry.
    const { owed, undoCalls, marks, events, eventBytes } = books;
    for (const it of [0, 1, owed, undoCalls, marks, events, eventBytes]) out.varint(it);
  }
  out.varint(history.length);
  out.varint(history.steps);
  out.varint(history.written);
  out.varint(history.openChildren);
  out.varint(history.wakeMs);
  out.varint(history.bytes);
  out.varint(chunks.length);
  out.raw(chunks);
  out.raw(tail);
}

/** It reads to the end, and keeps nothing of the reader's bytes. */
export function readHistory(reader: ByteReader): History {
  const length = reader.varint();
  const steps = reader.varint();
  const books = length === 0 && steps === 1 ? readBooks(reader) : undefined;
  return {
    length: books ? reader.varint() : length,
    steps: books ? reader.varint() : steps,
    written: reader.varint(),
    openChildren: reader.varint(),
    wakeMs: reader.varint(),
    bytes: reader.varint(),
    chunks: copyOf(reader.raw(reader.varint())),
    tail: copyOf(reader.raw(reader.remaining)),
    books,
  };
}

function readBooks(reader: ByteReader): Books {
  return {
    owed: reader.varint(),
    undoCalls: reader.varint(),
    marks: reader.varint(),
    events: reader.varint(),
    eventBytes: reader.varint(),
  };
}

/** Oldest first. */
export function chunksOf(history: History | undefined): Chunk[] {
  const chunks: Chunk[] = [];
  for (const reader = new ByteReader(history?.chunks ?? NO_BYTES); reader.remaining > 0;)
    chunks.push({
      count: reader.varint(),
      entryIndex: reader.varint(),
      blockStart: reader.varint(),
      blockSize: reader.varint(),
    });
  return chunks;
}

export function encodeChunks(chunks: readonly Chunk[]): Uint8Array {
  const out = new ByteWriter({ capacity: 16 * chunks.length });
  for (const { count, entryIndex, blockStart, blockSize } of chunks)
    for (const it of [count, entryIndex, blockStart, blockSize]) out.varint(it);
  return out.written();
}

export function writeEntry(out: ByteWriter, { clockMs, dueMs, json }: Entry): void {
  out.varint(clockMs);
  out.varint(dueMs && dueMs - clockMs + 1);
  out.varint(json.length);
  out.raw(json);
}

/** The entries of a chunk or a tail. They point into `bytes`. */
export function entriesIn(bytes: Uint8Array): Entry[] {
  const entries: Entry[] = [];
  for (const reader = new ByteReader(bytes); reader.remaining > 0;) {
    const [clockMs, delay] = [reader.varint(), reader.varint()];
    entries.push({
      clockMs,
      dueMs: delay && clockMs + delay - 1,
      json: reader.raw(reader.varint()),
    });
  }
  return entries;
}

export function memorySizeOf(history: History | undefined): number {
  if (history === undefined) return 0;
  return (
    HEAD_BYTES + (history.books ? BOOKS_BYTES : 0) + history.chunks.length + history.tail.length
  );
}

export function loggedSizeOf(history: History | undefined): number {
  return history === undefined ? 0 : history.bytes - history.tail.length;
}

/** The size of the chunks that a change of a history no longer needs. Only a merge shortens their list. */
export function releasedSize(old: History | undefined, now: History | undefined): number {
  if (old === undefined || old.chunks.length <= (now?.chunks.length ?? 0)) return 0;
  const kept = Math.max(0, chunksOf(now).length - 1);
  return chunksOf(old)
    .slice(kept)
    .reduce((sum, it) => sum + it.blockSize, 0);
}
