// The entry point of the store thread, which builds, merges and verifies segments (ADR 0069).

import { serveStore } from '@queen-ts/storage';
import { parentPort, workerData } from 'node:worker_threads';
import { bufferCollector } from '../system/dead-buffers.ts';
import { addBallast } from './ballast.ts';

addBallast();
parentPort!.on(
  'message',
  bufferCollector(() => (workerData as { growthBytes: number }).growthBytes),
);
serveStore(parentPort!);
