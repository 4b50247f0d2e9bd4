// Merged increments and end markers: their number, crashes, damage, and readers that run beside a merge.

import { expect, test } from 'vitest';
import { CliError, EXIT } from '../../../conventions/exit.ts';
import { BackupSimulation } from '../../../testing/backup-simulation.ts';
import { mergeIncrements } from './merge.ts';
import { headerOf } from './pieces.ts';
import type { ChainReader } from './reader.ts';

const MINUTE_MS = 60_000;
const merge = ({ target }: BackupSimulation) =>
  mergeIncrements(target, new AbortController().signal);
const namesOf = ({ files }: BackupSimulation, kind: string) =>
  [...files.keys()].filter((it) => it.includes(`/${kind}-`)).sort();

async function followed(durationMs: number, options = {}) {
  const backup = new BackupSimulation();
  await backup.follow(durationMs, options);
  return backup;
}

/** The last entry that a restore gets. Fails for a gap. */
async function restoredIndex(reader: ChainReader, atMs?: number) {
  const span = reader.spanAt(atMs);
  let { index } = span.full;
  for await (const frame of reader.framesOf(span, atMs)) {
    if (!String(frame).startsWith('{')) continue;
    const { afterIndex, lastIndex } = headerOf(Buffer.from(frame))!;
    expect(afterIndex).toBeLessThanOrEqual(index);
    index = lastIndex;
  }
  return index;
}

async function problemsOf(backup: BackupSimulation) {
  const reader = await backup.openReader();
  await reader.checkAll();
  return reader.problems();
}

test('files and requests are bounded, and no name is written twice @slow', async () => {
  const backup = new BackupSimulation();
  const written: string[] = [];
  let [filesMax, requests] = [0, 0];
  backup.onRequest = (kind, name) => {
    if (kind === 'write') written.push(name);
    filesMax = Math.max(filesMax, backup.files.size);
    requests += 1;
  };
  // No run is long enough to reach a merge by itself.
  for (let run = 0; run < 3; run += 1) await backup.follow(13.5 * MINUTE_MS);
  expect(filesMax).toBeLessThan(610);
  expect(new Set(written).size).toBe(written.length);
  expect(requests).toBeLessThan(5.1 * 1215);
  requests = 0;
  expect(await restoredIndex(await backup.openReader())).toBe(backup.nowMs / 1000);
  expect(requests).toBeLessThan(40);
});

test('the moments after a clock was set back are restored, and what it misdated expires', async () => {
  const backup = await followed(10_000);
  const options = { fullEveryMs: 10 * MINUTE_MS };
  backup.clockErrorMs = 60 * MINUTE_MS;
  await backup.follow(10_000, options);
  backup.clockErrorMs = 0;
  await backup.follow(10_000, options);
  expect(await restoredIndex(await backup.openReader(), 29_000)).toBe(29);
  await backup.follow(4000, { keepMs: 1000 });
  expect(await problemsOf(backup)).toEqual([]);
});

test('the first moment of a full backup gets the increment that reaches it', async () => {
  expect(await restoredIndex(await (await followed(10_000)).openReader(), 1000)).toBe(3);
});

test('a merge changes no restore, and delays no expiry', async () => {
  const backup = await followed(30_000, { fullEveryMs: 12_000 });
  const restoreAll = async () => {
    const reader = await backup.openReader();
    const indexes = Array.from({ length: 31 }, (_, i) => restoredIndex(reader, (i + 1) * 1000));
    return [await Promise.all(indexes), reader.spans().map((it) => it.incrementCount)];
  };
  const before = await restoreAll();
  await merge(backup);
  expect(await restoreAll()).toEqual(before);
  expect([namesOf(backup, 'log').length, namesOf(backup, 'merged').length]).toEqual([0, 3]);
  await backup.follow(0, { keepMs: 5000 });
  expect(namesOf(backup, 'merged')).toEqual([expect.stringMatching(/merged-0+25-0+31-/)]);
});

test('a crash before any request leaves a chain that is whole and can be continued', async () => {
  for (let crashAt = 0, requests = Infinity; crashAt <= requests; crashAt += 1) {
    const backup = await followed(4000);
    requests = 0;
    backup.onRequest = () => {
      if (requests++ >= crashAt) throw new CliError('crashed', EXIT.BROKER);
    };
    await backup
      .follow(4000, { fullEveryMs: 6000, keepMs: 1000 })
      .then(() => backup.follow(4000))
      .then(() => merge(backup))
      .catch(({ message }) => expect(message).toBe('crashed'));
    backup.onRequest = () => {};
    expect(await problemsOf(backup)).toEqual([]);
    await backup.follow(4000);
    await merge(backup);
    expect(await problemsOf(backup)).toEqual([]);
    expect(await restoredIndex(await backup.openReader())).toBe(backup.nowMs / 1000);
    expect(namesOf(backup, 'end')).toHaveLength(1);
  }
});

test.each(['verify', 'restore'])(
  '%s needs one pass, wherever a merge overtakes it',
  async (command) => {
    for (const mergeAt of [0, 2, 3, 20, 34, 41]) {
      const backup = await followed(80_000);
      const reader = await backup.openReader();
      const before = new Map(backup.files);
      await backup.follow(4000);
      await merge(backup);
      const read = backup.target.read.bind(backup.target);
      let reads = 0;
      backup.target.read = async (name) => (reads++ < mergeAt ? before.get(name) : read(name));
      if (command === 'verify') await reader.checkAll();
      else expect(await restoredIndex(reader)).toBe(81);
      expect(reader.problems()).toEqual([]);
      expect(reads).toBeLessThanOrEqual(before.size);
    }
  },
);

test('the loss of any file is noticed, and so is a cut or a changed byte', async () => {
  const backup = await followed(6000);
  await merge(backup);
  await backup.follow(4000);
  for (const [name, bytes] of new Map(backup.files)) {
    backup.files.delete(name);
    expect(await problemsOf(backup)).toEqual([expect.stringContaining('is missing')]);
    backup.files.set(name, bytes);
  }
  const [name] = namesOf(backup, 'merged');
  const bytes = backup.files.get(name)!;
  const second = 4 + bytes.readUInt32BE();
  for (const at of [0, 3, 40, second, second + 2, bytes.length - 1]) {
    for (const damaged of [bytes.subarray(0, at), Buffer.from(bytes.with(at, bytes[at] ^ 1))]) {
      backup.files.set(name, damaged);
      expect(await problemsOf(backup)).toEqual([`${name} is damaged`]);
    }
  }
});

test('a merge hides neither a damaged nor a missing increment', async () => {
  const backup = await followed(16_000);
  const logs = namesOf(backup, 'log');
  backup.files.delete(logs[2]);
  backup.files.set(logs[5], Buffer.from('damaged'));
  const before = await problemsOf(backup);
  await merge(backup);
  expect([before.length, namesOf(backup, 'merged').length]).toEqual([2, 3]);
  expect(await problemsOf(backup)).toEqual(before);
});
