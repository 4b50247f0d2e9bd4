// What acks, extensions and pops may ask for, through their routes.

import { expect, test } from 'vitest';
import { engineEdge } from '../../testing/engine-edge.ts';

const LATE = { 'Queen-Accept-Late': 'true' };

async function popped() {
  const { driver, app, get } = engineEdge();
  driver.configure('q', { leaseTime: 1 });
  driver.push({ queue: 'q', id: 'm' });
  const { messages } = await get('/api/v1/pop/queue/q?consumerGroup=g&workerId=ada');
  const { transactionId, partitionId, leaseId } = messages[0];
  const post = async (path, body, headers = {}) => {
    const init = { method: 'POST', body: JSON.stringify(body), headers };
    return (await app.request(`/api/v1${path}`, init)).json();
  };
  const item = { transactionId, partitionId, leaseId, consumerGroup: 'g' };
  const routes = {
    ack: async (fields, headers?) => (await post('/ack', { ...item, ...fields }, headers))[0],
    transaction: (fields, headers?) =>
      post('/transaction', { operations: [{ type: 'ack', ...item, ...fields }] }, headers),
    extend: (_, headers?) => post(`/lease/${leaseId}/extend`, {}, headers),
  };
  const explain = () => get('/api/v1/consumer-groups/g/queues/q/partitions/Default/explain');
  return { driver, routes, explain, get };
}

test.each(['ack', 'transaction', 'extend'])('a late %s needs the header', async (route) => {
  const { driver, routes } = await popped();
  driver.wait(2);
  expect(await routes[route]({})).toMatchObject({ success: false });
  expect(await routes[route]({}, LATE)).toMatchObject({ success: true });
});

test.each([
  ['ack', 60_000, 'backoff'],
  ['transaction', 60_000, 'backoff'],
  ['ack', 59_999.5, 'backoff'],
  ['ack', 1e12, 'backoff'],
  ['ack', -1, 'ready'],
])(
  'a strict %s with retry and delayMs %d leaves the partition in %s',
  async (route, delayMs, reason) => {
    const { routes, explain } = await popped();
    const fields = { status: 'retry', delayMs, error: 'rate limited' };
    expect(await routes[route](fields, { 'Queen-Strict': 'true' })).toMatchObject({
      success: true,
    });
    expect(await explain()).toMatchObject({
      reason,
      failures: { failed: 0, lastError: 'rate limited' },
    });
  },
);

test('explain names the worker, and a dead letter shows its stack apart', async () => {
  const { routes, explain, get } = await popped();
  expect(await explain()).toMatchObject({ holder: { worker: 'ada', ageSeconds: 0 } });
  await routes.ack({ status: 'dlq', error: 'boom\n--- stack ---\nat handler' });
  const { messages } = await get('/api/v1/dlq?queue=q');
  expect(messages).toMatchObject([{ errorMessage: 'boom', errorStack: 'at handler' }]);
});
