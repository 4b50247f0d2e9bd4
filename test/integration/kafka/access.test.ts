// Walks the API table of the Kafka port: every API needs a login and a role, and respects grants and tenants.

import {
  API_VERSIONS,
  APIS,
  batchOf,
  CREATE_TOPICS,
  DELETE_TOPICS,
  DESCRIBE_CONFIGS,
  ERROR,
  METADATA,
} from '@queen-ts/kafka/testing';
import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KafkaNodes } from './nodes.ts';
import type { KafkaNode } from './nodes.ts';
import type { RawClient } from './raw-client.ts';

const name = 'ledger';
const groupId = 'auditors';
const SECRET = 'classified';

const WRITERS = ['write-only', 'read-write', 'admin'];
const READERS = ['read-only', 'read-write', 'admin'];
const ANY_ROLE = ['write-only', ...READERS];
const MEMBERS = ['read-write', 'admin'];
const ADMIN = ['admin'];

const lane = (fields = {}) => [{ name, partitions: [{ partitionIndex: 0, ...fields }] }];
const resources = (fields = {}) => [{ resourceType: 2, resourceName: name, ...fields }];
const member = { groupId, generationId: 1, memberId: 'guessed' };
const configs = [{ name: 'retention.ms', value: '5000' }];
const records = batchOf([{ key: 'k', value: '1' }]);

/** The roles that may use an API, a request, and whether a token without a grant gets an authorization error. */
const CASES = {
  Metadata: [ANY_ROLE, { topics: [{ name }] }, true],
  DescribeCluster: [ANY_ROLE, {}, false],
  DescribeAcls: [ANY_ROLE, {}, false],
  CreateAcls: [ANY_ROLE, { creations: [{}] }, false],
  DeleteAcls: [ANY_ROLE, { filters: [{}] }, false],
  FindCoordinator: [READERS, { coordinatorKeys: [groupId] }, false],
  InitProducerId: [WRITERS, { transactionalId: null }, false],
  AddPartitionsToTxn: [
    WRITERS,
    { v3AndBelowTransactionalId: name, v3AndBelowTopics: [{ name, partitions: [0] }] },
    true,
  ],
  AddOffsetsToTxn: [MEMBERS, { transactionalId: name, groupId }, true],
  TxnOffsetCommit: [MEMBERS, { transactionalId: name, groupId, topics: lane() }, true],
  EndTxn: [WRITERS, { transactionalId: name }, true],
  Produce: [
    WRITERS,
    { acks: -1, timeoutMs: 30_000, topicData: [{ name, partitionData: [{ records }] }] },
    true,
  ],
  Fetch: [READERS, { topics: [{ topic: name, partitions: [{ partitionMaxBytes: 1000 }] }] }, true],
  ListOffsets: [READERS, { topics: lane({ timestamp: -1 }) }, true],
  OffsetForLeaderEpoch: [READERS, { topics: [{ topic: name, partitions: [{}] }] }, true],
  DescribeConfigs: [READERS, { resources: resources() }, true],
  ListGroups: [READERS, {}, false],
  DescribeGroups: [READERS, { groups: [groupId] }, true],
  OffsetFetch: [
    READERS,
    { groups: [{ groupId, topics: [{ name, partitionIndexes: [0] }] }] },
    true,
  ],
  JoinGroup: [
    MEMBERS,
    { groupId, sessionTimeoutMs: 6000, protocolType: 'x', protocols: [{ name: 'p' }] },
    true,
  ],
  ConsumerGroupDescribe: [READERS, { groupIds: [groupId] }, true],
  ConsumerGroupHeartbeat: [
    MEMBERS,
    { ...member, rebalanceTimeoutMs: 1000, subscribedTopicRegex: '.*', topicPartitions: [] },
    true,
  ],
  SyncGroup: [MEMBERS, member, false],
  Heartbeat: [MEMBERS, member, false],
  LeaveGroup: [MEMBERS, { groupId, members: [member] }, false],
  OffsetCommit: [MEMBERS, { groupId, topics: lane({ committedOffset: 9 }) }, true],
  CreateTopics: [MEMBERS, { topics: [{ name, numPartitions: 2, replicationFactor: 1 }] }, true],
  CreatePartitions: [MEMBERS, { topics: [{ name, count: 9 }] }, true],
  AlterConfigs: [MEMBERS, { resources: resources({ configs }) }, true],
  IncrementalAlterConfigs: [MEMBERS, { resources: resources({ configs }) }, true],
  DeleteRecords: [ADMIN, { topics: lane({ offset: -1 }) }, true],
  OffsetDelete: [ADMIN, { groupId, topics: lane() }, true],
  DeleteGroups: [ADMIN, { groupsNames: [groupId] }, true],
  DeleteTopics: [ADMIN, { topics: [{ name }] }, true],
};

const apiNamed = (wanted) => [...APIS.values()].find((api) => api.name === wanted);
// In later versions, a first JoinGroup only gets a member id.
const send = (client, api, body = CASES[api][1]) =>
  client.request(apiNamed(api), body, api === 'JoinGroup' ? 3 : undefined);

/** Bytes become text. Ids are left out, because the broker gives each topic, member and producer a new one. */
function textOf(response) {
  return JSON.stringify(response, (key, value) => {
    if (['topicId', 'memberId', 'leader', 'producerId'].includes(key)) return undefined;
    return value?.type === 'Buffer' ? Buffer.from(value.data).toString('latin1') : value;
  });
}

const isForbidden = (response) => /[eE]rrorCode":(29|30|31|53)\b/.test(textOf(response));

let nodes: KafkaNodes;
let node: KafkaNode;
let owner: RawClient;
let ownerView: string;
/** What each request gets in a new tenant, while no other tenant has data. */
const alone = {};

const connect = async (claims) => node.connect(await sign({ role: 'admin', ...claims }));

async function viewOf(client) {
  const reads = ['Metadata', 'Fetch', 'DescribeConfigs', 'DescribeGroups', 'OffsetFetch'];
  return textOf(await Promise.all(reads.map((api) => send(client, api))));
}

async function operate(method, path, body) {
  const headers = { authorization: `Bearer ${await sign({ role: 'admin' })}` };
  const response = await fetch(node.url + path, { method, headers, body: JSON.stringify(body) });
  expect(response.status, await response.text()).toBe(200);
}

beforeAll(async () => {
  nodes = await KafkaNodes.start(1, {
    ...JWT_ENV,
    LOG_LEVEL: 'info',
    QUEEN_KAFKA_DEFAULT_PARTITIONS: 1,
  });
  node = nodes.first;
  for (const api of Object.keys(CASES)) {
    alone[api] = textOf(await send(await connect({ tenant: 'early' }), api));
    await operate('DELETE', '/api/v1/resources/tenant?tenant=early');
  }
  owner = await connect({ tenant: 'owner' });
  const secretConfig = [{ name: 'message.format.version', value: SECRET }];
  await owner.request(CREATE_TOPICS, {
    topics: [{ name, numPartitions: 3, replicationFactor: 1, configs: secretConfig }],
  });
  const partitionData = [{ records: batchOf([{ value: SECRET }]) }];
  await send(owner, 'Produce', {
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ name, partitionData }],
  });
  await send(owner, 'OffsetCommit', {
    groupId,
    topics: lane({ committedOffset: 1, committedMetadata: SECRET }),
  });
  ownerView = await viewOf(owner);
  expect(ownerView.split(SECRET)).toHaveLength(4);
});
afterAll(() => nodes.close());

test('every offered API has a case here', async () => {
  const { apiKeys } = await (await node.connect()).request(API_VERSIONS, {});
  const offered = apiKeys.map(({ apiKey }) => APIS.get(apiKey).name);
  const beforeLogin = ['ApiVersions', 'SaslHandshake', 'SaslAuthenticate'];
  expect(offered.toSorted()).toEqual([...beforeLogin, ...Object.keys(CASES)].toSorted());
});

describe.each(Object.keys(CASES))('%s', (api) => {
  const [roles, , needsGrant] = CASES[api];

  test('closes a connection that has not logged in', async () => {
    await expect(send(await node.connect(), api)).rejects.toThrow('connection closed');
  });

  test(`is for the roles ${roles.join(', ')}`, async () => {
    const allowed = [];
    for (const role of ['none', ...ANY_ROLE]) {
      const tenant = roles.includes(role) ? `${api}-${role}` : 'owner';
      const response = await send(await connect({ role, tenant }), api);
      if (!isForbidden(response)) allowed.push(role);
      expect(textOf(response)).not.toContain(SECRET);
    }
    expect(allowed).toEqual(roles);
    expect(await viewOf(owner)).toBe(ownerView);
  });

  test('shows and changes nothing outside the grants', async () => {
    const response = await send(await connect({ tenant: 'owner', queues: ['other*'] }), api);
    expect(isForbidden(response)).toBe(needsGrant);
    expect(textOf(response)).not.toMatch(needsGrant ? SECRET : /ledger|"groupId"/);
    expect(await viewOf(owner)).toBe(ownerView);
  });

  test('responds to another tenant as if it were alone', async () => {
    expect(textOf(await send(await connect({ tenant: `${api}-other` }), api))).toBe(alone[api]);
    expect(await viewOf(owner)).toBe(ownerView);
  });
});

test('neither a listing nor an id reveals a topic outside the grants or the tenant', async () => {
  const [{ topicId }] = (await send(owner, 'Metadata')).topics;
  for (const claims of [{ tenant: 'owner', queues: [] }, { tenant: 'stranger' }, {}]) {
    const client = await connect(claims);
    expect((await client.request(METADATA, { topics: null })).topics).toEqual([]);
    const topics = [{ name: null, topicId }];
    const unknown = [{ name: null, errorCode: ERROR.UNKNOWN_TOPIC_ID }];
    expect((await client.request(METADATA, { topics })).topics).toMatchObject(unknown);
    expect((await send(client, 'DeleteTopics', { topics })).responses).toMatchObject(unknown);
  }
});

test('a pattern matches only granted topics', async () => {
  const assigned = async (queue) => {
    const client = await connect({ tenant: 'owner', queues: [queue] });
    const join = { ...(CASES.ConsumerGroupHeartbeat[1] as object), groupId: queue };
    return (await send(client, 'ConsumerGroupHeartbeat', join)).assignment.topicPartitions.length;
  };
  expect([await assigned('other'), await assigned(name)]).toEqual([0, 1]);
});

test('a token that may not push creates no topic by asking for it', async () => {
  const codeFor = async (role) =>
    (await send(await connect({ tenant: 'new', role }), 'Metadata')).topics[0].errorCode;
  expect(await codeFor('read-only')).toBe(ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  expect(await codeFor('write-only')).toBe(ERROR.NONE);
});

test('a suspended tenant reads and cannot write, and a deleted one has no topics', async () => {
  const client = await connect({ tenant: 'late' });
  await send(client, 'CreateTopics');
  await send(client, 'Produce');
  await operate('POST', '/api/v1/resources/quota', { tenant: 'late', enabled: false });
  const refused = `"errorCode":${ERROR.POLICY_VIOLATION}`;
  expect(textOf(await send(client, 'Produce'))).toContain(refused);
  expect(textOf(await client.request(METADATA, { topics: [{ name: 'more' }] }))).toContain(refused);
  expect(textOf(await send(client, 'Fetch'))).toContain('"highWatermark":1');
  await operate('DELETE', '/api/v1/resources/tenant?tenant=late');
  expect((await client.request(METADATA, { topics: null })).topics).toEqual([]);
  const { results } = await client.request(DESCRIBE_CONFIGS, { resources: resources() });
  expect(results[0].errorCode).toBe(ERROR.UNKNOWN_TOPIC_OR_PARTITION);
});

test('an admin request is logged with its caller and its topics', async () => {
  await send(await connect({ tenant: 'audited', sub: 'ada' }), 'DeleteTopics');
  expect(node.logs.at(-1)).toMatch(/admin action.*kafka\.DeleteTopics.*ledger.*audited.*ada/);
});

test('a topic that is deleted by its id is logged by its name', async () => {
  const client = await connect({ tenant: 'by-id' });
  const [{ topicId }] = (await send(client, 'CreateTopics')).topics;
  await client.request(DELETE_TOPICS, { topics: [{ name: null, topicId }] });
  expect(node.logs.at(-1)).toMatch(/admin action.*kafka\.DeleteTopics.*ledger.*by-id/);
});
