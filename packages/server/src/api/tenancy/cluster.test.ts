// Tenants and grants in a cluster: long polls, restarts and ephemeral owners.

import { TestMembers } from '@queen-ts/cluster/testing';
import { popCommand } from '@queen-ts/engine/testing';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { memberSender } from '../../testing/callers.ts';
import type { Call } from '../../testing/callers.ts';

const A = { tenant: 'a' };
const B = { tenant: 'b' };

const push = (queue: string, payload: unknown = 1, partition = 'p'): Call => [
  'POST',
  '/push',
  { items: [{ queue, partition, payload }] },
];
const ephemeralPush = (payload: unknown, partition = 'p'): Call => [
  'POST',
  '/ephemeral/push',
  { queue: 'e', partition, messages: [{ payload }] },
];

/** Parks long polls through a follower, and records in `served` which one got which queue. */
async function polling() {
  const cluster = await TestMembers.start();
  const send = memberSender(cluster, cluster.leader);
  const served: string[] = [];
  let leases = 0;
  const poll = async (name: string, access, fields: object = { namespace: 'shop' }) => {
    const command = popCommand({ ...fields, group: 'g', batch: 1 }, [1, 2, 3, (leases += 1)]);
    const deadlineUs = cluster.time.monotonicUs() + 30_000_000;
    const options = { wait: true, deadlineUs, signal: new AbortController().signal };
    void cluster.followers[0].broker
      .pop({ ...command, access }, options)
      .then(({ claims }) => served.push(`${name} ${claims[0]?.queue}`));
    await cluster.time.pass(10_000);
  };
  let partitions = 0;
  const publish = async (caller, queue: string) => {
    await send(caller, push(queue, 1, `p${(partitions += 1)}`));
    await cluster.time.pass(100_000);
    return served.splice(0);
  };
  return { poll, publish };
}

const granted = (...grants: string[]) => ({ tenant: DEFAULT_TENANT, grants });

test.each([{ queue: 'shop.q' }, { namespace: 'shop' }])(
  "a long poll for %j is not held up by another tenant's older poll",
  async (fields) => {
    const { poll, publish } = await polling();
    await poll('default', undefined, fields);
    await poll('a', A, fields);
    await poll('b', B, fields);
    expect(await publish(B, 'shop.q')).toEqual(['b shop.q']);
    expect(await publish(A, 'shop.q')).toEqual(['a shop.q']);
    expect(await publish({}, 'shop.q')).toEqual(['default shop.q']);
  },
);

test('discovery polls with different grants are served oldest first among those that may', async () => {
  const { poll, publish } = await polling();
  await poll('only x', granted('shop.x'));
  await poll('first y', granted('shop.y'));
  await poll('all', undefined);
  await poll('prefix', granted('shop.*'));
  await poll('second y', granted('shop.y'));
  for (const name of ['first y', 'all', 'prefix', 'second y']) {
    expect(await publish({}, 'shop.y')).toEqual([`${name} shop.y`]);
  }
  expect(await publish({}, 'shop.y')).toEqual([]);
  expect(await publish({}, 'shop.x')).toEqual(['only x shop.x']);
});

test('a follower refuses a queue without a grant as the leader does', async () => {
  const cluster = await TestMembers.start();
  const send = memberSender(cluster, cluster.followers[0]);
  for (const path of ['/pop/queue/q?wait=true', '/resources/queues/q/depth']) {
    const { status, text } = await send({ queues: [] }, ['GET', path]);
    expect([status, JSON.parse(text).code]).toEqual([403, 'forbidden']);
  }
});

test('queues and declarations keep their tenant when every member restarts @slow', async () => {
  const cluster = await TestMembers.start();
  const callers = [{}, A, B];
  let send = memberSender(cluster, cluster.followers[0]);
  for (const [i, caller] of callers.entries()) {
    await send(caller, [
      'POST',
      '/configure',
      { queue: 'q', options: { encryptionEnabled: true } },
    ]);
    await send(caller, push('q', i));
    await send(caller, [
      'POST',
      '/ephemeral/configure',
      { queue: 'e', options: { maxLength: i + 1 } },
    ]);
  }
  for (const id of [1, 2, 3]) await cluster.restart(id);
  send = memberSender(cluster, cluster.followers[0]);
  for (const [i, caller] of callers.entries()) {
    const popped = await send(caller, ['GET', '/pop/queue/q?wait=false&batch=9']);
    expect(JSON.parse(popped.text).messages).toMatchObject([{ data: i }]);
    const listed = await send(caller, ['GET', '/ephemeral/queues']);
    expect(JSON.parse(listed.text).queues).toMatchObject([
      { queue: 'e', options: { maxLength: i + 1 } },
    ]);
  }
  expect(cluster.failures).toEqual([]);
});

test('ephemeral messages keep their tenant when they move to another owner', async () => {
  const cluster = await TestMembers.start();
  const send = memberSender(cluster, cluster.leader);
  for (const caller of [{}, A]) {
    for (let i = 0; i < 8; i += 1) await send(caller, ephemeralPush(caller, `p${i}`));
  }
  const [leaving] = cluster.followers;
  expect(leaving.ephemeral.queues.list(A).queues[0].depth).toBeGreaterThan(0);
  await cluster.finish(leaving.ephemeral.queues.handover.leave(), 6_000_000);
  for (const caller of [{}, A]) {
    for (let i = 0; i < 8; i += 1) {
      const popped = await send(caller, ['GET', `/ephemeral/pop?queue=e&partition=p${i}&batch=9`]);
      expect(JSON.parse(popped.text).messages.map(({ payload }) => payload)).toEqual([caller]);
    }
  }
});
