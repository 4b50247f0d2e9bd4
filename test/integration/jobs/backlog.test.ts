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
