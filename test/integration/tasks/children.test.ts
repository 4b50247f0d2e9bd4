// Calls over plain HTTP: the place of a waiting parent, its descendants, and the children that are refused.

import { describe, expect, test, vi } from 'vitest';
import { GROUP, ackOf } from '../jobs/over-http.ts';
import { callOf, child, idsOf, scene } from './http-scene.ts';

describe.each(['ordered', 'pop'])('a parent in %s mode', (mode) => {
  test('stores its children once, also when the request is repeated', async () => {
    const s = await scene(mode);
    await s.submit('p');
    const message = await s.next();
    const send = (holder) =>
      s.write(holder, 0, [callOf({ queue: 'c', payload: 1 })], { suspend: true });
    const [{ job: id }] = (await send(message)).entries;
    expect(await send(message)).toMatchObject({ status: 'suspended', entries: [{ job: id }] });
    expect((await s.get('/jobs/counts?queue=c')).counts.waiting).toBe(1);
    expect((await s.get('/jobs?parent=p')).jobs).toMatchObject([{ id, parent: 'p' }]);
    expect((await send({ ...message, leaseId: crypto.randomUUID() })).code).toBe('job_not_held');
  });

  test('stores no child if one is refused', async () => {
    const s = await scene(mode);
    await s.submit('p');
    const refused = await s.call(await s.next(), [child('a'), child('b', { dependsOn: ['x'] })]);
    expect(refused.error).toContain('dependsOn');
    expect(await s.states('p a')).toBe('running');
  });

  test('lists the children that await a retry', async () => {
    const s = await scene(mode);
    await s.submit('p');
    await s.call(await s.next(), [child('a'), child('b'), child('c')]);
    await s.finish({ a: 'failed', b: 'dlq' });
    const { jobs } = await s.get('/jobs?parent=p&retrying=true');
    expect(jobs.map(({ id }) => id)).toEqual(['a']);
  });

  test.each([
    ['a forced cancellation', (s) => s.post('/jobs/p/cancel?force=true'), 'cancelled'],
    ['a purge', (s) => s.post('/resources/queues/q/purge', {}), 'purged'],
  ])('cancels its descendants after %s, and its partition goes on', async (_, end, state) => {
    const s = await scene(mode);
    await s.submit('p');
    await s.call(await s.next(), [child('a')]);
    await s.call(await s.next('batch=1', 'c'), [child('b'), child('c')]);
    await s.finish({ b: 1 });
    expect((await end(s)).status).toBe(200);
    if (state === 'purged') {
      // Without force, a child with steps ends in its own code.
      await s.until('c', 'cancelled');
      expect(await s.job('a')).toMatchObject({ cancelRequested: true });
      await s.finish({ a: undefined });
    }
    await s.until('p a b c', `${state} cancelled completed cancelled`);
    await s.submit('later');
    expect((await s.next()).data).toBe('later');
  });

  test('goes on waiting after a seek, a repair and a retry of its group', async () => {
    const s = await scene(mode);
    await s.submit('p');
    await s.call(await s.next(), [child('a')]);
    for (const [path, body] of [
      [`${GROUP}/seek`, { timestamp: '2000-01-01T00:00:00Z' }],
      [`${GROUP}/partitions/Default/repair`, { action: 'retry' }],
      [`${GROUP}/retry`, {}],
    ]) {
      expect((await s.post(path, body)).status, path).toBe(200);
      expect(await s.pop(), path).toEqual([]);
    }
    expect((await s.get(`${GROUP}/partitions/Default/explain`)).text).toContain('"children"');
    await s.finish({ a: 1 });
    expect(idsOf([await s.next()])).toBe('p+');
  });

  test('gives each step its own retries', async () => {
    const s = await scene(mode, { retryLimit: 1 });
    await s.submit('p');
    await s.ack(await s.next(), { status: 'failed' });
    await s.nap(await s.next());
    await s.ack(await s.next(), { status: 'failed' });
    expect(idsOf([await s.next()])).toBe('p+');
  });

  test('belongs to the group that has run its first step', async () => {
    const s = await scene(mode);
    await s.submit({ id: 'p', group: undefined });
    await s.call(await s.next(), [child('a')]);
    const [copy] = await s.pop('consumerGroup=other');
    expect(copy.jobId).toBeUndefined();
    await s.ack(copy);
    expect(await s.job('p')).toMatchObject({ state: 'waiting', group: 'g' });
  });

  test('passes its priority on', async () => {
    const s = await scene(mode);
    await s.pop('batch=1', 'c');
    await s.submit({ id: 'p', priority: 5 }, child('x'));
    await s.call(await s.next(), [child('plain', { priority: 0 }), child('urgent')]);
    expect((await s.next('batch=1', 'c')).data).toBe('urgent');
  });
});

describe('a child that could never run', () => {
  test.each([
    ['behind its parent', { queue: 'c', partition: 'a' }],
    ['behind its grandparent', { queue: 'q', partition: 'Default' }],
    ['with a dependency on an ancestor', { dependsOn: ['p'] }],
    ['with the key of an ancestor', { queue: 'q', key: 'k' }],
    ['with the id of an ancestor', { id: 'p' }],
    ['with a dependency behind an ancestor', { dependsOn: ['later'] }],
  ])('is refused %s', async (_, fields) => {
    const s = await scene('ordered');
    await s.submit({ id: 'p', key: 'k' }, 'later');
    await s.call(await s.next(), [child('a')]);
    const refused = await s.call(await s.next('batch=1', 'c'), [child('b'), child('c', fields)]);
    expect([refused.code, refused.error]).toEqual([
      'bad_request',
      expect.stringContaining('children[1] could never run'),
    ]);
    expect(await s.states('a b')).toBe('running');
  });

  test('is refused behind another job that waits for this one', async () => {
    const s = await scene('ordered');
    await s.submit({ id: 'p', partition: 'one' }, { id: 'r', partition: 'two' });
    const [p, r] = [await s.next(), await s.next()];
    expect((await s.call(p, [child('a', { queue: 'q', partition: r.partition })])).status).toBe(
      'suspended',
    );
    expect((await s.call(r, [child('b', { queue: 'q', partition: p.partition })])).error).toContain(
      'could never run',
    );
  });

  test("is refused there also if another group's parent waits further ahead", async () => {
    const s = await scene('ordered');
    await s.submit({ id: 'o', partition: 'one', group: 'other' });
    await s.ack(await s.next());
    const [other] = await s.pop('consumerGroup=other&subscriptionMode=all');
    expect((await s.call(other, [child('x')])).status).toBe('suspended');
    await s.submit({ id: 'p', partition: 'one' });
    const p = await s.next();
    await s.submit({ id: 'r', partition: 'two' });
    const r = await s.next();
    expect((await s.call(p, [child('a', { queue: 'q', partition: 'two' })])).status).toBe(
      'suspended',
    );
    expect(
      (await s.call(r, [child('b', { queue: 'q', partition: 'one', group: 'g' })])).error,
    ).toContain('could never run');
  });

  test('is refused once every copy of a routed child is behind another waiting parent', async () => {
    const s = await scene('ordered');
    const parents = [];
    for (const queue of ['r1', 'r2']) {
      const from = [`${queue}-parents`, 'c'];
      for (const source of from) await s.post('/configure', { queue: source });
      await s.post('/configure', { queue, options: { from } });
      await s.submit({ id: queue, queue: from[0], partition: 'routed' });
      parents.push(await s.next('batch=1', queue));
    }
    await s.submit('p');
    await s.call(await s.next(), [child('routed')]);
    await vi.waitUntil(async () => (await s.get('/resources/queues/r2/depth')).pending === 2);
    const behindP = (id: string) => [child(id, { queue: 'q', partition: 'Default' })];
    expect((await s.call(parents[0], behindP('a'))).status).toBe('suspended');
    expect((await s.call(parents[1], behindP('b'))).error).toContain('could never run');
  });
});

test('delivers the unsettled messages before a waiting parent again, and none behind it', async () => {
  const s = await scene('ordered');
  await s.submit('before', 'p', 'later');
  const [, parent] = await s.pop();
  await s.call(parent, [child('a')]);
  const again = await s.pop();
  expect(idsOf(again)).toBe('before');
  await s.ack(again[0]);
  expect(await s.pop()).toEqual([]);
  await s.finish({ a: 'dlq' });
  expect(idsOf([await s.next()])).toBe('p+');
  expect(await s.states('later')).toBe('waiting');
});

test('runs children behind their parents in pop mode, whatever the caps are', async () => {
  const s = await scene('pop', {}, { POP_MAX_ENTRIES: 16 });
  await s.send('PUT', `${GROUP}/mode`, {
    mode: 'pop',
    options: { maxInFlight: 2, maxUnsettled: 2 },
  });
  const parents = Array.from({ length: 20 }, (_, i) => `p${i}`);
  await s.submit(...parents);
  for (const _ of parents) await s.call(await s.next(), [{ queue: 'q', payload: 'child' }]);
  const forced = await s.send('PUT', `${GROUP}/mode`, { mode: 'ordered', inFlight: 'force' });
  expect(forced.text).toContain('wait for their children');
  for (let i = 0; i < 40; i += 1) await s.ack(await s.next(), { result: i });
  expect((await s.get('/jobs/counts')).counts.completed).toBe(40);
});

test('passes on the priority that a follow-up has got last', async () => {
  const s = await scene('ordered');
  await s.pop('batch=1', 'c');
  const followUp = { key: 'k', followUp: true };
  await s.submit({ key: 'k' }, followUp, { ...followUp, priority: 9 }, child('x'));
  await s.ack(await s.next(), { result: 1 });
  await s.call(await s.next(), [child('urgent')]);
  expect((await s.next('batch=1', 'c')).data).toBe('urgent');
});

test('runs all steps of a started job in a conflating group, and then the newest message', async () => {
  const s = await scene('ordered');
  const next = () => s.next('batch=10&conflation=true');
  await s.submit('old', 'p');
  await s.call(await next(), [child('a')]);
  await s.submit('newer');
  await s.finish({ a: 1 });
  const second = await next();
  expect(idsOf([second])).toBe('p+');
  await s.nap(second);
  await s.submit('newest');
  await s.ack(await next(), { result: 1 });
  await s.ack(await next(), { result: 2 });
  expect(await s.states('old p newer newest')).toBe('removed completed removed completed');
});

test('does not report the wait for children as the age of an unsettled message', async () => {
  const s = await scene('pop');
  const oldestSeconds = async () => {
    const text = await (await s.fetch('/metrics/prometheus', {})).text();
    return Number(/^queen_pop_oldest_unsettled_seconds\S* (\S+)/m.exec(text)![1]);
  };
  await s.submit('p');
  await s.call(await s.next(), [child('a')]);
  await s.clock.advance(7_200_000);
  expect(await oldestSeconds()).toBe(0);
  await s.finish({ a: 1 });
  await s.next();
  await s.clock.advance(60_000);
  expect(await oldestSeconds()).toBeCloseTo(60, -1);
});

describe('an ack without a lease', () => {
  const NO_LEASE = { leaseId: undefined };

  test.each(['waits for its children', 'is due for its next step'])(
    'passes no parent that %s',
    async (when) => {
      const s = await scene('ordered');
      await s.submit('p', 'later');
      const [parent, later] = await s.pop();
      await s.call(parent, [child('a')]);
      const isDue = when.includes('due');
      if (isDue) await s.finish({ a: 1 });
      for (const message of [later, parent]) {
        expect((await s.ack(message, NO_LEASE))[0]).toMatchObject({ success: false });
        const operations = [{ type: 'ack', ...ackOf(message, NO_LEASE) }];
        expect((await s.post('/transaction', { operations })).success).toBe(false);
      }
      expect(await s.states('p later')).toBe('waiting waiting');
      if (!isDue) await s.finish({ a: 1 });
      expect(idsOf([await s.next()])).toBe('p+');
    },
  );

  test('passes no such parent behind other messages, and still completes those', async () => {
    const s = await scene('ordered');
    await s.submit('before', 'p', 'later');
    const [before, parent, later] = await s.pop();
    await s.nap(parent);
    const acknowledgments = [before, later].map((it) =>
      ackOf(it, { ...NO_LEASE, consumerGroup: undefined }),
    );
    await s.post('/ack/batch', { consumerGroup: 'g', acknowledgments });
    expect(await s.states('before p later')).toBe('completed waiting waiting');
  });
});

test('a child that two parents share by its key goes on for the second when the first is cancelled', async () => {
  const s = await scene('pop');
  await s.submit('p', 'r');
  for (const id of ['a', 'b']) await s.call(await s.next(), [child(id, { key: 'k' })]);
  await s.post('/jobs/p/cancel?force=true');
  await s.clock.advance(1000);
  expect(await s.states('p r a')).toBe('cancelled waiting waiting');
  await s.finish({ a: 1 });
  expect(idsOf([await s.next()])).toBe('r+');
});

test('gives the results of its dependencies to a job that has called a child', async () => {
  const s = await scene('ordered');
  await s.submit(child('d'), { id: 'p', dependsOn: ['d'] });
  await s.finish({ d: 'of the dependency' });
  await s.call(await s.next(), [child('a')]);
  await s.finish({ a: 'of the child' });
  await s.next();
  expect((await s.get('/jobs/p/results')).text).toBe('{"results":["of the dependency"]}');
});

test('gives no step of a follow-up the result of the job before it', async () => {
  const s = await scene('ordered');
  await s.submit({ key: 'k' }, { id: 'p', key: 'k', followUp: true });
  await s.ack(await s.next(), { result: 'not named' });
  await s.nap(await s.next());
  await s.next();
  expect((await s.get('/jobs/p/results')).results).toEqual([]);
});

test.each([
  ['its key', { key: 'k' }, 'a'],
  ['its id', { id: 'a' }, 'a'],
  ['a follow-up', { key: 'k', followUp: true, payload: 'newer', priority: 2 }, 'newer'],
])('a child that a submit has found by %s outlasts its parent', async (_, fields, data) => {
  const s = await scene('ordered');
  await s.submit('p');
  await s.call(await s.next(), [child('a', { key: 'k', delayMs: 1000 }), child('b')]);
  const { jobs } = await s.submit({ queue: 'c', group: undefined, partition: 'a', ...fields });
  expect(jobs).toEqual([{ id: 'a', created: false }]);
  await s.post('/jobs/p/cancel?force=true');
  await s.clock.advance(2000);
  expect(await s.states('p a b')).toBe('cancelled waiting cancelled');
  const message = await s.next('batch=1', 'c');
  expect(message.data).toBe(data);
  expect((await s.call(message, [child('own')])).status).toBe('suspended');
  await s.post('/jobs/a/cancel?force=true');
  await s.until('a own', 'cancelled cancelled');
});

test('runs no next step when a new group gets a parent that was removed while it waited', async () => {
  const s = await scene('ordered');
  await s.submit('p');
  await s.call(await s.next(), [child('a')]);
  await s.send('DELETE', GROUP);
  await s.until('p a', 'removed cancelled');
  const again = await s.next();
  expect([again.jobId, await s.states('p')]).toEqual([undefined, 'removed']);
});

test('shows a job as one attempt from its first step on, and queue mode as no group', async () => {
  const s = await scene('ordered');
  await s.submit({ id: 'p', group: undefined });
  const next = () =>
    vi.waitUntil(async () => (await s.get('/pop/queue/q?wait=false')).messages?.[0]);
  let message = await next();
  const { startedAt } = await s.job('p');
  for (let step = 0; step < 3; step += 1) {
    await s.nap(message);
    message = await next();
  }
  await s.ack(message, { result: 1 });
  const job = await s.job('p');
  expect([job.state, job.attempts, job.startedAt, job.group]).toEqual([
    'completed',
    1,
    startedAt,
    undefined,
  ]);
});
