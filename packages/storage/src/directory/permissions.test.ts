// Who else on the machine can read a data directory.

import { chmod, mkdir, mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { RestoreTarget } from '../backup/restore-target.ts';
import { openBoth } from '../testing/fixtures.ts';

let root: string;
let path: string;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'queen-storage-'));
  path = join(root, 'deep', 'data');
});

afterEach(() => rm(root, { recursive: true }));

const mode = async () => ((await stat(path)).mode & 0o7777).toString(8);

async function opened(): Promise<string> {
  await (await openBoth(path)).directory.close();
  return mode();
}

async function restored(): Promise<string> {
  const target = await RestoreTarget.acquire(path);
  return mode().finally(() => target.discard());
}

async function makeShared(): Promise<void> {
  await mkdir(path, { recursive: true });
  await chmod(path, 0o2775);
}

describe.each([opened, restored])('a directory that is $name', (use) => {
  it('belongs to its owner alone if it is new', async () => {
    expect(await use()).toBe('700');
  });

  it('keeps the rights of its group, and loses those of others', async () => {
    await makeShared();
    expect(await use()).toBe('2770');
  });

  it('is left as it is if it holds something else', async () => {
    await makeShared();
    await writeFile(join(path, 'notes.txt'), '');
    await expect(use()).rejects.toMatchObject({ code: 'DIRECTORY_FOREIGN' });
    expect(await mode()).toBe('2775');
  });
});

it('closes data that others could read', async () => {
  await opened();
  await chmod(path, 0o755);
  expect(await opened()).toBe('750');
});
