// The commands for routes and the feed, as the guide shows them.

import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

async function startWithRoutes() {
  const cli = await startCli();
  await cli.queen
    .queue('orders')
    .config({ retentionEnabled: true, retentionSeconds: 900 })
    .create();
  await cli.queen
    .queue('orders')
    .push([{ total: 1 }, { total: 600, region: 'eu' }, { total: 700 }].map((data) => ({ data })));
  for (const line of [
    ['group', 'filter', 'large', 'orders', 'data.total > 500', '--start', 'all'],
    [
      ...'queue configure large-orders --from orders --partition-by data.region --start all --where'.split(
        ' ',
      ),
      'data.total > 100',
    ],
  ]) {
    expect(await cli.run(line)).toMatchObject({ code: 0 });
  }
  return cli;
}

test('routes are set up, consumed and shown', async () => {
  const { run, json } = await startWithRoutes();
  expect(await json('pop orders -g large -n 9 --where data.total>500')).toHaveLength(2);
  expect(await json('pop large-orders -n 9')).toMatchObject([
    { partition: 'eu' },
    { partition: 'Default' },
  ]);
  expect(await json('feed orders --where data.total>100')).toMatchObject([
    { offset: 1 },
    { offset: 2 },
  ]);
  expect((await run('queue describe orders')).out).toMatch(
    /orders +group large +data.total > 500 +current/,
  );
  expect((await run('doctor')).out).toMatch(/routes +ok/);
  expect((await run('queue delete orders --yes')).error).toMatch(/other queues read/);
  expect((await run('queue delete orders --yes --force')).code).toBe(0);
  expect((await run('doctor')).out).toMatch(/large-orders reads the deleted queue orders/);
  expect((await run('queue describe large-orders')).out).toMatch(/source deleted/);
  expect((await run('apply --check -f -', { input: (await run('export')).out })).code).toBe(0);
  await run('push orders', { input: '{"total":200,"region":"us"}' });
  expect(await json('pop large-orders -n 9')).toMatchObject([{ partition: 'us' }]);
});

test('an export of routes makes another broker equal, and changes nothing when it is applied again @slow', async () => {
  const [source, copy] = [await startWithRoutes(), await startCli()];
  await source.queen.admin.setFilter('orders', 'odd', [['data.a b', '=', { c: 9.99 }]], {
    start: 'now',
  });
  await source.queen.queue('orders').group('large').setMode('pop');
  const { out: text } = await source.run('export');
  expect(text).toContain('c: 9.99');
  const results = async (input: string) =>
    (await copy.json('apply -f -', { input })).map(({ result }) => result);
  expect(await results(text)).toEqual(['created', 'created', 'configured', 'configured']);
  expect((await copy.run('export')).out).toBe(text);
  expect(await results(text.replace('data.total > 100', 'data.total>100'))).toEqual(
    Array(4).fill('unchanged'),
  );
  expect(await results(text.replace('> 100', '> 200'))).toEqual([
    'unchanged',
    'configured',
    'unchanged',
    'unchanged',
  ]);
  await results('name: large-orders');
  expect((await copy.queen.admin.getQueue('large-orders')).route).toBeUndefined();
});

test('apply changes nothing if a route of the file cannot be made', async () => {
  const { run, queen } = await startCli();
  await queen.queue('a').create();
  await queen.queue('used').send(1);
  await queen.queue('r').config({ from: 'a' }).create();
  const reader = (name: string, queue: string, where?: string) => ({
    name,
    reads: { from: [{ queue, where }] },
  });
  const options = { deadLetterNoticeQueue: 'a' };
  const apply = (queues: object[]) =>
    run('apply -f -', { input: JSON.stringify([{ name: 'q0' }, ...queues]) });
  const before = await run('export');
  for (const [queues, problem] of [
    [[reader('s', 'r'), reader('a', 's')], 'reads "a" itself'],
    [[{ ...reader('s', 'r'), options }], 'back to it'],
    [Array.from({ length: 9 }, (_, i) => reader(`q${i + 1}`, `q${i}`)), '8 links'],
    [[reader('used', 'a')], 'was pushed to'],
  ]) {
    expect((await apply(queues)).error).toContain(problem);
    expect(await run('export')).toEqual(before);
  }
  expect(await apply([{ ...reader('s', 'r', 'data.total > 1'), options }])).toMatchObject({
    code: 0,
  });
  expect(await apply([reader('a', 'r'), { name: 'r' }])).toMatchObject({ code: 0 });
});

const readerOf = (name: string, queue: string, options = {}) => ({
  name,
  options,
  reads: { from: [{ queue }] },
});
const filtered = (name: string, queue = 'a') => ({ kind: 'group', queue, name, where: 'data > 1' });

test.each([
  [
    'which is the limit',
    Array.from({ length: 64 }, (_, i) => (i % 2 ? filtered : readerOf)(`n${i}`, 'a')),
  ],
  ['does not deduplicate', [readerOf('s', 'a', { dedupWindowSeconds: 5 })]],
  ['takes retentionSeconds', [readerOf('r', 'a', { retentionSeconds: 5 })]],
  ['takes maxWaitTimeSeconds', [{ name: 'a' }, readerOf('s', 'r', { maxWaitTimeSeconds: 60 })]],
  ['exists without a filter', [filtered('plain')]],
  ['needs a consumerGroup', [filtered('__QUEUE_MODE__')]],
  [
    undefined,
    [{ name: 'a', options: { retentionSeconds: 5 } }, readerOf('s', 'r', { retentionSeconds: 5 })],
  ],
  [
    undefined,
    [
      {
        ...readerOf('s', 'a', { kafkaPartitions: 1 }),
        kafkaConfigs: { 'cleanup.policy': 'compact' },
      },
    ],
  ],
])('apply changes all or nothing, case %#: %s', async (problem, objects) => {
  const { run, queen } = await startCli();
  await queen.queue('a').config({ maxWaitTimeSeconds: 60 }).create();
  await queen.queue('r').config({ from: 'a' }).create();
  await queen.queue('a').group('plain').wait(false).pop();
  const before = await run('export');
  const result = await run('apply -f -', { input: JSON.stringify([{ name: 'new' }, ...objects]) });
  expect(result).toMatchObject(problem ? { error: expect.stringContaining(problem) } : { code: 0 });
  expect((await run('export')).out === before.out).toBe(problem !== undefined);
});

test('a file that repeats an inherited option is unchanged the second time', async () => {
  const { run } = await startCli();
  const source = { name: 'a', options: { retentionEnabled: true, retentionSeconds: 99 } };
  const input = JSON.stringify([source, readerOf('r', 'a', { retentionSeconds: 99 })]);
  await run('apply -f -', { input });
  const { code, out, error } = await run('apply -f -', { input });
  expect(code).toBe(0);
  expect(out + error).not.toContain('retentionSeconds');
});

test('doctor names a backlog from before a route that no group reads', async () => {
  const { run, queen } = await startCli();
  await queen.queue('a').config({ preset: 'jobs' }).create();
  await queen.queue('a').partition('old').send(1);
  await queen.queue('r').config({ from: 'a' }).create();
  await queen.queue('a').partition('new').send(2);
  expect((await run('doctor')).out).toMatch(/a keeps everything in 1 partition /);
  await run('pop a -g workers');
  expect((await run('doctor')).out).not.toMatch(/keeps everything/);
});
