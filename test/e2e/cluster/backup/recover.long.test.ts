// The lost-quorum drill on a cluster of the last release, whose other members come back with the same
// token and addresses. The recovery is killed after each of its steps.

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../support/eventually.ts';
import { buildRelease } from '../../../upgrade/build-release.ts';
import { clusterVersionOf, LAST_RELEASE } from '../../../upgrade/releases.ts';
import { JOIN, MembershipRoutes } from '../harness/membership.ts';
import { findPlaces, memberAt } from '../harness/places.ts';
import { cli, dieAtStep, pushSome, refusalOf, stored } from './operator.ts';

/** Lets the release pass the version check, so that only the cluster id keeps it out. */
const HELD = { QUEEN_RAFT_MAX_CLUSTER_VERSION: String(clusterVersionOf(LAST_RELEASE)) };

it('makes the survivor a cluster that old members cannot join, and that grows', async () => {
  const released = await buildRelease(LAST_RELEASE);
  const places = await findPlaces(3);
  const members = places.map((place) => memberAt(place, places, { QUEEN_RAFT_ELECTION_MS: '500' }));
  onTestFinished(async () => {
    await Promise.all(members.map((it) => it.dispose()));
  });
  const [first, second, survivor] = [members[0]!, members[1]!, members[2]!];
  for (const member of members) member.checkout = released;
  await Promise.all(members.map((member) => member.start()));
  await Promise.all(members.map((member) => member.healthy()));
  const before = await pushSome(survivor.client, { name: 'before', count: 20 });
  expect(await stored(survivor.client)).toEqual(before);
  const dir = survivor.dataDirectory;
  const running = await cli('recover', '--dir', dir, '--yes');
  expect(running).toMatchObject({ code: 1, stderr: expect.stringContaining('in use by') });
  await Promise.all(members.map((member) => member.crash()));

  const vote = await readFile(join(dir, 'vote'));
  const explained = await cli('recover', '--dir', dir);
  expect(explained.stdout).toMatch(/Messages: +20\n[^]*Nothing was changed[^]*are lost/);
  expect((await readFile(join(dir, 'vote'))).equals(vote)).toBe(true);

  const request = { operation: 'recover', dir, isConfirmed: true };
  // Opening a directory may take steps before the recovery begins.
  for (let step = 1; existsSync(join(dir, 'identity.json')); step++)
    expect(await dieAtStep(request, step)).toBe(true);
  expect(await refusalOf(survivor)).toContain('was interrupted');
  survivor.checkout = undefined;
  expect(await refusalOf(survivor)).toContain('`queen-ts recover` was interrupted');
  // Each run goes on from what the one before has left.
  for (let step = 1; !existsSync(join(dir, 'identity.json')); step++)
    await dieAtStep(request, step);

  // The other two have a quorum, and go on with the old cluster.
  await Promise.all([survivor.start(HELD), first.start(), second.start()]);
  await Promise.all(members.map((member) => member.healthy()));
  const term = async (): Promise<unknown> =>
    JSON.parse((await survivor.client.request('GET', '/health')).text).raft.term;
  const termBefore = await term();
  await pushSome(first.client, { name: 'old-cluster', count: 5 });
  const routes = new MembershipRoutes(survivor.client);
  await expect(routes.addLearner(places[0]!)).rejects.toMatchObject({
    cause: { message: expect.stringMatching(/^409 .*another cluster/) },
  });
  await eventually('a refusal', () => survivor.log.includes('another cluster'));
  const after = await pushSome(survivor.client, { name: 'after', count: 5 });
  expect(await stored(survivor.client)).toEqual([...before, ...after]);
  expect(await routes.view()).toMatchObject({ voters: [3], learners: [] });
  expect(await term()).toBe(termBefore);

  await Promise.all([first.crash(), second.crash()]);
  for (const member of [first, second]) {
    await member.wipe();
    member.checkout = undefined;
    await member.start(JOIN);
    await new MembershipRoutes(survivor.client, 30_000).join(member, places[member.id - 1]!);
  }
  await survivor.crash();
  await eventually('a new leader', () => first.client.push([{ queue: 'x', payload: 1 }]), 60_000);
  expect(await stored(first.client)).toEqual([...before, ...after]);
}, 900_000);
