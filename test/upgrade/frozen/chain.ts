// Has the command line of a release write a continuous backup, and packs it.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { sign } from '@queen-ts/server/testing';
import { makeDataDir } from '../../support/broker-process.ts';
import { eventually } from '../../support/eventually.ts';
import { pack } from './tar.ts';

const run = promisify(execFile);

/** The release, its running node, and the file to write. */
interface ChainPlace {
  readonly checkout: string;
  readonly url: string;
  readonly archive: string;
}

/**
 * Takes a full backup, and then stores the writes of each step in increments. Returns the result of each
 * step with a moment that lies after its writes and before those of the next.
 */
export async function recordChain<Result>(
  { checkout, url, archive }: ChainPlace,
  steps: readonly (() => Promise<Result>)[],
): Promise<(Result & { atMs: number })[]> {
  const folder = await makeDataDir();
  // A step may restart the node with authentication.
  const env = { ...process.env, QUEEN_TOKEN: await sign({ role: 'admin' }) };
  const backup = (command: string, ...flags: string[]) =>
    run(
      process.execPath,
      [join(checkout, 'scripts/queen-ts.mjs'), 'backup', command, folder, ...flags],
      { env },
    );
  const untilStored = (atMs: number): Promise<boolean> =>
    eventually('the backup to catch up', async () => {
      const spans = JSON.parse((await backup('list', '-o', 'json')).stdout) as { until: string }[];
      assert.equal(spans.length, 1);
      return Date.parse(spans[0]!.until) > atMs;
    });
  const following = backup('follow', '--url', url, '--interval', '200ms');
  const moments: (Result & { atMs: number })[] = [];
  try {
    await untilStored(0);
    for (const step of steps) {
      moments.push({ ...(await step()), atMs: Date.now() });
      await untilStored(Date.now());
    }
  } finally {
    following.child.kill('SIGINT');
    await following;
  }
  await pack(folder, archive);
  await rm(folder, { recursive: true });
  return moments;
}
