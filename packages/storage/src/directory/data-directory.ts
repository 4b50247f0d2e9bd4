// The data directory as a whole: its files, its crash-safe creation, and the checks that make it
// refuse to open.
//
//   identity.json   whose directory this is, and its version; written last, so its presence ends creation
//   vote            hard state (hard-state.ts)
//   durable         lower bound of the durable log (durable-bound.ts)
//   log/            the Raft log, a LevelDB (log-database.ts, record.ts)
//   checkpoints/    states to start from (checkpoint-directory.ts); made with the first one
//   messages/       segments and their manifest (messages/); from version 4 on
//   incoming/       a snapshot that is being received or put into use (installation.ts)
//   mirror.json     on a node of a standby: whose copy this is (mirror-file.ts)
//   lock/           exclusive use (directory-lock.ts); no data
//   damaged         what a running node found damaged (damage-note.ts)
//   spill           swap space, without a name but for a moment (spill-file.ts)
//   creating        only while the directory is being created
//   restoring/, recovering   only during a restore or a recovery (unfinished.ts)

import { readdir, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';

import { assert, InvariantError, type Rng } from '@queen-ts/base';
import type {
  CheckpointStore,
  HardStateStore,
  LogPosition,
  LogStore,
  NodeId,
  SnapshotStore,
} from '@queen-ts/raft';

import { ATTACHMENT_DIRECTORY } from '../checkpoint/attachment-directory.ts';
import { CHECKPOINT_DIRECTORY, CheckpointDirectory } from '../checkpoint/checkpoint-directory.ts';
import { checkDamageNote, noteDamage } from './damage-note.ts';
import { DirectoryLock, LOCK_DIRECTORY } from './directory-lock.ts';
import { DirectoryVersion } from './directory-version.ts';
import {
  BOUND_FILE,
  createDurableBound,
  type LogStart,
  type Schedule,
} from '../log/durable-bound.ts';
import { corruption, describeError, hasSystemCode, StorageError } from '../errors.ts';
import { FailureLatch } from '../failure-latch.ts';
import {
  closeToOthers,
  makeDirectory,
  OWNER_ONLY,
  syncDirectory,
  writeFileAtomically,
} from '../files.ts';
import { createHardStateFile, HardStateFile, VOTE_FILE } from './hard-state.ts';
import {
  IDENTITY_FILE,
  newIdentity,
  readIdentity,
  writeIdentity,
  type IdentityFile,
  type NodeIdentity,
} from './identity.ts';
import { createLogDatabase, LOG_DIRECTORY, WRITE_BUFFER_BYTES } from '../log/log-database.ts';
import { INCOMING_DIRECTORY, settleIncoming } from '../snapshot/installation.ts';
import { LevelLogStore, type RecoveredLog } from '../log/log-store.ts';
import { Packer } from '../log/packing/packer.ts';
import type { ContentHints } from '../log/packing/packer.ts';
import { recoverLog, type OnEntry } from '../log/recover.ts';
import type { LogThreadOptions } from '../log/thread/log-thread.ts';
import type { MessageStoreOptions } from '../messages/open-store.ts';
import { MESSAGES_DIRECTORY } from '../messages/segment-files.ts';
import { MIRROR_FILE } from './mirror-file.ts';
import { checkFinished, RECOVERING_FILE } from './unfinished.ts';
import { SnapshotDirectory } from '../snapshot/snapshot-directory.ts';
import { SpillFile } from './spill-file.ts';

/** Default bound on the entries kept in memory, in bytes. */
export const ENTRY_CACHE_BYTES = 67_108_864;

const CREATING_FILE = 'creating';
const SPILL_FILE = 'spill';
const LOG_START: LogStart = { index: 0, term: 0, checksum: 0 };
/** The names of the files and subdirectories that hold data, apart from identity.json. */
export const DATA_NAMES = [
  VOTE_FILE,
  BOUND_FILE,
  LOG_DIRECTORY,
  CHECKPOINT_DIRECTORY,
  ATTACHMENT_DIRECTORY,
  MESSAGES_DIRECTORY,
  INCOMING_DIRECTORY,
  MIRROR_FILE,
];
/**
 * Names that an empty directory may contain: our files without data, and a new file system's own.
 */
const IGNORED_NAMES = new Set([LOCK_DIRECTORY, SPILL_FILE, 'lost+found']);

/** How to open a data directory. */
export interface DataDirectoryOptions {
  /** The directory; created, with its parents, if it does not exist. */
  readonly path: string;
  /** This process's node id. The directory must belong to that node. */
  readonly nodeId: NodeId;
  /** Draws the incarnation of a new directory. Must be unpredictable and unseeded in production. */
  readonly rng: Rng;
  /** Runs the periodic write of the durable bound. */
  readonly schedule: Schedule;
  /**
   * Called once, with the first storage error, even a background one. The process must then end.
   */
  readonly onFailure?: (error: StorageError) => void;
  /** Called for each snapshot that is refused for lack of disk space. The directory stays usable. */
  readonly onSnapshotTooLarge?: (error: StorageError) => void;
  /** Also opens a directory whose recovery was interrupted. */
  readonly isRecovering?: true;
}

/** How to open the log. */
export interface OpenLogOptions {
  /**
   * The position of the state that the entries will be applied to: a checkpoint's position, or all
   * zero for an empty state. Only the entries after it are replayed. If absent, replay begins at
   * the log's start.
   */
  readonly from?: LogPosition;
  /**
   * Receives every replayed entry, verified and in order, before `openLog` resolves. If `openLog`
   * then rejects, the caller must discard what it built from the entries.
   */
  readonly onEntry?: OnEntry;
  /**
   * Bound on the newest entries kept in memory, and on the older payload slices that were read last, in
   * bytes each; {@link ENTRY_CACHE_BYTES} if absent.
   */
  readonly cacheBytes?: number;
  /** Whether payload bytes hold encrypted data, which is not compressed. By default, none do. */
  readonly isSealed?: (bytes: Uint8Array) => boolean;
  /** See {@link ContentHints.blocksOf}. */
  readonly blocksOf?: ContentHints['blocksOf'];
  /** LevelDB's write buffer in bytes; {@link WRITE_BUFFER_BYTES} if absent. */
  readonly writeBufferBytes?: number;
  /** Gives the log a thread for appends and cold reads. If absent, the caller's thread does both. */
  readonly thread?: LogThreadOptions | undefined;
  readonly messages?: MessageStoreOptions;
}

/**
 * Opens the data directory at `path`, or creates one if there is nothing there.
 *
 * Throws a {@link StorageError} whose one-line message names the file and the remedy:
 * DIRECTORY_FOREIGN, DIRECTORY_UNFINISHED, FORMAT_UNSUPPORTED, NODE_MISMATCH, DIRECTORY_LOCKED,
 * CORRUPTION, or STORAGE_FAILED for an error of the file system. Nothing is changed when it refuses.
 */
export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const path = resolve(options.path);
  try {
    return await openOrCreate({ ...options, path });
  } catch (error) {
    throw translate(path, error);
  }
}

/** An open data directory. */
export class DataDirectory {
  /** Absolute path. */
  readonly path: string;
  readonly identity: NodeIdentity;
  /** The highest cluster version whose formats it may contain; 1 when it is new. */
  readonly version: DirectoryVersion;
  /** Whether this call of `openDataDirectory` created the directory. */
  readonly isNew: boolean;
  /** Term, vote and commit index. */
  readonly hardState: HardStateStore;
  /** The checkpoint store. Loading works at any time; writing needs the log to be open. */
  readonly checkpoints: CheckpointStore;
  /** The snapshot store, for members that need compacted entries. It needs the log to be open. */
  readonly snapshots: SnapshotStore;
  readonly #snapshots: SnapshotDirectory;
  readonly #checkpoints: CheckpointDirectory;
  readonly #hardState: HardStateFile;
  readonly #lock: DirectoryLock;
  readonly #latch: FailureLatch;
  readonly #schedule: Schedule;
  readonly #warnings: string[] = [];
  #log: LogStore | undefined;
  #onWarning: ((warning: string) => void) | undefined;
  #isLogOpened = false;
  #closing: Promise<void> | undefined;

  /** Use {@link openDataDirectory}. */
  constructor(parts: {
    readonly options: DataDirectoryOptions;
    readonly identity: NodeIdentity;
    readonly version?: number;
    readonly isNew: boolean;
    readonly hardState: HardStateFile;
    readonly lock: DirectoryLock;
    readonly latch: FailureLatch;
  }) {
    this.path = parts.options.path;
    this.identity = parts.identity;
    const { identity, version = 1 } = parts;
    this.version = new DirectoryVersion(this.path, { identity, version }, parts.latch);
    this.isNew = parts.isNew;
    this.hardState = parts.hardState;
    this.#hardState = parts.hardState;
    this.#lock = parts.lock;
    this.#latch = parts.latch;
    this.#schedule = parts.options.schedule;
    this.#checkpoints = new CheckpointDirectory({
      path: join(this.path, CHECKPOINT_DIRECTORY),
      latch: parts.latch,
      warn: (warning) => this.#warn(warning),
    });
    this.checkpoints = this.#checkpoints;
    this.#snapshots = new SnapshotDirectory({
      path: this.path,
      owner: parts.identity,
      latch: parts.latch,
      checkpoints: this.#checkpoints,
      onTooLarge: parts.options.onSnapshotTooLarge,
    });
    this.snapshots = this.#snapshots;
    this.#warn(parts.hardState.warning);
  }

  /**
   * The first storage error, after which nothing is acknowledged; `undefined` if there was none.
   */
  get failure(): StorageError | undefined {
    return this.#latch.failure;
  }

  /** Recoverable damage found so far, one line each, for the node's log. */
  get warnings(): readonly string[] {
    return this.#warnings;
  }

  /** Passes the warnings so far, and all later ones, to `listener`. */
  watchWarnings(listener: (warning: string) => void): void {
    for (const warning of this.#warnings) listener(warning);
    this.#onWarning = listener;
  }

  /**
   * Verifies the log after `from` in one pass, streams it to `onEntry` and opens it. Call it once
   * per directory. Earlier records are verified when they are read, and in the background.
   *
   * Throws CORRUPTION if anything below the last synced record is missing or changed, if the log
   * lacks the record at `from`, or if the log's term is newer than the vote file's. Also throws the
   * errors of {@link openDataDirectory}.
   */
  async openLog(options: OpenLogOptions = {}): Promise<LogStore> {
    assert(!this.#isLogOpened, 'the log of a directory is opened once');
    this.#isLogOpened = true;
    try {
      this.#log = await this.#recover(options);
      return this.#log;
    } catch (error) {
      throw translate(this.path, error);
    }
  }

  /** Opens a new swap file for state that does not fit in memory. The file is unlinked at once. */
  openSpillFile(): SpillFile {
    return new SpillFile(join(this.path, SPILL_FILE), this.#latch);
  }

  /** Closes the log, the vote file and the lock, in this order. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #recover(options: OpenLogOptions): Promise<LogStore> {
    await this.#checkpoints.removeUnfinished();
    const recovered = await this.#recoverLog(options);
    const log = new LevelLogStore(recovered, this.#snapshots);
    const { term } = this.hardState.current;
    const lastTerm = log.term(log.lastIndex) ?? 0;
    if (lastTerm <= term) {
      this.#checkpoints.attach((index) => log.position(index));
      this.#snapshots.attach({
        view: () => log.view(),
        termAt: (index) => log.term(index),
        messages: () => log.messages!,
        // An installed snapshot is the whole log, so there are no later entries to replay.
        reopen: () => this.#recoverLog({ ...options, from: undefined, onEntry: undefined }),
        writeBufferBytes: options.writeBufferBytes ?? WRITE_BUFFER_BYTES,
      });
      return log;
    }
    await log.close();
    const what = `term ${term}, but the log has an entry of term ${lastTerm}: an older copy`;
    throw corruption(join(this.path, VOTE_FILE), what);
  }

  #recoverLog(options: {
    readonly [Name in keyof OpenLogOptions]: OpenLogOptions[Name] | undefined;
  }): Promise<RecoveredLog> {
    return recoverLog({
      path: join(this.path, LOG_DIRECTORY),
      boundPath: join(this.path, BOUND_FILE),
      owner: this.identity,
      latch: this.#latch,
      schedule: this.#schedule,
      writeBufferBytes: options.writeBufferBytes ?? WRITE_BUFFER_BYTES,
      cacheBytes: options.cacheBytes ?? ENTRY_CACHE_BYTES,
      packer: new Packer({
        blocksOf: options.blocksOf,
        isSealed: options.isSealed ?? (() => false),
      }),
      onEntry: options.onEntry ?? (() => undefined),
      from: options.from,
      thread: options.thread,
      messages: options.messages,
      warn: (warning) => this.#warn(warning),
    });
  }

  #warn(warning: string | undefined): void {
    if (warning === undefined) return;
    this.#warnings.push(warning);
    this.#onWarning?.(warning);
  }

  async #close(): Promise<void> {
    try {
      await this.#log?.close();
    } finally {
      await this.version.settled();
      await this.#hardState.close();
      await this.#lock.release();
    }
  }
}

async function openOrCreate(options: DataDirectoryOptions): Promise<DataDirectory> {
  const { path, nodeId } = options;
  await makeDirectory(path, OWNER_ONLY);
  // Inspect before locking, so that no lock file is created in a directory that is not ours.
  await inspect(options);
  await closeToOthers(path);
  const lock = await DirectoryLock.acquire(path);
  try {
    // Inspect again under the lock, because another process may have created the directory
    // meanwhile.
    const found = await inspect(options);
    const { identity, version } = found ?? (await create(path, newIdentity(nodeId, options.rng)));
    if (found !== undefined) {
      await checkDamageNote(path, options.isRecovering);
      await rm(join(path, CREATING_FILE), { force: true });
      await settleIncoming(path);
    }
    const latch = new FailureLatch((failure) => {
      noteDamage(path, failure);
      options.onFailure?.(failure);
    });
    const votePath = join(path, VOTE_FILE);
    const hardState = await HardStateFile.open({ path: votePath, owner: identity, latch });
    const isNew = found === undefined;
    return new DataDirectory({ options, identity, version, isNew, hardState, lock, latch });
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** Returns the identity of an existing directory, `undefined` for one to create; else throws. */
async function inspect(options: DataDirectoryOptions): Promise<IdentityFile | undefined> {
  const { path, nodeId, isRecovering } = options;
  const file =
    (await readIdentity(path)) ?? (isRecovering && (await readIdentity(path, RECOVERING_FILE)));
  const identityPath = join(path, IDENTITY_FILE);
  if (file !== undefined) {
    const { identity } = file;
    if (identity.nodeId === nodeId) return file;
    const message = `${identityPath}: belongs to node ${identity.nodeId}, but this is node ${nodeId}`;
    throw new StorageError({ code: 'NODE_MISMATCH', message, details: { path } });
  }
  const names = (await readdir(path)).filter((name) => !IGNORED_NAMES.has(name));
  checkFinished(path, names);
  if (names.every((name) => name.startsWith(CREATING_FILE)) || names.includes(CREATING_FILE)) {
    return undefined;
  }
  if (names.some((name) => DATA_NAMES.includes(name))) {
    throw corruption(identityPath, 'the file is missing');
  }
  const message = `${path}: holds ${names[0]} and is not a data directory`;
  throw new StorageError({ code: 'DIRECTORY_FOREIGN', message, details: { path } });
}

async function create(path: string, identity: NodeIdentity): Promise<IdentityFile> {
  const marker = join(path, CREATING_FILE);
  await writeFileAtomically(marker, '');
  // Remove the leftovers of a creation that crashed. That is safe, because it never reported
  // success.
  for (const name of DATA_NAMES) await rm(join(path, name), { recursive: true, force: true });
  await createLogDatabase(join(path, LOG_DIRECTORY), identity);
  await createHardStateFile(join(path, VOTE_FILE), identity);
  await createDurableBound(join(path, BOUND_FILE), identity, LOG_START);
  await syncDirectory(path);
  const file = { identity, version: 1 };
  await writeIdentity(path, file);
  await rm(marker);
  await syncDirectory(path);
  await syncDirectory(dirname(path));
  return file;
}

function translate(path: string, error: unknown): unknown {
  if (error instanceof StorageError || error instanceof InvariantError) return error;
  if (hasSystemCode(error, 'ENOTDIR') || hasSystemCode(error, 'EEXIST')) {
    const message = `${path}: not a directory`;
    return new StorageError({ code: 'DIRECTORY_FOREIGN', message, cause: error });
  }
  const message = `opening ${path} failed: ${describeError(error)}`;
  return new StorageError({ code: 'STORAGE_FAILED', message, cause: error });
}
