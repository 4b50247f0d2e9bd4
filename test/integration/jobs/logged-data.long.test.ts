// The data that jobs keep in the log, on a real disk.

import { hash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startBroker } from '@queen-ts/server/embed';
import { restoreBackup } from '@queen-ts/server/testing';
import { expect, onTestFinished, test } from 'vitest';
import { cli } from '../../e2e/cluster/backup/operator.ts';
import { eventually } from '../../support/eventually.ts';
import { filesWith } from '../../support/files-with.ts';
import { fetchBackup } from '../../support/restored-broker.ts';
import { callsOf } from './over-http.ts';

const ENV = {
  QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32),
  QUEEN_ERASE_WITHIN_S: 10,
};

const resultOf = (id: string): string => hash('sha256', id).repeat(850);

async function open(dir: string) {
  const broker = await startBroker({ dir, env: ENV });
  const calls = callsOf((path, init) => fetch(broker.url + path, init));
  const complete = async (id: string, queue = 'q') => {
    const [message] = await calls.pop(`batch=1`, queue);
    expect(message.data).toBe(id);
    await calls.ack(message, { result: resultOf(id) });
  };
  const expectResults = async (...ids: string[]) => {
    const { jobs } = await calls.post('/jobs/read', { ids });
    expect(jobs).toMatchObject(ids.map((id) => ({ id, result: resultOf(id) })));
  };
  return { ...calls, broker, complete, expectResults };
}

test('they outlast a move, a compaction, a restart and a restore, and leave with an erasure or damage', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'queen-results-'));
  const [dir, file, copy] = ['data', 'backup', 'copy'].map((it) => join(folder, it));
  let node = await open(dir);
  onTestFinished(async () => {
    await node.broker.close();
    rmSync(folder, { recursive: true, force: true });
  });
  await node.post('/configure', { queue: 'secret', options: { encryptionEnabled: true } });
  await node.submit('moved', 'recent', { id: 'sealed', queue: 'secret' });
  await node.submit({ id: 'erased', queue: 'people', partition: 'ann' });
  const dependsOn = ['moved', 'moved', 'moved', 'sealed'];
  const held = (id: string, partition: string) => ({
    id,
    queue: 'people',
    partition,
    payload: resultOf(id),
    dependsOn,
    delayMs: 1e7,
  });
  await node.submit(held('held', 'bob'), held('held-erased', 'ann'));
  const expectHeld = async () =>
    expect(await node.job('held?payload=true')).toMatchObject({
      payload: resultOf('held'),
      dependsOn,
    });
  await node.complete('moved');
  await node.complete('sealed', 'secret');
  await node.complete('erased', 'people');
  const filesOf = (id: string) => filesWith(dir, hash('sha256', id));
  const isInSegment = async (id: string) =>
    (await filesOf(id)).some((it) => it.endsWith('.segment'));
  await eventually('a segment', () => isInSegment('erased'), 60_000);
  expect(await filesOf('sealed')).toEqual([]);

  expect((await node.send('DELETE', '/resources/queues/people/partitions/ann')).status).toBe(200);
  await eventually('the erasure', async () => (await filesOf('erased')).length === 0, 60_000);
  await eventually(
    'the held payload',
    async () => (await filesOf('held-erased')).length === 0,
    60_000,
  );
  await node.complete('recent');
  await node.expectResults('moved', 'sealed', 'recent');
  writeFileSync(file, await (await fetchBackup(node.broker.url)).bytes());
  await node.broker.close();

  await restoreBackup({ file, dir: copy }, { nodeId: 1, dedupMemoryBytes: 2 ** 24 });
  for (const it of [copy, dir]) {
    node = await open(it);
    await node.expectResults('moved', 'sealed', 'recent');
    await expectHeld();
    await node.broker.close();
  }

  for (const it of new Set([...(await filesOf('moved')), ...(await filesOf('held'))])) rmSync(it);
  const { code, stdout, stderr } = await cli(
    'recover',
    '--dir',
    dir,
    '--salvage',
    '--yes',
    '-o',
    'json',
  );
  expect(code, stderr).toBe(0);
  expect(JSON.parse(stdout).lost).toContainEqual(
    expect.objectContaining({ kind: 'jobData', name: 'moved' }),
  );
  node = await open(dir);
  expect(await node.job('moved')).toMatchObject({ state: 'completed', resultLost: true });
  expect(await node.job('held')).toMatchObject({
    state: 'removed',
    error: expect.stringContaining('message was lost'),
  });
}, 180_000);
