// The rules of the consumer protocol, on an engine with a manual clock.

import { EngineDriver } from '@queen-ts/engine/testing';
import { expect, test } from 'vitest';
import { Consumer, settle } from './consumer.ts';
import { Coordinator } from './coordinator.ts';

function start(fields = {}, access?) {
  const driver = new EngineDriver();
  const group = new Coordinator(driver, 'g', access);
  group.topic('t', 4);
  const [a, b] = [new Consumer(group, 'a', fields), new Consumer(group, 'b')];
  settle(a);
  return { driver, group, a, b };
}

test('a partition moves after its owner has given it up, and the others stay', () => {
  const { group, a, b } = start();
  b.beat();
  a.hear();
  a.hear();
  expect([settle(b), b.send().isWaiting]).toEqual([[[]], true]);
  expect(group.describe().members[0].consumer.assigned[0].lanes).toEqual([0, 1, 2, 3]);
  expect([a.told[0].lanes, a.commit(5), group.describe().state]).toEqual([
    [0, 1],
    'NONE',
    'CompletingRebalance',
  ]);
  expect(settle(a, b)).toEqual([
    ['t/0', 't/1'],
    ['t/2', 't/3'],
  ]);
  expect([a.commit(6, 1, 2), group.commit(6), group.commits()]).toEqual([
    'STALE_MEMBER_EPOCH',
    'UNKNOWN_MEMBER_ID',
    ['t/0=5'],
  ]);
  expect(a.beat({ epoch: 3 })).toBe('FENCED_MEMBER_EPOCH');
});

test('an earlier epoch commits for the partitions that its member has held since then', () => {
  const { group, a, b } = start();
  const accepted = (epoch) => [0, 1, 2, 3].filter((lane) => a.commit(1, epoch, lane) === 'NONE');
  settle(a, b);
  b.beat({ epoch: -1 });
  settle(a);
  settle(a, new Consumer(group, 'c', { names: ['u'] }));
  expect([0, 1, 2, 3, 4, 5].map(accepted)).toEqual([
    [],
    [0, 1],
    [0, 1],
    [0, 1, 2, 3],
    [0, 1, 2, 3],
    [],
  ]);
  const commits = [0, 2].map((lane) => ({
    topic: 't',
    lane,
    offset: 9,
    leaderEpoch: -1,
    metadata: '',
  }));
  expect(group.commit(9, { memberId: 'a', generation: 2, commits })).toBe('STALE_MEMBER_EPOCH');
  a.reset();
  settle(a);
  expect(accepted(3)).toEqual([]);
});

test('an earlier epoch does not commit for a partition that has moved while its member gives up more', () => {
  const { group, a, b } = start();
  settle(a, new Consumer(group, 'other', { names: ['u'] }));
  b.beat();
  a.beat();
  for (const id of ['c', 'd']) new Consumer(group, id).beat();
  a.hear();
  expect([a.epoch, ...settle(b)]).toEqual([2, [expect.stringMatching(/t\/[23]/)]]);
  expect([0, 1, 2, 3].filter((lane) => a.commit(1, 1, lane) === 'NONE')).toEqual([0, 1]);
});

test('a late copy of a heartbeat gives up nothing that its member has got since', () => {
  const { group, a, b } = start();
  settle(a, b);
  const late = { epoch: a.epoch, owned: a.owned };
  b.beat({ epoch: -1 });
  settle(a);
  const c = new Consumer(group, 'c');
  c.beat();
  a.send(late);
  expect(settle(c)).toEqual([[]]);
});

/** `a` has been told to take all partitions, half of which are now meant for `c`. */
function startTaking() {
  const { group, a, b } = start({ rebalanceTimeoutMs: 5000 });
  settle(a, b);
  b.beat({ epoch: -1 });
  a.hear();
  const c = new Consumer(group, 'c');
  c.beat();
  return { group, a, c };
}

test('a report gives up nothing that its member is still taking', () => {
  const { a, c } = startTaking();
  const taking = a.told;
  a.hear();
  a.hear({ owned: a.owned });
  a.owned = taking;
  expect([a.partitions.length, ...settle(c)]).toEqual([4, []]);
  expect(settle(a, c).map((it) => it.length)).toEqual([2, 2]);
});

test('a member that never takes its partitions keeps them until its timeout', () => {
  const { group, a, c } = startTaking();
  group.pass(6, () => [a.hear(), c.beat()]);
  expect(group.members()).toEqual(['c']);
});

test('a member that leaves a topic keeps what it is still taking, until it has given that up', () => {
  const { a, c } = startTaking();
  const taking = a.told;
  a.hear({ names: [], owned: [] });
  a.owned = taking;
  expect([a.partitions.length, ...settle(c)]).toEqual([4, []]);
  expect(settle(a, c).map((it) => it.length)).toEqual([0, 4]);
});

test('a member that never takes the partitions of a topic that it has left frees them with a new join', () => {
  const { group, a, c } = startTaking();
  a.fields = { ...a.fields, names: [] };
  const errors = [a.hear(a.fields)];
  group.pass(3, () => errors.push(a.hear()));
  expect([errors, ...settle(c)]).toEqual([['NONE', 'NONE', 'NONE', 'FENCED_MEMBER_EPOCH'], []]);
  a.reset();
  expect(settle(a, c).map((it) => it.length)).toEqual([0, 4]);
});

test('a second copy of a command gives up nothing that its member has got in the same epoch', () => {
  const { group, a, b } = start();
  b.beat();
  const connection = { ...b.connection };
  settle(a, b);
  b.hear({ names: [] });
  Object.assign(new Consumer(group, 'b', { names: [] }), { connection, epoch: b.epoch }).send();
  expect([b.partitions.length, settle(a)[0].length]).toEqual([2, 2]);
});

test('a member that tries each node in turn keeps its session, and is accepted when it returns to one', () => {
  const { driver, group, a } = start();
  const { length } = driver.entries;
  const connections = [{}, {}, {}];
  for (a.connection of connections) {
    expect(a.hear()).toBe('COORDINATOR_LOAD_IN_PROGRESS');
    group.pass(5);
  }
  expect(driver.entries).toHaveLength(length);
  const errors = connections
    .slice(0, 2)
    .map((connection) => Object.assign(a, { connection }).hear());
  expect(errors).toEqual(['NONE', 'COORDINATOR_LOAD_IN_PROGRESS']);
});

test('idle members write nothing, and a silent one loses its partitions', () => {
  const { driver, group, a, b } = start();
  settle(a, b);
  const { length } = driver.entries;
  group.pass(30, () => settle(a, b));
  expect(driver.entries).toHaveLength(length);
  group.pass(11, () => a.beat());
  expect([a.partitions.length, b.beat()]).toEqual([4, 'UNKNOWN_MEMBER_ID']);
});

test('a member that keeps partitions beyond its rebalance timeout is removed, unless no leader was there', () => {
  const { group, a, b } = start({ rebalanceTimeoutMs: 5000 });
  const beats = () => [b.beat(), a.hear()];
  beats();
  group.skip(20);
  group.pass(4, beats);
  expect(group.members()).toEqual(['a', 'b']);
  group.pass(2, beats);
  expect([group.members(), b.partitions.length]).toEqual([['b'], 4]);
});

test('a static member returns to its partitions without a rebalance', () => {
  const { group, a, b } = start({ instanceId: 'i' });
  const before = settle(a, b);
  const next = new Consumer(group, 'z', a.fields);
  expect(next.beat()).toBe('UNRELEASED_INSTANCE_ID');
  a.send({ epoch: -2 });
  expect([settle(b), a.commit(1, -2)]).toEqual([[before[1]], 'STALE_MEMBER_EPOCH']);
  expect([settle(next, b), next.epoch, a.beat()]).toEqual([before, 2, 'FENCED_INSTANCE_ID']);
});

test('assignments follow topics that are created, enlarged and deleted', () => {
  const { driver, group, a } = start({ names: ['u'] });
  group.topic('u', 1);
  expect(settle(a)).toEqual([['u/0']]);
  driver.configure('u', { kafkaPartitions: 2 });
  expect(settle(a)).toEqual([['u/0', 'u/1']]);
  driver.deleteQueue('u');
  group.topic('u', 2);
  expect([a.partitions, ...settle(a)]).toEqual([[], ['u/0', 'u/1']]);
});

test('a large group collects joins before it assigns', () => {
  const { driver, group } = start({ names: [] });
  driver.checksRows = false;
  group.topic('wide', 140);
  const members = Array.from(
    { length: 70 },
    (_, i) => new Consumer(group, `m${i}`, { names: ['wide'] }),
  );
  for (const it of members) it.beat();
  expect(group.describe().state).toBe('PreparingRebalance');
  group.pass(1);
  expect(new Set(settle(...members).map((it) => it.length))).toEqual(new Set([2]));
});

test('a join beyond a limit or a grant changes nothing', () => {
  const { driver, group, b } = start({}, { tenant: 'acme', grants: ['t*'] });
  const names = Array.from({ length: 32 }, (_, i) => `t${i}`);
  for (const name of names) group.topic(name, 1024);
  const { length } = driver.entries;
  const stranger = new Coordinator(driver, 'g', { tenant: 'acme', grants: ['x'] });
  expect(new Consumer(stranger, 'c').beat({ names: ['x'] })).toBe('GROUP_AUTHORIZATION_FAILED');
  expect(new Consumer(new Coordinator(driver), 'a').beat({ epoch: 1 })).toBe('UNKNOWN_MEMBER_ID');
  expect(b.beat({ names: ['x'] })).toBe('TOPIC_AUTHORIZATION_FAILED');
  expect(b.beat({ membersMax: 1 })).toBe('GROUP_MAX_SIZE_REACHED');
  expect(b.beat({ memberId: 'a\0b' })).toBe('quota_exceeded');
  expect(b.beat({ names: ['t', ...names] })).toBe('POLICY_VIOLATION');
  expect(b.beat({ names })).toBe('POLICY_VIOLATION');
  expect(driver.entries).toHaveLength(length);
  group.leave('a');
  expect([b.beat({ names }), b.partitions.length]).toEqual(['NONE', 32_768]);
  for (let step = 0; step < 40; step += 1) driver.plan({ kind: 'deleteTenant', tenant: 'acme' });
  expect(group.describe()).toBe('GROUP_ID_NOT_FOUND');
});

test('short names let a group have no more subscriptions to assign than long ones', () => {
  const { driver, a, b } = start();
  driver.checksRows = false;
  const names = Array.from({ length: 65_537 }, (_, i) => i.toString(36));
  expect([a.beat({ names }), b.beat({ names })]).toEqual(['NONE', 'quota_exceeded']);
});

test('the short names of classic members count alike, from the conversion on', () => {
  const group = new Coordinator(new EngineDriver());
  group.driver.checksRows = false;
  const names = Array.from({ length: 65_537 }, (_, i) => i.toString(36));
  const fields = { topics: names, protocols: [{ name: 'range', metadata: new Uint8Array(10) }] };
  group.join('old', fields);
  group.plan({ op: 'sync', memberId: 'old', generation: 1, assignments: [] });
  const a = new Consumer(group, 'a');
  expect([a.beat({ names }), group.describe().type]).toEqual(['quota_exceeded', 'classic']);
  expect([a.beat(), group.join('other', fields).code]).toEqual(['NONE', 'quota_exceeded']);
});

test('a classic group whose assignments cannot be read changes its type only while it is empty', () => {
  const { group, a, b } = start();
  a.commit(7);
  expect(group.join('old').error).toBe('INCONSISTENT_GROUP_PROTOCOL');
  a.beat({ epoch: -1 });
  group.sync('old', group.join('old').generation);
  expect([b.beat(), group.describe().type]).toEqual(['GROUP_ID_NOT_FOUND', 'classic']);
  group.leave('old');
  expect([b.beat(), group.describe().type, group.commits()]).toEqual([
    'NONE',
    'consumer',
    ['t/0=7'],
  ]);
});

test.each([
  ['cooperative-sticky', 'NONE'],
  ['stream', 'GROUP_ID_NOT_FOUND'],
])('a join beside an assignment of %s with user data gets %s', (name, error) => {
  const group = new Coordinator(new EngineDriver());
  group.join('old', { protocols: [{ name, metadata: new Uint8Array(10) }] });
  const assignments = [
    { memberId: 'old', assignment: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 7) },
  ];
  group.plan({ op: 'sync', memberId: 'old', generation: 1, assignments });
  expect(new Consumer(group, 'a').beat()).toBe(error);
});
