// Tasks with lost responses, an outage, a lost lease, and the limits of a history.

import { task } from '@queen-ts/client';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { callsOf } from '../jobs/over-http.ts';
import { intercepted } from '../sdk/on-test-broker.ts';
import { endOf, start, stateOf, stepsOf } from './sdk-scene.ts';

const child = task('child', { run: (n) => n });

test.each([{}, { partition: () => 'p' }])(
  'lost responses and an outage repeat no step, and cost no retry (%#)',
  async (placement) => {
    const parts = await start();
    const { queen, clock } = parts;
    const calls = [];
    const bodies = { count: 0, downUntilMs: 0 };
    const client = intercepted(parts, async (path, forward) => {
      if (!path.includes('/jobs/steps')) return forward();
      if (clock.now() < bodies.downUntilMs) throw new Error('down');
      const response = await forward();
      if ((bodies.count += 1) % 2 === 1) throw new Error('lost');
      return response;
    });
    const flow = task('flow', {
      ...placement,
      retries: 0,
      async run(_input, { step }) {
        await step.run('first', () => (bodies.downUntilMs = clock.now() + 20_000) && calls.push(1));
        await step.sleep('nap', '1m');
        const n = await step.call('child', child, 7);
        return step.run('last', () => calls.push(2) && n);
      },
    });
    void client.work([flow, child]);
    const job = await queen.submit(flow);
    await clock.advance(120_000);
    expect([await stateOf(job), await job.result(), calls]).toEqual(['completed', 7, [1, 2]]);
    expect(await job.history()).toMatchObject([1, 1, 1, 1].map((attempts) => ({ attempts })));
    expect((await queen.listJobs({ queue: 'child' })).rows).toHaveLength(1);
  },
);

test('code that has blocked its process beyond the lease starts no further step', async () => {
  const parts = await start();
  const { queen, clock } = parts;
  let blockedMs = 0;
  const schedule = (delayMs, callback) => {
    void clock.sleep(Math.max(0, delayMs)).then(() => callback?.());
    return () => (callback = undefined);
  };
  const timers = { now: () => clock.now() + blockedMs, schedule };
  const calls = [];
  const flow = task('flow', {
    async run(isTaken, { step, id }) {
      if (isTaken) await queen.job(id).cancel({ force: true });
      blockedMs += 60_000;
      await step.run('charge', () => calls.push(isTaken));
    },
  });
  void intercepted(parts, (_, forward) => forward(), { timers }).work(flow);
  for (const isTaken of [true, false]) {
    await queen.submit(flow, isTaken);
    await clock.advance(100);
  }
  expect(calls).toEqual([false]);
});

test('an error whose message is no text fails its step like any other', async () => {
  const { queen } = await start();
  const odd = Object.assign(new Error('', { cause: 'why' }), { message: { status: 500 } });
  const flow = task('flow', {
    retries: 0,
    run: (_input, { step }) => step.run('odd', () => Promise.reject(odd)),
  });
  void queen.work(flow);
  expect(await endOf(await queen.submit(flow))).toBe('job_failed: Error: {"status":500}: why');
});

test('a job with too many steps fails with the cause', async () => {
  const { queen } = await start();
  const flow = task('flow', {
    run: (_input, { step }) =>
      Promise.all(Array.from({ length: 10_001 }, (_, n) => step.run(`n ${n}`, () => n))),
  });
  void queen.work(flow);
  const job = await queen.submit(flow);
  expect(await endOf(job)).toContain('[history_full]');
  expect(await stepsOf(job)).toHaveLength(10_000);
});

test('jobs whose calls exceed one request together get all their children', async () => {
  const { queen, clock } = await start();
  const flow = task('flow', {
    run: (_input, { step }) =>
      Promise.all(Array.from({ length: 501 }, (_, n) => step.call('n', child, n))),
  });
  await Promise.all([queen.submit(flow), queen.submit(flow)]);
  void queen.work(flow);
  await clock.advance();
  expect(await queen.countJobs({ queue: 'child' })).toMatchObject({ waiting: 1002 });
});

const setQuota = ({ fetch }, quota) =>
  callsOf(fetch).post('/resources/quota', { tenant: DEFAULT_TENANT, ...quota });

test('a step whose result finds no room does not run again', async () => {
  const { queen, clock, broker } = await start();
  let calls = 0;
  const flow = task('flow', {
    async run(_input, { step }) {
      return step.run('charge', async () => (await setQuota(broker, { maxBytes: 1 })) && ++calls);
    },
  });
  void queen.work(flow);
  const job = await queen.submit(flow);
  await clock.advance(60_000);
  expect(calls).toBe(1);
  await setQuota(broker, {});
  await clock.advance(10_000);
  expect(await job.status()).toMatchObject({ state: 'completed', result: 1 });
});

test("a call over the tenant's rate waits, and costs no retry", async () => {
  const { queen, clock, broker } = await start();
  const flow = task('flow', {
    retries: 0,
    async run(_input, { step }) {
      await setQuota(broker, { maxMessagesPerSecond: 1 });
      await Promise.all([1, 2, 3].map((n) => step.call('first', child, n)));
      return step.call('last', child, 4);
    },
  });
  void queen.work([flow, child]);
  const job = await queen.submit(flow);
  await clock.advance(10_000);
  expect(await endOf(job)).toBe(4);
});

test('jobs whose histories exceed one response together are not given back', async () => {
  const parts = await start();
  const { queen, clock } = parts;
  const order = [];
  const flow = task('flow', {
    async run(_input, { step }) {
      for (let i = 0; i < 3; i += 1) await step.run('large', () => 'x'.repeat(4_200_000));
      await step.sleep('nap', '1m');
      order.push('end');
    },
  });
  const first = queen.work(flow);
  const jobs = await Promise.all([1, 2].map(() => queen.submit(flow)));
  await clock.advance();
  await first.close();
  const client = intercepted(parts, (path, forward) => {
    if (path.includes('/ack')) order.push('ack');
    return forward();
  });
  void client.work(flow);
  await clock.advance(61_000);
  expect(await Promise.all(jobs.map(stateOf))).toEqual(['completed', 'completed']);
  expect(order[0]).toBe('end');
});

test.each([
  ['a missing dependency', { dependsOn: ['gone'] }, /^job_not_found: .*"wrong".*gone/],
  ['a deadlock', { dependsOn: ['own'] }, /^bad_request: .*"wrong"/],
])('a call that is refused for %s rejects only its own step', async (_name, options, text) => {
  const { queen, clock } = await start();
  const flow = task('flow', {
    async run(_input, { step }) {
      const calls = ['a', 'b', 'wrong', 'c', 'd'].map((name) =>
        step.call(name, child, 1, name === 'wrong' ? options : {}),
      );
      const error = await Promise.all(calls).catch((it) => `${it.code}: ${it.message}`);
      await Promise.allSettled(calls);
      return step.run('undo', () => error);
    },
  });
  void queen.work([flow, child]);
  const job = await queen.submit(flow, null, { id: 'own' });
  await clock.advance(1000);
  expect(await endOf(job)).toMatch(text);
  expect((await stepsOf(job)).filter((it) => !it.endsWith('completed'))).toEqual([
    'call wrong failed',
  ]);
});

test('a wake event from outside holds a slot for a minute at most', async () => {
  const { queen, clock, broker } = await start();
  const flow = task('flow', { run: (_input, { step }) => step.sleep('nap', '2m') });
  void queen.work(flow);
  const job = await queen.submit(flow);
  await clock.advance(1000);
  await callsOf(broker.fetch).post(`/jobs/${job.id}/events`, { name: 'queen:wake', data: 1e12 });
  await clock.advance(65_000);
  const state = await stateOf(job);
  await clock.advance(60_000);
  expect(state).toBe('waiting');
});

const flaky = task('flaky', {
  retries: 0,
  async run(seconds, { step }) {
    await step.sleep('work', seconds * 1000);
    return step.run('end', ({ attempt }) => (attempt > 1 ? seconds : Promise.reject('down')));
  },
});

test('one retry() also goes on with the children that have failed after their parent', async () => {
  const { queen, clock } = await start();
  const flow = task('flow', {
    run: (_input, { step }) => Promise.all([1, 2].map((n) => step.call('part', flaky, n))),
  });
  void queen.work([flow, flaky]);
  const job = await queen.submit(flow);
  await clock.advance(3000);
  await job.retry();
  expect(await endOf(job)).toEqual([1, 2]);
});

test('a seek that brings a failed job back runs its failed step again', async () => {
  const { queen, clock, broker } = await start();
  void queen.work(flaky);
  const job = await queen.submit(flaky, 1);
  await clock.advance(2000);
  const seek = { timestamp: '2000-01-01T00:00:00Z' };
  await callsOf(broker.fetch).post('/consumer-groups/tasks/queues/flaky/seek', seek);
  await clock.advance(1000);
  expect(await endOf(job)).toBe(1);
});
