// Chooses where the batches of a connection are decoded. A request often has a small batch for each partition, so a
// Kafka thread gets the next batch together with those that wait behind it.

import { caughtFailure } from '../port/errors.ts';
import type { Port } from '../port/route.ts';
import { estimatedBytesOf } from './batch-header.ts';
import { decodeInput, heldBytesOf } from './decode-task.ts';
import type { DecodeInput, DecodeResult } from './decode-task.ts';
import type { Decoding } from './decoding.ts';
import { reservedBytesOf } from './inflation-room.ts';
import type { Job } from './produce-call.ts';

/** Less work is not worth two thread switches. A task takes no further batch once it has the maximum. */
const TASK_BYTES = { MIN: 8 * 1024, MAX: 256 * 1024 } as const;

/** What a batch counts for besides its records. */
const BATCH_BYTES = 512;

/** What {@link DecodeAhead} needs from its node and its connection. */
export interface DecodeAheadParts {
  readonly port: Port;
  readonly decoding: Decoding;
  /** The batches that are not part of a command, in their order. */
  waiting(): Iterable<Job>;
  /** Undefined for a batch that must not be decoded. */
  inputOf(job: Job): DecodeInput | undefined;
}

/** Decodes the batches of one connection. */
export class DecodeAhead {
  /** The memory of the results that have not had their turn. The caller must reserve it, or call {@link clear}. */
  heldBytes = 0;
  readonly #parts: DecodeAheadParts;
  readonly #results = new Map<Job, DecodeResult>();

  constructor(parts: DecodeAheadParts) {
    this.#parts = parts;
  }

  /** Decodes the first waiting batch. If its thread dies, the result is a failure that clients retry. */
  decode(job: Job, input: DecodeInput): DecodeResult | Promise<DecodeResult> {
    const { port, decoding } = this.#parts;
    if (port.threads === undefined) return decodeInput(decoding, input);
    const result = this.#results.get(job);
    if (result !== undefined) {
      this.#results.delete(job);
      this.heldBytes -= heldBytesOf(result);
      return result;
    }
    const jobs = reservedBytesOf(job.roomBytes) > 0 ? [job] : this.#nextTask();
    return jobs === undefined ? decodeInput(decoding, input) : this.#onThread(input, jobs.slice(1));
  }

  /** Drops the results that have not had their turn. */
  clear(): void {
    if (this.#results.size > 0) this.#results.clear();
    this.heldBytes = 0;
  }

  /** Undefined if there is too little work for a task. */
  #nextTask(): Job[] | undefined {
    const jobs: Job[] = [];
    let bytes = 0;
    for (const job of this.#parts.waiting()) {
      if (bytes >= TASK_BYTES.MAX || reservedBytesOf(job.roomBytes) > 0) break;
      jobs.push(job);
      bytes += BATCH_BYTES + estimatedBytesOf(job.batch);
    }
    return bytes < TASK_BYTES.MIN ? undefined : jobs;
  }

  async #onThread(first: DecodeInput, later: readonly Job[]): Promise<DecodeResult> {
    const { threads, broker } = this.#parts.port;
    const inputs = [first];
    const jobs: Job[] = [];
    for (const job of later) {
      const input = this.#parts.inputOf(job);
      if (input === undefined) continue;
      inputs.push(input);
      jobs.push(job);
    }
    this.clear();
    const results = await threads!
      .decode({ hashKey: broker.hashKey, inputs })
      .catch((error: unknown) => [caughtFailure(error, 'produce')]);
    results.slice(1).forEach((result, i) => {
      this.#results.set(jobs[i]!, result);
      this.heldBytes += heldBytesOf(result);
    });
    return results[0]!;
  }
}
