// What holds the keys of a pool back.

import { expect, test } from 'vitest';
import { engineEdge } from '../../testing/engine-edge.ts';

const GROUP = '/api/v1/consumer-groups/g/queues/q';

test.each([
  ['groupPause', 'POST', `${GROUP}/pause`, {}],
  ['groupPause', 'POST', '/api/v1/resources/queues/q/pause', {}],
  ['groupConcurrency', 'PUT', `${GROUP}/limits`, { maxInFlight: 1 }],
  ['groupRate', 'PUT', `${GROUP}/limits`, { rate: { count: 1, perMs: 60_000 } }],
])('%s holds back the keys that wait in that group: %s %s', async (heldBy, method, path, body) => {
  const { send, get } = engineEdge();
  const groups = ['q', 'other'].map((queue) => ({ queue, group: 'g' }));
  await send('PUT', '/api/v1/pools/p', { key: '{key}/*', groups });
  const items = ['q a/1', 'q a/2', 'other b/1', 'other b/2'].map((it) => {
    const [queue, partition] = it.split(' ');
    return { queue, partition, payload: 1 };
  });
  await send('POST', '/api/v1/push', { items });
  const pop = (queue) => send('GET', `/api/v1/pop/queue/${queue}?consumerGroup=g&batch=1`);
  if (heldBy === 'groupPause') await pop('q');
  await send(method, path, body);
  await pop('q');
  await pop('other');
  const held = { key: 'a', heldBy, heldIn: { queue: 'q', group: 'g' } };
  expect(await get('/api/v1/pools/p/keys/a')).toMatchObject(held);
  const { keys } = await get('/api/v1/pools/p/keys');
  expect(keys).toMatchObject([held, { key: 'b', heldBy: null }]);
});
