// Two members come back from older copies and start first. The survivor then meets a history that
// contradicts its own: it must stop, say what to do, and keep every message.

import { cp, rm } from 'node:fs/promises';
import { SeededRng } from '@queen-ts/base';
import { openDataDirectory } from '@queen-ts/storage';
import { expect, it, onTestFinished } from 'vitest';
import { makeDataDir } from '../../../support/broker-process.ts';
import { MemberCluster } from '../harness/member-cluster.ts';
import { cli, pushSome, refusalOf, stored } from './operator.ts';

it('stops the survivor with the way out, which brings back every message', async () => {
  const environment = { QUEEN_RAFT_ELECTION_MS: '500' };
  const cluster = await MemberCluster.found({
    size: 3,
    environment,
  });
  const copies = await makeDataDir();
  onTestFinished(async () => {
    await cluster.dispose();
    await rm(copies, { recursive: true });
  });
  const survivor = cluster.member(1);
  const others = [cluster.member(2), cluster.member(3)];
  const old = await pushSome(survivor.client, { name: 'old', count: 5 });
  await Promise.all(cluster.members.map((id) => cluster.kill(id)));
  for (const { id, dataDirectory } of others) {
    await cp(dataDirectory, `${copies}/${id}`, { recursive: true });
  }
  await Promise.all(cluster.members.map((id) => cluster.start(id)));
  await cluster.healthy();
  await cluster.lead(1);
  const recent = await pushSome(survivor.client, { name: 'recent', count: 30 });
  await Promise.all(cluster.members.map((id) => cluster.kill(id)));

  for (const member of others) {
    await rm(member.dataDirectory, { recursive: true });
    await cp(`${copies}/${member.id}`, member.dataDirectory, { recursive: true });
    await member.start();
  }
  for (const member of others) await member.healthy();
  const diverged = await pushSome(others[0]!.client, { name: 'diverged', count: 40 });
  const refusal = await refusalOf(survivor);
  expect(refusal).toMatch(/contradicts this node's: .*older copies.*queen-ts recover --dir/);
  expect(refusal).not.toMatch(/InvariantError|\n\s+at /);
  expect(await stored(others[1]!.client)).toEqual([...old, ...diverged]);

  // A floor is reported, and does not keep the recovered node from leading.
  const directory = await openDataDirectory({
    path: survivor.dataDirectory,
    nodeId: 1,
    rng: new SeededRng(1),
    schedule: () => () => {},
    onFailure: () => {},
  });
  await directory.hardState.save({
    ...directory.hardState.current,
    floor: { index: 9000, term: 2_000_000 },
  });
  await directory.close();
  const explained = await cli('recover', '--dir', survivor.dataDirectory);
  expect(explained.stdout).toMatch(/Known missing: +up to index 9000/);

  expect(await cli('recover', '--dir', survivor.dataDirectory, '--yes')).toMatchObject({ code: 0 });
  await survivor.start({
    QUEEN_RAFT_REPLICATOR: '',
    QUEEN_RAFT_PEERS: '',
    QUEEN_RAFT_LISTEN: '',
    QUEEN_RAFT_TOKEN: '',
  });
  await survivor.healthy();
  expect(await stored(survivor.client)).toEqual([...old, ...recent]);
}, 180_000);
