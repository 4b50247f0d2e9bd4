// Tasks while the disk gate is closed.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Queen, task } from '@queen-ts/client';
import { DiskGate } from '@queen-ts/cluster';
import { Engine } from '@queen-ts/engine';
import { startBroker } from '@queen-ts/server/embed';
import { expect, onTestFinished, test, vi } from 'vitest';
import { callsOf } from '../jobs/over-http.ts';
import { start, stateOf } from './sdk-scene.ts';

function fillDisk() {
  const gate = vi.spyOn(DiskGate.prototype, 'isClosed', 'get').mockReturnValue(true);
  onTestFinished(() => gate.mockRestore());
}

async function open() {
  const dir = mkdtempSync(join(tmpdir(), 'queen-tasks-'));
  const broker = await startBroker({ dir });
  const queen = new Queen({ url: broker.url, handleSignals: false });
  onTestFinished(async () => {
    await queen.close();
    await broker.close();
    rmSync(dir, { recursive: true });
  });
  return { queen, ...callsOf((path, init) => fetch(broker.url + path, init)) };
}

test("a call that a full disk refuses costs no other job's step", async () => {
  const { submit, pop, post } = await open();
  await submit({ id: 'a', partition: 'a' }, { id: 'b', partition: 'b' });
  const messages = await pop('batch=2&partitions=2');
  fillDisk();
  const entries = [
    { kind: 'call', name: 's', job: { queue: 'c', payload: 1 } },
    { kind: 'run', name: 's' },
  ];
  const jobs = messages.map(({ jobId: id, leaseId }, i) => ({
    id,
    leaseId,
    entries: [entries[i]],
  }));
  expect((await post('/jobs/steps', { jobs })).jobs).toMatchObject([
    { code: 'storage_full' },
    { status: 'stored' },
  ]);
});

test('many short steps at once are stored on a full disk', async () => {
  const { queen } = await open();
  const flow = task('flow', {
    async run(_, { step }) {
      const page = (_item, n) => step.run(`page ${n}`, () => 'x'.repeat(1000));
      return (await Promise.all(Array.from({ length: 100 }, page))).length;
    },
  });
  const job = await queen.submit(flow, null);
  fillDisk();
  void queen.work(flow);
  expect(await job.result({ timeout: '10s' })).toBe(100);
}, 30_000);

test('a job whose dead letter had no room fails soon after there is some', async () => {
  const { queen, clock } = await start();
  const charge = vi.fn(() => Promise.reject(new Error('declined')));
  const flow = task('flow', { retries: 0, run: (_, { step }) => step.run('charge', charge) });
  const job = await queen.submit(flow, null);
  // The test broker has no disk gate.
  const begin = Reflect.get(Engine.prototype, 'openCycle');
  const room = vi.spyOn(Engine.prototype, 'openCycle').mockImplementation(function (
    cycle,
    ...rest
  ) {
    return begin.call(this, { ...cycle, isDiskFull: true }, ...rest);
  });
  onTestFinished(() => room.mockRestore());
  void queen.work(flow);
  await clock.advance(1000);
  expect(await stateOf(job)).toBe('waiting');
  room.mockRestore();
  await clock.advance(61_000);
  expect([await stateOf(job), charge.mock.calls.length]).toEqual(['failed', 1]);
});
