// Finished jobs leave memory, with the default size of pages, and every route treats them as before.

import { expect, test } from 'vitest';
import { ackOf, start } from './over-http.ts';

const TEN_MINUTES = 601_000;
const idsFrom = (first: number, count: number) =>
  Array.from({ length: count }, (_, i) => `j${first + i}`);

async function run({ submit, pop, post }, jobs) {
  expect((await submit(...jobs)).status).toBe(201);
  const messages = await pop('batch=1000&partitions=1000');
  expect(messages).toHaveLength(jobs.length);
  const acknowledgments = messages.map((it) =>
    ackOf(it, { result: it.data, consumerGroup: undefined }),
  );
  expect((await post('/ack/batch', { consumerGroup: 'g', acknowledgments })).status).toBe(200);
}

async function stateBytes({ broker }): Promise<number> {
  const text = await (await broker.fetch('/metrics/prometheus')).text();
  return Number(/^queen_state_bytes (\d+)/m.exec(text)![1]);
}

test.each(['ordered', 'pop'])(
  'a budget of 1 MiB takes three times the jobs that it could hold, in %s mode',
  async (mode) => {
    const node = await start({}, mode, { QUEEN_STATE_MAX_BYTES: 2 ** 20 });
    for (let first = 0; first < 15_000; first += 1000) {
      await run(node, idsFrom(first, 1000));
      await node.clock.advance(1000);
    }
    expect(await node.job('j0')).toMatchObject({ state: 'completed', result: 'j0', attempts: 1 });
    expect(await node.get('/jobs/counts?queue=q')).toMatchObject({ counts: { completed: 15_000 } });
    await node.clock.advance(86_402_000);
    expect([(await node.job('j0')).status, await stateBytes(node)]).toEqual([404, 0]);
  },
  60_000,
);

test('a job on disk is listed, repeated, depended on, retried and removed', async () => {
  const node = await start({ retryLimit: 0 });
  const ids = async (query: string) =>
    (await node.get(`/jobs?queue=q&${query}`)).jobs.map(({ id }) => id);
  await node.submit({ id: 'bad', partition: 'größe' });
  await node.ack((await node.pop())[0], { status: 'dlq', error: 'no' });
  await run(node, [
    { id: 'named', transactionId: 't', partition: 'größe' },
    ...idsFrom(0, 600).map((id, i) => ({ id, partition: `p${i % 300}` })),
  ]);
  const [inMemory, list] = [await stateBytes(node), await node.get('/jobs?queue=q&limit=1000')];
  await node.clock.advance(TEN_MINUTES);
  expect(await stateBytes(node)).toBeLessThan(inMemory / 5);

  expect((await node.get('/jobs?queue=q&limit=1000')).jobs).toEqual(list.jobs);
  expect(await ids('partition=p7')).toEqual(['j307', 'j7']);
  expect(await ids('partition=gr%C3%B6%C3%9Fe')).toEqual(['named', 'bad']);
  const again = [
    { id: 'j1', partition: 'p1' },
    { transactionId: 't', partition: 'größe' },
  ];
  expect((await node.submit(...again)).jobs).toMatchObject([{ id: 'j1' }, { id: 'named' }]);
  expect(await node.pop()).toEqual([]);

  await node.submit({ id: 'next', dependsOn: ['j5', 'j599'] });
  expect((await node.get('/jobs/next/results')).results).toEqual(['j5', 'j599']);
  expect(await node.post('/jobs/bad/retry')).toMatchObject({ retried: true });
  for (const it of await node.pop('partitions=9')) await node.ack(it, { result: 2 });
  expect(await node.states('bad next')).toBe('completed completed');

  expect(await node.send('DELETE', '/jobs?queue=q&partition=p7')).toMatchObject({ removed: 2 });
  await node.post('/configure', { queue: 'q', options: { keepFinishedJobs: 2 } });
  await node.clock.advance(120_000);
  expect((await ids('limit=9')).toSorted()).toEqual(['bad', 'next']);
});
