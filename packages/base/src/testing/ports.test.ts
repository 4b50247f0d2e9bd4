import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';

/** A fresh copy of the module competes for blocks as another process would. */
async function newOwner() {
  vi.resetModules();
  return (await import('./ports.ts')).reservePort;
}

it('gives no port twice, to concurrent callers and to different owners', async () => {
  const owners = [await newOwner(), await newOwner()];
  const ports = await Promise.all(
    owners.flatMap((reservePort) => Array.from({ length: 60 }, () => reservePort())),
  );
  expect(new Set(ports).size).toBe(120);
  expect(Math.max(...ports)).toBeLessThan(32_768);
});

it('skips a port of its block on which another program listens', async () => {
  const reservePort = await newOwner();
  const taken = (await reservePort()) + 1;
  const other = createServer().listen(taken, '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  expect(await reservePort()).not.toBe(taken);
});
