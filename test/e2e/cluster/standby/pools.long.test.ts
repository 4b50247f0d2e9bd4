// Pools, suspended parents and the priorities of a reading queue go on at the other site after a switch, and after the way back.

import { expect, test, vi } from 'vitest';
import { callsOf } from '../../../integration/jobs/over-http.ts';
import { repeated, Site } from './site.ts';

const callsTo = ({ urls }: Site) => callsOf((path, init) => fetch(`${urls[0]}${path}`, init));

test('slots, tokens, waiting parents and priorities survive two switches', async () => {
  const [source, standby] = await Site.pair(1);
  const [a, b] = [callsTo(source), callsTo(standby)];
  const switchSites = (from: Site, to: Site) =>
    repeated(() => from.command('switch', '--to', to.urls[0]!));
  const next = (site, queue: string) =>
    vi.waitUntil(async () => (await site.pop('batch=1', queue))[0], 10_000);
  const reasons = async (site) =>
    (await site.get('/consumer-groups/g/queues/c/partitions')).partitions.map((it) => it.reason);
  for (const queue of ['q', 'c', 'plain'])
    await a.post('/configure', { queue, options: { leaseTime: 600 } });
  await a.post('/configure', { queue: 'r', options: { from: ['plain'] } });
  await a.send('PUT', '/pools/p', {
    key: '{key}/*',
    groups: ['q', 'c'].map((queue) => ({ queue, group: 'g' })),
    perKey: { concurrency: 1, rate: { count: 4, perMs: 86_400_000 } },
  });
  const items = [0, 3, 9].map((priority) => ({
    queue: 'plain',
    partition: `p${priority}`,
    priority,
    payload: 1,
  }));
  await a.post('/push', { items });
  await a.submit({ id: 'p', partition: 'k/p' }, { id: 'later', partition: 'k/p' });
  const entries = ['x', 'y'].map((id) => ({
    kind: 'call',
    name: id,
    job: { id, queue: 'c', group: 'g', partition: `k/${id}`, payload: 1 },
  }));
  const { leaseId } = await next(a, 'q');
  await a.post('/jobs/steps', { jobs: [{ id: 'p', leaseId, entries, suspend: true }] });
  const first = await next(a, 'c');
  expect((await next(a, 'r')).partition).toBe('p9');
  await standby.caughtUp(source);
  expect(await reasons(b)).toEqual(['leased', 'inflight_limit']);

  await switchSites(source, standby);
  expect([await b.pop(), await b.pop('batch=1', 'c')]).toEqual([[], []]);
  expect((await next(b, 'r')).partition).toBe('p3');
  await b.ack(first, { result: 1 });
  const second = await next(b, 'c');
  await source.wipe();
  await source.follow(standby).start();
  await source.caughtUp(standby);
  expect(await reasons(a)).toEqual(['empty', 'leased']);

  await switchSites(standby, source);
  await a.ack(second, { result: 2 });
  const parent = await next(a, 'q');
  expect(parent).toMatchObject({ jobId: 'p', jobStep: 2 });
  const { entries: history } = await a.get('/jobs/p/history');
  expect(history.slice(2).map(({ result }) => result)).toEqual([1, 2]);
  await a.ack(parent, { result: 3 });
  expect(await a.pop()).toEqual([]);
  expect(await a.get('/pools/p/keys/k')).toMatchObject({ slots: 0, ready: 1, heldBy: 'rate' });
});

test('a lease that expires at an idle site holds no partition back', async () => {
  const site = await Site.plan(1);
  await site.start();
  const s = callsTo(site);
  const groups = ['q', 'c'].map((queue) => ({ queue, group: 'g' }));
  await s.send('PUT', '/pools/p', { key: '{key}/*', groups, perKey: { concurrency: 1 } });
  await s.submit({ queue: 'c', partition: 'k/1' }, { partition: 'k/2' });
  await s.pop('batch=1&leaseSeconds=2', 'c');
  const reason = async () =>
    (await s.get('/consumer-groups/g/queues/q/partitions')).partitions[0].reason;
  expect(await reason()).toBe('inflight_limit');
  await expect.poll(reason, { timeout: 4000 }).toBe('no_consumer');
});
