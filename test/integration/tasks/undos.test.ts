// What the broker knows of undos, over plain HTTP.

import { describe, expect, test, vi } from 'vitest';
import { GROUP } from '../jobs/over-http.ts';
import { callOf, child, scene } from './http-scene.ts';

const start = (name: string) => ({ kind: 'start', name, undo: true });
const run = (name: string) => ({ kind: 'run', name, result: 1, checked: true });
const undo = (name: string, more = {}) => ({ kind: 'undo', name, ...more });
const call = (id: string, more = {}, job = {}) => ({
  ...callOf(child(id, job)),
  input: 'hash',
  ...more,
});
const ERROR = { name: 'StepError', code: 'history_mismatch', message: 'no "charge"' };
const BLOCKED = { kind: 'blocked', steps: ['charge'], error: ERROR, delayMs: 60_000 };

/** The job `a` is delivered. */
async function running(mode: string, options = {}, env = {}) {
  const s = await scene(mode, options, env);
  await s.submit('a');
  const add = async (message, entries, more = {}) =>
    s.write(message, (await s.history(message.jobId)).length, entries, more);
  const entries = async (kind: string, id = 'a') =>
    (await s.history(id)).entries.filter((it) => it.kind === kind);
  return { ...s, add, entries, a: await s.next() };
}

test('the entries of a worker are stored as they are sent', async () => {
  const s = await running('pop');
  const sent = [
    { kind: 'input', changes: [[['id'], 7]] },
    start('charge'),
    { ...run('charge'), unstarted: true },
    { kind: 'start', name: 'log', cancellable: false },
    { kind: 'wait', name: 'answer', events: ['yes', 'no'] },
    { kind: 'interrupt', name: 'charge', error: ERROR },
    { kind: 'failure', steps: [], last: 'charge' },
    { kind: 'cancelCalls' },
    { kind: 'abort', error: ERROR },
    undo('charge', { error: ERROR, delayMs: 5000 }),
  ];
  expect(await s.add(s.a, sent)).toMatchObject({ status: 'stored' });
  expect((await s.history()).entries).toMatchObject(sent);
  expect(await s.job('a')).toMatchObject({ undosOwed: 1 });
  for (const entry of [run('ship'), call('x'), { kind: 'start', name: 'ship' }])
    expect(await s.add(s.a, [entry])).toMatchObject({ code: 'bad_request' });
  expect(await s.add(s.a, [])).toMatchObject({ code: 'not_supported' });
  expect(await s.add(s.a, [], { undos: true })).toMatchObject({ status: 'read' });
  await s.add(s.a, [undo('charge')]);
  expect(await s.job('a')).not.toHaveProperty('undosOwed');
  await s.ack(s.a, { status: 'dlq' });
  expect(await s.job('a')).toMatchObject({ state: 'failed', compensated: true });
  expect(await s.post('/jobs/a/retry')).toMatchObject({ code: 'job_not_retryable' });
});

test.each([
  { kind: 'wait', name: 'w', events: [] },
  { kind: 'wait', name: 'w', events: [{}] },
  { kind: 'wait', name: 'w', event: 'a', events: ['b'] },
  { kind: 'start' },
  { kind: 'abort', error: 'text' },
  BLOCKED,
  call('x', { input: 'x'.repeat(65) }),
])('the entry %j is refused', async (entry) => {
  const s = await running('pop');
  expect(await s.add(s.a, [entry])).toMatchObject({ status: 400 });
});

test('the undo of a call is owed once its child has completed', async () => {
  const s = await running('pop');
  await s.add(s.a, [call('x', { undo: true }), call('y', { undo: true })]);
  expect(await s.job('a')).not.toHaveProperty('undosOwed');
  await s.finish({ x: 1, y: 'dlq' });
  await vi.waitFor(async () => expect(await s.entries('child')).toHaveLength(2));
  expect(await s.job('a')).toMatchObject({ undosOwed: 1 });
  expect((await s.entries('call'))[0]).toMatchObject({ input: 'hash', undo: true, job: 'x' });
  expect((await s.post('/jobs/a/cancel?force=true')).job.undosSkipped).toEqual(['x']);
});

test('the undo of a child is owed although its result does not fit the history', async () => {
  const s = await running('pop', {}, { QUEEN_RAFT_ENTRY_MAX_BYTES: 1024 * 1024 });
  await s.add(s.a, [call('x', { undo: true })]);
  await s.finish({ x: 'x'.repeat(1024 * 1024 - 2) });
  const end = { state: 'failed', completed: true, final: true };
  await vi.waitFor(async () => expect(await s.entries('child')).toMatchObject([end]));
  expect(await s.job('a')).toMatchObject({ undosOwed: 1 });
});

test('before cluster version 9, only the items with new entries have to wait', async () => {
  const s = await running('pop', {}, { QUEEN_RAFT_MAX_CLUSTER_VERSION: 8 });
  const item = (entry) => ({ id: 'a', leaseId: s.a.leaseId, entries: [entry] });
  const { jobs } = await s.post('/jobs/steps', {
    jobs: [start('x'), call('y'), run('z')].map(item),
  });
  const later = { code: 'cluster_version', retryable: true };
  expect(jobs).toMatchObject([later, later, { status: 'stored' }]);
});

test('the abort of an encrypted job has the error of its ack', async () => {
  const env = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };
  const s = await running('pop', { encryptionEnabled: true }, env);
  const message = 'secret '.repeat(20);
  await s.add(s.a, [start('charge')]);
  await s.ack(s.a, { status: 'dlq', error: `TypeError [E1]: ${message}` });
  expect(await s.entries('abort')).toMatchObject([
    { error: { name: 'TypeError', code: 'E1', message } },
  ]);
});

test('a call with an undo needs a child of its own', async () => {
  const s = await running('pop');
  await s.submit(child('theirs'));
  await s.add(s.a, [call('open')]);
  const own = { undo: true };
  for (const entries of [
    [call('x', own, { key: 'k' })],
    [call('theirs', own)],
    [call('open', own)],
    [call('x'), call('x', own)],
  ])
    expect(await s.add(s.a, entries)).toMatchObject({ code: 'bad_request' });
  await s.add(s.a, [call('theirs')]);
  expect((await s.entries('call')).map((it) => it.shared)).toEqual([undefined, true]);
});

test.each(['abort', 'cancelCalls'])('%s ends each call that can be cancelled', async (kind) => {
  const s = await running('pop');
  const calls = [call('own'), call('spared', { cancellable: false }), call('found')];
  await s.add(s.a, [...calls, call('undone', { undo: true })]);
  await s.submit(child('found'), child('undone'));
  await s.add(s.a, [{ kind }]);
  const ends = async () => (await s.entries('child')).map((it) => `${it.job} ${it.state}`);
  await vi.waitFor(async () => expect(await ends()).toEqual(['found detached', 'own cancelled']));
  expect(await s.states('spared found undone')).toBe('waiting waiting waiting');
});

describe.each(['ordered', 'pop'])('in %s mode', (mode) => {
  test('a blocked job says why, and goes on at a retry or when a worker starts', async () => {
    const s = await running(mode);
    const block = async (message) => {
      await s.add(message, [BLOCKED], { suspend: true });
      const error = 'StepError [history_mismatch]: no "charge"';
      expect(await s.job('a')).toMatchObject({ state: 'waiting', waitingFor: 'blocked', error });
      expect(await s.pop()).toEqual([]);
    };
    await block(s.a);
    expect(await s.post('/jobs/unblock', { queue: 'other' })).toMatchObject({ blocked: 0 });
    expect(await s.post('/jobs/unblock', { queue: 'q' })).toMatchObject({ blocked: 1 });
    await block(await s.next());
    expect(await s.post('/jobs/a/retry')).toMatchObject({ retried: true });
    await block(await s.next());
    expect(await s.post('/jobs/a/retry?force=true')).toMatchObject({ retried: true });
    expect((await s.entries('retry')).map((it) => it.force)).toEqual([undefined, true]);
    await s.add(await s.next(), [], { suspend: true });
    expect(await s.job('a')).toMatchObject({ waitingFor: 'step' });
    expect(await s.post('/jobs/a/retry?force=true')).toMatchObject({ retried: false });
  });

  test('an aborted job cannot be forced to go on', async () => {
    const s = await running(mode);
    const dropped = [start('old'), undo('old', { skipped: true })];
    await s.add(s.a, [...dropped, start('charge'), { kind: 'abort' }, BLOCKED], { suspend: true });
    expect(await s.post('/jobs/a/retry?force=true')).toMatchObject({ code: 'job_not_retryable' });
    expect(await s.job('a')).toMatchObject({ undosOwed: 1, undosSkipped: ['old'] });
    await s.post('/jobs/a/cancel?force=true');
    expect(await s.job('a')).toMatchObject({ state: 'cancelled', undosSkipped: ['old', 'charge'] });
  });
});

describe.each(['ordered', 'pop'])('in %s mode, a job that owes an undo', (mode) => {
  const OPTIONS = { retryLimit: 0, leaseTime: 10, maxDeliveries: 1, deadLetterQueue: true };
  const charged = async (options = {}) => {
    const s = await running(mode, { ...OPTIONS, ...options });
    if (mode === 'pop') {
      const limits = { retryLimit: 0, maxDeliveries: 1, invisibleMs: 10_000 };
      await s.send('PUT', `${GROUP}/mode`, { mode, options: limits });
    }
    await s.add(s.a, [start('charge'), run('charge')]);
    return s;
  };
  const ENDS = {
    'a rejection': (s, it) => s.ack(it, { status: 'dlq', error: 'TypeError [E1]: boom' }),
    'its last failure': (s, it) => s.ack(it, { status: 'failed' }),
    'an ack without a result': (s, it) => s.ack(it),
    'a crash loop': (s) => s.clock.advance(61_000),
    'a pop that completes it': async (s, it) => {
      await s.ack(it, { status: 'retry' });
      expect(await s.pop('autoAck=true')).toEqual([]);
    },
  };

  test.each(Object.keys(ENDS))('is aborted and then blocked in place of %s', async (name) => {
    const s = await charged();
    await ENDS[name](s, s.a);
    const again = await s.next();
    expect(await s.entries('abort')).toMatchObject([{ error: { name: expect.any(String) } }]);
    await ENDS[name](s, again);
    const blocked = { waitingFor: 'blocked', error: expect.stringContaining('[undos_owed]') };
    await vi.waitFor(async () => expect(await s.job('a')).toMatchObject(blocked));
    await s.post('/jobs/a/retry');
    const last = await s.next();
    await s.add(last, [undo('charge')]);
    await s.ack(last, { status: 'dlq' });
    expect(await s.job('a')).toMatchObject({ state: 'failed', compensated: true });
  });

  test('completes with a result, unless it is aborted', async () => {
    const s = await charged();
    await s.ack(s.a, { result: null });
    expect(await s.job('a')).toMatchObject({ state: 'completed' });
    expect(await s.job('a')).not.toHaveProperty('undosSkipped');
    await s.submit('b');
    const b = await s.next();
    await s.add(b, [{ kind: 'abort', error: ERROR }]);
    const completion = { leaseId: b.leaseId, result: 1 };
    expect(await s.post('/jobs/b/complete', completion)).toMatchObject({ code: 'bad_request' });
    await s.ack(b, { result: 1 });
    expect(await s.job('b')).toMatchObject({ waitingFor: 'blocked' });
  });

  test('is cancelled only after that undo', async () => {
    const s = await charged();
    await s.post('/jobs/a/cancel');
    await s.ack(s.a);
    const again = await s.next();
    expect((await s.entries('abort'))[0]).not.toHaveProperty('error');
    await s.add(again, [undo('charge')]);
    await s.ack(again);
    expect(await s.states('a')).toBe('cancelled');
  });

  test('outlasts its retention, and is aborted', async () => {
    const s = await charged({ retentionEnabled: true, retentionSeconds: 60 });
    await s.add(s.a, [], { suspend: true });
    await s.clock.advance(120_000);
    const again = await s.next();
    expect(await s.entries('abort')).toHaveLength(1);
    await s.add(again, [undo('charge')]);
    await s.ack(again, { status: 'dlq' });
    expect(await s.states('a')).toBe('failed');
  });
});

test('the ack of a later message does not pass a job that owes an undo', async () => {
  const s = await scene('ordered');
  await s.submit('a', 'b', 'c');
  const [, b, c] = await s.pop();
  await s.write(b, 0, [start('charge')]);
  await s.ack(c, { result: 1 });
  expect(await s.states('a b c')).toBe('completed waiting waiting');
  expect((await s.next()).jobId).toBe('b');
});

describe.each(['ordered', 'pop'])('in %s mode, a cancellation ends a backoff', (mode) => {
  test.each([
    ['failed', 'before'],
    ['retry', 'before'],
    ['failed', 'after'],
  ])('of a %s ack %s it', async (status, when) => {
    const s = await running(mode);
    await s.add(s.a, [run('charge')]);
    if (when === 'after') await s.post('/jobs/a/cancel');
    await s.ack(s.a, { status, delayMs: 3_600_000 });
    if (when === 'before') await s.post('/jobs/a/cancel');
    // A later failure has its backoff.
    await s.ack(await s.next(), { status, delayMs: 3_600_000 });
    await s.clock.advance(1000);
    expect(await s.pop()).toEqual([]);
  });
});
