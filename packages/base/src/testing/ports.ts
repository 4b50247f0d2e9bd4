// TCP ports for servers whose address must be known before they start, or must survive a restart.
// A process owns blocks of ports below the ephemeral range, which the kernel assigns to no other socket.
// It locks a block by listening on its first port, so the lock is machine-wide and ends with the process.

import { createServer } from 'node:net';
import type { Server } from 'node:net';

/** The blocks end at 32,000; the ephemeral range starts at 32,768 on Linux and at 49,152 on macOS. */
const FIRST_PORT = 20_000;
const BLOCK_SIZE = 50;
const BLOCK_COUNT = 240;

const ports = unusedPorts();

/**
 * Returns a free port of 127.0.0.1 that no other caller on this machine gets while this process lives.
 * Throws when every block is locked or used up.
 */
export async function reservePort(): Promise<number> {
  const { done, value } = await ports.next();
  if (done !== true) return value;
  const last = FIRST_PORT + BLOCK_COUNT * BLOCK_SIZE - 1;
  throw new Error(`no port from ${FIRST_PORT} to ${last} is free; end leftover test processes`);
}

async function* unusedPorts(): AsyncGenerator<number, void> {
  for (let step = 0; step < BLOCK_COUNT; step += 1) {
    // Starting at the process id keeps a block that was just released from being reused at once.
    const lockPort = FIRST_PORT + ((process.pid + step) % BLOCK_COUNT) * BLOCK_SIZE;
    const lock = await tryListen(lockPort);
    if (lock === undefined) continue;
    lock.unref();
    for (let port = lockPort + 1; port < lockPort + BLOCK_SIZE; port += 1) {
      if (await isFree(port)) yield port;
    }
  }
}

/** An unrelated program, or a child of the block's previous owner, may listen inside a block. */
async function isFree(port: number): Promise<boolean> {
  const probe = await tryListen(port);
  if (probe === undefined) return false;
  await new Promise((resolve) => probe.close(resolve));
  return true;
}

/** Resolves with undefined if the port is in use. */
function tryListen(port: number): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') resolve(undefined);
      else reject(error);
    });
    server.listen({ host: '127.0.0.1', port, exclusive: true }, () => resolve(server));
  });
}
