// The entry point of the log thread, which writes appends and serves cold reads (ADR 0056).

import { appendBlocksOf } from '@queen-ts/protocol';
import { serveLog } from '@queen-ts/storage';
import { parentPort, workerData } from 'node:worker_threads';
import { sealedBytesFinder } from '../security/encryption/sealed-bytes.ts';
import { addBallast } from './ballast.ts';
import { useNativeCopy } from './rings.ts';

addBallast();
useNativeCopy();
serveLog(parentPort!, {
  isSealed: sealedBytesFinder(workerData as Uint8Array[]),
  blocksOf: appendBlocksOf,
});
