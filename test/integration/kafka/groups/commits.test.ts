// The commits of Kafka groups: generations, expiry, removal, retention, grants, quotas and checkpoints.

import { ByteWriter } from '@queen-ts/base';
import { contentsOf } from '@queen-ts/cluster';
import { completed, EngineRestorer, readKafkaGroups, readKafkaLag } from '@queen-ts/engine';
import { dump, EngineDriver, restoredFrom } from '@queen-ts/engine/testing';
import { DEFAULT_TENANT, KAFKA_ROWS } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { Coordinator } from './coordinator.ts';

const DAY_SECONDS = 24 * 3600;

function newGroup(limits = {}, access) {
  const group = new Coordinator(new EngineDriver(limits), 'g', access);
  group.topic('t');
  return group;
}

const rowsOf = ({ driver }) => dump(driver.engine).filter((line) => line.startsWith('kafka group'));

test('a commit must come from a member of the current generation, unless the group is empty', () => {
  const group = newGroup();
  const as = (memberId, generation) => group.commit(generation, { memberId, generation });
  expect([as('a', 1), group.commit(5)]).toEqual(['ILLEGAL_GENERATION', 'NONE']);
  group.settle(['a']);
  expect([group.commit(6), as('b', 1)]).toEqual(['UNKNOWN_MEMBER_ID', 'UNKNOWN_MEMBER_ID']);
  group.join('b');
  expect(as('a', 1)).toBe('NONE');
  group.rejoin('a');
  expect([as('a', 1), as('a', 2)]).toEqual(['ILLEGAL_GENERATION', 'REBALANCE_IN_PROGRESS']);
  expect(group.commits()).toEqual(['t/0=1']);
});

test('a commit that repeats the stored one writes nothing', () => {
  const group = newGroup();
  group.settle(['a']);
  group.commit(1, { memberId: 'a', generation: 1 });
  const entryCount = group.driver.entries.length;
  expect(group.commit(1, { memberId: 'a', generation: 1 })).toBe('NONE');
  expect(group.driver.entries).toHaveLength(entryCount);
});

test('commits expire 7 days after the group became empty, also with a retention time of -1', () => {
  const group = newGroup({ stepRowsMax: 1 });
  group.settle(['a']);
  for (const lane of [0, 1])
    group.commit(1, { memberId: 'a', generation: 1, lane, retentionMs: -1 });
  group.skip(30 * DAY_SECONDS);
  group.leave('a');
  group.skip(7 * DAY_SECONDS - 1);
  expect(group.commits()).toHaveLength(2);
  group.skip(1);
  expect(rowsOf(group)).toEqual([]);
  group.commit(1, { retentionMs: 5000 });
  group.skip(5);
  expect(rowsOf(group)).toEqual([]);
});

test('a deleted topic takes its commits, and a new one of its name has none', () => {
  const group = newGroup({ stepRowsMax: 1 });
  group.topic('u');
  group.commit(3, { topic: 'u' });
  const rowCount = rowsOf(group).length;
  for (const lane of [0, 1]) group.commit(1, { lane });
  group.driver.deleteQueue('t');
  group.topic('t');
  expect(group.commits()).toEqual(['u/0=3']);
  group.skip(0);
  expect(rowsOf(group)).toHaveLength(rowCount);
});

test('a group and its commits can be deleted only where no member reads', () => {
  const group = newGroup({ stepRowsMax: 2 });
  expect(group.plan({ op: 'delete' }).error).toBe('GROUP_ID_NOT_FOUND');
  group.topic('u');
  for (const topic of ['t', 'u']) for (const lane of [0, 1]) group.commit(1, { topic, lane });
  group.settle(['a']);
  const partitions = ['t', 'u', 'v'].map((topic) => ({ topic, lane: 0 }));
  expect(group.plan({ op: 'deleteCommits', partitions }).itemErrors).toEqual([
    'GROUP_SUBSCRIBED_TO_TOPIC',
    'NONE',
    'UNKNOWN_TOPIC_OR_PARTITION',
  ]);
  expect(group.plan({ op: 'delete' }).error).toBe('NON_EMPTY_GROUP');
  group.leave('a');
  expect([0, 1].map(() => group.plan({ op: 'delete' }).next)).toEqual([true, undefined]);
  expect(rowsOf(group)).toEqual([]);
});

test("a tenant's deletion takes its groups, with or without members, and no other's", () => {
  const other = newGroup({ stepRowsMax: 1 });
  other.commit(1);
  const before = rowsOf(other);
  const group = new Coordinator(other.driver, 'g', { tenant: 'acme' });
  group.topic('t');
  for (const lane of [0, 1]) group.commit(2, { lane });
  group.settle(['a', 'b']);
  expect([other.commits(), other.members()]).toEqual([['t/0=1'], []]);
  let previous;
  do previous = group.driver.plan({ kind: 'deleteTenant', tenant: 'acme', previous });
  while (previous.next !== undefined);
  expect(rowsOf(group)).toEqual(before);
});

test('a token with grants uses only groups whose topics it is granted', () => {
  const group = newGroup();
  group.topic('u');
  const limited = (name) =>
    new Coordinator(group.driver, name, { tenant: DEFAULT_TENANT, grants: ['u'] });
  group.settle(['a'], () => ({ instanceId: 'i' }));
  new Coordinator(group.driver, 'committed').commit(1);
  const ofU = { topics: ['u'] };
  expect([
    limited('g').join('b', ofU).error,
    limited('g').leave('', 'i'),
    limited('g').describe(),
    limited('committed').commit(1, { topic: 'u' }),
    limited('committed').plan({ op: 'delete' }).error,
    limited('own').join('b').error,
    limited('own').join('b', { topics: undefined }).error,
  ]).toEqual(Array(7).fill('GROUP_AUTHORIZATION_FAILED'));
  expect([limited('committed').commits(), limited('own').commit(1)]).toEqual([
    [],
    'TOPIC_AUTHORIZATION_FAILED',
  ]);
  expect(limited('own').join('b', ofU).error).toBe('NONE');
  expect(completed(readKafkaGroups(limited('').view)).map((it) => it.group)).toEqual(['own']);
});

test('groups count for the quota, but a tenant at its limit can still run consumers', () => {
  const group = newGroup({}, { tenant: 'acme' });
  group.driver.checksRows = false;
  group.driver.plan({ kind: 'setQuota', tenant: 'acme', quota: { enabled: true, maxBytes: 1 } });
  group.settle(['a']);
  expect(group.commit(1, { memberId: 'a', generation: 1 })).toBe('NONE');
  const protocols = [{ name: 'range', metadata: new Uint8Array(1 << 20) }];
  expect(group.join('b', { protocols })).toMatchObject({ code: 'storage_quota_exceeded' });
});

test('a full state refuses new commits, but never a higher offset', () => {
  const group = newGroup({ stateBytesMax: 4000 });
  group.commit(0);
  let size = 4000;
  while (group.commit(0, { lane: 1, metadata: 'x'.repeat(size) }) === 'state_full') size -= 1;
  expect([size < 4000, group.commit(2 ** 52)]).toEqual([true, 'NONE']);
});

test('a partition has the commits of a bounded number of groups', () => {
  const { driver } = newGroup({ groupsMax: 2 });
  const errors = ['a', 'b', 'c', 'a'].map((name) => new Coordinator(driver, name).commit(1));
  expect(errors).toEqual(['NONE', 'NONE', 'quota_exceeded', 'NONE']);
});

test('a checkpoint restores the groups, and their sessions begin anew', () => {
  const group = newGroup();
  group.commit(1);
  group.settle(['a', 'b']);
  const { driver } = group;
  const frozen = driver.replica.freeze();
  const restorer = new EngineRestorer({ payloads: driver.payloads, limits: driver.limits });
  for (const piece of frozen.pieces()) restorer.accept(piece);
  frozen.release();
  const engine = restorer.finish();
  expect(dump(engine)).toEqual(dump(driver.engine));
  const hasEffects = Array.from({ length: 11 }, (_, second) => {
    const nowUs = driver.nowUs + (100 + second) * 1e6;
    engine.openCycle({ index: driver.entries.length + 1, nowUs, payloadSizeHint: 0 });
    engine.planDue();
    return engine.closeCycle() !== undefined;
  });
  expect(hasEffects.indexOf(true)).toBe(10);
});

test('completed retention waits for each Kafka group that has a commit', () => {
  const group = new Coordinator(new EngineDriver());
  const slow = new Coordinator(group.driver, 'slow');
  const { driver } = group;
  group.topic('t', 1, { retentionEnabled: true, completedRetentionSeconds: 1 });
  for (let i = 0; i < 4; i += 1) driver.push({ queue: 't' });
  const lagAfterRetention = () => {
    driver.wait(10);
    driver.cycle(() => driver.engine.planRetention(100));
    const probe = new Coordinator(driver, 'probe');
    probe.commit(0);
    const [{ lag }] = completed(readKafkaLag(probe.view, 'probe')).topics;
    probe.plan({ op: 'delete' });
    return lag;
  };
  group.commit(3);
  slow.commit(1);
  expect(lagAfterRetention()).toBe(3);
  slow.plan({ op: 'delete' });
  expect(lagAfterRetention()).toBe(1);
});

test.each([undefined, -1])('a group holds a partition for which its commit is %s', (offset) => {
  const away = new Coordinator(new EngineDriver());
  const { driver } = away;
  const fast = new Coordinator(driver, 'fast');
  away.topic('t', 2, { retentionEnabled: true, completedRetentionSeconds: 1 });
  driver.push('abcdef'.split('').map((partition) => ({ queue: 't', partition })));
  const { lanes, queues } = driver.engine.state;
  const topic = queues.get(1);
  const ends = [0, 1].map((lane) => lanes.end(topic, lane));
  const starts = () => {
    driver.wait(10);
    driver.cycle(() => driver.engine.planRetention(100));
    return [0, 1].map((lane) => lanes.start(topic, lane));
  };
  expect(ends).not.toContain(0);
  ends.forEach((end, lane) => fast.commit(end, { lane }));
  away.commit(ends[0]);
  if (offset !== undefined) away.commit(offset, { lane: 1 });
  expect(starts()).toEqual([ends[0], 0]);
  const { state } = restoredFrom(driver);
  expect([0, 1].map((lane) => state.features.lowestCommit(state, topic, lane))).toEqual([
    ends[0],
    0,
  ]);
  away.plan({ op: 'delete' });
  expect(starts()).toEqual(ends);
});

test('the generation starts again at 1 after 2^31 - 1', () => {
  const group = newGroup();
  group.commit(0);
  const value = new ByteWriter();
  const times = { sinceUs: 0, notBeforeUs: 0, sessionsFromUs: 0, retentionMs: 1 };
  KAFKA_ROWS.write(value, {
    kind: 'g',
    state: 'Empty',
    generation: 2 ** 31 - 1,
    protocolType: '',
    protocol: '',
    leader: '',
    ...times,
  });
  for (const { state } of [group.driver.engine, group.driver.replica]) {
    state.features.apply(state, {
      kind: 'kafkaGroupPut',
      key: Buffer.from('\0g\0g'),
      value: value.written(),
    });
  }
  expect(group.join('a').generation).toBe(2 ** 31);
  expect(group.joined('a', 2 ** 31).generation).toBe(1);
  expect([group.sync('a', 1), group.assigned('a', 1)]).toEqual(['NONE', 'a@1']);
});

test('the report of a backup or a recovery counts the group', () => {
  const group = newGroup();
  group.commit(5);
  expect(contentsOf(group.driver.engine).consumerGroups).toBe(1);
});
