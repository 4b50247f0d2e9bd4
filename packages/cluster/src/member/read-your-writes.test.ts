// A follower that has acknowledged a write never serves a state without it.

import { expect, test } from 'vitest';
import { TestMembers } from '../testing/test-members.ts';

/** A follower that has acknowledged a push and gets no entries until `resume` is called. */
async function laggingFollower() {
  const cluster = await TestMembers.start();
  const { local, broker } = cluster.followers[0];
  const receive = local.receive.bind(local);
  local.receive = (message) => (message.kind === 'append' ? undefined : receive(message));
  let isAcknowledged = false;
  void cluster.push(cluster.followers[0], 'a').then(() => (isAcknowledged = true));
  // The response needs a quorum, but not this node's own log.
  await cluster.time.pass(20_000);
  expect(isAcknowledged).toBe(true);
  expect(local.replica.engine.queueCount()).toBe(0);
  const countQueues = (waitUs) =>
    broker.read(
      function* (view) {
        yield;
        return view.state.queues.size;
      },
      { from: 'node', deadlineUs: cluster.time.monotonicUs() + waitUs },
    );
  return { cluster, countQueues, resume: () => (local.receive = receive) };
}

test('a read waits until the follower has applied the write', async () => {
  const { cluster, countQueues, resume } = await laggingFollower();
  const read = countQueues(30_000_000);
  await cluster.time.pass(200_000);
  resume();
  expect(await cluster.finish(read, 5_000_000)).toBe(1);
});

test('a read fails with a retryable error when that takes too long', async () => {
  const { cluster, countQueues } = await laggingFollower();
  await expect(cluster.finish(countQueues(100_000))).rejects.toMatchObject({
    code: 'retry',
    message: expect.stringContaining('has not yet applied'),
  });
});
