// Bounds what fixed loads write. These counts need no clock, so they catch a regression on any machine.
// A change that raises a bound must show with `npm run bench:gate` that it costs nothing.

import { hash } from 'node:crypto';
import { globSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startBroker } from '@queen-ts/server/embed';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { expect, onTestFinished, test } from 'vitest';

const ROUNDS = 20;

const METRICS = {
  entries: 'queen_raft_proposals_total',
  syncs: 'queen_raft_log_syncs_total',
  logBytes: 'queen_raft_entry_bytes_total',
  segmentBytes: 'queen_store_written_bytes_total',
};

/** A round pushes `batch` messages of 130 bytes in each of `requests`, and pops and acks them all. The bounds are for one round. */
const LOADS = [
  {
    name: 'a single push',
    requests: 1,
    batch: 1,
    partitions: 1,
    most: { entries: 3, syncs: 3, logBytes: 320, segmentBytes: 260 },
  },
  {
    name: 'concurrent pushes',
    requests: 10,
    batch: 1,
    partitions: 10,
    most: { entries: 3, syncs: 3, logBytes: 2200 },
  },
  {
    name: 'a batch',
    requests: 1,
    batch: 100,
    partitions: 1,
    most: { entries: 3, syncs: 3, logBytes: 16_500, segmentBytes: 16_500 },
  },
  {
    name: 'an entity push',
    requests: 1,
    batch: 100,
    partitions: 100,
    most: { entries: 3, syncs: 3, logBytes: 20_600, segmentBytes: 20_600 },
  },
];

async function startOnDisk() {
  const dir = mkdtempSync(join(tmpdir(), 'queen-ts-counts-'));
  const broker = await startBroker({ dir, port: 0, env: { LOG_LEVEL: 'error' } });
  const close = () => broker.close().then(() => rmSync(dir, { recursive: true }));
  return { dir, close, fetch: (path, init?) => fetch(broker.url + path, init) };
}

test.each(LOADS)(
  'what $name writes is bounded @slow',
  async ({ requests, batch, partitions, most }) => {
    // Only on virtual time do concurrent requests always arrive together.
    const broker = await (requests > 1 ? createTestBroker() : startOnDisk());
    onTestFinished(() => broker.close());
    const call = async (path, body?) => {
      const response = await broker.fetch(
        `/api/v1/${path}`,
        body && { method: 'POST', body: JSON.stringify(body) },
      );
      expect(response.ok).toBe(true);
      return response.json();
    };
    const counts = async () => {
      const lines = (await (await broker.fetch('/metrics/prometheus')).text()).split('\n');
      return (name) =>
        lines
          .filter((it) => it.startsWith(METRICS[name]))
          .reduce((sum, it) => sum + Number(it.split(' ').at(-1)), 0);
    };
    let made = 0;
    const item = () => ({
      queue: 'q',
      partition: `p${made++ % partitions}`,
      transactionId: `t${made}`,
      payload: hash('sha512', String(made)),
    });
    await call('configure', { queue: 'q' });
    const before = await counts();
    for (let round = 0; round < ROUNDS; round += 1) {
      await Promise.all(
        Array.from({ length: requests }, () =>
          call('push', { items: Array.from({ length: batch }, item) }),
        ),
      );
      const { messages } = await call('pop/queue/q?batch=100&partitions=100&wait=false');
      expect(messages).toHaveLength(requests * batch);
      await call('ack/batch', {
        acknowledgments: messages.map(({ transactionId, partitionId, leaseId }) => ({
          transactionId,
          partitionId,
          leaseId,
        })),
      });
    }
    const loaded = await counts();
    if ('segmentBytes' in most) {
      await call('system/clear-disks', {});
      await expect.poll(async () => (await counts())('segmentBytes')).toBeGreaterThan(0);
    }
    const moved = await counts();
    for (const [name, bound] of Object.entries(most)) {
      const perRound = ((name === 'segmentBytes' ? moved : loaded)(name) - before(name)) / ROUNDS;
      expect.soft(Math.round(perRound), name).toBeLessThanOrEqual(bound);
      expect.soft(perRound, name).toBeGreaterThan(bound / 2);
    }
  },
);

test('the log syncs no table of more than 10 MiB, because appends wait for it @slow', async () => {
  const broker = await startOnDisk();
  onTestFinished(() => broker.close());
  for (let i = 0; i < 48; i += 1) {
    const payload = hash('shake128', String(i), {
      outputLength: 2 ** 18,
      outputEncoding: 'base64',
    });
    const body = JSON.stringify({ items: [{ queue: 'q', payload }] });
    expect((await broker.fetch('/api/v1/push', { method: 'POST', body })).ok).toBe(true);
  }
  const largestMib = () =>
    Math.max(...globSync(`${broker.dir}/log/*.ldb`).map((it) => statSync(it).size)) / 2 ** 20;
  await expect.poll(largestMib, { timeout: 20_000 }).toBeGreaterThan(7);
  expect(largestMib()).toBeLessThan(10);
});
