// Creating, listing, configuring and deleting topics.

import {
  ALTER_CONFIGS,
  CREATE_PARTITIONS,
  CREATE_TOPICS,
  DELETE_TOPICS,
  DESCRIBE_CONFIGS,
  ERROR,
  INCREMENTAL_ALTER_CONFIGS,
  METADATA,
} from '@queen-ts/kafka/testing';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KafkaNodes } from './nodes.ts';
import type { RawClient } from './raw-client.ts';

const TOPIC = 2;
const BROKER = 4;
const [SET, DELETE, APPEND, SUBTRACT] = [0, 1, 2, 3];

let nodes: KafkaNodes;
let client: RawClient;
beforeAll(async () => {
  const env = { QUEEN_KAFKA_DEFAULT_PARTITIONS: 3, QUEEN_KAFKA_METADATA_MAX_PARTITIONS: 1500 };
  nodes = await KafkaNodes.start(1, env);
  client = await nodes.first.connect();
});
afterAll(() => nodes.close());

const pairs = (configs) => Object.entries(configs).map(([name, value]) => ({ name, value }));

async function create(name, { configs = {}, validateOnly = false, ...rest } = {}) {
  const topic = {
    name,
    numPartitions: -1,
    replicationFactor: -1,
    configs: pairs(configs),
    ...rest,
  };
  return (await client.request(CREATE_TOPICS, { topics: [topic], validateOnly })).topics[0];
}

/** Name, error code and partition count of each topic. */
async function metadata(names, allowAutoTopicCreation = false, version = 12) {
  const topics = names?.map((name) => (typeof name === 'string' ? { name } : name)) ?? null;
  const response = await client.request(METADATA, { topics, allowAutoTopicCreation }, version);
  return response.topics.map((it) => [it.name, it.errorCode, it.partitions.length]);
}

/** The configs that are set on the topic. */
async function configsOf(resourceName) {
  const resources = [{ resourceType: TOPIC, resourceName, configurationKeys: null }];
  const [{ configs }] = (await client.request(DESCRIBE_CONFIGS, { resources })).results;
  const own = configs.filter(({ configSource }) => configSource === 1);
  return Object.fromEntries(own.map(({ name, value }) => [name, value]));
}

async function update(resourceName, operations, validateOnly = false) {
  const configs = operations.map(([configOperation, name, value]) => ({
    configOperation,
    name,
    value,
  }));
  const resources = [{ resourceType: TOPIC, resourceName, configs }];
  const response = await client.request(INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly });
  return response.responses[0].errorCode;
}

async function queueOf(name) {
  const response = await fetch(`${nodes.first.url}/api/v1/resources/queues/${name}`);
  return response.ok ? response.json() : undefined;
}

describe('Metadata', () => {
  test('creates an unknown topic only if the client allows it, which before version 4 it always does', async () => {
    expect(await metadata(['auto'])).toEqual([['auto', ERROR.UNKNOWN_TOPIC_OR_PARTITION, 0]]);
    expect(await metadata(['auto', 'auto'], true)).toEqual([['auto', 0, 3]]);
    expect(await metadata(['old'], false, 3)).toEqual([['old', 0, 3]]);
  });

  test('refuses invalid names', async () => {
    const names = ['', '.', '..', 'a b', 'é', 'x'.repeat(250)];
    expect(await metadata(names, true)).toEqual(
      names.map((it) => [it, ERROR.INVALID_TOPIC_EXCEPTION, 0]),
    );
  });

  test('lists all topics for null, and in version 0 for an empty list, but no other queue', async () => {
    await create('listed');
    await nodes.first.client.queue('plain').push({ data: 1 });
    const all = await metadata(null);
    expect(all).toContainEqual(['listed', 0, 3]);
    expect(all.flat()).not.toContain('plain');
    expect(await metadata([], false, 0)).toEqual(all);
    expect(await metadata([], false, 1)).toEqual([]);
  });

  test('finds a topic by its id', async () => {
    const { topicId } = await create('by-id');
    const asked = [topicId, Buffer.alloc(16, 1)].map((id) => ({ name: null, topicId: id }));
    expect(await metadata(asked)).toEqual([
      ['by-id', 0, 3],
      [null, ERROR.UNKNOWN_TOPIC_ID, 0],
    ]);
  });

  test('creates many topics over several requests', async () => {
    const names = Array.from({ length: 70 }, (_, i) => `many-${i}`);
    const codes = async () => (await metadata(names, true)).map(([, errorCode]) => errorCode);
    expect(await codes()).toEqual([
      ...Array(64).fill(0),
      ...Array(6).fill(ERROR.LEADER_NOT_AVAILABLE),
    ]);
    expect(await codes()).toEqual(Array(70).fill(0));
  });

  test('has a limit of partitions in one response', async () => {
    const topicNames = ['wide-1', 'wide-2'];
    for (const name of topicNames) await create(name, { numPartitions: 1024 });
    expect(await metadata(topicNames)).toEqual([
      ['wide-1', 0, 1024],
      ['wide-2', ERROR.POLICY_VIOLATION, 0],
    ]);
    await client.request(DELETE_TOPICS, { topicNames }, 5);
  });
});

describe('CreateTopics', () => {
  test('creates a queue with the matching options, once', async () => {
    const configs = { 'retention.ms': '1500', 'queen.keys': 'ignore', 'segment.ms': '9' };
    const created = await create('orders', { numPartitions: 5, replicationFactor: 3, configs });
    expect(created).toMatchObject({ errorCode: 0, numPartitions: 5 });
    expect(created.configs).toContainEqual(
      expect.objectContaining({ name: 'segment.ms', value: '9' }),
    );
    expect((await queueOf('orders')).options).toMatchObject({
      kafkaPartitions: 5,
      kafkaKeys: 'ignore',
      retentionEnabled: true,
      retentionSeconds: 2,
    });
    expect(await configsOf('orders')).toEqual(configs);
    expect((await create('orders')).errorCode).toBe(ERROR.TOPIC_ALREADY_EXISTS);
  });

  test('makes an existing queue a topic, and keeps its options', async () => {
    await nodes.first.client.queue('jobs').config({ leaseTime: 7 }).create();
    expect((await create('jobs', { assignments: [{}, {}] })).errorCode).toBe(0);
    expect((await queueOf('jobs')).options).toMatchObject({ leaseTime: 7, kafkaPartitions: 2 });
  });

  test.each([
    [{ validateOnly: true }, ERROR.NONE],
    [{ numPartitions: 0 }, ERROR.INVALID_PARTITIONS],
    [{ numPartitions: 1025 }, ERROR.INVALID_PARTITIONS],
    [{ replicationFactor: 0 }, ERROR.INVALID_REPLICATION_FACTOR],
    [{ numPartitions: 1, assignments: [{}] }, ERROR.INVALID_REQUEST],
    [{ configs: { 'retension.ms': '1' } }, ERROR.INVALID_CONFIG],
    [{ configs: { 'retention.ms': '1 day' } }, ERROR.INVALID_CONFIG],
    [{ configs: { 'cleanup.policy': 'never' } }, ERROR.INVALID_CONFIG],
    [{ configs: { 'segment.ms': null } }, ERROR.INVALID_CONFIG],
  ])('creates nothing with %j', async (options, errorCode) => {
    expect((await create('nothing', options)).errorCode).toBe(errorCode);
    expect(await queueOf('nothing')).toBeUndefined();
  });

  test('refuses a name that is given twice, and a request with too many topics', async () => {
    const topic = { name: 'twice', numPartitions: 1, replicationFactor: 1 };
    for (const count of [2, 10_001]) {
      const { topics } = await client.request(CREATE_TOPICS, { topics: Array(count).fill(topic) });
      expect(topics[0].errorCode).toBe(ERROR.INVALID_REQUEST);
    }
    expect(await queueOf('twice')).toBeUndefined();
  });
});

test('CreatePartitions only adds partitions', async () => {
  await create('growing');
  const grow = async (name, count, validateOnly = false) =>
    (await client.request(CREATE_PARTITIONS, { topics: [{ name, count }], validateOnly }))
      .results[0].errorCode;
  expect([await grow('growing', 9, true), await grow('growing', 4)]).toEqual([0, 0]);
  expect(await grow('growing', 4)).toBe(ERROR.INVALID_PARTITIONS);
  expect(await grow('absent', 4)).toBe(ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  expect(await metadata(['growing'])).toEqual([['growing', 0, 4]]);
});

test('DeleteTopics deletes by name or id, and never a queue that is no topic', async () => {
  await create('first');
  const { topicId } = await create('second');
  await nodes.first.client.queue('kept').push({ data: 1 });
  const topics = [
    { name: 'first' },
    { topicId },
    { name: 'kept' },
    { topicId: Buffer.alloc(16, 1) },
  ];
  const { responses } = await client.request(DELETE_TOPICS, { topics });
  expect(responses.map(({ name, errorCode }) => [name, errorCode])).toEqual([
    ['first', 0],
    ['second', 0],
    ['kept', ERROR.UNKNOWN_TOPIC_OR_PARTITION],
    [null, ERROR.UNKNOWN_TOPIC_ID],
  ]);
  const queues = await Promise.all(['first', 'second', 'kept'].map(queueOf));
  expect(queues.map((it) => it !== undefined)).toEqual([false, false, true]);
});

describe('configs', () => {
  test('one request describes every topic, as sarama lists them, and the broker', async () => {
    const names = (await metadata(null)).map(([name]) => name);
    const resources = names.map((resourceName) => ({ resourceType: TOPIC, resourceName }));
    const broker = {
      resourceType: BROKER,
      resourceName: '1',
      configurationKeys: ['num.partitions', 'x'],
    };
    const { results } = await client.request(
      DESCRIBE_CONFIGS,
      { resources: [broker, ...resources] },
      2,
    );
    expect(results[0].configs).toMatchObject([
      { name: 'num.partitions', value: '3', readOnly: true },
    ]);
    expect(
      results.slice(1).map((it) => [it.resourceName, it.errorCode, it.configs[0].name]),
    ).toEqual(names.map((name) => [name, 0, 'cleanup.policy']));
  });

  test('retention.ms is reported as it was set, until the queue option changes', async () => {
    for (const ms of ['0', '-1', '9223372036854775807', '1500']) {
      await create(`kept${ms}`, { configs: { 'retention.ms': ms } });
      expect(await configsOf(`kept${ms}`)).toEqual({ 'retention.ms': ms });
    }
    const configure = (options) => nodes.first.client.queue('kept1500').config(options).create();
    await configure({ retentionSeconds: 9 });
    expect(await configsOf('kept1500')).toEqual({ 'retention.ms': '9000' });
    await configure({ retentionEnabled: false });
    expect(await configsOf('kept1500')).toEqual({});
  });

  test('retention.ms applies only while the policy has delete', async () => {
    const seconds = async () => (await queueOf('keyed')).options.retentionSeconds;
    const set = async (name, value) => expect(await update('keyed', [[SET, name, value]])).toBe(0);
    const configs = { 'cleanup.policy': 'compact', 'retention.ms': '1000' };
    await create('keyed', { configs });
    expect([await seconds(), await configsOf('keyed')]).toEqual([0, configs]);
    await set('retention.ms', '2000');
    expect(await seconds()).toBe(0);
    await set('cleanup.policy', 'compact,delete');
    expect((await queueOf('keyed')).options).toMatchObject({
      retentionEnabled: true,
      retentionSeconds: 2,
    });
    await set('cleanup.policy', 'compact');
    expect(await seconds()).toBe(0);
    await nodes.first.client.queue('keyed').config({ retentionSeconds: 9 }).create();
    await set('retention.ms', '3000');
    expect(await seconds()).toBe(9);
  });

  test('the broker reports the default limit of a batch', async () => {
    const configurationKeys = ['message.max.bytes'];
    const resources = [{ resourceType: BROKER, resourceName: '1', configurationKeys }];
    const { results } = await client.request(DESCRIBE_CONFIGS, { resources });
    expect(results[0].configs).toMatchObject([{ value: '1048588' }]);
  });

  test('retention.ms turns no other retention rule on or off', async () => {
    const configure = (name, retentionEnabled) =>
      nodes.first.client
        .queue(name)
        .config({ retentionEnabled, completedRetentionSeconds: 1 })
        .create();
    const completedRule = async (name) => {
      const { options } = await queueOf(name);
      return options.retentionEnabled ? options.completedRetentionSeconds : 0;
    };
    await configure('dormant', false);
    await create('dormant', { configs: { 'retention.ms': '60000' } });
    expect(await completedRule('dormant')).toBe(0);
    for (const isEnabled of [false, true]) {
      await configure('dormant', isEnabled);
      for (const ms of ['-1', '90000', '-1']) {
        expect(await update('dormant', [[SET, 'retention.ms', ms]])).toBe(0);
        expect(await configsOf('dormant')).toEqual({ 'retention.ms': ms });
        expect(await completedRule('dormant')).toBe(isEnabled ? 1 : 0);
      }
    }
  });

  test('AlterConfigs resets what it omits, except queen.keys', async () => {
    await create('reset', {
      configs: { 'retention.ms': '1000', 'queen.keys': 'ignore', 'flush.ms': '1' },
    });
    const configs = pairs({ 'cleanup.policy': 'compact' });
    const resources = [TOPIC, BROKER].map((resourceType) => ({
      resourceType,
      resourceName: 'reset',
      configs,
    }));
    const { responses } = await client.request(ALTER_CONFIGS, { resources });
    expect(responses.map(({ errorCode }) => errorCode)).toEqual([0, ERROR.INVALID_REQUEST]);
    expect(await configsOf('reset')).toEqual({
      'cleanup.policy': 'compact',
      'queen.keys': 'ignore',
    });
  });

  test('IncrementalAlterConfigs changes only what it names, or nothing', async () => {
    await create('step', {
      configs: { 'retention.ms': '1000', 'flush.ms': '1', 'segment.ms': '1' },
    });
    const operations = [
      [DELETE, 'flush.ms'],
      [SET, 'retention.ms', '-1'],
      [APPEND, 'cleanup.policy', 'compact'],
    ];
    expect(await update('step', operations)).toBe(0);
    expect(await configsOf('step')).toEqual({
      'cleanup.policy': 'delete,compact',
      'retention.ms': '-1',
      'segment.ms': '1',
    });
    expect(await update('step', [[SUBTRACT, 'cleanup.policy', 'delete']])).toBe(0);
    expect(await update('step', [[SET, 'flush.ms', '2']], true)).toBe(0);
    expect(
      await update('step', [
        [SET, 'flush.ms', '2'],
        [APPEND, 'segment.ms', '2'],
      ]),
    ).toBe(ERROR.INVALID_CONFIG);
    expect(await configsOf('step')).toEqual({
      'cleanup.policy': 'compact',
      'retention.ms': '-1',
      'segment.ms': '1',
    });
    expect(await update('absent', [])).toBe(ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  });
});
