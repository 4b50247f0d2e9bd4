// A real node in surroundings that fail it: few file descriptors, a log that nobody reads, and a
// memory-mapped file that cannot be read.

import { spawn } from 'node:child_process';
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { reservePort } from '@queen-ts/base/testing';
import { entryOf } from '@queen-ts/bench/launcher';
import { expect, it, onTestFinished } from 'vitest';
import { makeDataDir } from '../support/broker-process.ts';
import { eventually, within } from '../support/eventually.ts';
import { HttpClient } from '../support/http-client.ts';
import { outputOf } from '../support/output-of.ts';
import { RawConnection } from '../support/raw-connection.ts';
import { incompressible } from '../support/incompressible.ts';

const MAIN = process.env['QUEEN_TEST_MAIN'] ?? entryOf();
const DEADLINE_MS = 60_000;

interface Node {
  readonly child: ChildProcessWithoutNullStreams;
  readonly client: HttpClient;
}

/** Starts a node from a shell that runs `prelude` first. */
async function start(prelude: string, env: Record<string, string> = {}): Promise<Node> {
  const [port, directory] = [await reservePort(), await makeDataDir()];
  const child = spawn('sh', ['-c', `${prelude}; exec "$0" "$1"`, process.execPath, MAIN], {
    env: { ...env, PORT: String(port), QUEEN_BIND_ADDR: '127.0.0.1', QUEEN_RAFT_DIR: directory },
  });
  const exited = once(child, 'exit');
  const client = new HttpClient(`http://127.0.0.1:${port}`);
  onTestFinished(async () => {
    client.close();
    child.kill('SIGKILL');
    await exited;
    await rm(directory, { recursive: true, force: true });
  });
  const isHealthy = async () => (await client.request('GET', '/health')).status === 200;
  await eventually('a healthy node', isHealthy, DEADLINE_MS);
  return { child, client };
}

it('keeps descriptors for its files when idle clients would take them all', async () => {
  const { child, client } = await start('ulimit -n 400');
  const output = outputOf(child);
  const idle: RawConnection[] = [];
  onTestFinished(() => idle.forEach((connection) => connection.end()));
  for (let i = 0; i < 450; i++) {
    // One that is closed at once may be reset before it is reported as open.
    const connection = await RawConnection.open(client.url).catch(() => undefined);
    if (connection !== undefined) idle.push(connection);
  }

  // LevelDB opens a new write-ahead file after 32 MiB.
  const payload = incompressible(1024 * 1024);
  for (let i = 0; i < 40; i++) await client.push([{ queue: 'big', payload }]);
  expect(idle.some(({ received }) => received.startsWith('HTTP/1.1 503'))).toBe(true);
  expect(output.stdout.match(/raise the open-file limit/g)).toHaveLength(1);
});

it('serves and shuts down while nobody reads its log', async () => {
  const { child, client } = await start(':', { LOG_LEVEL: 'debug' });
  // Each refusal logs its path: 2 MB in all, more than the pipe and the node's buffer hold.
  const path = `/api/v1/consumer-groups/${'x'.repeat(10_000)}/subscription`;
  const fillLog = async () => {
    for (let i = 0; i < 200; i++)
      expect((await client.request('POST', path, { body: '{' })).status).toBe(400);
  };
  await fillLog();
  await client.push([{ queue: 'orders', payload: 1 }]);
  const output = outputOf(child);
  await eventually('a warning', () => output.stdout.includes('log lines were dropped'));

  child.stdout.pause();
  await fillLog();
  const exited = once(child, 'exit');
  child.kill('SIGTERM');
  expect(await within('the exit', exited, DEADLINE_MS)).toEqual([0, null]);
});

it('has its launcher explain a death by SIGBUS', async () => {
  const runChild = new URL('../../scripts/run-child.mjs', import.meta.url).href;
  const script = `
    const { runChild } = await import(${JSON.stringify(runChild)});
    const ended = await runChild('sh', ['-c', 'ulimit -c 0; kill -BUS $$'], { stdio: 'inherit' });
    process.exitCode = ended.exitCode;`;
  const launcher = spawn(process.execPath, ['--input-type=module', '-e', script]);
  const output = outputOf(launcher);
  const [code] = await once(launcher, 'close');
  expect(code).toBeGreaterThan(128);
  expect(output.stderr).toMatch(/^queen-ts: .*SIGBUS.*Check the disk.*\n$/);
});
