// A disk that is nearly full: a small tmpfs as the data directory of a real process, and another file on it
// that takes the room. Messages are refused and everything else goes on; on a disk without any room left
// the reserve lets the next start open the log.

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { eventually } from '../support/eventually.ts';
import type { ReceivedResponse } from '../support/http-client.ts';
import { fillFile, MemoryDisk } from '../support/memory-disk.ts';
import { findObstacle, nameOrSkip } from '../support/mount.ts';
import { incompressible } from '../support/incompressible.ts';

const MEBIBYTE = 1_048_576;
const DISK_BYTES = 192 * MEBIBYTE;
/** Two checkpoints, 5 s apart, and a sweep. */
const ROOM_AGAIN_MS = 60_000;

const obstacle = await findObstacle('disk gate, no tmpfs', async (folder) => {
  await (await MemoryDisk.mount(folder, MEBIBYTE)).dispose();
});

let broker: BrokerProcess | undefined;
let disk: MemoryDisk | undefined;

afterEach(async () => {
  await broker?.kill();
  await disk?.dispose();
  await broker?.dispose();
});

async function launch(): Promise<BrokerProcess> {
  const env = { QUEEN_RAFT_DISK_HIGH_PCT: '50', QUEEN_RAFT_DISK_LOW_PCT: '40' };
  const process = (broker = await BrokerProcess.launch({ env }));
  await process.kill();
  disk = await MemoryDisk.mount(process.dataDir, DISK_BYTES);
  await process.start();
  return process;
}

function push(process: BrokerProcess, queue: string): Promise<ReceivedResponse> {
  return process.client.post('/api/v1/push', { items: [{ queue, payload: 'x' }] });
}

async function untilPushIs(
  process: BrokerProcess,
  status: number,
  deadlineMs?: number,
): Promise<void> {
  const isSo = async (): Promise<boolean> => (await push(process, 'probe')).status === status;
  await eventually(`a push answered ${status}`, isSo, deadlineMs);
}

describe.skipIf(obstacle !== undefined)(nameOrSkip('a disk that is nearly full', obstacle), () => {
  it('takes no messages, does everything else, and takes messages again with room', async () => {
    const process = await launch();
    const { client } = process;
    const filler = join(process.dataDir, 'filler');
    for (const queue of ['q', 'q', 'q', 'gone'])
      expect((await push(process, queue)).status).toBe(201);
    await client.configure('q', { deadLetterQueue: true });
    const first = (await client.pop('q', { batch: 1 }))?.messages[0];
    await client.post('/api/v1/ack', { ...first, status: 'dlq' });
    const { text } = await client.request('GET', '/api/v1/dlq');
    const [letter] = (JSON.parse(text) as { messages: { id: string }[] }).messages;
    const query = { name: 'n', source_queue: 'q', config_hash: 'a' };
    const { query_id } = JSON.parse((await client.post('/streams/v1/queries', query)).text);
    const cycle = (op: object) =>
      client.post('/streams/v1/cycle', {
        query_id,
        partition_id: first?.partitionId,
        state_ops: [op],
      });
    const row = { ns: 'n', key: 'k' };
    const timer = { queue: 'q', timerKey: 'k' };

    await fillFile(filler, DISK_BYTES * 0.6);
    await untilPushIs(process, 507);
    const item = { queue: 'q', payload: 1 };
    const refused = [
      await client.post('/api/v1/push', { items: [item] }),
      await client.post('/api/v1/transaction', { operations: [{ type: 'push', items: [item] }] }),
      await client.post(`/api/v1/dlq/${letter?.id}/replay`, {}),
      await client.post('/api/v1/kv', [{ op: 'put', ...row, value: 1, forever: true }]),
      await client.post('/api/v1/transaction', {
        operations: [],
        kv: [{ op: 'incr', ...row, delta: 1, forever: true }],
      }),
      await client.post('/api/v1/locks', [{ op: 'acquire', name: 'l', ttlSeconds: 9 }]),
      await client.post('/api/v1/timers', [
        { op: 'schedule', ...timer, delayMs: 1, txn: 't', payload: 'MQ==' },
      ]),
      await client.post('/api/v1/traces', { transactionId: 't' }),
      await cycle({ type: 'upsert', key: 'k', value: 1 }),
    ];
    for (const { status, headers, text: body } of refused) {
      expect(status).toBe(507);
      expect(headers['retry-after']).toBe('5');
      expect(JSON.parse(body)).toMatchObject({ code: 'storage_full' });
    }
    const served = [
      await client.request('GET', '/api/v1/kv/n/k'),
      await client.post('/api/v1/kv', [{ op: 'delete', ...row }]),
      await client.post('/api/v1/locks', [{ op: 'release', name: 'l', token: 1 }]),
      await client.post('/api/v1/timers', [{ op: 'cancel', ...timer }]),
      await cycle({ type: 'delete', key: 'k' }),
    ];
    expect(served.map(({ status }) => status)).toEqual([200, 200, 200, 200, 200]);
    expect(await client.push([])).toEqual([]);
    const second = (await client.pop('q', { batch: 1 }))?.messages[0];
    const acked = await client.post('/api/v1/ack', { ...second, status: 'completed' });
    expect(JSON.parse(acked.text)).toMatchObject([{ success: true }]);
    const third = (await client.pop('q', { batch: 1 }))?.messages[0];
    const operations = [{ type: 'ack', ...third, status: 'completed' }];
    const bundle = await client.post('/api/v1/transaction', { operations });
    expect(JSON.parse(bundle.text)).toMatchObject({ success: true });
    expect(await client.deleteQueue('gone')).toMatchObject({ existed: true });
    expect((await client.configure('new', { leaseTime: 9 })).configured).toBe(true);
    const metrics = await client.request('GET', '/metrics/prometheus');
    expect(metrics.text).toMatch(/^queen_raft_storage_full 1$/m);

    await rm(filler);
    await untilPushIs(process, 201);
    expect(process.log).toMatch(/refusing messages/);
    expect(process.log).toMatch(/accepting messages/);
  });

  it('takes messages again once those that filled it were deleted', async () => {
    const process = await launch();
    const items = [{ queue: 'filling', payload: incompressible(MEBIBYTE) }];
    let status = 201;
    while (status === 201) ({ status } = await process.client.post('/api/v1/push', { items }));
    expect(status).toBe(507);
    await process.client.deleteQueue('filling');
    await untilPushIs(process, 201, ROOM_AGAIN_MS);
  });

  it('without any room left gives up its reserve to start, more than once', async () => {
    const process = await launch();
    const filler = join(process.dataDir, 'filler');
    const payload = incompressible(100_000);
    const items = Array.from({ length: 50 }, (_, i) => ({
      queue: 'q',
      transactionId: String(i),
      payload,
    }));
    await process.client.push(items);
    await process.kill();
    await fillFile(join(process.dataDir, 'reserve'), 64 * MEBIBYTE);
    await fillFile(filler, DISK_BYTES);

    for (let start = 1; start <= 2; start += 1) {
      await process.start();
      expect(process.log.split('released the reserve')).toHaveLength(start + 1);
      expect((await push(process, 'q')).status).toBe(507);
      const [message] = (await process.client.pop('q', { batch: 1 }))?.messages ?? [];
      const acked = await process.client.post('/api/v1/ack', { ...message, status: 'completed' });
      expect(JSON.parse(acked.text)).toMatchObject([{ success: true }]);
      await process.kill();
      await fillFile(join(process.dataDir, `filler-${start}`), DISK_BYTES);
    }

    await rm(filler);
    await process.start();
    await untilPushIs(process, 201);
    const rest = await process.client.pop('q', { batch: 100 });
    expect(rest?.messages).toHaveLength(48);
  });
});

describe.skipIf(obstacle !== undefined)(
  nameOrSkip('a small disk that has filled', obstacle),
  () => {
    it.for([300, 64])('of %i MiB lets the node restart and work off its backlog', async (size) => {
      const process = (broker = await BrokerProcess.launch({
        env: { QUEEN_RAFT_DISK_HIGH_PCT: '85', QUEEN_RAFT_DISK_LOW_PCT: '80' },
        fillDataDir: async (dir) => void (disk = await MemoryDisk.mount(dir, size * MEBIBYTE)),
      }));
      const items = [{ queue: 'q', payload: incompressible(MEBIBYTE / 2) }];
      let backlog = 0;
      while ((await process.client.post('/api/v1/push', { items })).status === 201) backlog += 1;
      await process.kill();
      await fillFile(join(process.dataDir, 'filler'), size * MEBIBYTE);

      for (const left of [Math.floor(backlog / 2), 0]) {
        await process.start();
        for (; backlog > left; backlog -= 1) {
          const [message] = (await process.client.pop('q', { batch: 1 }))!.messages;
          const { transactionId, partitionId, leaseId } = message!;
          const ack = { transactionId, partitionId, leaseId, status: 'completed' };
          const acked = await process.client.post('/api/v1/ack', ack);
          expect(JSON.parse(acked.text)).toMatchObject([{ success: true }]);
        }
        await process.kill();
      }
      await process.start();
      await process.client.deleteQueue('q');
      await untilPushIs(process, 201, ROOM_AGAIN_MS);
    });
  },
);
