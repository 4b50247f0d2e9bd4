// Durable steps over plain HTTP. The flows are in the queue `q`, and their children in `c`.

import { createTestFollower } from '@queen-ts/server/testing';
import { describe, expect, test, vi } from 'vitest';
import { child, scene } from './http-scene.ts';

const KEY = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };
const run = (name, result = name) => ({ kind: 'run', name, result });
const call = (id, more = {}) => ({ kind: 'call', name: id, job: child(id, more) });
const kinds = ({ entries }) => entries.map((it) => it.kind).join(' ');

async function flows(mode, options = {}, env = {}) {
  const s = await scene(mode, options, env, createTestFollower);
  const grown = (id, length) =>
    vi.waitFor(async () => expect((await s.history(id)).length).toBe(length));
  const event = (id, body = {}) => s.post(`/jobs/${id}/events`, { name: 'e', ...body });
  const begin = async (job = 'a') => (await s.submit(job)) && s.next();
  return { ...s, grown, event, begin };
}

const SUSPEND = { suspend: true };

describe.for(['ordered', 'pop'])('in %s mode', (mode) => {
  test('only the holder stores a step, and a repeat stores nothing', async () => {
    const s = await flows(mode, { leaseTime: 1 });
    const first = await s.begin();
    const stored = await s.write(first, 0, [run('x'), run('y')]);
    expect(stored).toEqual({ status: 'stored', length: 2, clockMs: expect.any(Number), epoch: 0 });
    for (const entry of [run('z'), { kind: 'call', name: 'z', job: { queue: 'c', payload: 1 } }])
      expect(await s.write(first, 3, [entry], { epoch: 1 })).toMatchObject({
        status: 'behind',
        length: 2,
        epoch: 0,
      });
    expect(await s.write(first, 0, [run('x'), run('y')])).toMatchObject({
      status: 'behind',
      entries: [run('x'), { ...run('y'), clockMs: stored.clockMs }],
    });
    expect((await s.write(first, 3, [run('z')])).error).toMatch(/has 2 entries/);
    await s.clock.advance(2000);
    const second = await s.next();
    expect(second.jobStep).toBe(1);
    expect((await s.write(first, 2, [run('z')])).code).toBe('job_not_held');
    await s.ack(second, { result: 1 });
    expect(await s.job('a')).toMatchObject({ state: 'completed', historyLength: 2, attempts: 2 });
    expect((await s.write(second, 2, [run('z')])).code).toBe('job_not_held');
  });

  test('a sleeping job holds no lease, keeps its place, and wakes in time', async () => {
    const s = await flows(mode, { leaseTime: 1 });
    const first = await s.begin();
    await s.submit('b');
    const sleep = [{ kind: 'sleep', name: 's', delayMs: 60_000 }];
    expect((await s.write(first, 0, sleep, SUSPEND)).status).toBe('suspended');
    expect((await s.write(first, 0, sleep, SUSPEND)).status).toBe('suspended');
    expect(await s.job('a')).toMatchObject({ waitingFor: 'step', wakeAt: expect.any(String) });
    await s.clock.advance(59_000);
    const others = await s.pop();
    expect(others.map((it) => it.jobId)).toEqual(mode === 'pop' ? ['b'] : []);
    for (const it of others) await s.ack(it);
    await s.clock.advance(1000);
    expect(await s.next()).toMatchObject({ jobId: 'a', jobStep: 2 });
    const { entries } = await s.history();
    expect(kinds({ entries })).toBe('sleep timer');
    expect(entries[1].clockMs).toBeGreaterThanOrEqual(entries[0].dueMs);
    expect((await s.job('a')).attempts).toBe(1);
  });

  test('no event is missed, and one with an id counts once', async () => {
    const s = await flows(mode);
    const first = await s.begin();
    const wait = (name) => [{ kind: 'wait', name, event: 'e' }];
    for (const data of [1, 2]) await s.event('a', { data, id: 'once' });
    const early = await s.write(first, 0, wait('w'), SUSPEND);
    expect(early).toMatchObject({ status: 'stored', entries: [{ data: 1 }, { name: 'w' }] });
    expect((await s.write(first, 2, wait('v'), SUSPEND)).status).toBe('suspended');
    expect(await s.pop()).toEqual([]);
    await s.event('a', { data: 3 });
    await s.ack(await s.next(), { result: 1 });
    expect(await s.event('a')).toMatchObject({ status: 409, code: 'job_ended' });
    expect(await s.event('nobody')).toMatchObject({ status: 404 });
    expect(kinds(await s.history())).toBe('event wait wait event');
  });

  test('a failed child reaches its parent without a dead letter, and goes on after a retry', async () => {
    const s = await flows(mode, { encryptionEnabled: true }, KEY);
    await s.post('/configure', { queue: 'c', options: { encryptionEnabled: true } });
    if (mode === 'pop') await s.send('PUT', '/consumer-groups/g/queues/c/mode', { mode });
    const called = await s.write(await s.begin(), 0, [call('k', { ttlSeconds: 1 })], SUSPEND);
    expect(called).toMatchObject({ status: 'suspended', entries: [{ name: 'k', job: 'k' }] });
    const k = await s.next('batch=1', 'c');
    await s.write(k, 0, [run('paid')]);
    await s.ack(k, { status: 'dlq', error: 'declined' });
    const second = await s.next();
    expect((await s.history()).entries[1]).toMatchObject({ state: 'failed', error: 'declined' });
    expect((await s.get('/dlq')).messages).toEqual([]);
    await s.write(second, 2, [{ kind: 'failure', steps: ['k'] }]);
    await s.ack(second, { status: 'dlq' });
    await s.clock.advance(5000);
    expect((await s.post('/jobs/a/retry')).retried).toBe(true);
    await s.write(await s.next(), 4, [call('k', { payload: 'again' })], SUSPEND);
    const again = await s.next('batch=1', 'c');
    expect(again).toMatchObject({ jobId: 'k', jobStep: 1, data: 'again' });
    expect(kinds(await s.history('k'))).toBe('run retry');
    await s.ack(again, { result: 'ok' });
    await s.grown('a', 6);
    expect((await s.history()).entries[5]).toMatchObject({ job: 'k', result: 'ok' });
  });

  test('crashes count only since the last stored step', async () => {
    const s = await flows(mode, { leaseTime: 1, maxExpiries: 3, backoffMs: [0] });
    await s.submit('a');
    const crash = async (entries) => {
      const delivery = await s.next();
      await s.write(delivery, (await s.history()).length, entries);
      await s.clock.advance(2000);
    };
    for (const name of 'uvwxyz') await crash([run(name)]);
    await crash([]);
    expect((await s.job('a')).state).not.toBe('failed');
    await crash([]);
    await s.pop('batch=1', 'q');
    await s.until('a', 'failed');
  });

  test('a cancellation reaches the code, and spares the children that compensate', async () => {
    const s = await flows(mode);
    await s.write(await s.begin(), 0, [call('k')], SUSPEND);
    const response = await s.post('/jobs/a/cancel');
    expect(response).toMatchObject({ cancelled: true, job: { cancelRequested: true } });
    const second = await s.next();
    expect((await s.write(second, 1, [run('late')])).status).toBe('behind');
    await s.grown('a', 3);
    await s.post('/jobs/a/cancel');
    await s.write(second, 3, [call('refund')], SUSPEND);
    await s.finish({ refund: 'done' });
    await s.ack(await s.next());
    expect(await s.states('a k refund')).toBe('cancelled cancelled completed');
    expect(kinds(await s.history())).toBe('call cancel child call child');
    await s.submit('b');
    expect((await s.next()).jobId).toBe('b');
  });

  test('a running job of a queue with steps is told, and force ends it and its children', async () => {
    const s = await flows(mode, { durableSteps: true });
    const first = await s.begin();
    await s.post('/jobs/a/cancel');
    expect(await s.write(first, 0, [run('x')])).toMatchObject({
      status: 'behind',
      entries: [{ code: 'job_cancelled' }],
    });
    await s.write(first, 1, [run('x'), call('k')], SUSPEND);
    await s.write(await s.next('batch=1', 'c'), 0, [run('y')]);
    await s.post('/jobs/a/cancel?force=true');
    await s.until('a k', 'cancelled cancelled');
  });

  test('a deadline cancels a job that has not begun, and reaches the code of one that has', async () => {
    const s = await flows(mode, { jobDeadlineSeconds: 10, jobKeepSeconds: 100 });
    await s.write(await s.begin(), 0, [{ kind: 'wait', name: 'w', event: 'e' }], SUSPEND);
    await s.submit({ id: 'b', partition: 'b', ttlSeconds: 1000 });
    await s.clock.advance(10_000);
    await s.until('a b', 'waiting cancelled');
    expect((await s.history()).entries[1].code).toBe('job_deadline');
    await s.ack(await s.next());
    for (const id of 'ab')
      expect(await s.job(id)).toMatchObject({ state: 'cancelled', deadlinePassed: true });
    await s.clock.advance(102_000);
    await vi.waitFor(async () => expect((await s.history()).status).toBe(404));
    expect((await s.job('b')).status).toBe(200);
  });
});

test('a job that completes takes its open children with it', async () => {
  const s = await flows('ordered');
  const first = await s.begin();
  expect(
    (await s.write(first, 0, [call('x', { queue: 'q', partition: 'Default' })])).error,
  ).toMatch(/could never run/);
  await s.write(first, 0, [call('k')]);
  await s.ack(first, { result: 1 });
  await s.until('a k', 'completed cancelled');
});

test('the results of a step of a pipeline are refused', async () => {
  const s = await flows('ordered');
  await s.begin();
  expect((await s.get('/jobs/a/results?step=1')).code).toBe('not_supported');
  expect((await s.get('/jobs/a/results')).results).toEqual([]);
});

test('a plain handler is not called for a job with stored steps', async () => {
  const s = await flows('ordered', { retryLimit: 0 });
  await s.nap(await s.begin());
  const handler = vi.fn();
  const queen = s.broker.connect({ logger: { info() {}, warn() {}, error() {} } });
  void queen.queue('q').group('g').each().consume(handler);
  await vi.waitUntil(async () => (await s.job('a')).error);
  // It waits for a worker of its task, and uses up no retry.
  expect(await s.job('a')).toMatchObject({
    state: 'waiting',
    error: expect.stringContaining('the job has stored steps'),
  });
  expect(handler).not.toHaveBeenCalled();
});

test('a job that has compensated cannot be retried', async () => {
  const s = await flows('ordered');
  const first = await s.begin();
  await s.write(first, 0, [run('undo'), { kind: 'failure', steps: ['x'], final: true }]);
  await s.ack(first, { status: 'dlq' });
  expect(await s.post('/jobs/a/retry')).toMatchObject({ status: 409, code: 'job_not_retryable' });
  expect(await s.job('a')).toMatchObject({ state: 'failed', compensated: true });
});

test('a history has 11,000 steps, is read in order from anywhere, and moves to disk with its job', async () => {
  const s = await flows('ordered');
  const first = await s.begin();
  for (let from = 0, size = 1; from < 11_000; from += size, size = 1 + ((from * 7) % 400)) {
    size = Math.min(size, 11_000 - from);
    const entries = Array.from({ length: size }, (_, i) => ({ kind: 'run', name: `${from + i}` }));
    expect((await s.write(first, from, entries)).length).toBe(from + size);
  }
  expect((await s.write(first, 11_000, [run('more')])).code).toBe('history_full');
  expect((await s.write(first, 11_000, [{ kind: 'failure' }])).status).toBe('stored');
  expect(await s.event('a')).toMatchObject({ status: 200 });
  await s.ack(first, { result: 1 });
  const small = await s.begin('b');
  for (let i = 0; i < 40; i += 1) await s.write(small, i, [run(`${i}`, 'x'.repeat(300))]);
  await s.ack(small, { result: 1 });
  await s.clock.advance(700_000);
  for (const [id, from, to] of [
    ['a', 0, 11_000],
    ['a', 7777, 11_000],
    ['b', 3, 40],
  ]) {
    const { entries } = await s.get(`/jobs/${id}/history?from=${from}`);
    expect(entries.flatMap(({ name }) => (name ? Number(name) : []))).toEqual(
      Array.from({ length: to - from }, (_, i) => from + i),
    );
  }
});

test('an erasure removes the history', async () => {
  const s = await flows('ordered');
  await s.write(await s.begin({ id: 'a', partition: 'ada' }), 0, [run('x')], SUSPEND);
  expect((await s.send('DELETE', '/resources/queues/q/partitions/ada')).status).toBe(200);
  expect(await s.job('a')).toMatchObject({ state: 'erased' });
  expect(await s.history()).toMatchObject({ length: 0, entries: [] });
});

test('follow-ups put a job off for at most maxDelayMs', async () => {
  const s = await flows('ordered');
  for (let payload = 0; payload < 3; payload += 1) {
    await s.submit({ key: 'k', followUp: true, delayMs: 1000, maxDelayMs: 2000, payload });
    await s.clock.advance(700);
  }
  expect((await s.next()).data).toBe(2);
});

test.for([
  [{ entries: [{ kind: 'nap', name: 'x' }] }, /jobs\[0\].entries\[0\].kind must be/],
  [{ entries: [{ kind: 'run' }] }, /name must be a string/],
  [{ entries: [{ kind: 'sleep', name: 'x' }] }, /delayMs must be/],
  [{ entries: [{ kind: 'wait', name: 'x' }] }, /event must be/],
  [{ entries: [{ kind: 'call', name: 'x', job: {} }] }, /queue is missing/],
  [{ entries: [7] }, /entries\[0\] must be an object/],
  [{ suspend: true, leaseId: null }, /leaseId is missing/],
  [{ from: -1 }, /from must be/],
])('%j is refused, and changes nothing', async ([item, error]) => {
  const s = await flows('ordered');
  const response = await s.write(await s.begin(), 0, [], item);
  expect(response).toMatchObject({ status: 400, error: expect.stringMatching(error) });
  expect((await s.history()).length).toBe(0);
});

test.for(['ordered', 'pop'])('the lag of a job counts from its wake-up (%s)', async (mode) => {
  const s = await flows(mode);
  await s.write(await s.begin(), 0, [{ kind: 'sleep', name: 's', delayMs: 600_000 }], SUSPEND);
  const group = '/consumer-groups/g/queues/q';
  /** The lag, which every route must agree on. */
  const lag = async () => {
    const paths = ['/analytics/consumers', '/consumer-groups?totals=true', '/consumer-groups/g'];
    paths.push('/resources/queues?totals=true', '/resources/partitions', `${group}/partitions`);
    paths.push('/consumer-groups/lagging?minLagSeconds=1', `${group}/partitions?sort=lag`);
    const found = [];
    for (const path of paths) {
      const { status, text } = await s.get(path);
      expect(status, path).toBe(200);
      found.push(
        ...text
          .matchAll(/"\w*(?:lag\w*Seconds|TimeLag)":([\d.]+)/gi)
          .map((it) => Math.round(it[1])),
      );
    }
    expect([found.length > 7, new Set(found).size], found.join()).toEqual([true, 1]);
    return found[0];
  };
  await s.clock.advance(590_000);
  expect([await lag(), (await s.get('/consumer-groups'))[0].state]).toEqual([0, 'Stable']);
  await s.clock.advance(30_000);
  expect(await lag()).toBeCloseTo(20, 0);
  const message = await s.next();
  await s.clock.advance(10_000);
  expect(await lag()).toBeCloseTo(10, 0);
  await s.ack(message, { status: 'failed', error: 'boom' });
  expect(await lag()).toBeCloseTo(30, 0);
});
