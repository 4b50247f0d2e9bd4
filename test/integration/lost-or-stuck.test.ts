// Situations in which brokers lose messages or get stuck, through the real routes on a manual clock.

import { createTestBroker } from '@queen-ts/server/test-broker';
import { expect, test as base } from 'vitest';

const range = (count) => Array.from({ length: count }, (_, i) => i);
const payloads = (messages) => messages.map(({ data }) => data);

const test = base.extend({
  // oxlint-disable-next-line no-empty-pattern -- Vitest requires the pattern.
  async api({}, use) {
    await using broker = await createTestBroker();
    const request = (method, path, body) =>
      broker.fetch(`/api/v1${path}`, { method, ...(body && { body: JSON.stringify(body) }) });
    const send = async (method, path, body) => {
      const response = await request(method, path, body);
      const text = await response.text();
      expect(response.ok, text).toBe(true);
      return text === '' ? undefined : JSON.parse(text);
    };
    await use({
      broker,
      clock: broker.clock,
      request,
      send,
      configure: (options) => send('POST', '/configure', { queue: 'q', options }),
      share: (options) => send('PUT', '/consumer-groups/g/queues/q/mode', { mode: 'pop', options }),
      push: (values, partition = 'p') =>
        send('POST', '/push', {
          items: values.map((payload) => ({ queue: 'q', partition, payload })),
        }),
      pop: async (query = '', group = 'g') =>
        (await send('GET', `/pop/queue/q?consumerGroup=${group}&${query}`))?.messages ?? [],
      ack: (messages, statusOf = () => 'completed', consumerGroup = 'g') =>
        send('POST', '/ack/batch', {
          consumerGroup,
          acknowledgments: messages.map((message) => {
            const { transactionId, partitionId, leaseId } = message;
            return { transactionId, partitionId, leaseId, status: statusOf(message) };
          }),
        }),
      letters: async () => (await send('GET', '/dlq?queue=q')).messages,
    });
  },
});

test('messages that each fail once never become dead letters', async ({ api }) => {
  await api.push(range(200));
  const failed = new Set();
  const completed = [];
  for (let batch = await api.pop(); batch.length > 0; batch = await api.pop()) {
    const failure = batch.find(({ data }) => data % 10 === 9 && !failed.has(data));
    const tried = failure === undefined ? batch : batch.slice(0, batch.indexOf(failure) + 1);
    failed.add(failure?.data);
    completed.push(...payloads(tried.filter((it) => it !== failure)));
    await api.ack(tried, (it) => (it === failure ? 'failed' : 'completed'));
  }
  expect(await api.letters()).toEqual([]);
  expect(completed).toEqual(range(200));
});

test('in pop mode, a message that kills its worker does not take its batch with it', async ({
  api,
}) => {
  await api.push(range(50));
  await api.share({ invisibleMs: 500 });
  const completed = [];
  for (let batch = await api.pop(); batch.length > 0; batch = await api.pop()) {
    if (payloads(batch).includes(0)) await api.clock.advance(510);
    else {
      await api.ack(batch);
      completed.push(...payloads(batch));
    }
  }
  expect(await api.letters()).toMatchObject([{ data: 0, reason: 'max_deliveries' }]);
  expect(completed).toEqual(range(50).slice(1));
});

test.for([1, 200])(
  'maxDeliveries ends a message that is never acked, batch %i',
  async (size, { api }) => {
    await api.configure({ leaseTime: 1, maxDeliveries: 5 });
    await api.push([0, 1]);
    for (let delivery = 1; delivery <= 5; delivery += 1) {
      expect(await api.letters()).toEqual([]);
      expect((await api.pop(`batch=${size}`))[0]).toMatchObject({
        data: 0,
        deliveryAttempt: delivery,
      });
      await api.clock.advance(1010);
    }
    const errorMessage = expect.stringMatching(
      /expired while the message was alone.*maxDeliveries/,
    );
    expect(await api.letters()).toMatchObject([{ data: 0, errorMessage }]);
    expect(payloads(await api.pop(`batch=${size}`))).toEqual([1]);
  },
);

test('with backoffMs three retries take 6 s, and each wakes a waiting pop', async ({ api }) => {
  await api.configure({ backoffMs: [2000] });
  await api.push([0]);
  const startMs = api.clock.now();
  await api.ack(await api.pop(), () => 'failed');
  for (const dueMs of [2000, 4000, 6000]) {
    const empty = await api.request('GET', '/pop/queue/q?consumerGroup=g');
    expect(empty.headers.get('Queen-Pop-Reason')).toBe('delayed');
    const waiting = api.pop('wait=true').then((batch) => ({ batch, atMs: api.clock.now() }));
    await api.clock.advance(2000);
    const { batch, atMs } = await waiting;
    expect(atMs - startMs).toBe(dueMs);
    await api.ack(batch, () => 'failed');
  }
  expect(await api.letters()).toMatchObject([{ retryCount: 3 }]);
});

test.for(['ordered', 'pop'])(
  'windowBufferMaxSeconds delivers a partition that is never quiet, in %s mode',
  async (mode, { api }) => {
    await api.configure({ windowBuffer: 2, windowBufferMaxSeconds: 5 });
    if (mode === 'pop') await api.share({});
    const startMs = api.clock.now();
    const waiting = api.pop('wait=true').then((batch) => ({ batch, atMs: api.clock.now() }));
    for (const payload of range(20)) {
      await api.push([payload]);
      await api.clock.advance(300);
    }
    const { batch, atMs } = await waiting;
    expect([payloads(batch), atMs - startMs]).toEqual([range(17), 5000]);
  },
);

test('retention keeps new partitions for a group that is away', async ({ api }) => {
  await api.configure({ retentionEnabled: true, completedRetentionSeconds: 1 });
  await api.push([0]);
  for (const group of ['a', 'b']) await api.ack(await api.pop('', group), undefined, group);
  for (const payload of range(19)) {
    await api.push([payload], `new-${payload}`);
    await api.ack(await api.pop('', 'a'), undefined, 'a');
  }
  await api.clock.advance(12_000);
  expect(payloads(await api.pop('partitions=0', 'b'))).toEqual(range(19));
});

test('dlqRetentionSeconds removes dead letters with no consumer, and counts them', async ({
  api,
}) => {
  await api.configure({ dlqRetentionSeconds: 60 });
  await api.push([0, 1]);
  await api.ack(await api.pop(), () => 'dlq');
  await api.clock.advance(59_990);
  expect(await api.letters()).toHaveLength(2);
  await api.clock.advance(20);
  expect(await api.letters()).toEqual([]);
  expect(await (await api.broker.fetch('/metrics/prometheus')).text()).toMatch(
    /^queen_dlq_expired_total 2$/m,
  );
});
