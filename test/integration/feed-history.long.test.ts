// The feed and a reading queue over segments that the store's thread reads in one pass.

import { expect, onTestFinished, test } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { eventually } from '../support/eventually.ts';
import { metric } from '../upgrade/metric.ts';

test('history in large segments arrives whole, in commit order and without erased messages', async () => {
  const broker = await BrokerProcess.launch({ env: { QUEEN_RAFT_DURABLE_EVERY_BYTES: '65536' } });
  onTestFinished(() => broker.dispose());
  const call = async (path, body, method = 'POST') => {
    const headers = { 'content-type': 'application/json' };
    const init = { method, headers, body: JSON.stringify(body) };
    const response = await fetch(`${broker.url}/api/v1/${path}`, init);
    expect(response.status, path).toBeLessThan(300);
    return response.json();
  };
  const feedOf = async (queues) => {
    const payloads = [];
    for (let page = { next: 1 }; !page.caughtUp;) {
      page = await call('feed', { from: page.next, queues, maxRecords: 7 });
      payloads.push(...page.entries.map(({ payload }) => payload));
    }
    return payloads;
  };
  await call('configure', { queue: 'topic', options: { kafkaPartitions: 3 } });
  const items = Array.from({ length: 150 }, (_, n) => ({
    queue: n % 10 === 9 ? 'small' : ['plain', 'topic'][n % 2],
    partition: `p${n % 7}`,
    payload: { n, text: `${n} `.repeat(n % 10 === 9 ? 1 : n % 25 === 0 ? 40_000 : 500) },
  }));
  for (const item of items) await call('push', { items: [item] });
  const index = await metric(broker, 'queen_raft_index{kind="committed"}');
  await call('push', { items: [{ queue: 'filler', payload: 'x'.repeat(200_000) }] });
  const isMoved = async () => (await metric(broker, 'queen_store_moved_index')) >= index;
  await eventually('the move', isMoved, 60_000);
  const payloadsOf = (isWanted) => items.filter(isWanted).map(({ payload }) => payload);

  // Only the sweep over partitions reads through the cache that this counts.
  const readBytes = await metric(broker, 'queen_store_read_bytes_total');
  expect(await feedOf(['plain', 'topic', 'small'])).toEqual(payloadsOf(() => true));
  expect(await metric(broker, 'queen_store_read_bytes_total')).toBe(readBytes);

  await call('resources/queues/plain/partitions/p3', undefined, 'DELETE');
  const kept = payloadsOf((it) => it.queue === 'plain' && it.partition !== 'p3');
  expect(await feedOf(['plain'])).toEqual(kept);

  await call('configure', { queue: 'reader', from: 'plain', start: 'all' });
  await eventually('the copies', async () => (await feedOf(['reader'])).length >= kept.length);
  expect((await feedOf(['reader'])).sort((a, b) => a.n - b.n)).toEqual(kept);
});
