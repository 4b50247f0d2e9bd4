// The consumer protocol on the Kafka port: patterns, errors, listings and offsets.

import { LocalBroker } from '@queen-ts/cluster';
import {
  ADD_OFFSETS_TO_TXN,
  API_VERSIONS,
  CONSUMER_GROUP_DESCRIBE,
  CONSUMER_GROUP_HEARTBEAT,
  END_TXN,
  ERROR,
  INIT_PRODUCER_ID,
  LIST_GROUPS,
  OFFSET_FETCH,
  RE2JS,
  TXN_OFFSET_COMMIT,
} from '@queen-ts/kafka/testing';
import { BrokerError } from '@queen-ts/protocol';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { KafkaNodes } from '../nodes.ts';
import { createTopic, GroupMember } from './requests.ts';

let nodes, client;

beforeAll(async () => {
  nodes = await KafkaNodes.start();
  client = await nodes.first.connect();
  await createTopic(nodes.first, 't', 2);
});
afterAll(() => nodes.close());

const JOIN = {
  memberId: 'a',
  rebalanceTimeoutMs: 60_000,
  subscribedTopicNames: ['t'],
  topicPartitions: [],
};
const beat = (groupId, fields, connection = client) =>
  connection.request(CONSUMER_GROUP_HEARTBEAT, { groupId, memberId: 'a', ...fields });
/** Sends a request again if it is told to, as a client does that still waits. */
const insist = async (...request) => {
  const response = await beat(...request);
  return response.errorCode === ERROR.COORDINATOR_LOAD_IN_PROGRESS ? beat(...request) : response;
};
const described = async (id) =>
  (await client.request(CONSUMER_GROUP_DESCRIBE, { groupIds: [id] })).groups[0];

test.each([
  [{ memberId: '' }, 'INVALID_REQUEST'],
  [{ memberEpoch: -2 }, 'INVALID_REQUEST'],
  [{ topicPartitions: null }, 'INVALID_REQUEST'],
  [{ subscribedTopicNames: null }, 'INVALID_REQUEST'],
  [{ serverAssignor: 'sticky' }, 'UNSUPPORTED_ASSIGNOR'],
  [{ subscribedTopicRegex: '(a)\\1' }, 'INVALID_REGULAR_EXPRESSION'],
  [{ subscribedTopicRegex: '(abcdefgh){1000}' }, 'INVALID_REGULAR_EXPRESSION'],
  [{ subscribedTopicRegex: `(?i)[${'B-\uffff'.repeat(9)}]` }, 'INVALID_REGULAR_EXPRESSION'],
  [{ rackId: '\0' }, 'POLICY_VIOLATION'],
])('a join with %j gets %s', async (fields, error) => {
  expect(await beat('bad', { ...JOIN, ...fields })).toMatchObject({
    errorCode: ERROR[error],
    errorMessage: expect.any(String),
  });
  expect((await described('bad')).errorCode).toBe(ERROR.GROUP_ID_NOT_FOUND);
});

test('a pattern matches whole names in linear time, also of later topics', async () => {
  for (const name of ['aa', `${'a'.repeat(200)}b`]) await createTopic(nodes.first, name, 1);
  await nodes.first.client.queue('aaaa').create();
  let { memberEpoch, assignment } = await beat('p', {
    ...JOIN,
    subscribedTopicNames: null,
    subscribedTopicRegex: '(a+)+',
  });
  const topics = async (fields = {}) => {
    for (const _ of [1, 2])
      ({ memberEpoch, assignment } = await beat('p', { memberEpoch, ...assignment, ...fields }));
    return (await described('p')).members[0].assignment.topicPartitions
      .map((it) => it.topicName)
      .sort();
  };
  expect(await topics()).toEqual(['aa']);
  await createTopic(nodes.first, 'aaa', 1);
  expect(await topics()).toEqual(['aa', 'aaa']);
  await createTopic(nodes.first, 'aaaa', 1);
  expect(await topics()).toEqual(['aa', 'aaa', 'aaaa']);
  expect(await topics({ subscribedTopicRegex: '' })).toEqual([]);
});

test('the slow patterns of many members take turns', async () => {
  const clients = await Promise.all([1, 2, 3, 4].map(() => nodes.first.connect()));
  let [inTurn, most] = [0, 0];
  const matches = () => {
    most = Math.max(most, (inTurn += 1));
    void nextTurn().then(() => (inTurn = 0));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 15);
    return false;
  };
  using _ = vi.spyOn(RE2JS, 'compile').mockReturnValue({ matches, matcher: () => ({ matches }) });
  await Promise.all(
    clients.map((it, i) =>
      it.request(CONSUMER_GROUP_HEARTBEAT, {
        ...JOIN,
        groupId: `slow${i}`,
        subscribedTopicRegex: `x${i}`,
      }),
    ),
  );
  expect(most).toBe(1);
});

test('members that ask for one pattern together share its match', async () => {
  const clients = await Promise.all([1, 2, 3, 4].map(() => nodes.first.connect()));
  using matcher = vi.spyOn(RE2JS.prototype, 'matcher');
  await Promise.all(
    clients.map((it, i) =>
      it.request(CONSUMER_GROUP_HEARTBEAT, {
        ...JOIN,
        groupId: `alike${i}`,
        subscribedTopicRegex: 't',
      }),
    ),
  );
  // Without sharing, each join matches, and then at least one check of the stored result.
  expect([2, 3, 4]).toContain(matcher.mock.calls.filter(([name]) => name === 't').length);
});

test.each([
  ['join', { ...JOIN, subscribedTopicNames: [] }],
  ['report', { memberEpoch: 2, topicPartitions: [] }],
  ['leave', { memberEpoch: -1 }],
])('a %s that is overtaken on its way to the planner gives up nothing', async (group, fields) => {
  await beat(group, { ...JOIN, memberId: 'b' });
  await beat(group, JOIN);
  using submit = vi
    .spyOn(LocalBroker.prototype, 'submit')
    .mockResolvedValueOnce({ kind: 'kafkaGroup', error: 'COORDINATOR_LOAD_IN_PROGRESS' });
  await beat(group, fields);
  // `a` takes a partition within its epoch, and is then told to give it back.
  await beat(group, { ...JOIN, memberId: 'b' });
  const { assignment } = await insist(group, { memberEpoch: 2 });
  await beat(group, { memberEpoch: 2, ...assignment, subscribedTopicNames: [] });
  await submit.mock.contexts[0].submit(submit.mock.calls[0][0], submit.mock.lastCall[1]);
  const other = await beat(group, { memberId: 'b', memberEpoch: 2 });
  expect([assignment, other.assignment].map((it) => it.topicPartitions[0].partitions)).toEqual([
    [1],
    [0],
  ]);
});

const LATE = {
  join: { ...JOIN, subscribedTopicNames: [] },
  report: { memberEpoch: 1, topicPartitions: [] },
  leave: { memberEpoch: -1 },
};

test.each(['join', 'report', 'leave', 'report, leave, join'])(
  'requests on a connection that their member has abandoned give up nothing: %s',
  async (kinds) => {
    const [group, old] = [`late ${kinds}`, await nodes.first.connect()];
    await beat(group, JOIN, old);
    const { assignment } = await insist(group, JOIN);
    await beat(group, { memberEpoch: 1, ...assignment });
    await beat(group, { ...JOIN, memberId: 'b' });
    await Promise.all(kinds.split(', ').map((kind) => beat(group, LATE[kind], old)));
    const other = await beat(group, { ...JOIN, memberId: 'b' });
    expect(other.assignment.topicPartitions).toEqual([]);
    expect(await beat(group, { memberEpoch: 1 })).toMatchObject({ errorCode: 0, memberEpoch: 1 });
  },
);

test('a leave that the next join overtakes has no effect', async () => {
  await beat('back', JOIN);
  using submit = vi
    .spyOn(LocalBroker.prototype, 'submit')
    .mockRejectedValueOnce(new BrokerError('overloaded', 'no outcome'));
  await beat('back', LATE.leave);
  await insist('back', JOIN);
  await submit.mock.contexts[0].submit(submit.mock.calls[0][0], submit.mock.lastCall[1]);
  expect((await described('back')).members).toHaveLength(1);
});

test.each([
  ['takes effect', 0],
  ['has no effect after the next join', 1],
])('a leave whose client closes the connection %s', async (group, count) => {
  const old = await nodes.first.connect();
  await beat(group, JOIN, old);
  if (count > 0) await insist(group, JOIN);
  const leaving = beat(group, LATE.leave, old);
  old.socket.end();
  await leaving;
  expect((await described(group)).members).toHaveLength(count);
});

test('a leave on a connection from before the join takes effect when it is repeated', async () => {
  const other = await nodes.first.connect();
  await other.request(API_VERSIONS, {});
  await beat('moved', JOIN);
  expect((await beat('moved', LATE.leave, other)).errorCode).toBe(
    ERROR.COORDINATOR_LOAD_IN_PROGRESS,
  );
  await beat('moved', LATE.leave, other);
  expect((await described('moved')).members).toEqual([]);
});

test.each([-1, -2])(
  'a leave with epoch %i on a new connection lets a successor join',
  async (memberEpoch) => {
    const [group, instance] = [`cut ${memberEpoch}`, { instanceId: 'i' }];
    await beat(group, { ...JOIN, ...instance });
    const left = await beat(group, { memberEpoch, ...instance }, await nodes.first.connect());
    const next = await beat(group, { ...JOIN, ...instance, memberId: 'b' });
    expect([left.errorCode, next.assignment?.topicPartitions[0].partitions]).toEqual([0, [0, 1]]);
  },
);

test.each([
  ['apache-kafka-java', 250],
  ['confluent-kafka-python', 5000],
])('a waiting member of %s gets an interval of %i ms', async (clientSoftwareName, ms) => {
  const own = await nodes.first.connect();
  await own.request(API_VERSIONS, { clientSoftwareName });
  await beat(clientSoftwareName, { ...JOIN, memberId: 'b' });
  expect((await beat(clientSoftwareName, JOIN, own)).heartbeatIntervalMs).toBe(ms);
});

test('a classic member commits through both changes of type, which the listings show', async () => {
  const old = new GroupMember(await nodes.first.connect(), 'mixed', 't');
  await old.settle();
  await beat('mixed', JOIN);
  const { groups } = await client.request(LIST_GROUPS, {
    typesFilter: ['Consumer'],
    statesFilter: ['reconciling'],
  });
  expect(groups.map((it) => it.groupId)).toContain('mixed');
  expect(await nodes.first.client.admin.getKafkaGroup('mixed')).toMatchObject({
    type: 'consumer',
    protocol: 'uniform',
    partitions: [{ memberId: old.claim.memberId }, { memberId: 'a' }],
  });
  expect([await old.heartbeat(), await old.commit(1), await old.settle()]).toEqual([
    ERROR.REBALANCE_IN_PROGRESS,
    0,
    0,
  ]);
  await beat('mixed', { ...JOIN, serverAssignor: 'range' });
  await beat('mixed', { memberEpoch: -1 });
  expect([await old.heartbeat(), await old.commit(2), await old.settle()]).toEqual([
    ERROR.REBALANCE_IN_PROGRESS,
    0,
    0,
  ]);
  expect([(await described('mixed')).errorCode, await old.committed()]).toEqual([
    ERROR.GROUP_ID_NOT_FOUND,
    2,
  ]);
});

test("a transaction's offsets and OffsetFetch need the member's epoch", async () => {
  const { assignment: all } = await beat('tx', JOIN);
  await beat('tx', { ...JOIN, memberId: 'b' });
  const names = {
    transactionalId: 'x',
    transactionTimeoutMs: 60_000,
    groupId: 'tx',
    memberId: 'a',
  };
  const claim = { ...names, ...(await client.request(INIT_PRODUCER_ID, names)) };
  await client.request(ADD_OFFSETS_TO_TXN, claim);
  const commit = async (generationId) => {
    const topics = [{ name: 't', partitions: [{ committedOffset: generationId }] }];
    return (await client.request(TXN_OFFSET_COMMIT, { ...claim, generationId, topics })).topics[0]
      .partitions[0].errorCode;
  };
  expect([await commit(1), await commit(2)]).toEqual([0, ERROR.ILLEGAL_GENERATION]);
  await client.request(END_TXN, { ...claim, committed: true });
  const read = async (memberEpoch) =>
    (await client.request(OFFSET_FETCH, { groups: [{ ...names, memberEpoch, topics: null }] }))
      .groups[0];
  expect((await read(1)).topics[0].partitions[0].committedOffset).toBe(1);
  expect((await read(2)).errorCode).toBe(ERROR.STALE_MEMBER_EPOCH);

  const { assignment } = await beat('tx', { memberEpoch: 1, topicPartitions: all.topicPartitions });
  expect(await beat('tx', { memberEpoch: 1, ...assignment })).toMatchObject({ memberEpoch: 2 });
  await client.request(ADD_OFFSETS_TO_TXN, claim);
  expect(await commit(1)).toBe(0);
});

test('ApiVersions offers it', async () => {
  const { apiKeys } = await client.request(API_VERSIONS, {});
  const offered = [8, 9, 68, 69].map((key) => apiKeys.find((it) => it.apiKey === key)?.maxVersion);
  expect(offered).toEqual([9, 9, 1, 1]);
});
