// The decoded form of the records that were written last. A job is usually delivered, acked and read soon after its
// submit, and its waits look it up again and again.

import { isFinished } from './record.ts';
import type { Job } from './record.ts';

/** A power of two. */
const SLOTS = 4096;

/** The most that the encoded records may total. */
const BYTES_MAX = 1024 * 1024;

/** Finished jobs are read once. If they stayed longer, the garbage collector would have to move them. */
const FINISHED_MAX = 512;

export class RecentJobs {
  /** By the low bits of the serial. They are allocated with the first job. */
  #jobs: (Job | undefined)[] = [];
  #sizes: number[] = [];
  #bytes = 0;
  /** A ring of the serials of finished jobs. */
  readonly #finished: number[] = [];
  #nextFinished = 0;
  /** Jobs of different tenants replace each other here. */
  readonly #slotsById = new Map<string, number>();

  get(serial: number): Job | undefined {
    const job = this.#jobs[serial & (SLOTS - 1)];
    return job?.serial === serial ? job : undefined;
  }

  find(tenant: string, id: string): Job | undefined {
    const slot = this.#slotsById.get(id);
    const job = slot === undefined ? undefined : this.#jobs[slot];
    return job?.tenant === tenant ? job : undefined;
  }

  set(job: Job, sizeBytes: number): void {
    if (this.#jobs.length === 0 || this.#bytes + sizeBytes > BYTES_MAX) this.#clear();
    if (isFinished(job)) this.#noteFinished(job.serial);
    const slot = job.serial & (SLOTS - 1);
    if (this.#jobs[slot]?.serial !== job.serial) {
      this.#free(slot);
      this.#slotsById.set(job.id, slot);
    }
    this.#jobs[slot] = job;
    this.#bytes += sizeBytes - this.#sizes[slot]!;
    this.#sizes[slot] = sizeBytes;
  }

  delete(serial: number): void {
    if (this.get(serial) !== undefined) this.#free(serial & (SLOTS - 1));
  }

  #noteFinished(serial: number): void {
    this.delete(this.#finished[this.#nextFinished] ?? 0);
    this.#finished[this.#nextFinished] = serial;
    this.#nextFinished = (this.#nextFinished + 1) % FINISHED_MAX;
  }

  #free(slot: number): void {
    const job = this.#jobs[slot];
    if (job === undefined) return;
    this.#slotsById.delete(job.id);
    this.#bytes -= this.#sizes[slot]!;
    this.#jobs[slot] = undefined;
    this.#sizes[slot] = 0;
  }

  #clear(): void {
    this.#jobs = Array.from({ length: SLOTS }, () => undefined);
    this.#sizes = this.#jobs.map(() => 0);
    this.#bytes = 0;
    this.#slotsById.clear();
  }
}
