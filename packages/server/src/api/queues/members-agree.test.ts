// Every member reports the same backlog, also when no entry follows the end of a lease. Virtual time.

import { TestMembers } from '@queen-ts/cluster/testing';
import { expect, test } from 'vitest';
import { memberSender } from '../../testing/callers.ts';

const GROUP = '/consumer-groups/g/queues/q';

async function figuresOf(cluster, member) {
  const send = memberSender(cluster, member);
  const get = async (path) => JSON.parse((await send({}, ['GET', path])).text);
  const depth = await get('/resources/queues/q/depth?group=g&includePartitions=false');
  const [{ totals, maxTimeLag }] = await get('/consumer-groups?totals=true');
  const [row] = (await get('/resources/queues?totals=true')).queues;
  const overview = await get('/resources/overview');
  return {
    ready: [depth.ready, row.messages.pending, overview.messages.pending],
    inFlight: [depth.processing, totals.inFlight, row.messages.processing],
    lagSeconds: [maxTimeLag, totals.lagSeconds, row.lagSeconds, overview.lag.time.max],
    readyInPartition: (await get(`${GROUP}/partitions/Default/explain`)).ready,
  };
}

test.each(['ordered', 'pop'])(
  'after a worker died with 100 messages, all members report them as ready (%s)',
  async (mode) => {
    const cluster = await TestMembers.start();
    const send = memberSender(cluster, cluster.leader);
    const items = Array.from({ length: 100 }, (_, payload) => ({ queue: 'q', payload }));
    await send({}, ['POST', '/configure', { queue: 'q', options: { leaseTime: 2 } }]);
    if (mode === 'pop') {
      const options = { invisibleMs: 2000, maxInFlight: 100, expiryBackoffMs: [] };
      expect(await send({}, ['PUT', `${GROUP}/mode`, { mode, options }])).toMatchObject({
        status: 200,
      });
    }
    await send({}, ['POST', '/push', { items }]);
    const pushedUs = cluster.time.monotonicUs();
    await send({}, ['GET', '/pop/queue/q?consumerGroup=g&batch=100']);
    await cluster.time.pass(100_000);
    expect((await figuresOf(cluster, cluster.followers[0])).inFlight).toEqual([100, 100, 100]);
    // One of the followers has seen no new entry since it started.
    await cluster.restart(cluster.followers[1]!.broker.status().nodeId);
    await cluster.time.pass(pushedUs + 20_000_000 - cluster.time.monotonicUs());
    for (const member of [cluster.leader, ...cluster.followers]) {
      expect(await figuresOf(cluster, member)).toEqual({
        ready: [100, 100, 100],
        inFlight: [0, 0, 0],
        lagSeconds: [20, 20, 20, 20],
        readyInPartition: 100,
      });
    }
  },
);
