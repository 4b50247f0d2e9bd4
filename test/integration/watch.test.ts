// Watching a partition: positions, gaps, and readers that are slow or gone.

import { startBroker } from '@queen-ts/server/embed';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../support/eventually.ts';

const PATH = '/api/v1/watch/queue/orders/partition/o-1';

async function start() {
  const broker = await createTestBroker({ env: { QUEEN_ENCRYPTION_KEY: '07'.repeat(32) } });
  onTestFinished(() => broker.close());
  return { broker, order: broker.client.queue('orders').partition('o-1') };
}

async function take(events: AsyncIterator<object>, count: number) {
  const taken = [];
  while (taken.length < count) taken.push((await events.next()).value);
  return taken;
}

test('it waits for a queue that does not exist, and resumes after any event without a gap or a repeat', async () => {
  const { broker, order } = await start();
  const events = order.watch();
  const taking = take(events, 40);
  await broker.client.queue('orders').config({ encryptionEnabled: true }).create();
  const payloads = Array.from({ length: 40 }, (_, i) => `${i} é\n`.repeat(2000));
  await order.push(payloads.map((data) => ({ data, headers: { kind: 'step' } })));
  await broker.client.queue('orders').partition('o-2').send('of another');
  const taken = await taking;
  expect(taken).toMatchObject(
    payloads.map((payload, offset) => ({
      type: 'message',
      offset,
      payload,
      headers: { kind: 'step' },
    })),
  );
  expect(await take(order.watch({ offset: 0, after: taken[36].position }), 3)).toEqual(
    taken.slice(37),
  );
  expect(await take(order.watch({ offset: 39 }), 1)).toEqual(taken.slice(39));
  const before = await broker.client.cluster.membership();
  const end = await (await broker.fetch(`${PATH}?offset=end&wait=false`)).text();
  expect(end).toBe(`retry: 1000\nid: ${taken[39].position}\n\n`);
  expect(await broker.client.cluster.membership()).toEqual(before);
});

test('line breaks in the JSON of a payload do not end its event', async () => {
  const { broker, order } = await start();
  const body = '{"items":[{"queue":"orders","partition":"o-1","payload":{\r\n\n"a":\n1}}]}';
  await broker.fetch('/api/v1/push', { method: 'POST', body });
  expect(await take(order.watch(), 1)).toMatchObject([{ payload: { a: 1 } }]);
});

test('it reports messages that retention has removed, and an erased partition', async () => {
  const { broker, order } = await start();
  await broker.client
    .queue('orders')
    .config({ retentionEnabled: true, retentionSeconds: 60 })
    .create();
  await order.push([{ data: 0 }, { data: 1 }, { data: 2 }]);
  await broker.clock.advance(120_000);
  await order.send(3);
  expect(await take(order.watch(), 1)).toMatchObject([{ offset: 3 }]);
  const events = order.watch({ offset: 1 });
  const [removed, last] = await take(events, 2);
  expect([removed, last]).toMatchObject([{ type: 'removed', from: 1, to: 2 }, { offset: 3 }]);
  await broker.fetch('/api/v1/resources/queues/orders/partitions/o-1', { method: 'DELETE' });
  expect(await take(events, 1)).toMatchObject([{ type: 'reset' }]);
  await order.send('again');
  expect(await take(events, 1)).toMatchObject([{ offset: 0, payload: 'again' }]);
  expect(await take(order.watch({ after: last.position }), 2)).toMatchObject([
    { type: 'reset' },
    { offset: 0 },
  ]);
});

test('a bad position is refused, and a signal ends the loop', async () => {
  const { broker, order } = await start();
  expect((await broker.fetch(`${PATH}?offset=-1`)).status).toBe(400);
  await expect(order.watch({ after: '7' }).next()).rejects.toMatchObject({ code: 'bad_request' });
  const controller = new AbortController();
  const next = order.watch({ signal: controller.signal }).next();
  controller.abort();
  expect((await next).done).toBe(true);
});

test('a reader that takes nothing does not hold up another, and a stop ends both @slow', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'queen-ts-watch-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  await using broker = await startBroker({ dir });
  const watchers = (count: number) =>
    eventually(`${count} watchers`, async () => {
      const text = await (await fetch(`${broker.url}/metrics/prometheus`)).text();
      return text.includes(`\nqueen_watchers ${count}\n`) || undefined;
    });
  const [stalled, leaving] = [0, 1].map(() =>
    connect(Number(new URL(broker.url).port), '127.0.0.1').on('error', () => {}),
  );
  for (const socket of [stalled, leaving])
    socket.write(`GET ${PATH} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
  await watchers(2);
  leaving.destroy();
  await watchers(1);
  const order = broker.client.queue('orders').partition('o-1');
  const taking = take(order.watch(), 24);
  for (let i = 0; i < 24; i += 1) await order.send('x'.repeat(1024 * 1024));
  expect((await taking).map(({ offset }) => offset)).toEqual([
    ...Array.from({ length: 24 }).keys(),
  ]);
  await broker.close();
  await once(stalled.resume(), 'close');
  expect(stalled.bytesRead).toBeLessThan(24 * 1024 * 1024);
});

test('a body that is cancelled before its first read throws nothing', async () => {
  const { broker, order } = await start();
  await order.send(1);
  for (const path of [PATH, `${PATH}?wait=false`]) await (await broker.fetch(path)).body.cancel();
  await order.send(2);
  expect(await take(order.watch(), 2)).toMatchObject([{ payload: 1 }, { payload: 2 }]);
});
