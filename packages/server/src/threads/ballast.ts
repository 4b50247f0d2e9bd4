// Keeps V8 from collecting a worker thread's whole heap every few dozen requests.

/**
 * V8 collects the whole heap when buffers have grown by half of what is alive, which in a worker's small heap
 * is very often. This buffer moves that limit beyond the young buffers that a minor collection frees anyway,
 * as the log's cache does on the core thread (ADR 0021). It is never written, so it is not resident.
 */
const BALLAST_BYTES = 96 * 1024 * 1024;

/** Allocates the buffer for the life of this thread. */
export function addBallast(sizeBytes = BALLAST_BYTES): void {
  Object.defineProperty(globalThis, Symbol('ballast'), { value: new ArrayBuffer(sizeBytes) });
}
