// Removed data leaves a small file system: a tmpfs as the data directory of a real process.

import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { filesWith } from '../support/files-with.ts';
import { fillFile, MemoryDisk } from '../support/memory-disk.ts';
import { findObstacle, nameOrSkip } from '../support/mount.ts';
import { expectNumbered, numbered } from '../support/numbered-messages.ts';

const MEBIBYTE = 1_048_576;
const A_MINUTE = { interval: 250, timeout: 60_000 };

const obstacle = await findObstacle('disk space, no tmpfs', async (folder) => {
  await (await MemoryDisk.mount(folder, MEBIBYTE)).dispose();
});

async function launch(env = {}) {
  let disk!: MemoryDisk;
  const broker = await BrokerProcess.launch({
    env: { QUEEN_RAFT_DISK_HIGH_PCT: '85', QUEEN_RAFT_DISK_LOW_PCT: '80', ...env },
    fillDataDir: async (dir) => void (disk = await MemoryDisk.mount(dir, 400 * MEBIBYTE)),
  });
  onTestFinished(async ({ task }) => {
    await broker.kill();
    if (task.result?.state === 'fail') process.stderr.write(broker.log);
    await disk.dispose();
    await broker.dispose();
  });
  return { broker, disk };
}

describe.skipIf(obstacle !== undefined)(nameOrSkip('a full disk of 400 MiB', obstacle), () => {
  it.for([
    { what: 'a fifth', kept: 16, deleted: 4, restarts: false },
    { what: 'four fifths', kept: 4, deleted: 16, restarts: false },
    // The verification of these files after a start takes more than two minutes.
    { what: 'a fifth right after a start', kept: 16, deleted: 4, restarts: true },
  ])('accepts pushes within a minute of deleting $what', async ({ kept, deleted, restarts }) => {
    const { broker, disk } = await launch();
    const push = async (items: readonly object[]) =>
      (await broker.client.post('/api/v1/push', { items })).status;

    // Both queues share every log record.
    let rounds = 0;
    for (; ; rounds += 1) {
      const status = await push([
        ...numbered('kept', rounds * kept, kept),
        ...numbered('deleted', 1e6 + rounds * deleted, deleted),
      ]);
      if (status === 507) break;
      expect(status).toBe(201);
    }
    if (restarts) {
      await broker.kill();
      await broker.start();
    }
    await broker.client.deleteQueue('deleted');
    await expect.poll(() => push([{ queue: 'probe', payload: 1 }]), A_MINUTE).toBe(201);
    const keptBytes = rounds * kept * 65_536;
    const reserve = join(broker.dataDir, 'reserve');
    await expect
      .poll(async () => (await disk.usedBytes()) - (await stat(reserve)).size, A_MINUTE)
      .toBeLessThan(1.1 * keptBytes + 16 * MEBIBYTE);
    await expectNumbered(broker.client, 'kept', rounds * kept);
  });

  it('erases an expired, a purged and a deleted message while nothing is written', async () => {
    const { broker } = await launch({ QUEEN_ERASE_WITHIN_S: '10', RETENTION_INTERVAL: '100' });
    const { client, dataDir } = broker;
    const items = ['kept', 'expired', 'purged', 'deleted'].map(
      (queue, n) => numbered(queue, n, 1)[0]!,
    );
    const onDisk = async () => {
      const files = await Promise.all(
        items.map((it) => filesWith(dataDir, it.payload.slice(100, 130))),
      );
      return items.filter((_, i) => files[i]!.length > 0).map(({ queue }) => queue);
    };
    await client.push(items);
    await expect.poll(onDisk, A_MINUTE).toHaveLength(4);
    const reserve = await stat(join(dataDir, 'reserve'));
    await fillFile(join(dataDir, 'filler'), 380 * MEBIBYTE - reserve.size);
    await client.configure('expired', { maxWaitTimeSeconds: 1 });
    await client.post('/api/v1/resources/queues/purged/purge', {});
    await client.deleteQueue('deleted');
    await expect.poll(onDisk, { ...A_MINUTE, interval: 3000 }).toEqual(['kept']);
    await expectNumbered(client, 'kept', 1);
  });
});
