// The mechanism of cluster versions, among members in virtual time.
// A held member looks to its peers like the last release.

import { popCommand, pushCommand } from '@queen-ts/engine/testing';
import { CLUSTER_VERSION_MAX as NEWEST, CLUSTER_VERSION_MIN as OLD } from '@queen-ts/protocol';
import { describe, expect, it, vi } from 'vitest';
import { CALL } from '../transport/calls/peer-calls.ts';
import { TestMembers } from '../testing/test-members.ts';

// The feature of the next version is whatever is done to the queue "new".
vi.mock('@queen-ts/protocol', async (original) => {
  const protocol = await original();
  const { CLUSTER_VERSION_MIN: old, CLUSTER_VERSION_MAX: newest } = protocol;
  return {
    ...protocol,
    clusterVersionOf: (command) => ((command.scope ?? command).queue === 'new' ? newest : old),
  };
});

const versionsOf = (cluster) =>
  [...cluster.members.values()].map(({ admin }) => admin.view().clusterVersion);
const dataVersionsOf = (cluster) =>
  [...cluster.disks.values()].map((disk) => disk.dataVersion.current);
const idOf = (member) => member.local.raftStatus.id;
const inSeconds = (cluster, seconds) => cluster.time.monotonicUs() + seconds * 1_000_000;

function useFeature(cluster, member) {
  const command = { kind: 'deleteQueue', queue: 'new' };
  return cluster.finish(member.broker.submit(command, { deadlineUs: inSeconds(cluster, 30) }));
}

async function lead(cluster, id) {
  if (idOf(cluster.leader) !== id)
    await cluster.finish(cluster.leader.admin.transfer(id, inSeconds(cluster, 5)));
  expect(idOf(cluster.leader)).toBe(id);
}

async function addLearner(cluster, hold) {
  const { start } = await cluster.add(4, [1, 2, 3, 4], { isJoining: true, hold });
  start.catch(() => {});
  const change = { kind: 'addLearner', id: 4, address: '' };
  return cluster.finish(cluster.leader.admin.change(change, inSeconds(cluster, 5)));
}

describe('a new cluster', () => {
  it('is at the newest version from its first entry', async () => {
    const cluster = await TestMembers.start();
    const { log } = cluster.disks.get(1);
    const entries = log.entries({ from: 1, toExclusive: log.lastIndex + 1, maxBytes: Infinity });
    expect(entries.filter(({ type }) => type === 'command')).toHaveLength(1);
    expect([versionsOf(cluster), dataVersionsOf(cluster)]).toEqual([
      [NEWEST, NEWEST, NEWEST],
      [NEWEST, NEWEST, NEWEST],
    ]);
    for (const member of cluster.members.values()) {
      await expect(useFeature(cluster, member)).resolves.toMatchObject({ kind: 'deleteQueue' });
    }
  });

  it('does not add a node that supports only the old version', async () => {
    const cluster = await TestMembers.start();
    expect(await addLearner(cluster, OLD)).toMatchObject({ ok: false, refusal: 'unreachable' });
  });

  it('keeps its version when a member is restarted with a hold', async () => {
    const cluster = await TestMembers.start();
    await cluster.restart(2, OLD);
    expect(versionsOf(cluster)).toEqual([NEWEST, NEWEST, NEWEST]);
    await expect(useFeature(cluster, cluster.member(2))).resolves.toBeDefined();
  });
});

describe('a cluster with a member at the old version', () => {
  it.each([1, 3])('serves old commands through every member while node %i leads', async (id) => {
    const cluster = await TestMembers.start({ 3: OLD });
    await lead(cluster, id);
    for (const member of cluster.members.values()) {
      await cluster.finish(cluster.push(member, `through-${idOf(member)}`));
      expect(await cluster.finish(cluster.pop(member, { autoAck: true }))).toMatchObject({
        messageCount: 1,
      });
    }
    expect([versionsOf(cluster), dataVersionsOf(cluster)]).toEqual([
      [OLD, OLD, OLD],
      [OLD, OLD, OLD],
    ]);
  });

  it.each([1, 3])('refuses a new command on every member while node %i leads', async (id) => {
    const cluster = await TestMembers.start({ 3: OLD });
    await lead(cluster, id);
    const { lastIndex } = cluster.leader.local.raftStatus;
    for (const member of cluster.members.values()) {
      await expect(useFeature(cluster, member)).rejects.toMatchObject({
        code: 'cluster_version',
        message: expect.stringMatching(
          new RegExp(
            `version ${NEWEST}, .* version ${OLD} \\(node 3 supports only version ${OLD}\\).*QUEEN_RAFT_MAX_CLUSTER_VERSION`,
          ),
        ),
      });
    }
    expect(cluster.leader.local.raftStatus.lastIndex).toBe(lastIndex);
  });

  it('never forwards a new command or pop to an old leader', async () => {
    const cluster = await TestMembers.start({ 3: OLD });
    await lead(cluster, 3);
    const follower = cluster.member(1);
    const request = vi.spyOn(follower.transport, 'request');
    await expect(useFeature(cluster, follower)).rejects.toMatchObject({ code: 'cluster_version' });
    const pop = follower.broker.pop(popCommand({ queue: 'new' }, [1, 2, 3, 4]), {
      deadlineUs: inSeconds(cluster, 5),
      wait: false,
      signal: new AbortController().signal,
    });
    await expect(cluster.finish(pop)).rejects.toMatchObject({ code: 'cluster_version' });
    const kinds = request.mock.calls.map(([, { kind }]) => kind);
    expect(kinds.filter((kind) => kind === CALL.SUBMIT || kind === CALL.POP)).toEqual([]);
  });

  it('is raised once that member is upgraded, with no request', async () => {
    const cluster = await TestMembers.start({ 3: OLD });
    const supported = () =>
      cluster
        .member(1)
        .admin.view()
        .members.map((it) => it.supportedVersion);
    expect(supported()).toEqual([NEWEST, NEWEST, OLD]);
    await cluster.restart(3);
    expect([versionsOf(cluster), dataVersionsOf(cluster), supported()]).toEqual([
      [NEWEST, NEWEST, NEWEST],
      [NEWEST, NEWEST, NEWEST],
      [NEWEST, NEWEST, NEWEST],
    ]);
    expect(cluster.failures).toEqual([]);
  });

  it('is held by a member that is unreachable, whatever it reported before', async () => {
    const cluster = await TestMembers.start({ 3: OLD });
    await lead(cluster, 1);
    cluster.isolate(cluster.member(2));
    await cluster.restart(3);
    await expect(useFeature(cluster, cluster.member(1))).rejects.toThrow(
      '(node 2 is not connected)',
    );
    cluster.heal(cluster.member(2));
    await cluster.time.pass(5_000_000);
    expect(versionsOf(cluster)).toEqual([NEWEST, NEWEST, NEWEST]);
  });

  it('is held by a learner until that is removed', async () => {
    const cluster = await TestMembers.start({ 3: OLD });
    await lead(cluster, 1);
    expect(await addLearner(cluster, OLD)).toMatchObject({ ok: true });
    await cluster.restart(3);
    expect(versionsOf(cluster)).toEqual([OLD, OLD, OLD, OLD]);
    await cluster.finish(
      cluster.leader.admin.change({ kind: 'remove', id: 4 }, inSeconds(cluster, 5)),
    );
    expect([versionsOf(cluster), dataVersionsOf(cluster)]).toEqual([
      [NEWEST, NEWEST, NEWEST, OLD],
      [NEWEST, NEWEST, NEWEST, OLD],
    ]);
  });

  it.each([1, 2])('node %i appends the raise only after its directory is marked', async (id) => {
    const cluster = await TestMembers.start({ 3: OLD });
    await lead(cluster, 1);
    const { log, dataVersion } = cluster.disks.get(id);
    const marked = Promise.withResolvers();
    dataVersion.raise = vi.fn(() => marked.promise);
    const { lastIndex } = log;
    await cluster.restart(3);
    expect(dataVersion.raise).toHaveBeenCalledWith(NEWEST);
    expect(log.lastIndex).toBe(lastIndex);
    marked.resolve();
    await cluster.time.pass(5_000_000);
    expect(versionsOf(cluster)).toEqual([NEWEST, NEWEST, NEWEST]);
  });

  it('refuses older peers before a follower gets the raise, also during a write', async () => {
    const cluster = await TestMembers.start({ 3: OLD });
    await lead(cluster, 1);
    const { broker, transport } = cluster.leader;
    const supported = vi.spyOn(transport, 'supportedVersion').mockReturnValue(OLD);
    const required = vi.spyOn(transport, 'requireVersion');
    await cluster.restart(3);
    const { log } = cluster.disks.get(1);
    const [append, disk] = [log.append.bind(log), Promise.withResolvers()];
    vi.spyOn(log, 'append').mockImplementation((it) => append(it).then(() => disk.promise));
    const pushes = [cluster.push(cluster.leader, 'first')];
    await cluster.time.pass(10_000);
    supported.mockRestore();
    // Together they fill an entry.
    for (let i = 0; i < 12; i += 1) {
      const items = [{ queue: 'q', data: 'x'.repeat(100_000) }];
      const command = pushCommand(items, { idBase: [i, 2, 3, 4], hashKey: broker.hashKey });
      pushes.push(broker.submit(command, { deadlineUs: inSeconds(cluster, 30) }));
    }
    await cluster.time.pass(10_000);
    expect(dataVersionsOf(cluster)[1]).toBeLessThanOrEqual(required.mock.lastCall?.[0] ?? OLD);
    disk.resolve();
    await cluster.finish(Promise.all(pushes), 1_000_000);
    expect(versionsOf(cluster)).toEqual([NEWEST, NEWEST, NEWEST]);
  });
});
