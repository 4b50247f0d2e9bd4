// What the list of consumers and a group's own routes say about its backlog.

import { expect, test } from 'vitest';
import { engineEdge } from '../../testing/engine-edge.ts';

function start() {
  const edge = engineEdge();
  const ask = async (method, path, body?) => (await edge.send(method, `/api/v1${path}`, body)).body;
  const push = (partition, payload) =>
    ask('POST', '/push', { items: [{ queue: 'q', partition, payload }] });
  const pop = async (query) => (await ask('GET', `/pop/queue/q?batch=99&${query}`))?.messages ?? [];
  const seek = (group, us) =>
    ask('POST', `/consumer-groups/${group}/queues/q/seek`, {
      timestamp: new Date(us / 1000).toISOString(),
    });
  /** The row of the list, which must agree with the group's page. */
  const lagOf = async (group) => {
    const [listed] = (await ask('GET', `/analytics/consumers?group=${group}`)).groups;
    const [own] = await ask('GET', `/consumer-groups?group=${group}&totals=true`);
    expect(listed?.pending).toBe(own?.totals.pending);
    return own?.totals;
  };
  return { ...edge, ask, push, pop, seek, lagOf };
}

test("a seek back counts no other group's replay, and a deleted group is not listed", async () => {
  const { ask, push, pop, seek, lagOf } = start();
  await push('p', 1);
  await pop('consumerGroup=a&autoAck=true');
  const fail = async () => {
    const [{ transactionId, partitionId, leaseId }] = await pop('consumerGroup=b');
    const ack = { transactionId, partitionId, leaseId, consumerGroup: 'b', status: 'dlq' };
    await ask('POST', '/ack', ack);
  };
  await fail();
  const [{ id }] = (await ask('GET', '/dlq?queue=q')).messages;
  await ask('POST', `/dlq/${id}/replay`, { onlyFailedGroup: true });
  await seek('a', 0);
  expect([await lagOf('a'), await lagOf('b')]).toMatchObject([{ pending: 1 }, { pending: 1 }]);
  await fail();
  await ask('DELETE', '/consumer-groups/b/queues/q');
  expect(await lagOf('b')).toBeUndefined();
});

test('a new filtered group lags, seeks and is delivered by the times of the pushes', async () => {
  const { driver, ask, push, pop, seek, lagOf } = start();
  const startUs = driver.nowUs;
  for (const n of [0, 1, 2, 3, 4, 5]) {
    await push(`p${n % 2}`, n);
    driver.wait(100);
  }
  const filter = { queue: 'q', where: 'data > 0', start: 'all' };
  await ask('POST', '/consumer-groups/f/subscription', filter);
  expect(await lagOf('f')).toMatchObject({ pending: 5, lagSeconds: 500 });
  await seek('f', startUs + 250_000_000);
  expect(await lagOf('f')).toMatchObject({ pending: 3, lagSeconds: 300 });
  const timesOf = async (group) => {
    const messages = await pop(`consumerGroup=${group}&partitions=2`);
    return Object.fromEntries(messages.map(({ data, createdAt }) => [data, createdAt]));
  };
  const { 3: a, 4: b, 5: c } = await timesOf('plain');
  expect(await timesOf('f')).toEqual({ 3: a, 4: b, 5: c });
});
