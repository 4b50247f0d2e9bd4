// Words come back as they were written, and nothing is left in the directory.

import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { randomBelow, SeededRng } from '@queen-ts/base';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { StorageError } from '../errors.ts';
import { FailureLatch } from '../failure-latch.ts';
import { SpillFile } from './spill-file.ts';

let root: string;
let failures: StorageError[];
let latch: FailureLatch;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'queen-spill-'));
  failures = [];
  latch = new FailureLatch((error) => failures.push(error));
});

afterEach(() => rm(root, { recursive: true }));

it('reads back any range of what was appended @slow', async () => {
  const rng = new SeededRng(3);
  const words = Uint32Array.from({ length: 50_000 }, () => rng.u32());
  const file = new SpillFile(join(root, 'spill'), latch);
  for (let from = 0; from < words.length;) {
    const toExclusive = Math.min(words.length, from + randomBelow(rng, 9000));
    file.append(words.subarray(from, toExclusive));
    from = toExclusive;
  }
  for (let i = 0; i < 200; i += 1) {
    const from = randomBelow(rng, words.length);
    const into = new Uint32Array(randomBelow(rng, words.length - from));
    file.read(from, into);
    expect(into).toEqual(words.subarray(from, from + into.length));
  }
  expect(await readdir(root)).toEqual([]);
  file.close();
});

it('lets several files have the same name, and takes over what a killed process left', async () => {
  const path = join(root, 'spill');
  await writeFile(path, 'left over');
  const files = [new SpillFile(path, latch), new SpillFile(path, latch)];
  files.forEach((file, i) => file.append(Uint32Array.of(i, 7)));
  const into = new Uint32Array(2);
  files.forEach((file, i) => {
    file.read(0, into);
    expect([...into]).toEqual([i, 7]);
    file.close();
  });
  expect(await readdir(root)).toEqual([]);
});

it('fails for good when the file system does', () => {
  expect(() => new SpillFile(join(root, 'nowhere', 'spill'), latch)).toThrow(StorageError);
  expect(failures.map(({ code }) => code)).toEqual(['STORAGE_FAILED']);
  expect(() => latch.check()).toThrow('creating');
});

it('never takes a short read for words', () => {
  const file = new SpillFile(join(root, 'spill'), latch);
  file.append(Uint32Array.of(1, 2, 3));
  expect(() => file.read(2, new Uint32Array(2))).toThrow('the file ends before byte 12 of 12');
  file.close();
});
