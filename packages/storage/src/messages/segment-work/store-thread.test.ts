// Both sides of the store's thread, joined by a channel, rewrite a segment on a real disk.

import { ROW, RowList } from '@queen-ts/base';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, openSync, closeSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MessageChannel } from 'node:worker_threads';
import { expect, it, onTestFinished } from 'vitest';
import { createLogDatabase } from '../../log/log-database.ts';
import { LEVEL } from '../../log/packing/zstd.ts';
import { PageVerifier } from '../format/page.ts';
import { SegmentWriter } from '../format/segment-writer.ts';
import type { SegmentShape } from '../format/segment-writer.ts';
import { STORE_LIMITS_DEFAULT as limits } from '../limits.ts';
import { SegmentDirectory } from '../segment-files.ts';
import { selectAll } from '../upkeep/selection.ts';
import { owned, startJob } from './runner.ts';
import { serveStore, StoreThread } from './store-thread.ts';

const salt = 7;

/** The bytes and the shape of a segment of equal blocks. */
function segmentOf(count: number, size: number) {
  const expectedBytes = count * size;
  const writer = new SegmentWriter({
    ...limits,
    salt,
    family: 1,
    level: LEVEL.FAST,
    expectedBytes,
  });
  const rows = new RowList();
  for (let i = 1; i <= count; i += 1) {
    const row = rows.add();
    for (const [name, value] of Object.entries({ SERIES: i, INDEX: i, LENGTH: size }))
      rows.set(row, ROW[name], value);
    writer.add(rows, row, randomBytes(size), 0);
  }
  return [...writer.finish()] as [Uint8Array, SegmentShape];
}

/** Rewrites a segment, and returns the share of its bytes that came to the caller. */
async function rewrite({ mayWrite }) {
  const root = mkdtempSync(join(tmpdir(), 'queen-store-'));
  const inputs = { logPath: join(root, 'log'), segmentsPath: join(root, 'messages'), tables: [] };
  await createLogDatabase(inputs.logPath, { nodeId: 1, incarnation: 1 });
  const { port1, port2 } = new MessageChannel();
  serveStore(port2);
  const worker = Object.assign(port1, { terminate: () => port1.close() });
  const thread = new StoreThread(
    () => worker,
    () => inputs,
  );
  const files = new SegmentDirectory(inputs.segmentsPath);
  const [source, target] = [await files.create(1), await files.create(2)];
  const readOnly = { shared: { ...target.shared, fd: openSync(files.pathOf(2), 'r') } };
  onTestFinished(async () => {
    await Promise.all([thread.close(), source.close(), target.close()]);
    closeSync(readOnly.shared.fd);
    rmSync(root, { recursive: true });
  });
  const [bytes, shape] = segmentOf(600, 10_000);
  await source.append(bytes);
  const options = { selections: [selectAll({ ...shape, id: 1 })], salt, limits };
  let passedBytes = 0;
  for await (const output of thread.run('rewrite', options, undefined, () =>
    mayWrite ? target : readOnly,
  )) {
    if (!(output instanceof Uint8Array)) continue;
    await target.append(output);
    passedBytes += output.length;
  }
  const inline = Array.from(startJob({ files }, 'rewrite', options), owned);
  const expected = Buffer.concat(inline.filter((it) => it instanceof Uint8Array));
  expect(readFileSync(files.pathOf(2)).equals(expected)).toBe(true);
  return passedBytes / expected.length;
}

it('appends to an open file itself', async () => {
  expect(await rewrite({ mayWrite: true })).toBeLessThan(0.2);
});

it('returns the bytes that it cannot write', async () => {
  expect(await rewrite({ mayWrite: false })).toBe(1);
});

it.each([1, 5, 8, 12, 13, 100, 4096])('finds each damaged byte in reads of %i bytes', (size) => {
  const [bytes] = segmentOf(2, 30);
  const verify = (file: Uint8Array) => {
    const verifier = new PageVerifier(salt);
    let problem;
    for (let at = 0; at < file.length; at += size) {
      const read = file.slice(at, at + size);
      problem ??= verifier.accept(read);
      read.fill(0);
    }
    return problem ?? verifier.finish(file.length);
  };
  expect(verify(bytes)).toBeUndefined();
  expect([...bytes.keys()].filter((at) => !verify(bytes.with(at, bytes[at] ^ 1)))).toEqual([]);
});
