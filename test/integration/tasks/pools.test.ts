// Pools with parents and their children, and with the kinds of pops and listings.

import { describe, expect, it } from 'vitest';
import { GROUP } from '../jobs/over-http.ts';
import { child, idsOf, scene } from './http-scene.ts';

const GROUPS = ['q', 'c'].map((queue) => ({ queue, group: 'g' }));
const ONE_A_MINUTE = { count: 1, perMs: 60_000 };

async function pooled(mode: string, limits: object, env = {}) {
  const s = await scene(mode, { namespace: 'n' }, env);
  await s.post('/configure', { queue: 'c', options: { namespace: 'n' } });
  const pool = await s.send('PUT', '/pools/p', { key: '{key}/*', groups: GROUPS, ...limits });
  expect(pool.status).toBeLessThan(300);
  return s;
}

it('a partition behind a waiting parent is not ready, and keeps no freed slot', async () => {
  const s = await pooled('ordered', { total: { concurrency: 1 } });
  await s.submit({ id: 'p', partition: 'a/1' });
  await s.call(await s.next(), [child('x'), child('y')]);
  const first = await s.next('batch=1', 'c');
  await s.submit({ partition: 'a/1' });
  expect(await s.pop()).toEqual([]);
  expect((await s.get('/pools/p/keys/a')).ready).toBe(0);
  await s.ack(first);
  expect(idsOf(await s.pop('batch=1', 'c'))).toBe('y');
});

describe.each(['ordered', 'pop'])('in %s mode', (mode) => {
  it.each([
    ['rate_limit', { total: { rate: ONE_A_MINUTE } }],
    ['rate_limit', { perKey: { rate: ONE_A_MINUTE } }],
    ['inflight_limit', { total: { concurrency: 1 } }],
    ['inflight_limit', { perKey: { concurrency: 1 } }],
  ])('the list of partitions says %s for %j, as explain does', async (reason, limits) => {
    const s = await pooled(mode, limits);
    await s.submit({ partition: 'a/1' }, { partition: 'a/2' });
    await s.next();
    expect((await s.get(`${GROUP}/partitions/a%2F2/explain`)).reason).toBe(reason);
    expect((await s.get(`${GROUP}/partitions`)).partitions[1].reason).toBe(reason);
  });

  it('a parent and its children run in a pool of one slot', async () => {
    const s = await pooled(mode, { total: { concurrency: 1 } });
    await s.submit({ id: 'p', partition: 'a/1' });
    await s.call(await s.next(), [child('x'), child('y')]);
    for (const id of ['x', 'y']) {
      const messages = await s.pop('batch=9&partitions=9', 'c');
      expect(idsOf(messages)).toBe(id);
      await s.ack(messages[0], { result: 1 });
    }
    expect(idsOf([await s.next()])).toBe('p+');
  });

  it('a group without ready messages keeps no freed slot from another', async () => {
    const s = await pooled(mode, { total: { concurrency: 1 } });
    await s.submit({ partition: 'a/1' }, child('x'));
    const [first] = await s.pop();
    expect(await s.pop()).toEqual([]);
    await s.ack(first);
    expect(idsOf(await s.pop('batch=1', 'c'))).toBe('x');
  });

  it('a pop by namespace with autoAck takes tokens and no slot', async () => {
    const s = await pooled(mode, { perKey: { concurrency: 1, rate: { count: 3, perMs: 60_000 } } });
    const pop = async () =>
      (await s.get('/pop?namespace=n&consumerGroup=g&autoAck=true&wait=false&batch=9&partitions=9'))
        .messages ?? [];
    await s.submit(...[1, 2, 3].map((n) => ({ partition: `a/${n}` })));
    await s.submit(...[1, 2, 3].map((n) => ({ queue: 'c', partition: `a/${n}` })));
    expect(await s.pop('batch=9&partitions=9')).toHaveLength(1);
    expect([...(await pop()), ...(await pop()), ...(await pop())]).toHaveLength(2);
    await s.clock.advance(20_000);
    expect([...(await pop()), ...(await pop())]).toHaveLength(1);
    expect((await s.get('/pools/p/keys/a')).slots).toBe(1);
  });
});
