// Loaded into a member before its own code (`node --import`): moves the wall clock that it sees, slows its
// syncs, and blocks or kills a thread, as told over the process's channel. The product itself knows nothing of it.

import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads';
import type { Worker } from 'node:worker_threads';

/** What the harness tells a member. */
export interface Meddling {
  /** Added to the wall clock, in milliseconds. */
  readonly clockOffsetMs?: number;
  /** Added to each synced write of the log, in milliseconds. */
  readonly syncDelayMs?: number;
  /** Ends its oldest thread of this name, wherever that is in its work. */
  readonly killsThread?: 'edge' | 'kafka' | 'log' | 'peer';
  /** Blocks its main thread until this file exists. */
  readonly blocksUntil?: string;
}

/** What a member says once it did so. */
export interface Meddled {
  /** Synced writes that were delayed since the process began. */
  readonly delayedSyncs: number;
}

interface SyncedWriter {
  _batch(operations: unknown, options: { readonly sync?: boolean }): Promise<void>;
}

const state = { clockOffsetMs: 0 };

/** In shared memory, because a log thread loads this module too, and writes the log. */
const syncs = (getEnvironmentData('syncs') ??
  new Int32Array(new SharedArrayBuffer(8))) as Int32Array;
const SYNCS = { DELAY_MS: 0, DELAYED: 1 } as const;
setEnvironmentData('syncs', syncs);

const trueNow = Date.now;
Date.now = () => trueNow() + state.clockOffsetMs;

// The copy of the library that the storage package loads.
const storage = fileURLToPath(
  new URL('../../../../packages/storage/package.json', import.meta.url),
);
const { Level } = createRequire(storage)('level') as {
  Level: { prototype: SyncedWriter };
};
const { prototype } = Level;
const trueBatch = Reflect.get(prototype, '_batch') as SyncedWriter['_batch'];
prototype._batch = async function delayedBatch(this: SyncedWriter, operations, options) {
  await trueBatch.call(this, operations, options);
  const delayMs = Atomics.load(syncs, SYNCS.DELAY_MS);
  if (options.sync !== true || delayMs === 0) return;
  await new Promise((resolve) => setTimeout(resolve, delayMs));
  Atomics.add(syncs, SYNCS.DELAYED, 1);
};

const workers: Worker[] = [];
process.on('worker', (worker) => workers.push(worker));

/** Null once the thread has exited. */
const nameOf = (worker: Worker): unknown => Reflect.get(worker, 'threadName');

process.on('message', ({ killsThread, blocksUntil, syncDelayMs, ...meddling }: Meddling) => {
  if (killsThread !== undefined) void workers.find((it) => nameOf(it) === killsThread)?.terminate();
  if (syncDelayMs !== undefined) Atomics.store(syncs, SYNCS.DELAY_MS, syncDelayMs);
  Object.assign(state, meddling);
  process.send?.({ delayedSyncs: Atomics.load(syncs, SYNCS.DELAYED) } satisfies Meddled);
  if (blocksUntil === undefined) return;
  const unchanging = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  while (!existsSync(blocksUntil)) Atomics.wait(unchanging, 0, 0, 10);
});
// The channel must not keep a stopping member alive.
if (isMainThread) process.channel?.unref();
