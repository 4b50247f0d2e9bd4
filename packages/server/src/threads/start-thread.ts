// Starts the threads that take the log, the peer connections, the segments and checkpoints off the core thread.

import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';

/** Starts the thread of this name, whose entry point lies beside this module, as source and in every bundle. */
export function startThread(
  name: 'checkpoint' | 'kafka' | 'log' | 'peer' | 'store',
  workerData: unknown,
): Worker {
  const entry = new URL(`${name}-worker${extname(import.meta.filename)}`, import.meta.url);
  return new Worker(entry, { name, workerData });
}
