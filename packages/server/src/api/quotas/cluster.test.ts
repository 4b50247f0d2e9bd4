// Quotas and tenant deletion through the routes of three members, on virtual time.

import { TestMembers } from '@queen-ts/cluster/testing';
import { PUSH_PART } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { memberSender } from '../../testing/callers.ts';
import type { Call } from '../../testing/callers.ts';

const ACME = { tenant: 'acme' };
const SHOW: Call = ['GET', '/resources/quota?tenant=acme'];
const DELETE: Call = ['DELETE', '/resources/tenant?tenant=acme'];

const setQuota = (limits): Call => ['POST', '/resources/quota', { ...ACME, ...limits }];
const push = (...queues): Call => [
  'POST',
  '/push',
  { items: queues.map((queue) => ({ queue, payload: 1 })) },
];

/** A sender for each member, the leader last. */
const sendersOf = (cluster) =>
  [...cluster.followers, cluster.leader].map((member) => memberSender(cluster, member));

test('all members share one rate', async () => {
  const senders = sendersOf(await TestMembers.start());
  await senders[0]({}, setQuota({ maxMessagesPerSecond: 3 }));
  for (const status of [201, 429]) {
    for (const send of senders) expect((await send(ACME, push('q'))).status).toBe(status);
  }
});

test('a large push through a follower is refused or admitted as a whole', async () => {
  const [send] = sendersOf(await TestMembers.start());
  const names = Array.from({ length: PUSH_PART.GROUPS_MAX + 1 }, (_, i) => `q${i}`);
  await send({}, setQuota({ maxQueues: names.length - 1 }));
  expect((await send(ACME, push(...names))).status).toBe(403);
  await send({}, setQuota({ maxMessagesPerSecond: 1 }));
  const { text } = await send(ACME, push(...names));
  expect(text.match(/"queued"/g)).toHaveLength(names.length);
});

test('quota and usage are the same after every member has restarted', async () => {
  const cluster = await TestMembers.start();
  const [first] = sendersOf(cluster);
  await first({}, setQuota({ maxQueues: 1 }));
  await first(ACME, push('q'));
  const before = await first({}, SHOW);
  expect(JSON.parse(before.text).usage.bytes).toBeGreaterThan(0);
  for (const id of [1, 2, 3]) await cluster.restart(id);
  for (const send of sendersOf(cluster)) {
    expect(await send({}, SHOW)).toEqual(before);
    expect((await send(ACME, push('second'))).status).toBe(403);
  }
  expect(cluster.failures).toEqual([]);
});

test('a deletion through a follower reaches the ephemeral queues of every member', async () => {
  const senders = sendersOf(await TestMembers.start());
  const [send] = senders;
  await send(ACME, push('q'));
  await send(ACME, ['POST', '/ephemeral/configure', { queue: 'e0' }]);
  for (let i = 0; i < 20; i += 1) {
    await send(ACME, ['POST', '/ephemeral/push', { queue: `e${i}`, messages: [{ payload: 1 }] }]);
  }
  const heldAt = async (at) =>
    JSON.parse((await at(ACME, ['GET', '/ephemeral/queues'])).text).queues.length;
  for (const at of senders) expect(await heldAt(at)).toBeGreaterThan(1);
  expect(JSON.parse((await send({}, DELETE)).text)).toMatchObject({ queuesDeleted: 1 });
  for (const at of senders) expect(await heldAt(at)).toBe(0);
});
