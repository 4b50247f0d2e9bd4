// The entry point of the checkpoint thread, which encodes the partitions and cursors of a large state (ADR 0007).

import { ByteWriter } from '@queen-ts/base';
import { writeRowBatch } from '@queen-ts/engine';
import type { RowBatch } from '@queen-ts/engine';
import { parentPort } from 'node:worker_threads';

const writer = new ByteWriter();

parentPort!.on('message', (batches: readonly RowBatch[]) => {
  const startMs = performance.now();
  const pieces = batches.map((batch) => {
    writer.clear();
    writeRowBatch(writer, batch);
    return writer.written().slice();
  });
  parentPort!.postMessage([pieces, (performance.now() - startMs) * 1000]);
});
