// The SDK in a runtime that has six connections, and queues further requests.

import { Queen } from '@queen-ts/client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { scene } from './on-test-broker.ts';

async function limited(options = {}) {
  const { broker, queen: other } = await scene();
  const waiting: (() => void)[] = [];
  const paths: string[] = [];
  let free = 6;
  const fetch = async (url, init) => {
    paths.push(url);
    if (free > 0) free -= 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await broker.fetch(url, init);
    } finally {
      (waiting.shift() ?? (() => (free += 1)))();
    }
  };
  const queen = new Queen({
    url: 'http://127.0.0.1',
    fetch,
    logger: false,
    handleSignals: false,
    ...options,
  });
  onTestFinished(() => queen.close({ timeoutMillis: 0 }).catch(() => {}));
  // Lets the polls that do not wait end, and no others.
  const ticks = setInterval(() => void broker.clock.advance(1), 5);
  onTestFinished(() => clearInterval(ticks));
  return { queen, other, paths };
}

test('ten workers leave connections for pushes and acks', async () => {
  const { queen } = await limited({ maxConnections: 6 });
  const names = Array.from({ length: 10 }, (_, i) => `w${i}`);
  for (const name of names)
    void queen
      .queue(name)
      .each()
      .consume(() => name)
      .catch(() => {});
  for (const name of names.slice(-2))
    expect(await (await queen.queue(name).submit(1)).result()).toBe(name);
});

test('a pop beyond the limit waits as long as any other', async () => {
  const { queen, other, paths } = await limited({ maxConnections: 2 });
  const pops = [queen.queue('late').wait(true).pop(), queen.ephemeral.pop('late', { wait: true })];
  await vi.waitUntil(() => paths.filter((it) => /timeout=1\b/.test(it)).length >= 4, 10_000);
  await Promise.all([other.queue('late').send(7), other.ephemeral.push('late', { payload: 8 })]);
  expect(await Promise.all(pops)).toMatchObject([[{ data: 7 }], { messages: [{ payload: 8 }] }]);
});

test('a feed beyond the limit gets later messages', async () => {
  const { queen, other, paths } = await limited({ maxConnections: 2 });
  const feed = queen.feed()[Symbol.asyncIterator]();
  const next = feed.next();
  await vi.waitUntil(() => paths.filter((it) => it.endsWith('/feed')).length >= 3, 10_000);
  await other.queue('q').send(7);
  expect((await next).value).toMatchObject({ payload: 7 });
});

test.each([
  ['a partition', (queen) => queen.queue('late').partition('p')],
  ['a namespace', (queen) => queen.queue().namespace('n')],
])('a new group beyond the limit gets the first message of %s', async (_, select) => {
  const { queen, other, paths } = await limited({ maxConnections: 2 });
  const pop = select(queen).group('g').subscriptionMode('new').timeoutMillis(1500).pop();
  await vi.waitUntil(() => paths.length > 0);
  // Lets a poll that does not wait end.
  await other.queue('other').timeoutMillis(3).pop();
  await other.queue('late').namespace('n').create();
  await other.queue('late').partition('p').send(7);
  expect(await pop).toMatchObject([{ data: 7 }]);
});

test('watches beyond the limit leave connections for pushes, and get every message', async () => {
  const { queen, paths } = await limited({ maxConnections: 3 });
  const names = ['a', 'b', 'c'];
  const seen = names.map(async (name) => {
    const payloads = [];
    for await (const { payload } of queen.queue('q').partition(name).watch({ offset: 'end' }))
      if (payloads.push(payload) === 2) return payloads;
  });
  await vi.waitUntil(() => paths.filter((it) => it.includes('wait=false')).length >= 4, 10_000);
  expect(paths.filter((it) => !it.includes('wait=false'))).toHaveLength(1);
  for (const name of [...names, ...names]) await queen.queue('q').partition(name).send(name);
  expect(await Promise.all(seen)).toEqual(names.map((it) => [it, it]));
});
