// What happens right after a member has left.

import { expect, onTestFinished, test } from 'vitest';
import { cli, pushSome, stored } from './backup/operator.ts';
import { findPlaces, memberAt } from './harness/places.ts';
import { Site, WAIT_MS } from './standby/site.ts';

test('a member can be replaced as soon as it has stopped, and a removed one refuses requests', async () => {
  const site = await Site.plan(3);
  await site.start();
  const leader = await site.leader();
  const [lost, removed] = site.nodes.filter((it) => it !== leader);
  const change = (verb, { id }) => cli('cluster', verb, String(id), '--yes', '--url', leader.url);
  expect((await change('replace', lost)).stderr).toContain('is alive and has its data');

  await lost.dispose();
  const [replaced] = await Promise.all([change('replace', lost), lost.start()]);
  expect(replaced).toMatchObject({ code: 0 });

  expect(await change('remove', removed)).toMatchObject({ code: 0 });
  const push = async () =>
    (await removed.client.post('/api/v1/push', { items: [{ queue: 'q', payload: 1 }] })).text;
  await expect.poll(push, { timeout: 20_000 }).toContain('was removed from its cluster');
  await expect.poll(() => removed.log).toContain('was removed from its cluster');
});

test('with QUEEN_RAFT_AUTO_JOIN, empty nodes become voters, and a removed one stays out until it is emptied', async () => {
  const site = await Site.plan(3, { QUEEN_RAFT_AUTO_JOIN: 'true' });
  await site.start();
  const [first, second, third] = site.nodes;
  const members = async () =>
    JSON.parse((await third.client.request('GET', '/api/v1/system/raft/membership')).text)
      .membership;
  const voters = async () => (await members()).voters;
  const shrink = () => cli('cluster', 'shrink', '1', '--yes', '--url', third.url);
  const pushed = await pushSome(first.client, { name: 'kept', count: 3 });

  await first.dispose();
  await expect
    .poll(members, { timeout: WAIT_MS })
    .toMatchObject({ source: 'leader', members: [{ live: false }, {}, {}] });
  expect((await shrink()).stderr).toContain('only 0 of the 1 voters');
  await site.start();
  await expect.poll(voters, { timeout: WAIT_MS }).toEqual([1, 2, 3]);
  await expect.poll(() => first.log, { timeout: WAIT_MS }).toContain('joining: ended');

  expect(await shrink()).toMatchObject({ code: 0 });
  for (const node of [second, third])
    await expect
      .poll(() => node.log, { timeout: WAIT_MS })
      .toContain('was removed from its cluster');
  await Promise.all([second.dispose(), third.kill()]);
  // It does not become ready.
  third.start().catch(() => {});
  await expect.poll(() => third.log, { timeout: WAIT_MS }).toContain('does not join by itself');
  await third.dispose();
  await site.start();
  await expect.poll(voters, { timeout: WAIT_MS }).toEqual([1, 2, 3]);
  expect(await stored(second.client)).toEqual(pushed);
});

test('a node above the planned size stays out through an election and its restart, and joins when the size grows', async () => {
  const places = await findPlaces(4);
  const nodes = places.map((place) =>
    memberAt(place, places.slice(0, Math.max(3, place.id)), { QUEEN_RAFT_AUTO_JOIN: 'true' }),
  );
  onTestFinished(async () => {
    await Promise.all(nodes.map((it) => it.dispose()));
  });
  const [founders, late] = [nodes.slice(0, 3), nodes[3]];
  const run = async (...args) =>
    expect(await cli(...args, '--url', nodes[0].url)).toMatchObject({ code: 0 });
  const plan = (size) => run('kv', 'put', 'queen-cluster', 'size', size, '--ttl', '1h');
  const members = async () =>
    JSON.parse((await nodes[0].client.request('GET', '/api/v1/system/raft/membership')).text)
      .membership;
  const restart = async () => {
    await late.kill();
    const { length } = late.log;
    // It does not become ready.
    late.start().catch(() => {});
    return () => late.log.slice(length);
  };
  const expectHeld = async () => {
    await expect.poll(await restart(), { timeout: WAIT_MS }).toMatch(/planned size|joining: ended/);
    expect(await members()).toMatchObject({ voters: [1, 2, 3], learners: [] });
  };
  const expectJoined = () =>
    expect.poll(members, { timeout: WAIT_MS }).toMatchObject({ voters: [1, 2, 3, 4] });
  await Promise.all(founders.map((it) => it.start()));
  await Promise.all(founders.map((it) => it.healthy()));

  // What the chart's job does before a rollback, while the new pod is still pending.
  await plan('3');
  await run('cluster', 'shrink', '3', '--yes');
  await expectHeld();
  await run('cluster', 'transfer');
  await expectHeld();
  await plan('4');
  await expectJoined();

  // This time the node has data.
  await plan('3');
  await run('cluster', 'shrink', '3', '--yes');
  await expectHeld();
  await late.kill();
  await plan('4');
  await restart();
  await expectJoined();
  await late.healthy();
});
