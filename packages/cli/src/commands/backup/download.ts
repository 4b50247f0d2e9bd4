// Saves the stream of a backup. A file gets its name only when the SHA-256 at the end of the stream has
// matched and the bytes are on disk, so a failure never leaves a partial backup or replaces a good one.

import { createHash, randomBytes } from 'node:crypto';
import { fdatasync, fsync } from 'node:fs';
import { open, realpath, rename, rm, stat } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { platform } from 'node:os';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { CliError, EXIT } from '../../conventions/exit.ts';
import type { CliContext } from '../../host.ts';

const MAGIC = 'QUEENBAK';
const DIGEST_BYTES = 32;

/** Synced in steps: one sync of a large file would stall a broker on the same disk. */
const SYNC_BYTES = 4_194_304;

/** Where a backup goes. */
export interface Destination {
  /** Whether closing it without a commit leaves nothing behind. A pipe cannot take bytes back. */
  readonly isAtomic?: boolean;
  write(bytes: Uint8Array): Promise<void>;
  /** Makes the backup durable under its name. */
  commit(): Promise<void>;
  /** Removes what was not committed. */
  close(): Promise<void>;
}

/** A complete backup. */
export interface SavedBackup {
  readonly sizeBytes: number;
  /** The SHA-256 that it ends with, in hexadecimal. */
  readonly checksum: string;
}

/** Opens `file`, or standard output for `-`. */
export async function openDestination(context: CliContext, file: string): Promise<Destination> {
  if (file === '-') return standardOutput(context);
  const found = await stat(file).catch(() => undefined);
  if (found?.isDirectory() === true) throw new CliError(`${file} is a directory: name a file`);
  if (found === undefined || found.isFile()) return newFile(found ? await realpath(file) : file);
  // A pipe or a device must not be replaced.
  const handle = await open(file, 'w');
  return {
    write: (bytes) => handle.writeFile(bytes),
    commit: () => Promise.resolve(),
    close: () => handle.close(),
  };
}

/** Copies a backup and checks it. */
export async function copyBackup(
  chunks: AsyncIterable<Uint8Array>,
  destination: Destination,
  onProgress: (sizeBytes: number) => void,
): Promise<SavedBackup> {
  const hash = createHash('sha256');
  let sizeBytes = 0;
  // The last bytes so far, which may be the checksum.
  let tail = Buffer.alloc(0);
  for await (const chunk of chunks) {
    const bytes = Buffer.concat([tail, chunk]);
    const body = bytes.subarray(0, Math.max(0, bytes.length - DIGEST_BYTES));
    if (sizeBytes === 0 && body.length > 0 && bytes.toString('latin1', 0, MAGIC.length) !== MAGIC) {
      throw new CliError('the response is not a backup: check that the URL is that of a broker');
    }
    tail = bytes.subarray(body.length);
    hash.update(body);
    await destination.write(body);
    sizeBytes += body.length;
    onProgress(sizeBytes);
  }
  if (!hash.digest().equals(tail)) {
    throw new CliError('the backup arrived damaged or incomplete: take another', EXIT.BROKER);
  }
  await destination.write(tail);
  await destination.commit();
  return { sizeBytes: sizeBytes + DIGEST_BYTES, checksum: tail.toString('hex') };
}

function standardOutput({ terminal, writeBytes, drainOut }: CliContext): Destination {
  if (terminal.isOutput || writeBytes === undefined) {
    throw new CliError('a backup is binary: redirect standard output, or name a file');
  }
  return {
    async write(bytes) {
      writeBytes(bytes);
      if (!(await drainOut()))
        throw new CliError('standard output failed: the backup is incomplete');
    },
    commit: () => Promise.resolve(),
    close: () => Promise.resolve(),
  };
}

/** A file that gets its name when it is committed. */
export async function newFile(path: string): Promise<Destination> {
  refusePermissionModel();
  const partial = `${path}.${randomBytes(4).toString('hex')}.partial`;
  // It holds every tenant's messages.
  const handle = await open(partial, 'wx', 0o600).catch(({ code }: NodeJS.ErrnoException) => {
    throw new CliError(
      `cannot create a file in ${dirname(path)} (${code}): name an existing, writable directory`,
    );
  });
  let unsyncedBytes = 0;
  return {
    isAtomic: true,
    async write(bytes) {
      await handle.writeFile(bytes);
      unsyncedBytes += bytes.length;
      if (unsyncedBytes < SYNC_BYTES) return;
      unsyncedBytes = 0;
      await promisify(fdatasync)(handle.fd);
    },
    async commit() {
      await syncAndClose(handle);
      await rename(partial, path);
      // Windows cannot sync a directory.
      if (platform() !== 'win32') await syncAndClose(await open(dirname(path), 'r'));
    },
    async close() {
      await handle.close();
      await rm(partial, { force: true });
    },
  };
}

/** Syncs a file or directory. */
export async function syncAndClose(handle: FileHandle): Promise<void> {
  try {
    refusePermissionModel();
    // By descriptor: under Yarn's Plug'n'Play the methods of a handle throw.
    await promisify(fsync)(handle.fd);
  } finally {
    await handle.close();
  }
}

function refusePermissionModel(): void {
  if (!('permission' in process)) return;
  throw new CliError(
    "cannot store a backup durably, because Node's permission model disables fsync: run the command without --permission and --permission-audit, also in NODE_OPTIONS",
  );
}
