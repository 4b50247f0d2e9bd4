// Frees dead buffers sooner than V8 would. It lets 100 to 200 MiB of them gather on each thread, which a small
// container has no room for (ADR 0053).

import { readFileSync } from 'node:fs';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const CHECK_MS = 25;

/** A full collection stops the core thread for 25 ms or more, so it runs only above this share of the memory limit. */
const CORE = { LIMIT_SHARE: 0.75, GROWTH_BYTES: 24 * 1024 * 1024 } as const;

/** The core thread's garbage may take half of the memory that is free beyond this reserve. */
const RESERVE_BYTES = 80 * 1024 * 1024;

/** Beyond the smallest supported limit, a share is left to the page cache. Without it, reads of code and log block the core thread. */
const PAGE_CACHE = {
  FROM_BYTES: 512 * 1024 * 1024,
  SHARE: 0.25,
  BYTES_MAX: 128 * 1024 * 1024,
} as const;

/** With more free memory than this, there is time to mark incrementally. */
const ROOM_BYTES = 128 * 1024 * 1024;

/** Less is enough if the last full collection was this long ago: buffers then grow little while V8 marks. */
const SLOW_GROWTH = { INTERVAL_MS: 2000, ROOM_BYTES: RESERVE_BYTES } as const;

/** A full collection follows a minor one that leaves this share of the growth. */
const SURVIVING_SHARE = 0.75;

/**
 * Returns a function that collects this thread's garbage if its buffers have grown by `allowedBytes()`. While `hasRoom()`,
 * a full collection is incremental: it frees the memory later, but stops the thread for a fifth of the time, and keeps optimized code.
 * @param hasRoom receives the time since the last full collection.
 */
export function bufferCollector(
  allowedBytes: () => number,
  hasRoom: (intervalMs: number) => boolean = () => false,
): () => void {
  const gc = exposeGc();
  let leastBytes = 0;
  let collectedMs = performance.now();
  return () => {
    const [bytes, growthBytes] = [getHeapStatistics().external_memory, allowedBytes()];
    leastBytes = Math.min(leastBytes, bytes);
    if (bytes - leastBytes < growthBytes) return;
    const survivingBytes = bytesAfter(gc, { type: 'minor' });
    if (survivingBytes - leastBytes < SURVIVING_SHARE * growthBytes) return;
    if (hasRoom(performance.now() - collectedMs)) {
      startMarking(gc);
      leastBytes = survivingBytes;
    } else leastBytes = bytesAfter(gc);
    collectedMs = performance.now();
  };
}

/** Collects all garbage of this thread, which stops it for 25 ms or more. */
export function collectAll(): void {
  bytesAfter(exposeGc());
}

/** Starts a full collection that ends in later turns of the event loop. Unlike {@link collectAll}, it keeps optimized code. */
export function startMarking(gc = exposeGc()): void {
  // Node has no call for this. With the flag, V8 starts to mark after a minor collection.
  setFlagsFromString('--stress-incremental-marking');
  gc({ type: 'minor' });
  setFlagsFromString('--no-stress-incremental-marking');
}

type Gc = (options?: { type: 'minor' }) => void;

function exposeGc(): Gc {
  setFlagsFromString('--expose-gc');
  // Between two turns, short-lived classes have no instance. V8 would drop their maps, and all code optimised for them.
  // A collection that is not incremental drops many of them despite the flag.
  setFlagsFromString('--retain-maps-for-n-gc=256');
  return runInNewContext('gc') as Gc;
}

function bytesAfter(gc: Gc, ...options: Parameters<Gc>): number {
  gc(...options);
  // Buffers are freed in the background, and counted as such when the next collection begins.
  gc({ type: 'minor' });
  return getHeapStatistics().external_memory;
}

/** Collects on this thread whenever the process is near its memory limit. */
export function collectNearLimit(limitBytes: number): void {
  const cacheBytes = PAGE_CACHE.SHARE * Math.max(0, limitBytes - PAGE_CACHE.FROM_BYTES);
  const ownBytes = limitBytes - Math.min(cacheBytes, PAGE_CACHE.BYTES_MAX);
  let usedBytes = 0;
  // The resident size seldom falls, so a fixed growth would slow a node down for good after one peak.
  const collect = bufferCollector(
    () => Math.max(CORE.GROWTH_BYTES, (ownBytes - usedBytes - RESERVE_BYTES) / 2),
    (intervalMs) =>
      limitBytes - usedBytes >
      (intervalMs < SLOW_GROWTH.INTERVAL_MS ? ROOM_BYTES : SLOW_GROWTH.ROOM_BYTES),
  );
  const bytesMax = CORE.LIMIT_SHARE * ownBytes;
  setInterval(() => {
    if (process.memoryUsage.rss() <= bytesMax) return;
    usedBytes = anonymousBytes();
    if (usedBytes > bytesMax) collect();
  }, CHECK_MS).unref();
}

/** The resident size without mapped files, which the kernel can reclaim. Infinity if it cannot be read. */
export function anonymousBytes(): number {
  try {
    return (
      1024 *
      Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? Infinity)
    );
  } catch {
    return Infinity;
  }
}
