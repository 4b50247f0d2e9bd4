import type { NodeId } from '@queen-ts/raft';
import { expect, test, vi } from 'vitest';
import { ALL, Cluster, partitionsOf, placeAt } from '../testing/ephemeral-cluster.ts';
import { TestMembers } from '../testing/test-members.ts';
import { CALL } from '../transport/calls/peer-calls.ts';
import type { Member } from './member.ts';

const idOf = (member: Member): NodeId => member.local.raftStatus.id;

/** Cuts the link between the two followers, and returns them. */
function separate(members: TestMembers): [Member, Member] {
  const [at, far] = members.followers as [Member, Member];
  members.network.cut(idOf(at), idOf(far));
  members.network.cut(idOf(far), idOf(at));
  return [at, far];
}

test('a follower serves the ephemeral partitions of one that it cannot reach', async () => {
  const cluster = await Cluster.start();
  const { members } = cluster;
  const [at, far] = separate(members);
  const { queues } = at.ephemeral;
  const { partition } = placeAt(far);
  const polled = cluster.pop(at, { group: 'poll', partition, waitUs: 30_000_000 });
  await members.time.pass(100_000);
  await cluster.pushAll(at);
  expect(await members.finish(polled, 10_000)).toMatchObject([{ partition }]);
  const depth = await members.finish(queues.depthAll('q', undefined));
  expect(depth?.partitions).toHaveLength(ALL.length);
  const messages = await cluster.drain(at, 'poll');
  expect(partitionsOf(messages)).toEqual(ALL.filter((it) => it !== partition));
  const ids = messages.map(({ id }) => id);
  expect(new Set(await cluster.ack(at, 'poll', ids))).toEqual(new Set(['acked']));
  expect(await members.finish(queues.delete('q'))).toBe(true);
  expect(far.ephemeral.queues.local.store.queues.size).toBe(0);
});

test('a follower hands its partitions over to one that it cannot reach', async () => {
  const cluster = await Cluster.start();
  const { members } = cluster;
  await cluster.pushAll(members.leader);
  const [leaving, far] = separate(members);
  await members.finish(leaving.handOverEphemeral(), 20_000_000);
  await members.finish(leaving.stop());
  expect(members.losses).toEqual([]);
  expect(partitionsOf(await cluster.drain(far))).toEqual(ALL);
});

test('a push without a key, whose response is lost with the link, is stored once', async () => {
  const cluster = await Cluster.start();
  const { members } = cluster;
  const [at, far] = members.followers as [Member, Member];
  const { store } = far.ephemeral.queues.local;
  members.network.cut(idOf(far), idOf(at));
  const pushed = cluster.push(at, placeAt(far).partition, 'once');
  await members.time.pass(10_000);
  expect(store.messageCount).toBe(1);
  members.network.cut(idOf(at), idOf(far));
  await members.finish(pushed, 10_000);
  expect(store.messageCount).toBe(1);
  expect(at.ephemeral.queues.counters.pushedTotal).toBe(1);
});

test('the outcome stays unknown if the leader cannot repeat the push', async () => {
  const cluster = await Cluster.start();
  const { members } = cluster;
  const [at, far] = members.followers as [Member, Member];
  const { partition } = placeAt(far);
  members.network.cut(idOf(far), idOf(at));
  const pushed = cluster.push(at, partition, 'stored');
  await members.time.pass(10_000);
  members.isolate(far);
  await expect(members.finish(pushed, 10_000)).rejects.toThrow('the outcome is unknown');
  const refused = cluster.push(at, partition, 'not stored');
  await expect(members.finish(refused, 10_000)).rejects.toThrow('nothing was changed');
});

test('reports pass through the leader too', async () => {
  const members = await TestMembers.start();
  const [at, far] = separate(members);
  far.reports.serveWith((query) => Promise.resolve(query));
  const report = at.reports.ask(idOf(far), { n: 1 }, members.time.monotonicUs() + 1_000_000);
  expect(await members.finish(report)).toEqual({ n: 1 });
});

test.for([1, 2, 3])('member %i, of the last release, gets no relayed call', async (old) => {
  const cluster = new Cluster(await TestMembers.start({ [old]: 8 }));
  const { members } = cluster;
  const spies = cluster.all.map(({ transport }) => vi.spyOn(transport!, 'request'));
  const [at, far] = separate(members);
  const pushed = cluster.push(at, placeAt(far).partition, 'x');
  await expect(members.finish(pushed)).rejects.toThrow('(unreachable); nothing was changed');
  const relayed = spies
    .flatMap(({ mock }) => mock.calls)
    .filter(([, it]) => it.kind === CALL.RELAY);
  expect(relayed.map(([to]) => to)).not.toContain(old);
});
