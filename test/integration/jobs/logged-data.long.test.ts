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
import { ackOf, callsOf } from './over-http.ts';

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

test('pages of finished jobs do the same, and hold no plain text of an encrypted queue', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'queen-pages-'));
  const [dir, file, copy] = ['data', 'backup', 'copy'].map((it) => join(folder, it));
  let node = await open(dir);
  onTestFinished(async () => {
    await node.broker.close();
    rmSync(folder, { recursive: true, force: true });
  });
  const PAGE = Array.from({ length: 256 }, (_, i) => i);
  // Every other result is too long for its record.
  const valueOf = (id: string) =>
    hash('sha256', id)
      .slice(0, 40)
      .repeat(id.length % 2 ? 1 : 9);
  const filesOf = (id: string) => filesWith(dir, valueOf(id).slice(0, 40));
  const isOnDisk = async () => {
    const text = await (await fetch(`${node.broker.url}/metrics/prometheus`)).text();
    return Number(/^queen_state_bytes (\d+)/m.exec(text)![1]) < 40 * 3 * PAGE.length;
  };
  await node.post('/configure', { queue: 'secret', options: { encryptionEnabled: true } });
  for (const queue of ['q', 'secret', 'people']) {
    await node.submit(...PAGE.map((i) => ({ id: queue + i, queue, partition: `p${i % 100}` })));
    const messages = await node.pop('batch=256&partitions=100', queue);
    const acknowledgments = messages.map((it) => ackOf(it, { result: valueOf(it.data) }));
    await node.post('/ack/batch', { consumerGroup: 'g', acknowledgments });
  }
  await eventually('the pages', isOnDisk, 60_000);
  const isInSegment = async () => (await filesOf('people7')).some((it) => it.endsWith('.segment'));
  await eventually('a segment', isInSegment, 60_000);
  expect([await filesOf('secret7'), await filesOf('secret17')]).toEqual([[], []]);

  expect((await node.send('DELETE', '/resources/queues/people/partitions/p7')).status).toBe(200);
  for (const id of ['people7', 'people107', 'people207'])
    await eventually('the erasure', async () => (await filesOf(id)).length === 0, 60_000);
  const expectResults = async () => {
    const ids = ['q', 'secret', 'people'].flatMap((it) => [0, 8, 17, 255].map((i) => it + i));
    const { jobs } = await node.post('/jobs/read', { ids });
    expect(jobs).toMatchObject(ids.map((id) => ({ id, result: valueOf(id) })));
    expect(await node.job('people107')).toMatchObject({ state: 'erased' });
    expect((await node.get('/jobs?queue=q&limit=1000')).jobs).toHaveLength(PAGE.length);
    expect(await isOnDisk()).toBe(true);
  };
  await expectResults();
  writeFileSync(file, await (await fetchBackup(node.broker.url)).bytes());
  await node.broker.close();

  await restoreBackup({ file, dir: copy }, { nodeId: 1, dedupMemoryBytes: 2 ** 24 });
  for (const it of [copy, dir]) {
    node = await open(it);
    await expectResults();
    await node.broker.close();
  }

  for (const it of await filesOf('q8')) rmSync(it);
  const salvage = await cli('recover', '--dir', dir, '--salvage', '--yes', '-o', 'json');
  expect(salvage.code, salvage.stderr).toBe(0);
  expect(JSON.parse(salvage.stdout).lost).toContainEqual(
    expect.objectContaining({ kind: 'finishedJobs', queue: 'q', count: PAGE.length }),
  );
  node = await open(dir);
  expect((await node.job('q8')).status).toBe(404);
  expect(await node.get('/jobs/counts?queue=q')).toMatchObject({ counts: { completed: 0 } });
}, 240_000);
