// The forms of a busy client, through a follower with worker threads: receipts of runs, counted acks, subscriptions.

import { Queen } from '@queen-ts/client';
import { createTestFollower } from '@queen-ts/server/testing';
import { expect, onTestFinished, test } from 'vitest';
import { useFollower } from '../../support/use-broker.ts';
import { times } from './job-scene.ts';
import { intercepted, scene } from './on-test-broker.ts';

const broker = useFollower();
const RUN_RECEIPT = /^r1(\.[\w-]+){3}\.\d+$/;

async function start(mode: 'ordered' | 'pop') {
  const queen = new Queen({ url: broker.process.url, handleSignals: false, framedPop: true });
  onTestFinished(() => queen.close());
  const name = broker.queueName();
  const queue = () => queen.queue<number>(name).group('g');
  await queue().create();
  if (mode === 'pop') await queue().setMode('pop', { backoffMs: [0] });
  return { queen, queue };
}

test.each(['ordered', 'pop'] as const)('many jobs get their results in %s mode', async (mode) => {
  const { queue } = await start(mode);
  const calls: number[] = [];
  const results = times(1500, async (n) => {
    const options = mode === 'pop' ? {} : { partition: n % 700 };
    return (await queue().submit(n, options)).result();
  });
  void queue()
    .concurrency(50)
    .each()
    .consume(({ data, attempt, receipt }) => {
      if (data % 500 === 7 && attempt === 1 && mode === 'pop') throw new Error('once');
      calls.push(data);
      return data % 3 === 0 ? undefined : [data, RUN_RECEIPT.test(receipt ?? '')];
    })
    .on('failed', () => {});
  const expected = times(1500, (n) => (n % 3 === 0 ? undefined : [n, mode === 'pop']));
  expect([await Promise.all(results), calls.length]).toEqual([expected, 1500]);
});

test('the receipt of a run works wherever a receipt does, and only within its run', async () => {
  const { queen, queue } = await start('pop');
  await queue().push(times(5, (data) => ({ data })));
  const [a, b, c, d] = await queue().batch(4).pop();
  const [e] = await queue().pop();
  expect(d!.receipt).toMatch(RUN_RECEIPT);
  const beyond = { ...e!, receipt: d!.receipt!.replace(/3$/, '4') };
  const ofNone = { ...a!, receipt: a!.receipt!.slice(0, -2) };
  const { results } = await queen.ack([a!, beyond, ofNone, b!]);
  expect(results.map(({ code }) => code)).toEqual([
    'ok',
    'receipt_invalid',
    'receipt_invalid',
    'ok',
  ]);
  await queen.transaction().ack(c!).commit();
  expect(await queen.renew(d!)).toMatchObject({ success: true });
  expect(await queen.ack([d!, e!])).toMatchObject({ success: true });
});

test('a counted ack with a failure is repeated, and only that message is reported', async () => {
  const parts = await scene(40);
  await parts.queue().setMode('pop');
  const bodies: string[] = [];
  const tampering = {
    fetch(target, init) {
      if (!target.endsWith('/ack/batch')) return parts.broker.fetch(target, init);
      bodies.push(init.body);
      return parts.broker.fetch(target, { ...init, body: init.body.replace('"r1.', '"r1.x') });
    },
  };
  const client = intercepted({ ...parts, broker: tampering }, (_, forward) => forward());
  const [completed, lost]: number[][] = [[], []];
  void client
    .queue<number>('q')
    .group('g')
    .concurrency(40)
    .each()
    .consume(() => {})
    .on('completed', ({ data }) => completed!.push(data))
    .on('leaseLost', ({ data }) => lost!.push(data));
  await parts.clock.advance(100);
  expect(bodies.map((it) => it.includes('"answer":"counts"'))).toEqual([true, false]);
  expect([completed, lost]).toEqual([times(39, (n) => n + 1), [0]]);
});

test.each([
  ['fast handlers take more', 0, true],
  ['slow handlers take no more', 100, false],
])('in pop mode, %s than their free slots', async (_, handlerMs, isAhead) => {
  const parts = await scene(200);
  await parts.queue().setMode('pop');
  let batchMax = 0;
  const client = intercepted(parts, async (path, forward) => {
    batchMax = Math.max(batchMax, Number(/batch=(\d+)/.exec(path)?.[1] ?? 0));
    await parts.clock.sleep(2);
    return forward();
  });
  const seen = new Set<number>();
  void client
    .queue<number>('q')
    .group('g')
    .concurrency(10)
    .each()
    .consume(({ data }) => (seen.add(data), handlerMs && parts.clock.sleep(handlerMs)));
  await parts.clock.advance(3000);
  expect([seen.size, batchMax > 10]).toEqual([200, isAhead]);
});

test('in pop mode, messages that wait behind stuck handlers go to another worker', async () => {
  const parts = await scene(200);
  await parts.queue().setMode('pop');
  const client = intercepted(parts, (_, forward) => parts.clock.sleep(2).then(forward));
  const seen: number[] = [];
  void client
    .queue<number>('q')
    .group('g')
    .concurrency(4)
    .each()
    .consume(({ data }) => (seen.push(data), data >= 100 && new Promise(() => {})));
  await parts.clock.advance(1000);
  const rest = await parts.queue().batch(200).pop();
  expect([seen.length, rest.length, rest[0]!.redelivered]).toEqual([104, 96, true]);
});

test.each([
  ['version=1', 'application/json'],
  ['version=2', 'application/x-queen-pop'],
])('a pop in pop mode that accepts %s gets %s', async (asked, type) => {
  const parts = await scene(2, {}, () => createTestFollower());
  await parts.queue().setMode('pop');
  const { headers } = await parts.broker.fetch('/api/v1/pop/queue/q?consumerGroup=g&frames=true', {
    headers: { accept: `application/x-queen-pop; ${asked}` },
  });
  expect(headers.get('content-type')).toContain(type);
});
