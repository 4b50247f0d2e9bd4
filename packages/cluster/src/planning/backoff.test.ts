// A backoff is replicated state: a new leader neither shortens nor restarts it.

import { SeededRng, UuidMinter } from '@queen-ts/base';
import { ackCommand, popCommand, pushCommand } from '@queen-ts/engine/testing';
import { expect, it } from 'vitest';
import { TestCluster } from '../testing/test-cluster.ts';
import { expectKind } from '../testing/test-node.ts';

const SECOND_US = 1_000_000;
const OPTIONS = { deadlineUs: 3600 * SECOND_US };

it('a waiting pop gets a failed message when its backoff ends, under a new leader each time', async () => {
  const cluster = await TestCluster.start();
  const ids = new UuidMinter(cluster.time, new SeededRng(3));
  const { hashKey } = cluster.leader().broker;
  const { signal } = new AbortController();
  const finish = async (response) => {
    await cluster.time.pass(SECOND_US / 10);
    return response;
  };
  const submit = (command) => finish(cluster.leader().broker.submit(command, OPTIONS));
  const pop = (wait) =>
    cluster
      .leader()
      .broker.pop(popCommand({ queue: 'q' }, ids.mint(1)), { ...OPTIONS, wait, signal });
  const fail = ({ claims, leaseId }) =>
    submit(
      ackCommand(
        [{ partition: claims[0].partitionNumber, id: 'm', lease: leaseId, status: 'failed' }],
        { hashKey },
      ),
    );

  const options = { backoffMs: [10_000] };
  await submit({ kind: 'configure', queue: 'q', mode: 'merge', options, queueId: ids.mint(1) });
  await submit(pushCommand([{ queue: 'q', id: 'm' }], { idBase: ids.mint(1), hashKey }));
  let popped = await finish(pop(false));
  for (let retry = 0; retry < 3; retry += 1) {
    const failedUs = cluster.time.monotonicUs();
    await fail(popped);
    const { id } = cluster.leader();
    cluster.crash(id);
    await cluster.time.pass(5 * SECOND_US);
    await cluster.restart(id);
    expect(cluster.leader().id).not.toBe(id);
    expect(await finish(pop(false))).toMatchObject({ emptyReason: 'delayed' });
    const waiting = pop(true).then((outcome) => ({ outcome, atUs: cluster.time.monotonicUs() }));
    await cluster.time.pass(6 * SECOND_US);
    const { outcome, atUs } = await waiting;
    // Like a lease, it may last half a second longer after a leader change.
    expect(atUs - failedUs).toBeGreaterThanOrEqual(10 * SECOND_US);
    expect(atUs - failedUs).toBeLessThan(10.6 * SECOND_US);
    popped = expectKind(outcome, 'pop');
  }
  expect([...expectKind(await fail(popped), 'ack').deadLettered]).toEqual([1]);
  expect(cluster.failures).toEqual([]);
});
