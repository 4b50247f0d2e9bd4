// The core thread's handle on the checkpoint thread (checkpoint-worker.ts), which lives for one checkpoint.

import { setBytes } from '@queen-ts/base';
import type { BatchEncoder } from '@queen-ts/cluster';
import type { RowBatch } from '@queen-ts/engine';
import type { Worker } from 'node:worker_threads';
import type { Config } from '../config/config.ts';
import { useNativeCopy } from './rings.ts';

/** With fewer partitions and cursors, starting a thread costs about as much as encoding them. */
const ROWS_MIN = 500_000;

/** The thread takes about 60 MB, for which a node with lowered budgets has no room. */
export function wantsCheckpointThread(config: Config, rowCount: number): boolean {
  return rowCount >= ROWS_MIN && config.memoryShare >= 1;
}

/** Encodes batches on a thread. If that dies, every call rejects. */
export class CheckpointThread implements BatchEncoder {
  spentUs = 0;
  readonly #worker: Worker;
  /** Rows cross in here. A new buffer for each call would cost more in page faults than the copy does. */
  #shared = new Uint8Array(new SharedArrayBuffer(0));
  #call: PromiseWithResolvers<Uint8Array[]> | undefined;
  #end: Error | undefined;

  constructor(worker: Worker) {
    useNativeCopy();
    this.#worker = worker;
    const ended = (cause: unknown): void => {
      this.#end ??= new Error('the checkpoint thread has ended', { cause });
      this.#call?.reject(this.#end);
    };
    worker.on('message', ([pieces, spentUs]: [Uint8Array[], number]) => {
      this.spentUs += spentUs;
      this.#call!.resolve(pieces);
    });
    worker.on('error', ended).once('exit', ended);
  }

  encode(batches: readonly RowBatch[]): Promise<Uint8Array[]> {
    if (this.#end !== undefined) return Promise.reject(this.#end);
    const size = batches.reduce((sum, { rows }) => sum + rows.length, 0);
    if (size > this.#shared.length) this.#shared = new Uint8Array(new SharedArrayBuffer(2 * size));
    let at = 0;
    const shared = batches.map((batch) => {
      setBytes(this.#shared, batch.rows, at);
      return { ...batch, rows: this.#shared.subarray(at, (at += batch.rows.length)) };
    });
    this.#worker.postMessage(shared);
    this.#call = Promise.withResolvers();
    return this.#call.promise;
  }

  close(): void {
    void this.#worker.terminate();
  }
}
