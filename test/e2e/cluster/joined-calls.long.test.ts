// Joined transactions and KV calls through the worker threads of three nodes, while the leader is killed.

import { Queen } from '@queen-ts/client';
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { MemberCluster } from './harness/member-cluster.ts';

const FOREVER = { forever: true } as const;

it('applies each joined call once', async () => {
  const cluster = await MemberCluster.found({ size: 3, environment: { QUEEN_HTTP_WORKERS: '2' } });
  onTestFinished(() => cluster.dispose());
  let joinedCount = 0;
  const queen = new Queen({
    urls: [...cluster.urls],
    handleSignals: false,
    loadBalancingStrategy: 'round-robin',
    retryAttempts: 20,
    retryDelayMillis: 100,
    logger: { info() {}, warn() {}, error() {} },
    async fetch(url, init) {
      const response = await fetch(url, init);
      if (response.headers.get('content-type') === 'application/x-queen-calls') joinedCount += 1;
      return response;
    },
  });
  onTestFinished(() => queen.close());

  let [count, isOver] = [0, false];
  const call = async () => {
    for (; !isOver; count += 1) {
      const transaction = queen.transaction();
      transaction.kv.incr('counts', 'transactions', 1, FOREVER);
      transaction.queue('events').send(1);
      await transaction.commit();
      await queen.kv.incr('counts', 'calls', 1, FOREVER);
    }
  };
  const callers = Promise.all(Array.from({ length: 60 }, call));
  const progress = (target = count + 600) => eventually('progress', () => count >= target);
  await progress();
  await cluster.kill(await cluster.electedLeader());
  await progress();
  isOver = true;
  await callers;

  const { rows } = await queen.kv.getMany('counts', ['calls', 'transactions']);
  const { pending } = await queen.admin.getQueueDepth('events');
  expect([...rows.map(({ value }) => value), pending]).toEqual([count, count, count]);
  expect(joinedCount).toBeGreaterThan(0);
});
