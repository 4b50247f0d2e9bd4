// Node's permission model disables fsync, so whatever must store data durably refuses to begin.

import { spawnSync } from 'node:child_process';
import { readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { entryOf } from '@queen-ts/bench/launcher';
import { afterAll, describe, expect, test } from 'vitest';
import { makeDataDir } from '../support/broker-process.ts';

const MAIN = entryOf();
const ALL = ['fs-write=*', 'addons', 'worker', 'net', 'child-process'].map((it) => `--allow-${it}`);
const folder = await makeDataDir();
const dir = join(folder, 'data');

afterAll(() => rm(folder, { recursive: true }));

/** Arguments that run `code` with the exports of a module, whose path is relative to the program, as `it`. */
function script(path: string, code: string): string[] {
  const url = pathToFileURL(join(dirname(MAIN), path)).href;
  return ['--input-type=module', '-e', `import * as it from '${url}'; ${code}`];
}

function run(args: readonly string[]) {
  return spawnSync(process.execPath, ['--allow-fs-read=*', '--no-warnings', ...args], {
    env: { QUEEN_RAFT_DIR: dir, PORT: '0' },
    encoding: 'utf8',
    timeout: 30_000,
  });
}

describe.for([
  { what: 'only reading', flags: ['--permission'] },
  { what: 'everything', flags: ['--permission', ...ALL] },
])('with $what allowed', ({ flags }) => {
  test.for([
    { who: 'the program', args: [MAIN] },
    { who: 'an offline command', args: [MAIN, '--offline', '{}'] },
    {
      who: 'an embedded broker',
      args: script('embed.js', 'await it.startBroker({ dir: process.env.QUEEN_RAFT_DIR })'),
    },
    {
      who: 'the launcher',
      args: script(
        '../../../scripts/run-broker.mjs',
        `process.exitCode = await it.runBroker({ node: process.execPath, main: ${JSON.stringify(MAIN)} }, process)`,
      ),
    },
    {
      who: 'the file of a backup',
      args: script(
        '../../cli/dist/commands/backup/download.js',
        'await it.newFile(process.env.QUEEN_RAFT_DIR)',
      ),
    },
  ])('$who names the cause and the cure, and writes nothing', async ({ args }) => {
    const { status, stderr } = run([...flags, ...args]);
    expect(stderr).toMatch(/permission model.* disables fsync.* without --permission/);
    expect(stderr).not.toContain('check the disk');
    expect(status).toBe(1);
    expect(await readdir(folder)).toEqual([]);
  });
});

test('the test broker, which has no disk, runs', () => {
  const args = script('test-broker.js', 'await (await it.createTestBroker()).close()');
  expect(run(['--permission', '--allow-addons', ...args])).toMatchObject({ status: 0, stderr: '' });
});
