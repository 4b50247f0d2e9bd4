// How much of the log one deletion takes. LevelDB blocks appends while it unlinks the tables of a compaction.

import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { LevelSource } from './level-source.ts';

const MEBIBYTE = 2 ** 20;
const RECORDS = 1000;

/** Drops a log of equal records, and returns how many each call has deleted. */
async function steps(
  recordBytes: number,
  freeBytes: number,
  path = join(tmpdir(), 'queen-no-log'),
): Promise<number[]> {
  const batch = { put: () => batch, write() {}, close() {} };
  const source = new LevelSource({
    path,
    level: { getSync() {}, compactRange() {}, batch: () => batch },
    jobs: { run: (_, { lastIndex }) => [{ keys: [], lastIndex }] },
    files: { room: () => ({ freeBytes }) },
    gate: { views: new Set(), betweenAppends: (write) => write() },
    guard: { verify() {} },
    reader: { purges: { droppedIndex: 0 }, forget() {} },
  });
  source.storedBytes = async (after, last) => (Math.min(last, RECORDS) - after) * recordBytes;
  const counts = [];
  while (source.droppedIndex < RECORDS) {
    const before = source.droppedIndex;
    expect(await source.drop(RECORDS, () => {})).toBe(true);
    counts.push(source.droppedIndex - before);
  }
  return counts;
}

it('deletes a long prefix in steps of at most 128 MiB', async () => {
  const counts = await steps(MEBIBYTE, Infinity);
  expect(Math.max(...counts)).toBeLessThanOrEqual(128);
  expect(counts.length).toBeLessThanOrEqual(16);
});

it('deletes a record that is larger than a step', async () => {
  expect(await steps(200 * MEBIBYTE, Infinity)).toHaveLength(RECORDS);
});

it('deletes all at once if the disk has no room to rewrite a table', async () => {
  expect(await steps(MEBIBYTE, MEBIBYTE)).toEqual([RECORDS]);
});

it("empties LevelDB's text log once it is large", async () => {
  const path = await mkdtemp(join(tmpdir(), 'queen-log-'));
  onTestFinished(() => rm(path, { recursive: true }));
  for (const [before, after] of [
    [1000, 1000],
    [2 * MEBIBYTE, 0],
  ]) {
    await writeFile(join(path, 'LOG'), randomBytes(before), { flush: true });
    await steps(1, Infinity, path);
    expect((await stat(join(path, 'LOG'))).size).toBe(after);
  }
});
