// A cancelled job is no part of its group's backlog, although no pop has passed it.

import { describe, expect, test } from 'vitest';
import { GROUP, start } from './over-http.ts';

describe.each(['ordered', 'pop'])('in %s mode', (mode) => {
  async function withJobs(ids: string) {
    const calls = await start({ leaseTime: 30 }, mode);
    const { get, post, pop, submit, clock } = calls;
    await pop();
    await submit(...ids.split(' '));
    const cancel = async (...cancelled: string[]) => {
      for (const id of cancelled) await post(`/jobs/${id}/cancel`);
    };
    const depth = async (group = 'g') => {
      await clock.advance(1);
      const { pending, ready } = await get(`/resources/queues/q/depth?group=${group}`);
      return [pending, ready];
    };
    return { ...calls, cancel, depth };
  }

  test('counts and the list of messages leave it out, wherever it is', async () => {
    const { cancel, depth, get, pop } = await withJobs('a b c d e');
    await cancel('c', 'e');
    expect(await depth()).toEqual([3, 3]);
    expect((await get('/messages?queue=q&status=pending')).messages).toHaveLength(3);
    await cancel('d', 'b', 'a');
    expect(await depth()).toEqual([0, 0]);
    await pop('consumerGroup=audit&batch=1&autoAck=true');
    expect(await depth('audit')).toEqual([4, 4]);
  });

  test('a repair takes the next message', async () => {
    const { cancel, depth, post, states } = await withJobs('a b c d');
    await cancel('a', 'c');
    for (let i = 0; i < 2; i += 1)
      await post(`${GROUP}/partitions/Default/repair`, { action: 'dlq' });
    expect(await states('a b c d')).toBe('cancelled failed cancelled failed');
    expect(await depth()).toEqual([0, 0]);
  });

  test.each(['acks', 'dies'])('nothing is left after its worker %s', async (how) => {
    const { cancel, depth, pop, ack, clock } = await withJobs('a b');
    const [message] = await pop('batch=1');
    await cancel('a', 'b');
    expect(await depth()).toEqual([1, 0]);
    await (how === 'acks' ? ack(message) : clock.advance(400_000));
    expect(await depth()).toEqual([0, 0]);
  });

  test('a group that subscribes later leaves it out in every partition', async () => {
    const { cancel, depth, pop, submit } = await withJobs('a');
    await submit(...['b', 'c', 'd'].map((id) => ({ id, partition: id, group: 'late' })));
    await cancel('b', 'd');
    await pop('consumerGroup=late&batch=1&autoAck=true');
    expect(await depth('late')).toEqual([1, 1]);
  });
});

describe.each(['ordered', 'pop'])('in %s mode, a new subscription start', (mode) => {
  test.each([
    ['applies to a partition that only a cancellation has touched', false, ['old', 'b', 'd']],
    ['does not apply once the group has read the partition', true, ['d']],
  ])('%s', async (_, isRead, expected) => {
    const { submit, post, pop, get, clock } = await start({}, mode);
    await post('/push', { items: [{ queue: 'q', payload: 'old' }] });
    await clock.advance(5000);
    await pop('subscriptionMode=new');
    await submit('a', 'b', 'c', 'd');
    for (const id of ['a', 'c']) await post(`/jobs/${id}/cancel`);
    if (isRead) await pop('batch=1&autoAck=true');
    await post('/consumer-groups/g/subscription', {
      subscriptionTimestamp: '2000-01-01T00:00:00Z',
    });
    await clock.advance(1);
    expect((await get('/resources/queues/q/depth?group=g')).pending).toBe(expected.length);
    const delivered = [];
    for (let i = 0; i < 3; i += 1) delivered.push(...(await pop('batch=9&autoAck=true')));
    expect(delivered.map(({ data }) => data)).toEqual(expected);
  });
});

describe.each(['batch=9', 'conflation=true'])(
  'with %s, cancelling the head leaves a later job',
  (query) => {
    test('its late ack', async () => {
      const { submit, pop, post, ack, clock, job } = await start(
        { leaseTime: 5 },
        'ordered',
        {},
        { 'Queen-Accept-Late': 'true' },
      );
      await submit('a', 'b');
      const messages = await pop(query);
      await post('/jobs/a/cancel');
      await clock.advance(5500);
      await ack(messages.at(-1), { result: 1 });
      expect([await job('b'), await pop(query)]).toMatchObject([
        { state: 'completed', result: 1 },
        [],
      ]);
    });

    test('its backoff', async () => {
      const { submit, pop, post, ack, clock } = await start({ backoffMs: [60_000] });
      await submit('a', 'b');
      await ack((await pop(query)).at(-1), { status: 'failed' });
      await post('/jobs/a/cancel');
      expect(await pop(query)).toEqual([]);
      await clock.advance(90_000);
      expect(await pop(query)).toMatchObject([{ data: 'b', deliveryAttempt: 2 }]);
    });

    test('its count of deliveries', async () => {
      const { submit, pop, post, clock } = await start({ leaseTime: 5, maxDeliveries: 2 });
      await submit('a', 'b', 'c', 'z');
      const delivered = [];
      for (const id of ['a', 'b', 'c', 'c', 'c']) {
        delivered.push(...(await pop(query)));
        await clock.advance(5500);
        await post(`/jobs/${id}/cancel`);
      }
      expect(delivered.filter(({ data }) => data === 'z')).toHaveLength(2);
    });
  },
);

test('an ordered group leaves out a cancelled job that it has inherited from pop mode', async () => {
  const { submit, pop, post, send, get, clock } = await start({}, 'pop');
  await submit('a', 'b');
  await pop();
  await send('PUT', `${GROUP}/mode`, { mode: 'ordered', inFlight: 'force' });
  expect(await pop('batch=1')).toMatchObject([{ data: 'a' }]);
  await post('/jobs/b/cancel');
  await clock.advance(400_000);
  expect(await get('/resources/queues/q/depth?group=g')).toMatchObject({ pending: 1, ready: 1 });
});

test.each(['ordered', 'pop'])(
  'in %s mode, a cancellation completes no message from before the subscription',
  async (mode) => {
    const options = { retentionEnabled: true, completedRetentionSeconds: 1 };
    const { submit, post, pop, get, clock } = await start(options, mode);
    await post('/push', { items: [{ queue: 'q', payload: 'old' }] });
    await clock.advance(5000);
    await pop('subscriptionMode=new');
    await submit('a', { id: 'b', partition: 'p' });
    for (const id of ['a', 'b']) await post(`/jobs/${id}/cancel`);
    const retained = async () => {
      for (let i = 0; i < 3; i += 1) await clock.advance(60_000);
      return (await get('/messages?queue=q')).messages.length;
    };
    expect(await retained()).toBe(2);
    await pop('consumerGroup=audit&subscriptionMode=all&batch=9&autoAck=true');
    expect(await retained()).toBe(0);
  },
);

test('in pop mode, an ack just after a purge leaves no purged message pending', async () => {
  const { submit, pop, post, get, clock } = await start({}, 'pop');
  await submit('a', 'b');
  const [{ receipt }] = await pop();
  await post('/resources/queues/q/purge', {});
  await post('/ack', { receipt });
  await submit('c');
  await pop('autoAck=true');
  await clock.advance(5000);
  expect(await get('/resources/queues/q/depth?group=g')).toMatchObject({ pending: 0 });
});
