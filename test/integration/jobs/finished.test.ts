// The records of finished jobs stay bounded, and their data is not in memory.

import { describe, expect, test } from 'vitest';
import { start } from './over-http.ts';

const text = (length: number): string => 'x'.repeat(length);
const idsOf = async ({ get }, query = '') =>
  (await get(`/jobs?queue=q${query}`)).jobs.map(({ id }) => id).join(' ');

async function finish({ pop, ack }, more = { result: 1 }) {
  for (const message of await pop()) await ack(message, more);
}

describe('keepFinishedJobs', () => {
  test('keeps the jobs that have ended last, and every open one', async () => {
    const node = await start({ keepFinishedJobs: 2 });
    await node.submit({ id: 'late', delayMs: 5000 }, 'a', 'b', 'c', { id: 'open', delayMs: 1e6 });
    await finish(node);
    expect(await idsOf(node)).toBe('open c b a late');
    await node.clock.advance(6000);
    expect(await idsOf(node)).toBe('open c b late');
    await finish(node);
    await node.clock.advance(2000);
    expect(await idsOf(node)).toBe('open c late');
  });

  test('applies to earlier jobs once it is set, and no longer once it is off', async () => {
    const node = await start();
    await node.submit(...Array.from({ length: 100 }, (_, i) => `j${i}`));
    await finish(node);
    await node.post('/configure', { queue: 'q', options: { keepFinishedJobs: 1 } });
    await node.clock.advance(2000);
    expect(await idsOf(node)).toBe('j99');
    await node.post('/configure', { queue: 'q', options: { keepFinishedJobs: 0 } });
    await node.submit('a');
    await finish(node);
    await node.clock.advance(2000);
    expect(await idsOf(node)).toBe('a j99');
  });

  test('spares a result until its dependent has run', async () => {
    const node = await start({ keepFinishedJobs: 1 });
    await node.submit('a', 'b', { id: 'd', queue: 'next', dependsOn: ['a'] });
    await finish(node);
    await node.clock.advance(3000);
    expect((await node.get('/jobs/d/results')).results).toEqual([1]);
    await node.ack((await node.pop('batch=1', 'next'))[0], { result: 2 });
    await node.clock.advance(61_000);
    expect(await idsOf(node)).toBe('b');
  });
});

describe('DELETE /jobs', () => {
  test('removes by queue, state and age, and a cancelled job stays cancelled', async () => {
    const node = await start();
    const remove = async (query: string) => (await node.send('DELETE', `/jobs?${query}`)).removed;
    await node.submit('old', { id: 'slow', delayMs: 9000 }, { id: 'other', queue: 'x' });
    await finish(node);
    await node.post('/jobs/other/cancel');
    await node.clock.advance(10_000);
    await finish(node);
    await node.submit('open', 'cancelled');
    await node.post('/jobs/cancelled/cancel');
    expect(await remove('queue=q&olderThanSeconds=5')).toBe(1);
    expect(await remove('queue=q&state=cancelled')).toBe(1);
    expect(await idsOf(node)).toBe('open slow');
    expect([await remove('queue=q'), await remove('queue=none')]).toEqual([1, 0]);
    expect(await node.states('open other')).toBe('waiting cancelled');
    expect((await node.pop()).map(({ data }) => data)).toEqual(['open']);
  });

  test('frees the records of a deleted queue in several steps, except those that are needed', async () => {
    const node = await start();
    await node.submit('a', { id: 'd', queue: 'next', dependsOn: ['a'] });
    await finish(node);
    const used = async () => (await node.get('/resources/state-budget')).usedBytes;
    const before = await used();
    for (let i = 0; i < 3; i += 1) await node.submit(...Array.from({ length: 900 }, () => ({})));
    await node.send('DELETE', '/resources/queues/q');
    await node.clock.advance(1000);
    expect(await node.send('DELETE', '/jobs?queue=q')).toMatchObject({ removed: 2700, kept: 1 });
    expect(await used()).toBeLessThan(before + 1000);
  });

  test.each([
    '',
    'queue=q&state=waiting',
    'queue=q&state=',
    'queue=q&olderThanSeconds=1h',
    'queue=q&olderThan=5',
  ])('refuses "%s", and removes nothing', async (query) => {
    const node = await start({}, 'ordered', { QUEEN_STRICT: false });
    await node.submit('a');
    await finish(node);
    expect([(await node.send('DELETE', `/jobs?${query}`)).status, await idsOf(node)]).toEqual([
      400,
      'a',
    ]);
  });
});

describe.each([false, true])('with encryption %s', (encryptionEnabled) => {
  test('large results, errors and held payloads come back whole, and take no memory', async () => {
    const env = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };
    const node = await start({ encryptionEnabled }, 'pop', env);
    const [payload, result, error] = [text(2e6), text(3e6), text(4000)];
    await node.submit('a', 'b', { id: 'held', payload, dependsOn: ['a'] });
    expect((await node.job('held?payload=true')).payload === payload).toBe(true);
    const [a, b] = await node.pop();
    await node.ack(b, { status: 'dlq', error });
    expect((await node.get('/resources/state-budget')).usedBytes).toBeLessThan(2000);
    await node.ack(a, { result });
    await node.clock.advance(100);
    expect((await node.get('/resources/state-budget')).usedBytes).toBeLessThan(2000);
    expect((await node.pop())[0].data === payload).toBe(true);
    expect((await node.get('/jobs/held/results')).results[0] === result).toBe(true);
    expect((await node.job('b')).error).toBe(error);
  });
});

test.each(['ordered', 'pop'])('a forced cancellation ends the lease: %s', async (mode) => {
  const node = await start({}, mode);
  if (mode === 'pop')
    await node.send('PUT', '/consumer-groups/g/queues/q/mode', {
      mode,
      options: { maxInFlight: 1 },
    });
  await node.submit('a', 'b');
  await node.pop('batch=1');
  await node.post('/jobs/a/cancel');
  expect(await node.pop()).toEqual([]);
  expect(await node.post('/jobs/a/cancel?force=true')).toMatchObject({ cancelled: true });
  expect((await node.pop()).map(({ data }) => data)).toEqual(['b']);
});

test.each([false, true])(
  'a forced cancellation spares a lease that began without its job, also as a repeat: %s',
  async (isRepeat) => {
    const node = await start();
    await node.submit('a', 'b', 'c');
    if (isRepeat) await node.pop();
    await node.post('/jobs/b/cancel?force=true');
    const messages = await node.pop();
    await node.post('/jobs/b/cancel?force=true');
    await node.ack(messages[1]);
    expect(await node.states('a b c')).toBe('completed cancelled completed');
  },
);

test('a dependent that ends while its dependencies stay open frees its links', async () => {
  const node = await start();
  const ids = Array.from({ length: 200 }, (_, i) => `j${i}`);
  await node.submit(...ids);
  const used = async () => (await node.get('/resources/state-budget')).usedBytes;
  const before = await used();
  await node.submit({ id: 'd', dependsOn: ids });
  await node.post('/jobs/d/cancel');
  await node.clock.advance(100);
  expect(await used()).toBeLessThan(before + 400);
  expect((await node.job('d')).dependsOn).toEqual(ids);
});
