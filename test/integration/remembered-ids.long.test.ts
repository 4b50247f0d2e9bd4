// Transaction ids in the attachments of checkpoints: across kills, damage and a restore.

import { readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { restoredBroker } from '../support/restored-broker.ts';
import { metric } from '../upgrade/metric.ts';

const ENV = { QUEEN_RAFT_DURABLE_EVERY_BYTES: '65536' };
const COUNT = 12_000;
const POLLING = { timeout: 100_000 };

async function pushAll({ client }: BrokerProcess) {
  const statuses = new Set<string>();
  for (let from = 0; from < COUNT; from += 500) {
    const items = Array.from({ length: 500 }, (_, i) => ({
      queue: 'q',
      transactionId: `id-${from + i}`,
      payload: 1,
    }));
    for (const { status } of await client.push(items)) statuses.add(status);
  }
  return [...statuses];
}

/** Lets the log grow until both checkpoints are new. */
async function replaceCheckpoints({ client, dataDir }: BrokerProcess) {
  const list = async () =>
    (await readdir(join(dataDir, 'checkpoints')).catch(() => [])).filter((it) =>
      it.endsWith('.state'),
    );
  const seen = new Set(await list());
  const wanted = seen.size + 4;
  const grow = async () => {
    await client.push([{ queue: 'filler', payload: 'x'.repeat(100_000) }]);
    for (const name of await list()) seen.add(name);
    return seen.size;
  };
  await expect.poll(grow, POLLING).toBeGreaterThanOrEqual(wanted);
}

async function filledBroker() {
  const broker = await BrokerProcess.launch({ env: ENV });
  onTestFinished(() => broker.dispose());
  expect(await pushAll(broker)).toEqual(['queued']);
  await replaceCheckpoints(broker);
  const folder = join(broker.dataDir, 'attachments');
  const files = async () =>
    (await readdir(folder).catch((): string[] => [])).sort().map((name) => join(folder, name));
  return { broker, files };
}

test('ids are written once, and are found after a kill and after a restore', async () => {
  const { broker, files } = await filledBroker();
  const written = await files();
  const sizes = await Promise.all(written.map(async (path) => (await stat(path)).size));
  expect(sizes.reduce((a, b) => a + b, 0)).toBeGreaterThan(2 * 15 * 0.8 * COUNT);
  await broker.kill();
  await broker.start();
  await replaceCheckpoints(broker);
  expect(await files()).toEqual(expect.arrayContaining(written));
  expect(await pushAll(broker)).toEqual(['duplicate']);
  const restored = await restoredBroker(broker.url, ENV);
  onTestFinished(() => restored.dispose());
  expect(await pushAll(restored)).toEqual(['duplicate']);
});

test('a damaged or missing file is named and replaced, and without its copy the node does not start', async () => {
  const { broker, files } = await filledBroker();
  await broker.kill();
  const [flipped, , missing, , , missingCopy] = await files();
  const bytes = await readFile(flipped!);
  bytes[200]! ^= 1;
  await writeFile(flipped!, bytes);
  await rm(missing!);
  await rm(missingCopy!);
  await broker.start();
  expect(await pushAll(broker)).toEqual(['duplicate']);
  await replaceCheckpoints(broker);
  for (const path of [flipped!, missing!, missingCopy!]) {
    expect(broker.log).toContain(path);
    expect((await files()).join()).not.toContain(path.slice(0, -1));
  }
  expect(await pushAll(broker)).toEqual(['duplicate']);
  await expect.poll(() => metric(broker, 'queen_raft_log_first_index'), POLLING).toBeGreaterThan(1);
  await broker.terminate();
  const [first, second] = await files();
  await Promise.all([rm(first!), rm(second!)]);
  await expect(broker.start()).rejects.toThrow(first);
});
