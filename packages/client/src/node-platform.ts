// The platform on Node: keep-alive connections, and graceful shutdown on signals.

import zlib from 'node:zlib';
import { messageOf } from './errors.ts';
import { nodeTransport } from './http/node-transport.ts';
import type { Platform } from './platform.ts';

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

// Kept from the time of import, so that a test's fake timers do not stall requests.
const immediate = setImmediate;

/** All clients share one listener, so that the process exits only when each has closed. */
const closers = new Set<() => Promise<void>>();
let isShuttingDown = false;

/** Node, and runtimes that have its `http` module. */
export const NODE_PLATFORM: Platform = {
  createTransport: nodeTransport,
  defer: (callback) => void immediate(callback),
  compress: 'zstdCompressSync' in zlib ? compress : undefined,
  onShutdown(close) {
    if (closers.size === 0) for (const signal of SIGNALS) process.on(signal, shutDown);
    closers.add(close);
    return () => {
      closers.delete(close);
      if (closers.size === 0) for (const signal of SIGNALS) process.off(signal, shutDown);
    };
  },
};

function compress(bytes: Uint8Array): Uint8Array {
  const params = { [zlib.constants.ZSTD_c_compressionLevel]: 1 };
  return zlib.zstdCompressSync(bytes, { params });
}

function shutDown(): void {
  if (isShuttingDown) process.exit(1);
  isShuttingDown = true;
  void Promise.allSettled([...closers].map((close) => close())).then((results) => {
    const failures = results.filter((result) => result.status === 'rejected');
    for (const { reason } of failures) process.stderr.write(`queen: ${messageOf(reason)}\n`);
    process.exit(failures.length === 0 ? 0 : 1);
  });
}
