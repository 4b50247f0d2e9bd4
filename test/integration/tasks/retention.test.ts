// A job that waits for long keeps no completed message from retention.

import { expect, test } from 'vitest';
import { child, scene } from './http-scene.ts';

const DAY = 86_400_000;
const KEY = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };

async function start(options = {}) {
  const retention = { retentionEnabled: true, completedRetentionSeconds: 60 };
  const s = await scene('pop', { ...retention, ...options }, KEY);
  const sleep = async ({ jobId: id, leaseId }, delayMs = 30 * DAY) => {
    const entries = [{ kind: 'sleep', name: 's', delayMs }];
    const { jobs } = await s.post('/jobs/steps', {
      jobs: [{ id, leaseId, entries, suspend: true }],
    });
    expect(jobs[0].status).toBe('suspended');
  };
  const complete = async (length: number) => {
    await s.submit(...Array.from({ length }, () => ({})));
    expect(await s.pop('batch=100&autoAck=true')).toHaveLength(length);
  };
  /** The offsets that are stored after some time. */
  const retained = async (ms = 70_000) => {
    for (const it of [ms, 10_000, 10_000]) await s.clock.advance(it);
    return (await s.get('/messages?queue=q&from=2000-01-01T00:00:00Z')).messages
      .map((it) => it.offset)
      .toSorted((a, b) => a - b);
  };
  return { ...s, sleep, complete, retained };
}

test.for([false, true])(
  'a sleeper moves, and wakes with its message (encrypted: %s)',
  async (encryptionEnabled) => {
    const s = await start({ encryptionEnabled });
    await s.submit({ id: 'a', payload: { n: 1 }, headers: { h: 'v' } });
    await s.sleep(await s.next());
    for (const offset of [21, 42]) {
      await s.complete(20);
      expect(await s.retained()).toEqual([offset]);
    }
    expect(await s.retained(DAY)).toEqual([42]);
    await s.submit('new');
    await s.clock.advance(29 * DAY);
    const message = await s.next();
    expect(message).toMatchObject({ jobId: 'a', jobStep: 2, data: { n: 1 }, headers: { h: 'v' } });
    await s.ack(message, { result: 1 });
    expect(await s.states('a')).toBe('completed');
  },
);

test('a parent moves out of the append that it shares, and no other group gets the copy', async () => {
  const s = await start();
  await s.submit('x', 'a');
  const [x, a] = await s.pop();
  await s.ack(x, { result: 1 });
  await s.call(a, [child('c')]);
  const audit = () => s.pop('consumerGroup=audit&batch=9&autoAck=true');
  expect(await audit()).toHaveLength(2);
  expect([await s.retained(), await audit()]).toEqual([[2], []]);
  await s.finish({ c: 'dlq' });
  await s.ack(await s.next(), { status: 'dlq' });
  await s.until('a', 'failed');
  expect((await s.post('/jobs/a/retry')).retried).toBe(true);
});

test('many sleepers move for a few messages only after a day', async () => {
  const s = await start();
  await s.submit('a', 'b', 'c');
  for (const it of await s.pop()) await s.sleep(it);
  await s.complete(1);
  expect([await s.retained(), await s.retained(DAY)]).toEqual([
    [0, 1, 2, 3],
    [4, 5, 6],
  ]);
  await s.post('/jobs/b/cancel?force=true');
  expect([await s.pop(), await s.states('a b c')]).toEqual([[], 'waiting cancelled waiting']);
});

test('a sleeper of a filtered group moves within the copies of that group', async () => {
  const s = await start({ encryptionEnabled: true });
  const query = 'consumerGroup=f&where=data > 0&batch=9';
  await s.pop(query);
  await s.send('PUT', '/consumer-groups/f/queues/q/mode', { mode: 'pop' });
  await s.submit({ id: 'a', group: 'f', payload: 7 });
  await s.sleep(await s.next(query), DAY);
  await s.submit({ group: 'f' });
  await s.next(`${query}&autoAck=true`);
  await s.pop('autoAck=true&batch=9');
  expect(await s.retained()).toEqual([]);
  await s.clock.advance(DAY);
  expect(await s.next(query)).toMatchObject({
    jobId: 'a',
    data: 7,
    transactionId: expect.stringMatching(/:moved-/),
  });
});

test('a schedule still skips its runs while its job sleeps', async () => {
  const s = await start();
  await s.send('PUT', '/schedules/s', {
    queue: 'q',
    payload: 1,
    partition: 'Default',
    everyMs: 600_000,
    job: true,
    skipIfUnfinished: true,
  });
  await s.clock.advance(600_000);
  await s.sleep(await s.next());
  await s.complete(2);
  expect([await s.retained(), await s.retained(1_200_000)]).toEqual([[3], [3]]);
});

test('a sleeper does not move behind a backlog, unless that lasts', async () => {
  const s = await start();
  await s.submit('a', 'b');
  for (const it of await s.pop()) await s.sleep(it);
  await s.complete(6);
  await s.submit('new');
  await s.retained();
  await s.post('/jobs/a/events', { name: 'e', data: 1 });
  await s.clock.advance(1000);
  const woken = await s.next();
  expect(woken.jobId).toBe('a');
  await s.ack(woken, { result: 1 });
  expect(await s.retained(DAY)).toEqual([8, 9]);
});

test('a sleeper stays while its append does, so a seek finds no second message of it', async () => {
  const s = await start();
  await s.submit('a', 'b');
  const [a, b] = await s.pop();
  await s.sleep(a);
  await s.ack(b, { status: 'retry', delayMs: DAY });
  await s.complete(3);
  await s.retained();
  await s.post('/jobs/a/cancel?force=true');
  await s.post('/consumer-groups/g/queues/q/seek', { timestamp: '2000-01-01T00:00:00Z' });
  expect((await s.pop('batch=9')).map((it) => it.offset)).toEqual([1, 2, 3, 4]);
});

test.for([
  ['messages', false],
  ['jobs that another group reads', false],
  ['jobs', true],
] as const)('a task on a queue with %s turns retention on: %s', async ([content, isOn]) => {
  const s = await start();
  const item = { queue: 't', payload: 1 };
  if (content === 'messages') await s.post('/push', { items: [item] });
  else await s.post('/jobs', { jobs: [{ ...item, group: 'tasks' }] });
  if (content.includes('another')) await s.pop('consumerGroup=audit&autoAck=true', 't');
  for (const _ of ['first start', 'second start'])
    await s.send('PUT', '/task-queues/t', { ordered: false });
  const { preset, retentionEnabled } = (await s.get('/resources/queues/t')).options;
  expect([preset, retentionEnabled]).toEqual([isOn ? 'jobs' : undefined, isOn]);
});
