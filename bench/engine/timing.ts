// Clocks and memory of the measured process.

import process from 'node:process';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** How long the sweeper threads get to give back what a collection freed, in milliseconds. */
const SWEEP_MS = 50;

/** The time of a piece of work. CPU time is the whole process's, so it includes collector and compiler. */
export interface Spent {
  readonly wallUs: number;
  readonly cpuUs: number;
}

/** Runs something and returns its time. */
export function spend(run: () => void): Spent {
  const cpuBefore = process.cpuUsage();
  const wallBefore = performance.now();
  run();
  const wallUs = (performance.now() - wallBefore) * 1000;
  const { user, system } = process.cpuUsage(cpuBefore);
  return { wallUs, cpuUs: user + system };
}

/** The longest wall time of many calls. */
export class StallMeter {
  wallMs = 0;

  time<T>(run: () => T): T {
    const startMs = performance.now();
    const result = run();
    this.wallMs = Math.max(this.wallMs, performance.now() - startMs);
    return result;
  }
}

setFlagsFromString('--expose-gc');

/** One full garbage collection, with everything else stopped. */
export const collectGarbage = runInNewContext('gc') as () => void;

/** Resident memory in bytes after forced collections. */
export function residentBytes(): number {
  // Buffers are freed by helper threads, in part only when the next collection begins.
  const flag = new Int32Array(new SharedArrayBuffer(4));
  for (let i = 0; i < 3; i += 1) {
    collectGarbage();
    Atomics.wait(flag, 0, 0, SWEEP_MS);
  }
  return process.memoryUsage.rss();
}

/** Bytes after forced collections. `live` is the heap and the buffers. */
export function memoryInUse(): { resident: number; live: number } {
  const resident = residentBytes();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return { resident, live: heapUsed + arrayBuffers };
}
