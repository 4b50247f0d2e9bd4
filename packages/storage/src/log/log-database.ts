// The LevelDB database that stores the log: its options, creation and opening, and its origin
// record, which names the node that owns the log. Opening never creates, repairs or ignores
// anything.
//
//   origin record, key (0, 0), 24 bytes, big-endian:
//   offset  size  field
//   0       4     CRC-32 of bytes [4, 24)
//   4       1     log format version, 1
//   5       3     zero
//   8       8     node id
//   16      8     incarnation

import { isError } from '@queen-ts/base';
import { crc32 } from '@node-rs/crc32';

import { readU64, viewOf, writeU64 } from '../big-endian.ts';
import { corruption, describeError, StorageError } from '../errors.ts';
import type { NodeIdentity } from '../directory/identity.ts';
import { logKey, ORIGIN_INDEX } from './keys.ts';
import { Level } from './leveldb/level.ts';

/** Directory name inside the data directory. */
export const LOG_DIRECTORY = 'log';

/** Version of the log format as a whole. */
const LOG_FORMAT_VERSION = 1;

/**
 * LevelDB's largest write buffer, in bytes: one write-ahead file and one level-0 table of this size. Two can
 * be in memory at a time. It suits a log that holds all messages, as before cluster version 4.
 */
export const WRITE_BUFFER_BYTES = 33_554_432;

/**
 * The write buffer of a log whose messages move to segments. Appends wait while LevelDB syncs a table and deletes its
 * write-ahead file, about 3 ms for each MiB.
 */
export const SMALL_WRITE_BUFFER_BYTES = 8_388_608;

/**
 * The I/O errors that mean damage: a table is gone, or a block lies beyond its mapped end. LevelDB gives
 * the cause only as text, and `getSync` gives no code either.
 */
const DAMAGE_IO_ERROR =
  /^IO error: .*(No such file or directory|Invalid argument|cannot find the file specified\.?)\s*$/;

const ORIGIN_BYTES = 24;
const LEVEL_OPTIONS = {
  keyEncoding: 'view',
  valueEncoding: 'view',
  // Payload is often compressed or small, and the log is read rarely: Snappy only costs time.
  compression: false,
  // Reading a small record costs one block. A payload chunk gets a block of its own.
  blockSize: 16_384,
  cacheSize: 8_388_608,
  maxOpenFiles: 256,
} as const;

/** One write of a batch. */
export type LogWrite =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

/**
 * The part of LevelDB that the store uses once the log is recovered; tests pass one that fails. It
 * has no snapshots, iterators or asynchronous reads: a key that changes while one of them is open
 * can return to its old value (leveldb/split-keys.ts).
 */
export interface LogDatabase {
  batch(operations: LogWrite[], options: { sync: boolean }): Promise<void>;
  getSync(key: Uint8Array): Uint8Array | undefined;
  /** The approximate size on disk of a key range, in bytes. */
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>;
  /** Rewrites the tables of a key range, which frees the space of deleted values. */
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>;
  close(): Promise<void>;
}

/** The database as recovery needs it. */
export type LogLevel = Level<Uint8Array, Uint8Array>;

/** Creates the database with its origin record, synced, and closes it. */
export async function createLogDatabase(path: string, owner: NodeIdentity): Promise<void> {
  const level: LogLevel = new Level(path, LEVEL_OPTIONS);
  await level.open({ ...LEVEL_OPTIONS, createIfMissing: true, errorIfExists: true });
  try {
    await level.put(logKey(ORIGIN_INDEX, 0), encodeOrigin(owner), { sync: true });
  } finally {
    await level.close();
  }
}

/**
 * Opens an existing database and verifies its origin. The caller has run the preflight.
 * Throws CORRUPTION, DIRECTORY_LOCKED, FORMAT_UNSUPPORTED, NODE_MISMATCH or STORAGE_FAILED.
 * @param isShared allows {@link shareLogDatabase}.
 */
export async function openLogDatabase(
  path: string,
  owner: NodeIdentity,
  writeBufferBytes: number,
  isShared = false,
): Promise<LogLevel> {
  const options = {
    ...LEVEL_OPTIONS,
    multithreading: isShared,
    writeBufferSize: writeBufferBytes,
    maxFileSize: Math.max(writeBufferBytes, SMALL_WRITE_BUFFER_BYTES),
    createIfMissing: false,
    errorIfExists: false,
  };
  const level: LogLevel = new Level(path, options);
  try {
    await level.open(options);
  } catch (error) {
    throw openError(path, error);
  }
  try {
    verifyOrigin(path, owner, await level.get(logKey(ORIGIN_INDEX, 0)));
  } catch (error) {
    await level.close();
    throw isLevelDamage(error) ? corruption(path, describeError(error), error) : error;
  }
  return level;
}

/**
 * Opens a second handle on a database that another thread of this process holds open. This handle must be
 * closed first, because the first one owns the database's block cache and filter.
 */
export async function shareLogDatabase(path: string): Promise<LogLevel> {
  const options = { ...LEVEL_OPTIONS, multithreading: true, createIfMissing: false };
  const level: LogLevel = new Level(path, options);
  await level.open(options);
  return level;
}

/**
 * Whether LevelDB itself reports damage: a bad block, a missing or short file. Other I/O errors, such as
 * a lack of file descriptors or memory, say nothing about the data.
 */
export function isLevelDamage(error: unknown): boolean {
  if (['LEVEL_CORRUPTION', 'LEVEL_NOT_FOUND'].includes(levelCode(error))) return true;
  const cause = isError(error) ? (error.cause ?? error) : undefined;
  return isError(cause) && DAMAGE_IO_ERROR.test(cause.message);
}

/** LevelDB's error code of `error`, or of what caused it; empty if there is none. */
export function levelCode(error: unknown): string {
  const cause = isError(error) ? error.cause : undefined;
  for (const candidate of [cause, error]) {
    if (!isError(candidate) || !('code' in candidate)) continue;
    if (typeof candidate.code === 'string') return candidate.code;
  }
  return '';
}

function openError(path: string, error: unknown): StorageError {
  const cause = isError(error) && error.cause !== undefined ? error.cause : error;
  const code = levelCode(error);
  const details = { path };
  if (code === 'LEVEL_LOCKED') {
    const message = `${path}: opened by another process`;
    return new StorageError({ code: 'DIRECTORY_LOCKED', message, details, cause: error });
  }
  if (code === 'LEVEL_CORRUPTION' || code === 'LEVEL_NOT_FOUND') {
    return corruption(path, `LevelDB cannot open it: ${describeError(cause)}`, error);
  }
  const message = `${path}: LevelDB cannot open it: ${describeError(cause)}`;
  return new StorageError({ code: 'STORAGE_FAILED', message, details, cause: error });
}

function encodeOrigin(owner: NodeIdentity): Uint8Array {
  const bytes = new Uint8Array(ORIGIN_BYTES);
  const view = viewOf(bytes);
  view.setUint8(4, LOG_FORMAT_VERSION);
  writeU64(view, 8, owner.nodeId);
  writeU64(view, 16, owner.incarnation);
  view.setUint32(0, crc32(bytes.subarray(4)));
  return bytes;
}

function verifyOrigin(path: string, owner: NodeIdentity, bytes: Uint8Array | undefined): void {
  const details = { path };
  if (bytes === undefined) throw corruption(path, 'the origin record is missing');
  const view = viewOf(bytes);
  if (bytes.byteLength !== ORIGIN_BYTES || crc32(bytes.subarray(4)) !== view.getUint32(0)) {
    throw corruption(path, 'the origin record has a checksum mismatch');
  }
  const version = view.getUint8(4);
  if (version !== LOG_FORMAT_VERSION) {
    const message = `${path}: unknown log format version ${version}`;
    throw new StorageError({ code: 'FORMAT_UNSUPPORTED', message, details });
  }
  const nodeId = readU64(view, 8);
  const incarnation = readU64(view, 16);
  if (nodeId !== owner.nodeId || incarnation !== owner.incarnation) {
    const message = `${path}: is the log of node ${nodeId}, incarnation ${incarnation}, but this is node ${owner.nodeId}, incarnation ${owner.incarnation}`;
    throw new StorageError({ code: 'NODE_MISMATCH', message, details });
  }
}
