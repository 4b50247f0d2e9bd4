// Routes and the feed in a cluster with worker threads, across the kill of its leader.

import { Queen } from '@queen-ts/client';
import { expect, it, onTestFinished } from 'vitest';
import { MemberCluster } from '../e2e/cluster/harness/member-cluster.ts';
import { eventually } from '../support/eventually.ts';
import { untilStateIsServed } from '../support/state-sample.ts';

it('every match arrives once and in order, and every member has the same feed', async () => {
  const cluster = await MemberCluster.found({ size: 3, environment: { QUEEN_HTTP_WORKERS: '1' } });
  onTestFinished(() => cluster.dispose());
  const leader = await cluster.electedLeader();
  await untilStateIsServed(cluster.member(leader).client);
  const followers = cluster.members.filter((id) => id !== leader);
  const clients = followers.map(
    (id) => new Queen({ url: cluster.member(id).url, handleSignals: false }),
  );
  onTestFinished(async () => {
    await Promise.all(clients.map((it) => it.close()));
  });
  const [queen] = clients as [Queen];
  await queen.queue('orders').create();
  await queen
    .queue('copies')
    .config({ from: 'orders', where: 'data.n >= 10', partitionBy: 'data.to' })
    .create();
  const all = Array.from({ length: 40 }, (_, n) => n);
  const group = () => queen.queue('orders').group('late').where('data.n >= 10');
  for (const n of all) {
    const send = () => queen.queue('orders').send({ n, to: 'all' }, { transactionId: `t${n}` });
    const sent = eventually('the push', send);
    if (n === 15) await cluster.kill(leader);
    await sent;
    if (n === 12) await queen.admin.setFilter('orders', 'late', 'data.n >= 10', { start: 'all' });
  }
  for (const builder of [queen.queue('copies'), group()]) {
    const messages = await builder.batch(100).pop();
    expect(messages.map(({ data }) => data.n)).toEqual(all.slice(10));
  }
  for (const client of clients) {
    await eventually('the whole feed', async () => {
      const entries = await Array.fromAsync(
        client.feed({ from: 'earliest', queues: ['orders'], follow: false }),
      );
      expect(entries.map(({ payload }) => payload.n)).toEqual(all);
      return true;
    });
  }
});
