// Record batches of an idempotent producer while the leader is lost, at every stage of their commit.

import { laneRecords, pushCommand } from '@queen-ts/engine/testing';
import { expect, test } from 'vitest';
import { TestMembers } from '../testing/test-members.ts';

/** A message between members takes 200 µs, so these cut before, during and after the replication. */
const CUTS_US = [0, 300, 500, 700];

test.each(CUTS_US.flatMap((cutUs) => [['leader', cutUs] as const, ['follower', cutUs] as const]))(
  'five batches sent to the %s are stored once and in order when the leader is lost after %i µs',
  async (role, cutUs) => {
    const cluster = await TestMembers.start();
    const { leader, followers, time } = cluster;
    const submit = ({ broker }, command) =>
      broker.submit(command, { deadlineUs: time.monotonicUs() + 8_000_000 });
    const topic = {
      queue: 't',
      mode: 'merge',
      options: { kafkaPartitions: 1 },
      queueId: [1, 2, 3, 4],
    };
    await cluster.finish(submit(leader, { kind: 'configure', ...topic }));
    const { producerId: id } = await cluster.finish(submit(leader, { kind: 'initProducer' }));
    const produce = (attempt: number) => ({
      kind: 'produce',
      batches: [0, 1, 2, 3, 4].map((sequence) => ({
        push: pushCommand([{ queue: 't', data: sequence }], {
          idBase: [1, attempt, sequence, 0],
          hashKey: leader.broker.hashKey,
        }),
        lane: 0,
        producer: { id, epoch: 0, sequence },
      })),
    });

    const first = submit(role === 'leader' ? leader : followers[0], produce(1)).catch(() => {});
    await time.pass(cutUs);
    cluster.isolate(leader);
    await time.pass(10_000_000);
    const before = await first;
    // The client may not have seen that result, and sends all five to another member.
    const { results } = await cluster.finish(submit(followers[1], produce(2)));
    cluster.heal(leader);
    await time.pass(2_000_000);

    for (const outcome of [before?.results ?? results, results]) {
      expect(outcome.map(({ baseOffset }) => baseOffset)).toEqual([0, 1, 2, 3, 4]);
    }
    for (const { local } of cluster.members.values()) {
      const records = laneRecords(local.replica.engine, 't', { lane: 0 });
      expect(records.map(({ text }) => text)).toEqual(['0', '1', '2', '3', '4']);
    }
    expect(cluster.failures).toEqual([]);
  },
);
