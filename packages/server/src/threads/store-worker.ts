// The entry point of the store thread, which builds, merges and verifies segments (ADR 0069).

import { serveStore } from '@queen-ts/storage';
import { parentPort, workerData } from 'node:worker_threads';
import { bufferCollector, collectAll } from '../system/dead-buffers.ts';
import { addBallast } from './ballast.ts';

const PAUSE_MS = 1500;

addBallast();
parentPort!.on(
  'message',
  bufferCollector(() => (workerData as { growthBytes: number }).growthBytes),
);
const dropBuffer = serveStore(parentPort!);
// The buffers of the last move would otherwise stay until the thread ends.
const pause = setTimeout(() => {
  dropBuffer();
  collectAll();
}, PAUSE_MS).unref();
parentPort!.on('message', () => pause.refresh());
