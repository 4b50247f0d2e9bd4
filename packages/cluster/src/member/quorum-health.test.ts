// What the members conclude about their quorum, against what then happens when one of them dies.

import { describe, expect, test } from 'vitest';
import { TestMembers } from '../testing/test-members.ts';
import { canCommit } from './membership-view.ts';
import { quorumHealthOf } from './quorum-health.ts';

const idOf = (member) => member.local.raftStatus.id;

async function founded() {
  const cluster = await TestMembers.start();
  const { leader, followers } = cluster;
  await cluster.finish(cluster.push(leader, 'a'));
  const healthAt = (member) => cluster.finish(member.admin.health(100_000), 2_000_000);
  return { cluster, members: [leader, ...followers], healthAt };
}

test('every member of a sound cluster says that one failure is tolerated', async () => {
  const { members, healthAt } = await founded();
  for (const member of members) {
    expect(await healthAt(member)).toMatchObject({
      canCommit: true,
      toleratedFailures: 1,
      brokenLinks: [],
      problems: new Map(),
      needsRecovery: false,
    });
  }
});

test.for([
  [0, 1],
  [1, 0],
  [1, 2],
])('a cut from member %i to member %i shows on all, and no failure is tolerated', async (cut) => {
  const { cluster, members, healthAt } = await founded();
  const [from, to] = cut.map((at) => idOf(members[at]));
  cluster.network.cut(from, to);
  await cluster.time.pass(3_000_000);
  for (const member of members) {
    const health = await healthAt(member);
    expect(health).toMatchObject({
      leader: { nodeId: idOf(members[0]) },
      canCommit: true,
      toleratedFailures: 0,
      brokenLinks: [[from, to].toSorted((a, b) => a - b)],
      needsRecovery: false,
    });
    expect([...health.problems]).toEqual(cut.includes(0) ? [[idOf(members[1]), 'cut_off']] : []);
  }
});

test('a member that reaches nobody does not ask for a recovery', async () => {
  const { cluster, members, healthAt } = await founded();
  cluster.isolate(members[1]);
  await cluster.time.pass(3_000_000);
  expect(await healthAt(members[1])).toMatchObject({ canCommit: false, needsRecovery: false });
  expect(await healthAt(members[2])).toMatchObject({ canCommit: true, toleratedFailures: 0 });
});

/** The reports of `size` voters, of which 1 leads. `change` edits each view, and `cuts` names pairs such as '23'. */
function judge(size, { cuts = [], down = [], change = () => ({}), seen = () => ({}) } = {}) {
  const ids = Array.from({ length: size }, (_, i) => i + 1);
  const isCut = (a, b) => cuts.includes(`${a}${b}`) || cuts.includes(`${b}${a}`);
  const viewOf = (nodeId) => ({
    nodeId,
    role: nodeId === 1 ? 'leader' : 'follower',
    leaderId: 1,
    term: 2,
    lastIndex: 9,
    durableIndex: 9,
    members: ids.map((id) => ({
      nodeId: id,
      role: 'voter',
      matchIndex: 9,
      isConnected: !isCut(nodeId, id) && !down.includes(id),
      ...(nodeId === 1 && { isCurrent: true, ...seen(id) }),
    })),
    ...change(nodeId),
  });
  const up = ids.filter((id) => !down.includes(id));
  const reports = up.map((id) => ({
    view: viewOf(id),
    reached: up.filter((other) => other !== id && !isCut(id, other)).map(viewOf),
  }));
  return { ...quorumHealthOf(reports[0].view, reports), reports };
}

describe('five voters', () => {
  test.for([
    [{}, 2],
    [{ cuts: ['23'] }, 1],
    [{ cuts: ['23', '24', '25'] }, 1],
    [{ cuts: ['23', '45'] }, 0],
    [{ down: [5] }, 1],
    [{ down: [5], cuts: ['23'] }, 0],
  ])('with %j tolerate %i', ([faults, toleratedFailures]) => {
    expect(judge(5, faults)).toMatchObject({ canCommit: true, toleratedFailures });
  });
});

describe('a member does not count', () => {
  const third = (fields) => (id) => (id === 3 ? fields : {});
  test.for([
    ['restored', { seen: third({ hasLostEntries: true, isCurrent: false }) }],
    ['restored', { change: third({ durableIndex: 4 }) }],
    ['behind', { seen: third({ isCurrent: false }) }],
    ['behind', { change: third({ floorIndex: 12 }) }],
    ['cut_off', { change: third({ term: 1 }) }],
    ['identity_refused', { seen: third({ isIdentityRefused: true }) }],
  ])('while it is %s', ([problem, faults]) => {
    const { problems, toleratedFailures } = judge(3, faults);
    expect([[...problems], toleratedFailures]).toEqual([[[3, problem]], 0]);
  });

  test('so a leader whose only follower is behind cannot commit', () => {
    const health = judge(3, { down: [2], seen: third({ isCurrent: false }) });
    expect([health.canCommit, canCommit(health.leader)]).toEqual([false, false]);
  });
});

test('a link between two members of the last release is not taken for granted', () => {
  const [own, ...older] = judge(3).reports;
  const reports = [own, ...older.map(({ view }) => ({ view }))];
  expect(quorumHealthOf(own.view, reports)).toMatchObject({
    canCommit: true,
    toleratedFailures: 0,
    brokenLinks: [[2, 3]],
  });
});

describe('without a leader, a recovery', () => {
  const wiped = { isIdentityRefused: true, lastIndex: 0 };
  const restored = { lastIndex: 4, floorIndex: 9 };
  test.for([
    [false, [{}, 'down', 'down']],
    [false, [{}, wiped, 'down']],
    [true, [{}, wiped, wiped]],
    [true, [wiped, wiped, 'down']],
    [false, ['down', restored, restored]],
    [false, [{}, restored, restored]],
    [true, [wiped, restored, restored]],
    [true, [wiped, restored, { lastIndex: 6 }]],
  ])('is needed: %s, for %j', ([needsRecovery, states]) => {
    const down = [1, 2, 3].filter((id) => states[id - 1] === 'down');
    const change = (id) => ({ role: 'follower', leaderId: 0, ...states[id - 1] });
    expect(judge(3, { down, change })).toMatchObject({ canCommit: false, needsRecovery });
  });
});
