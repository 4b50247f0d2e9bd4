// The routes of a standby and of its source, on a test broker.

import { expect, onTestFinished, test } from 'vitest';
import { createTestBroker } from '../../test-broker.ts';

async function start(env = { QUEEN_LINK_TOKEN: 'a-link-token-of-a-test' }) {
  const broker = await createTestBroker({ env });
  onTestFinished(() => broker.close());
  const ask = async (path, body?) => {
    const init = body && { method: 'POST', body: JSON.stringify(body) };
    const response = await broker.fetch(`/api/v1${path}`, init);
    return { http: response.status, ...JSON.parse((await response.text()) || '{}') };
  };
  return { broker, ask, cluster: broker.client.cluster };
}

test('a fence stops writes and due work, which goes on when it is lifted', async () => {
  const { broker, ask, cluster } = await start();
  const timer = { op: 'schedule', queue: 'orders', timerKey: 'k', delayMs: 1000, payload: 'MQ==' };
  await ask('/timers', [timer]);
  expect(await cluster.fence()).toMatchObject({ role: 'fenced', fence: { successors: [] } });
  const { lastLogIndex } = await ask('/raft/status');

  await broker.clock.advance(120_000);

  const refused = { http: 503, code: 'standby' };
  expect(await ask('/push', { items: [{ queue: 'orders', payload: 1 }] })).toMatchObject(refused);
  expect(await ask('/pop/queue/orders?wait=false')).toMatchObject(refused);
  expect(await ask('/raft/status')).toMatchObject({ lastLogIndex });
  expect(await cluster.unfence()).toMatchObject({ role: 'primary' });
  await broker.clock.advance(1000);
  expect(await ask('/pop/queue/orders?wait=false')).toMatchObject({ messages: [{ data: 1 }] });
});

test('a handover may be repeated, but not given to others or lifted without force', async () => {
  const { cluster } = await start();
  const { fence } = await cluster.fence({ successors: ['a1', 'b2'] });
  const conflict = { code: 'link_conflict' };

  expect(await cluster.fence({ successors: ['a1'] })).toMatchObject({ fence });
  expect(await cluster.fence()).toMatchObject({ fence });
  await expect(cluster.fence({ successors: ['c3'] })).rejects.toMatchObject(conflict);
  await expect(cluster.unfence()).rejects.toMatchObject(conflict);
  expect(await cluster.unfence({ force: true })).toMatchObject({ role: 'primary' });
});

test('a cluster without a link token is neither fenced, promoted nor read', async () => {
  const { broker, cluster } = await start({} as never);
  await expect(cluster.fence()).rejects.toThrow('QUEEN_LINK_TOKEN');
  await expect(cluster.promoteStandby()).rejects.toThrow('not a standby');
  for (const route of ['source', 'seed', 'entries'])
    expect((await broker.fetch(`/link/v1/${route}`)).status).toBe(403);
});
