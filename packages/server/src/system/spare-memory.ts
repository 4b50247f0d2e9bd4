// Returns memory to the system once a burst of work has ended. V8 frees a quiet node's dead buffers only after a minute,
// and glibc's `malloc` keeps what is freed between live blocks for good (ADR 0053).

import { performance } from 'node:perf_hooks';
import { anonymousBytes, startMarking } from './dead-buffers.ts';

const CHECK_MS = 2000;

/** How many quiet checks after a collection return memory. It ends in the background, and other threads free theirs later. */
const TRIMS = 3;

/** A collection delays requests, so it waits until the core thread works for less than this share of the time. */
const QUIET_SHARE = 0.02;

/** It also waits until memory has grown by `TOTAL` since the last one, and by less than `RECENT` since the last check. */
const GROWTH_BYTES = { TOTAL: 16 * 1024 * 1024, RECENT: 1024 * 1024 } as const;

/** Returns the regular check, which takes the share of the time since the last one for which the thread has worked. */
export function afterGrowth(release: () => void, usedBytes: () => number): (busy: number) => void {
  let lastBytes = usedBytes();
  let leastBytes = lastBytes;
  return (busy) => {
    const bytes = usedBytes();
    const hasSettled = busy < QUIET_SHARE && bytes - lastBytes < GROWTH_BYTES.RECENT;
    lastBytes = bytes;
    leastBytes = Math.min(leastBytes, bytes);
    if (!(hasSettled && bytes - leastBytes >= GROWTH_BYTES.TOTAL)) return;
    release();
    leastBytes = lastBytes = usedBytes();
  };
}

/** Starts to return this process's spare memory. It does nothing on other systems than Linux. */
export function returnSpareMemory(): void {
  let trim: (() => void) | undefined;
  let trimsLeft = 0;
  const check = afterGrowth(() => {
    // A collection at once would discard optimized code, and the next burst would spend a second to compile it again.
    startMarking();
    trimsLeft = TRIMS;
  }, anonymousBytes);
  let before = performance.eventLoopUtilization();
  setInterval(() => {
    const busy = performance.eventLoopUtilization(before).utilization;
    if (trimsLeft > 0 && busy < QUIET_SHARE) {
      trimsLeft -= 1;
      (trim ??= mallocTrim())();
    }
    check(busy);
    before = performance.eventLoopUtilization();
  }, CHECK_MS).unref();
}

/** glibc's `malloc_trim`. With another C library, or where Node forbids foreign calls, the result does nothing. */
function mallocTrim(): () => void {
  // Node would warn that the module is experimental, in a line that is not in the log's format.
  const emitWarning = process.emitWarning.bind(process);
  process.emitWarning = () => {};
  try {
    const { functions } = process
      .getBuiltinModule('node:ffi')
      .dlopen(null, { malloc_trim: { arguments: ['uint64'], return: 'int32' } });
    return () => void functions.malloc_trim(0n);
  } catch {
    return () => {};
  } finally {
    process.emitWarning = emitWarning;
  }
}
