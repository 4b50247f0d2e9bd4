// The one error type of this package. Every message is a single line that names the file or key and
// ends with one remedy, because it is what an operator sees when a node refuses to start.

import { isError } from '@queen-ts/base';

/** Stable names; callers switch on these, never on message text. */
export type StorageErrorCode =
  /** Files disagree with their checksums, their format or each other. The node must stop (I10). */
  | 'CORRUPTION'
  /** A read, write, sync or close failed; the store accepts nothing any more (I11). See `cause`. */
  | 'STORAGE_FAILED'
  /** The wanted entries lie before `firstIndex`, or the wanted bytes were purged. */
  | 'LOG_COMPACTED'
  /** What another member sent as a snapshot is damaged or incomplete; nothing here is affected. */
  | 'SNAPSHOT_INVALID'
  /** A snapshot does not fit on the disk; nothing here is affected. */
  | 'SNAPSHOT_TOO_LARGE'
  /** A backup file is damaged, truncated, or no backup. */
  | 'BACKUP_INVALID'
  /** The store was closed. */
  | 'STORE_CLOSED'
  /** Another opener holds the directory. */
  | 'DIRECTORY_LOCKED'
  /** The directory holds files, and they are not a data directory. */
  | 'DIRECTORY_FOREIGN'
  /** A restore or a recovery of the directory was interrupted. */
  | 'DIRECTORY_UNFINISHED'
  /** There is no data directory where one must exist. */
  | 'DIRECTORY_MISSING'
  /** The directory was written by a version of the format this program does not know. */
  | 'FORMAT_UNSUPPORTED'
  /** The directory, or a file in it, belongs to another node. */
  | 'NODE_MISMATCH';

/** What {@link StorageError} is built from. */
export interface StorageErrorOptions {
  readonly code: StorageErrorCode;
  /** One sentence, without the remedy. */
  readonly message: string;
  /** Facts for the log line: paths, keys, ranges. */
  readonly details?: Readonly<Record<string, string | number>>;
  readonly cause?: unknown;
  /** Replaces the remedy of the code. */
  readonly remedy?: string;
}

const REMEDIES: Readonly<Record<StorageErrorCode, string>> = {
  CORRUPTION:
    'keep the directory for inspection, then restore a complete copy of it; in a cluster, remove this member and restart it with an empty directory instead (a single node would lose all its data)',
  STORAGE_FAILED: 'check the disk (space, health, permissions) and restart the process',
  LOG_COMPACTED: 'read from firstIndex on, or transfer a snapshot',
  SNAPSHOT_INVALID: 'abandon it and receive another one',
  SNAPSHOT_TOO_LARGE:
    'enlarge the volume or delete data in the cluster, and this member catches up by itself; or remove it from the cluster and add it again with an empty directory',
  BACKUP_INVALID: 'use another copy of the backup, or take a new one',
  STORE_CLOSED: 'open the data directory again',
  DIRECTORY_LOCKED: 'stop the process that uses it, or set QUEEN_RAFT_DIR to another directory',
  DIRECTORY_FOREIGN: 'choose an empty directory; nothing in this one was changed',
  DIRECTORY_UNFINISHED: 'run the same command again',
  DIRECTORY_MISSING: 'name the QUEEN_RAFT_DIR of a stopped member',
  FORMAT_UNSUPPORTED: 'start the release that wrote it, or a newer one',
  NODE_MISMATCH: 'give this node its own directory and no files of another one',
};

/** For a damaged segment that no member can repair. */
export const SEGMENT_REMEDY =
  'keep all directories; `queen-ts recover --dir <path> --salvage` lists the lost messages, and with --yes keeps all the rest; or recover another member, or restore a backup';

const FILE_LIMIT_REMEDY =
  'raise the open-file limit (ulimit -n) and restart the process; the data is not damaged';

/** An operating or corruption error of the storage package. */
export class StorageError extends Error {
  override readonly name = 'StorageError';
  readonly code: StorageErrorCode;
  readonly details: Readonly<Record<string, string | number>>;
  /** The message without the remedy, on one line. */
  readonly summary: string;
  readonly remedy: string;

  constructor({
    code,
    message,
    details,
    cause,
    remedy = remedyOf(code, message, cause),
  }: StorageErrorOptions) {
    super(oneLine(`${message}; remedy: ${remedy}`), cause === undefined ? {} : { cause });
    this.code = code;
    this.details = details ?? {};
    this.remedy = remedy;
    this.summary = oneLine(message);
  }
}

/** Builds the CORRUPTION error of one file, directory or record. `where` opens the message. */
export function corruption(where: string, what: string, cause?: unknown): StorageError {
  return new StorageError({
    code: 'CORRUPTION',
    message: `${where}: ${what}`,
    details: { where },
    cause,
  });
}

/** Whether `error` says that a file or a record is not what it should be. */
export function isDamage(error: unknown): error is StorageError {
  return error instanceof StorageError && error.code === 'CORRUPTION';
}

/** The message of anything that was thrown, and of what caused it, on one line. */
export function describeError(error: unknown): string {
  if (!isError(error)) return oneLine(String(error));
  // Leave out the inner error's remedy, because the wrapping error adds its own.
  if (error instanceof StorageError) return error.summary;
  if (error.cause === undefined) return oneLine(error.message);
  return `${oneLine(error.message)}: ${describeError(error.cause)}`;
}

/** Whether `error` is a Node.js system error with this code, such as ENOENT. */
export function hasSystemCode(error: unknown, code: string): boolean {
  return isError(error) && 'code' in error && error.code === code;
}

/** Whether the text of an error is about a segment file. */
export function namesSegment(message: string): boolean {
  return /\d\.segment: /.test(message);
}

function remedyOf(code: StorageErrorCode, message: string, cause: unknown): string {
  if (isDamage(cause)) return cause.remedy;
  if (code === 'CORRUPTION' && namesSegment(message)) return SEGMENT_REMEDY;
  // LevelDB reports EMFILE and ENFILE only as text.
  const isFileLimit =
    code === 'STORAGE_FAILED' && /too many open files/i.test(describeError(cause));
  return isFileLimit ? FILE_LIMIT_REMEDY : REMEDIES[code];
}

function oneLine(text: string): string {
  return text.replaceAll(/\s*[\r\n]+\s*/g, ' ');
}
