// Limits and pauses in a cluster of three: leader changes, restarts, and tenants.

import { TestMembers } from '@queen-ts/cluster/testing';
import { expect, test } from 'vitest';
import { memberSender } from '../../testing/callers.ts';

const G = '/consumer-groups/g/queues/q';
const POP = '/pop/queue/q?consumerGroup=g&wait=false&batch=100&autoAck=true';
const ITEMS = Array.from({ length: 20 }, (_, payload) => ({ queue: 'q', payload }));

async function start(caller = {}) {
  const cluster = await TestMembers.start();
  const send = async (call, as = caller) => {
    const { status, text } = await memberSender(cluster, cluster.followers[0])(as, call);
    return { status, ...JSON.parse(text || '{"messages":[]}') };
  };
  await send(['POST', '/push', { items: ITEMS }]);
  return { cluster, send };
}

test('a new leader and a restart of every member grant no further burst, and keep a pause', async () => {
  const { cluster, send } = await start();
  await send(['PUT', `${G}/limits`, { rate: { count: 5, perMs: 3_600_000 } }]);
  expect((await send(['GET', POP])).messages).toHaveLength(5);
  const old = cluster.leader;
  cluster.isolate(old);
  await cluster.time.pass(5_000_000);
  cluster.heal(old);
  await cluster.time.pass(2_000_000);
  expect(cluster.leader).not.toBe(old);
  expect((await send(['GET', POP])).messages).toEqual([]);
  const { pause } = await send(['POST', `${G}/pause`, { by: 'ada' }]);
  await cluster.restartTogether([1, 2, 3]);
  expect((await send(['GET', `${G}/limits`])).pause).toEqual(pause);
  await send(['POST', `${G}/resume`]);
  expect((await send(['GET', `${G}/partitions/Default/explain`])).reason).toBe('rate_limit');
  expect(cluster.failures).toEqual([]);
});

test('deleting a tenant removes its pauses and limits', async () => {
  const { send } = await start({ tenant: 'acme' });
  await send(['PUT', `${G}/limits`, { partitionRate: { count: 1, perMs: 3_600_000 } }]);
  await send(['GET', POP]);
  await send(['POST', '/resources/queues/q/pause']);
  expect((await send(['GET', '/flow-control'])).items).toHaveLength(2);
  expect((await send(['DELETE', '/resources/tenant?tenant=acme'], {})).status).toBe(200);
  await send(['POST', '/push', { items: ITEMS }]);
  expect((await send(['GET', POP])).messages).toHaveLength(20);
});
