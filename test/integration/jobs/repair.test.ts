// Jobs that failed with a dependency, and follow-ups of a key.

import { describe, expect, it, vi } from 'vitest';
import { start } from './over-http.ts';

const KEY = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };

describe.each([
  ['plain', {}, {}],
  ['encrypted', { encryptionEnabled: true }, KEY],
])('in a %s queue', (_, options, env) => {
  async function scene() {
    const s = await start(options, 'ordered', env);
    const next = () => vi.waitUntil(async () => (await s.pop('batch=1'))[0]);
    const until = (ids: string, states: string) =>
      vi.waitFor(async () => expect(await s.states(ids)).toBe(states));
    return { ...s, next, until };
  }

  async function failedChain() {
    const s = await scene();
    await s.submit('a', { id: 'b', dependsOn: ['a'] }, { id: 'c', dependsOn: ['b'] });
    await s.ack(await s.next(), { status: 'dlq' });
    await s.until('a b c', 'failed failed failed');
    return s;
  }

  it('a job that failed with its dependency keeps its payload, and runs after a retry', async () => {
    const s = await failedChain();
    expect(await s.get('/jobs/b?payload=true')).toMatchObject({
      payload: 'b',
      failedWith: 'dependency',
    });
    expect((await s.post('/jobs/b/retry')).retried).toBe(false);
    await s.post('/jobs/a/retry');
    await s.ack(await s.next(), { result: 1 });
    await s.clock.advance(3 * 86_400_000);
    expect((await s.post('/jobs/b/retry')).retried).toBe(true);
    expect((await s.next()).data).toBe('b');
    expect((await s.get('/jobs/b/results')).results).toEqual([1]);
    expect(await s.states('c')).toBe('failed');
  });

  it('a retry with dependents opens all that failed with the job alone', async () => {
    const s = await failedChain();
    await s.submit(
      'other',
      { id: 'both', dependsOn: ['c', 'other'] },
      { id: 'late', dependsOn: ['a'] },
    );
    await s.ack(await s.next(), { status: 'dlq' });
    expect((await s.post('/jobs/a/retry?dependents=true')).retried).toBe(true);
    expect(await s.states('a b c late both')).toBe('waiting waiting waiting waiting failed');
    await s.post('/jobs/other/retry?dependents=true');
    for (let i = 0; i < 6; i += 1) await s.ack(await s.next(), { result: i });
    expect((await s.get('/jobs/counts')).counts.completed).toBe(6);
  });

  it('a purge takes the payload of such a job', async () => {
    const s = await failedChain();
    await s.post('/resources/queues/q/purge', {});
    expect((await s.get('/jobs/b?payload=true')).payload).toBeUndefined();
  });

  it.each(['completed', 'dlq'])(
    'a follow-up runs once with the newest payload, after %s',
    async (status) => {
      const s = await scene();
      const submit = async (payload) =>
        (await s.submit({ key: 'k', followUp: true, payload, partition: 'p' })).jobs[0];
      const first = await submit(1);
      const running = await s.next();
      const [second, third] = [await submit(2), await submit(3)];
      expect([first.created, second.created, third]).toEqual([
        true,
        true,
        { id: second.id, created: false },
      ]);
      expect((await s.submit({ key: 'k' })).jobs[0].id).toBe(first.id);
      await s.ack(running, { status, result: 'private' });
      const following = await s.next();
      expect([following.jobId, following.data]).toEqual([second.id, 3]);
      expect((await s.get(`/jobs/${second.id}/results`)).results).toEqual([]);
      await s.ack(following);
      expect(await s.pop()).toEqual([]);
    },
  );

  it('a repeated follow-up does not bring its older payload back', async () => {
    const s = await scene();
    const submit = async (id) => (await s.submit({ id, key: 'k', followUp: true })).jobs[0];
    for (const id of ['v1', 'v2', 'v3', 'v4']) await submit(id);
    expect(await submit('v3')).toEqual({ id: 'v2', created: false });
    await s.ack(await s.next(), { result: 1 });
    const following = await s.next();
    expect(following.data).toBe('v4');
    expect(await submit('v3')).toEqual({ id: 'v2', created: false });
    await s.ack(following, { result: 2 });
    await s.clock.advance(601_000);
    expect(await s.pop()).toEqual([]);
    expect((await submit('v3')).created).toBe(true);
  });

  it('a follow-up replaces the payload of a delayed job, but not in another partition', async () => {
    const s = await scene();
    const job = { key: 'k', followUp: true, delayMs: 1000 };
    const { jobs } = await s.submit(
      { ...job, payload: 1 },
      { ...job, payload: 2 },
      { ...job, payload: 3, partition: 'p' },
    );
    expect(jobs.map((it) => it.created)).toEqual([true, false, true]);
    await s.clock.advance(2000);
    const first = await s.next();
    expect(await s.pop()).toEqual([]);
    await s.ack(first, { result: 1 });
    expect([first.data, (await s.next()).data]).toEqual([2, 3]);
  });
});

it.each([
  [3_600_000, 0],
  [3_600_000, 20_000],
  [10_000, 20_000],
])('a follow-up replaces a delay of %i ms by its own of %i', async (first, delayMs) => {
  const s = await start();
  await s.submit({ key: 'k', followUp: true, payload: 1, delayMs: first });
  await s.clock.advance(5000);
  await s.submit({ key: 'k', followUp: true, payload: 2, delayMs });
  if (delayMs > 0) {
    await s.clock.advance(delayMs - 1000);
    expect(await s.pop()).toEqual([]);
  }
  await s.clock.advance(2000);
  expect(await s.pop()).toMatchObject([{ data: 2 }]);
});
