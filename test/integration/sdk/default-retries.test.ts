// What protects messages from an outage and from a crash when no option is set.

import { expect, test } from 'vitest';
import { times } from './job-scene.ts';
import { intercepted, scene } from './on-test-broker.ts';

const RETRIES = {
  retryLimit: 160,
  backoffJitterPercent: 20,
  maxExpiries: 20,
  retentionEnabled: false,
};

test('create() gives the retries of a preset to new queues only, and named options win', async () => {
  const { queen } = await scene();
  const create = async (name, config = {}, options?) =>
    (await queen.queue(name).config(config).create(options)).options;
  expect(await create('new', { retryLimit: undefined })).toMatchObject(RETRIES);
  expect(await create('own', { retryLimit: 5 })).toMatchObject({ ...RETRIES, retryLimit: 5 });
  expect(await create('own')).toMatchObject({ retryLimit: 5 });
  expect(await create('own', {}, { mode: 'replace' })).toMatchObject(RETRIES);
  expect(await create('at-once', { backoffMs: [0] })).toMatchObject({
    retryLimit: 3,
    maxExpiries: 20,
  });
  await queen.queue('pushed').send(1);
  expect(await create('pushed')).toMatchObject({ retryLimit: 3 });
  expect(await queen.queue('new').group('g').setMode('pop')).not.toHaveProperty('warning');
});

test('create() keeps the options of a queue that its node does not have yet', async () => {
  const parts = await scene(0, { retryLimit: 5 });
  const behind = intercepted(parts, (path, forward) =>
    path.endsWith('?limit=1') ? parts.broker.fetch('/api/v1/resources/queues/none') : forward(),
  );
  expect((await behind.queue('q').create()).options.retryLimit).toBe(5);
});

test('a message that crashes its workers stops blocking its partition', async () => {
  const { queen, clock } = await scene();
  const queue = () => queen.queue('crashing').leaseSeconds(1).batch(1).wait(false);
  await queue().create();
  await queue().push([{ data: 'crash' }, { data: 'next' }]);
  let popped;
  for (let i = 0; i < 50 && popped?.data !== 'next'; i += 1) {
    [popped] = await queue().pop();
    await clock.advance(700_000);
  }
  expect(popped.data).toBe('next');
  expect((await queue().dlq().get()).messages).toMatchObject([{ data: 'crash' }]);
});

/** Runs 20 messages of a queue that a push has made through an outage. */
async function outage(select, outageMs: number, config?: object) {
  const { queen, clock } = await scene();
  await queen.queue('shop.mail').push(times(20, (data) => ({ data })));
  if (config) await queen.queue('shop.mail').config(config).create();
  const startMs = clock.now();
  const [failedAtS, done]: number[][] = [[], []];
  void select(queen).consume((input) => {
    if (clock.now() - startMs >= outageMs)
      return void done.push(...[input].flat().map((it) => it.data));
    failedAtS.push(Math.round((clock.now() - startMs) / 1000));
    throw new Error('down');
  });
  await clock.advance(outageMs + 10_000);
  return { failedAtS, done, letters: (await queen.queue('shop.mail').dlq().get()).messages.length };
}

const each = (queen) => queen.queue('shop.mail').each();
const byLabel = (queen) => queen.queue().namespace('shop').each();

test.each([
  ['each()', each],
  ['a batch handler', (queen) => queen.queue('shop.mail')],
  ['a worker that pops by label', byLabel],
])('%s waits longer after each failure if the queue has no backoff', async (_, select) => {
  expect(await outage(select, 5000)).toEqual({
    failedAtS: [0, 1, 3],
    done: times(20, (n) => n),
    letters: 0,
  });
});

test("a worker never shortens the queue's own backoff, and keeps one of 0", async () => {
  expect((await outage(each, 8000, { backoffMs: [6000] })).failedAtS).toEqual([0, 6]);
  expect((await outage(byLabel, 8000, { backoffMs: [6000] })).failedAtS).toEqual([0, 7]);
  expect((await outage(each, 5000, { backoffMs: [0] })).letters).toBe(20);
});
