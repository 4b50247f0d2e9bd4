// The platform on Node: keep-alive connections, and graceful shutdown on signals.

import { AsyncLocalStorage } from 'node:async_hooks';
import { hostname } from 'node:os';
// Not the global one, so that a test's fake timers do not stall requests.
import { setImmediate } from 'node:timers';
import zlib from 'node:zlib';
import { nodeTransport } from '../http/node-transport.ts';
import { IGNORES_CONTEXT } from './call-context.ts';
import { onShutdown } from './node-signals.ts';
import { NODE_THREADS } from './node-threads.ts';
import { isPermitted } from './permissions.ts';
import type { Platform } from './platform.ts';
import { inMicrotask } from './time.ts';

/** The name of a worker may have 128 bytes. */
const HOST_LENGTH_MAX = 64;

/** Node, and runtimes that have its `http` module. */
export const NODE_PLATFORM: Platform = {
  createTransport: nodeTransport,
  defer: (callback) => void setImmediate(callback),
  afterContinuations: (callback) => inMicrotask(() => process.nextTick(callback)),
  compress: 'zstdCompressSync' in zlib ? compress : undefined,
  onShutdown,
  processName: () => `${host()}:${process.pid}`,
  steps: { whenSettled, isScopeAsync: true, scope: new AsyncLocalStorage<symbol>() },
  runningJob: Object.assign(new AsyncLocalStorage(), { [IGNORES_CONTEXT]: true }),
  threads: NODE_THREADS,
};

let unsettled: (() => void)[] = [];
let hasImmediate = false;

/** All callers share one tick. Fake timers may hold that back, so an immediate stands in for it. */
function whenSettled(callback: () => void): void {
  if (unsettled.push(callback) > 1) return;
  inMicrotask(() => process.nextTick(settle));
  if (hasImmediate) return;
  hasImmediate = true;
  setImmediate(() => {
    hasImmediate = false;
    settle();
  });
}

function settle(): void {
  const callbacks = unsettled;
  unsettled = [];
  for (const callback of callbacks) callback();
}

function host(): string {
  const mayRead = isPermitted({ name: 'sys', kind: 'hostname' });
  return mayRead ? hostname().slice(0, HOST_LENGTH_MAX) : 'deno';
}

function compress(bytes: Uint8Array): Uint8Array {
  const params = { [zlib.constants.ZSTD_c_compressionLevel]: 1 };
  // Without this, Deno leaves the size out of the frame.
  const options = { params, pledgedSrcSize: bytes.length };
  return zlib.zstdCompressSync(bytes, options);
}
