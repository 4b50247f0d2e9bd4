// Requests that arrive just after a stall, such as the one that parsing a large body causes.

import { describe, expect, test } from 'vitest';
import { Cluster, delayed, placeAt } from '../testing/ephemeral-cluster.ts';
import { EPHEMERAL_LIMITS_DEFAULT } from './limits.ts';

const { memberTtlUs } = EPHEMERAL_LIMITS_DEFAULT;

describe.each([
  ['leader', 'leader'],
  ['leader', 'follower'],
  ['follower', 'leader'],
  ['follower', 'follower'],
])('at the %s, for a partition of the %s', (...roles) => {
  test('each kind of request waits until the expired view is renewed', async () => {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const [at, owner] = roles.map((it) =>
      it === 'leader' ? members.leader : members.followers[0],
    );
    const { queues } = at.ephemeral;
    const { partition } = placeAt(owner);
    const afterStall = (request) => {
      members.time.stall(0.8 * memberTtlUs);
      expect(queues.ownership.members).toEqual([]);
      return request();
    };
    const finish = (request) => members.finish(afterStall(request), 10_000);

    await finish(() => cluster.push(at, partition, 'a'));
    const [{ id }] = await finish(() => cluster.pop(at, { partition }));
    expect(await afterStall(() => cluster.ack(at, undefined, [id]))).toEqual(['acked']);
    expect(await finish(() => queues.delete('q'))).toBe(true);
  });
});

test('an isolated member refuses deletions, which could reach no owner', async () => {
  const { members } = await Cluster.start();
  const [isolated] = members.followers;
  members.isolate(isolated);
  await members.time.pass(memberTtlUs);
  const { queues } = isolated.ephemeral;
  await expect(queues.delete('q')).rejects.toMatchObject({ code: 'owner_moved' });
  await expect(queues.deleteTenant('t')).rejects.toMatchObject({ code: 'owner_moved' });
});

test('a long poll does not spin when a message becomes ready at its node after the view has expired', async () => {
  const cluster = await Cluster.start();
  const { members } = cluster;
  const [at] = members.followers;
  const { partition } = placeAt(at);
  const waiting = cluster.pop(at, { partition, waitUs: 20_000_000 });
  await members.time.pass(10_000);
  members.isolate(at);
  await members.time.pass(memberTtlUs);
  let calls = 0;
  // The delay lets a spinning loop end.
  delayed(members, at, () => ((calls += 1) > 100 ? { beforeUs: 100_000 } : {}));
  const message = { body: Uint8Array.of(0x31), spans: Uint32Array.of(0, 1) };
  at.ephemeral.queues.local.push({ queue: 'q', partition, ...message });
  await members.time.pass(1_000_000);
  expect(calls).toBeLessThan(5);
  members.heal(at);
  expect(await members.finish(waiting, memberTtlUs)).toHaveLength(1);
});
