// A log thread with shared memory, for tests of entries that are compressed ahead of their append.

import type { Worker } from 'node:worker_threads';

import { SharedRing } from '@queen-ts/base';
import type { Entry } from '@queen-ts/raft';

import type { Job, JobRequest } from '../log/thread/jobs.ts';
import type { LogThreadOptions } from '../log/thread/log-thread.ts';
import { entryOf, THREAD } from './fixtures.ts';

const PAYLOAD = entryOf({ index: 1, payloadBytes: 540_000, isCompressible: true }).payload;

/** An entry that is large enough to be compressed ahead. Its payload follows from its index and `seed`. */
export function largeEntry(index: number, { term = 1, seed = 0 } = {}): Entry {
  const from = 100 * index + seed;
  return { ...entryOf({ index, term }), payload: PAYLOAD.subarray(from, from + 530_000) };
}

/** The options of such a thread, with the jobs that it has got. */
export class SharedLog implements LogThreadOptions {
  readonly ring = SharedRing.ofSize(32 * 1024 * 1024);
  readonly jobs: Job[] = [];
  worker: Worker | undefined;

  readonly start = (): Worker => {
    const worker = (this.worker = THREAD.start());
    const post = worker.postMessage.bind(worker);
    worker.postMessage = (request: JobRequest, transferred) => {
      this.jobs.push(request[1]);
      post(request, transferred);
    };
    return worker;
  };

  /** Copies an entry's payload to the ring. The caller holds a reference. */
  share(entry: Entry): Entry {
    return { ...entry, payload: this.ring.copyOf(entry.payload)! };
  }

  release(entries: readonly Entry[]): void {
    for (const { payload } of entries) this.ring.release(payload);
  }
}
