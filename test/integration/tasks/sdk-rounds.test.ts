// Parallel branches that wait for their events again, and replays with `parseJson`.

import { event, task } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { endOf, start, stateOf } from './sdk-scene.ts';
import { rounds } from './sdk-thread-tasks.ts';

const NAMES = ['legal', 'finance'];

test.each(['early', 'late'])('rounds of parallel approvals get their %s events', async (when) => {
  const { queen, clock } = await start();
  let askedCount = 0;
  const review = task('review', {
    async run(votes: number[][], { step }) {
      const ask = async (name) => {
        await step.run(`ask ${name} ${votes.length}`, () => (askedCount += 1));
        return await step.waitForEvent(name, event(name));
      };
      while (votes.length < 3) votes.push(await Promise.all(NAMES.map(ask)));
      return votes;
    },
  });
  const job = await queen.submit(review, []);
  if (when === 'late') void queen.work(review);
  for (const vote of [1, 2, 3, 4, 5, 6]) {
    await clock.advance(2000);
    await job.sendEvent(event(NAMES[(vote + 1) % 2]!), vote);
  }
  if (when === 'early') void queen.work(review);
  await clock.advance(5000);
  expect(JSON.stringify(await endOf(job))).toBe('[[1,2],[3,4],[5,6]]');
  expect(askedCount).toBe(6);
});

test('a wait beside a branch of several steps can be repeated', async () => {
  const { queen, clock, errors } = await start();
  const go = event<number>('go');
  const flow = task('flow', {
    retries: 0,
    async run(got: number[], { step, id }) {
      const send = () =>
        step.run(`send ${got.length}`, () => queen.job(id).sendEvent(go, got.length + 1));
      const twoSteps = () => send().then(() => step.run(`other ${got.length}`, () => 0));
      const late = () => twoSteps().then(() => step.run(`last ${got.length}`, () => 0));
      while (got.length < 2)
        got.push((await Promise.all([step.waitForEvent('go', go), late()]))[0]!);
      return got;
    },
  });
  void queen.work(flow);
  const job = await queen.submit(flow, []);
  await clock.advance(5000);
  expect([await endOf(job), errors]).toEqual([[1, 2], []]);
});

test.each(['this thread', 'a thread'])(
  'rounds may follow real I/O in %s',
  async (where) => {
    const { queen, clock } = await start();
    const job = await queen.submit(rounds, null);
    for (const vote of [1, 2, 3, 4]) await job.sendEvent(event(NAMES[(vote + 1) % 2]!), vote);
    if (where === 'this thread') void queen.work(rounds);
    else void queen.work(new URL('./sdk-thread-tasks.ts', import.meta.url), { threads: 1 });
    const state = async () => (await clock.advance(100), stateOf(job));
    await expect.poll(state, { timeout: 20_000 }).toMatch(/completed|failed/);
    expect(JSON.stringify(await endOf(job))).toBe('[[1,2],[3,4]]');
  },
  30_000,
);

test('a replay gets the instances that parseJson makes', async () => {
  const { connect, clock } = await start();
  class Money {
    // As in decimal.js.
    ['constructor'] = Money;
    cents = () => 100;
  }
  const revive = (key, value) => (key === 'price' ? new Money() : value);
  const queen = connect({ parseJson: (text) => JSON.parse(text, revive) });
  const flow = task('flow', {
    retries: 0,
    run: ({ price }, { step }) => step.sleep('s', 1000).then(() => price.cents()),
  });
  const job = await queen.submit(flow, { price: 1 });
  const first = queen.work(flow);
  await clock.advance(100);
  await first.close();
  void queen.work(flow);
  await clock.advance(2000);
  expect(await endOf(job)).toBe(100);
});
