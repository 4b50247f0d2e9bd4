// Priorities, pools and children with filtered groups and reading queues.

import { describe, expect, it } from 'vitest';
import { scene } from '../tasks/http-scene.ts';

const payload = { n: 1 };

describe.each([
  ['filtered group', 'q'],
  ['reading queue', 'r'],
])('a %s', (_, name) => {
  async function routed(env = {}) {
    const s = await scene('ordered', {}, env);
    if (name === 'q') await s.pop('where=data.n > 0');
    else await s.post('/configure', { queue: name, options: { from: ['q'] } });
    const push = (queue: string) =>
      s.post('/push', {
        items: [0, 3, 9].map((priority) => ({
          queue,
          partition: `p${priority}`,
          priority,
          payload,
        })),
      });
    const order = async (): Promise<string> => {
      const [message] = await s.pop('batch=1&autoAck=true', name);
      return message ? `${message.partition} ${await order()}`.trim() : '';
    };
    return { ...s, push, order };
  }

  it('delivers by priority while another queue fills the state budget', async () => {
    const s = await routed({ QUEEN_STATE_MAX_BYTES: 1_000_000 });
    for (const length of [500, 20, 1])
      while ((await s.submit(...Array.from({ length }, () => ({ queue: 'x' })))).status === 201);
    await s.push('q');
    await s.clock.advance(1000);
    expect(await s.order()).toBe('p9 p3 p0');
  });

  it('keeps the priorities while it is stalled, and another group passes the originals', async () => {
    const s = await routed({ QUEEN_MAX_PARTITIONS: 6 });
    for (const queue of ['x', 'q']) await s.push(queue);
    expect(await s.pop('consumerGroup=other&autoAck=true&batch=9&partitions=9')).toHaveLength(3);
    await s.clock.advance(600_000);
    expect(await s.order()).toBe('');
    await s.send('DELETE', '/resources/queues/x');
    await s.clock.advance(60_000);
    expect(await s.order()).toBe('p9 p3 p0');
  });

  it('runs an urgent parent and its child first in a pool of one slot', async () => {
    const s = await routed();
    const groups = [{ queue: name, group: 'g' }];
    await s.send('PUT', '/pools/p', { key: '{key}/*', groups, perKey: { concurrency: 1 } });
    await s.submit(
      { id: 'plain', partition: 'a/0', payload },
      { id: 'p', partition: 'a/1', priority: 5, payload },
    );
    const parent = await s.next('batch=9&partitions=9', name);
    await s.call(parent, [{ id: 'child', queue: 'q', group: 'g', partition: 'a/2', payload }]);
    for (const id of ['child', 'p', 'plain']) {
      await s.clock.advance(200);
      const message = await s.next('batch=1', name);
      expect(message.jobId).toBe(id);
      await s.ack(message, { result: 1 });
    }
  });
});
