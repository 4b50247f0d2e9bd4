// Settings of V8 and Node that save CPU time in a node's own process (ADR 0090). None changes a result.

import { provideAllocator } from '@queen-ts/base';
import { setFlagsFromString } from 'node:v8';

/** Tunes the process. An embedded broker leaves that to its host. */
export function tuneRuntime(): void {
  // A row is read through several layers of small accessors, which use up the default budget of 920 bytes.
  setFlagsFromString('--max-inlined-bytecode-size-cumulative=2000');
  setFlagsFromString('--max-inlined-bytecode-size-small=70');
  // With the default of 3,000, code that runs once for a request or an entry is still being compiled after minutes.
  setFlagsFromString('--invocation-count-for-turbofan=1000');
  // V8 would not record a function's first calls. The second queue or checkpoint would then discard most optimized code.
  setFlagsFromString('--no-lazy-feedback-allocation');
  // A thread's first transfer of a buffer discards all code that reads typed arrays. Now there is none yet.
  new ArrayBuffer(1).transfer();
}

/** Threads that start from now on do not shrink their heap in a pause, which would discard their optimized code. */
export function keepCodeOfNewThreads(): void {
  setFlagsFromString('--no-memory-reducer');
}

/** Threads that start from now on get a young generation of 4 MiB instead of 16. A worker's `resourceLimits` would lose to the node's flag. */
export function shrinkHeapOfNewThreads(): void {
  setFlagsFromString('--max-semi-space-size=2');
}

/** Tunes a thread that serves HTTP. */
export function tuneHttpThread(): void {
  provideAllocator((size) => Buffer.allocUnsafeSlow(size).buffer);
}
