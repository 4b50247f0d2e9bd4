// DescribeConfigs, AlterConfigs and IncrementalAlterConfigs. Topic configs can be changed. Broker configs show this
// node's settings under Kafka's names, and are read-only.

import type { TopicView } from '@queen-ts/engine';
import { failure } from '../port/errors.ts';
import type { Failure } from '../port/errors.ts';
import { route } from '../port/route.ts';
import type { Port, RequestContext, Route } from '../port/route.ts';
import { BATCH_BYTES_MAX_DEFAULT } from '../produce/batch-target.ts';
import {
  ALTER_CONFIGS,
  DESCRIBE_CONFIGS,
  INCREMENTAL_ALTER_CONFIGS,
} from '../wire/apis/configs.ts';
import { transactionTimeoutMsMax } from '../port/settings.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded } from '../wire/schema.ts';
import {
  changeEach,
  checkEntryCount,
  configureTopic,
  findTopics,
  nameProblem,
  SUCCESS,
  UNKNOWN_TOPIC,
} from './topic-commands.ts';
import type { TopicChange } from './topic-commands.ts';
import {
  changeOf,
  CONFIG_SOURCE,
  CONFIG_TYPE,
  DESCRIBED_TOPIC_BYTES,
  describeTopic,
  isList,
  itemsOf,
} from './topic-configs.ts';
import type { ConfigValue, DescribedConfig } from './topic-configs.ts';

const RESOURCE = { TOPIC: 2, BROKER: 4 } as const;
const OPERATION = { SET: 0, DELETE: 1, APPEND: 2, SUBTRACT: 3 } as const;

interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
}

type Described = Decoded<typeof DESCRIBE_CONFIGS.request>['resources'][number];
type Operation = Decoded<
  typeof INCREMENTAL_ALTER_CONFIGS.request
>['resources'][number]['configs'][number];

const DESCRIBE: Route = route({
  api: DESCRIBE_CONFIGS,
  roles: ['read-only'],
  family: 'admin',
  async handle({ resources }, context) {
    const topics = await topicsOf(resources, context);
    await context.reserve(resources.length * DESCRIBED_TOPIC_BYTES);
    return { results: await context.port.paced(describeEach(resources, topics, context)) };
  },
  refuse: ({ resources }, failed) => ({ results: resources.map((it) => resultOf(it, failed)) }),
});

function* describeEach(
  resources: readonly Described[],
  topics: ReadonlyMap<string, TopicView>,
  context: RequestContext,
) {
  const results = [];
  for (const resource of resources) {
    const all = describe(resource, topics, context);
    const keys = new Set(resource.configurationKeys);
    if ('errorCode' in all) results.push(resultOf(resource, all));
    else {
      const configs = all.filter(({ name }) => keys.size === 0 || keys.has(name));
      results.push({ ...resultOf(resource, SUCCESS), configs });
    }
    yield;
  }
  return results;
}

function describe(
  { resourceType, resourceName: name }: Resource,
  topics: ReadonlyMap<string, TopicView>,
  context: RequestContext,
): readonly DescribedConfig[] | Failure {
  // The empty name stands for the dynamic configs of all brokers, and there are none.
  if (resourceType === RESOURCE.BROKER) return name === '' ? [] : describeBroker(context.port);
  if (resourceType !== RESOURCE.TOPIC) {
    return failure(ERROR.INVALID_REQUEST, 'only topics and brokers have configs');
  }
  const topic = topics.get(name);
  return topic ? describeTopic(topic) : (nameProblem(name, context) ?? UNKNOWN_TOPIC);
}

function describeBroker({ settings, members }: Port): DescribedConfig[] {
  const values = {
    'auto.create.topics.enable': settings.autoCreate,
    'broker.id': members.self.nodeId,
    'connections.max.idle.ms': settings.idleTimeoutMs,
    'default.replication.factor': members.live().length,
    'delete.topic.enable': true,
    'fetch.max.bytes': settings.fetchBytesMax,
    'group.initial.rebalance.delay.ms': settings.groupJoinDelayMs,
    'group.max.size': settings.groupMembersMax,
    'log.cleanup.policy': 'delete',
    'log.retention.ms': -1,
    'max.connections': settings.connectionsMax,
    'message.max.bytes': BATCH_BYTES_MAX_DEFAULT,
    'num.partitions': settings.defaultPartitions,
    'socket.request.max.bytes': settings.requestBytesMax,
    'transaction.max.timeout.ms': transactionTimeoutMsMax(settings),
  };
  const typeOf = (value: unknown): number => {
    if (typeof value === 'boolean') return CONFIG_TYPE.BOOLEAN;
    return typeof value === 'number' ? CONFIG_TYPE.LONG : CONFIG_TYPE.STRING;
  };
  return Object.entries(values).map(([name, value]) => ({
    name,
    value: String(value),
    configType: typeOf(value),
    configSource: CONFIG_SOURCE.STATIC_BROKER,
    readOnly: true,
  }));
}

const REPLACE: Route = route({
  api: ALTER_CONFIGS,
  roles: ['read-write'],
  family: 'admin',
  handle: ({ resources, validateOnly: isDryRun }, context) =>
    alterEach(resources, context, ({ configs }) => {
      const change = changeOf(configs.map(({ name, value }) => [name, value]));
      if ('errorCode' in change) return change;
      // `queen.keys` stays, because tools that send a whole config leave out what is read-only.
      const options = { retentionSeconds: 0, ...change.options };
      return { ...change, options, replacesConfigs: true, isDryRun };
    }),
  refuse: ({ resources }, failed) => ({ responses: resources.map((it) => resultOf(it, failed)) }),
});

const UPDATE: Route = route({
  api: INCREMENTAL_ALTER_CONFIGS,
  roles: ['read-write'],
  family: 'admin',
  async handle({ resources, validateOnly: isDryRun }, context) {
    const topics = await topicsOf(resources, context);
    return alterEach(resources, context, ({ resourceName, configs }) => {
      const topic = topics.get(resourceName);
      if (topic === undefined) return UNKNOWN_TOPIC;
      const current = new Map(describeTopic(topic).map(({ name, value }) => [name, value]));
      const values: ConfigValue[] = [];
      // One more than there are configs is enough to find the unknown or repeated one.
      for (const operation of configs.slice(0, current.size + 1)) {
        const value = valueAfter(operation, current.get(operation.name) ?? '');
        if (value !== null && typeof value === 'object') return value;
        values.push([operation.name, value]);
      }
      const change = changeOf(values);
      return 'errorCode' in change ? change : { ...change, isDryRun };
    });
  },
  refuse: ({ resources }, failed) => ({ responses: resources.map((it) => resultOf(it, failed)) }),
});

function valueAfter(
  { name, configOperation, value }: Operation,
  current: string,
): string | null | Failure {
  if (configOperation === OPERATION.DELETE) return null;
  if (value === null) return failure(ERROR.INVALID_REQUEST, `${name} needs a value`);
  if (configOperation === OPERATION.SET) return value;
  if (configOperation !== OPERATION.APPEND && configOperation !== OPERATION.SUBTRACT) {
    return failure(ERROR.INVALID_REQUEST, `unknown operation ${configOperation}`);
  }
  if (!isList(name)) return failure(ERROR.INVALID_CONFIG, `${name} is not a list`);
  if (configOperation === OPERATION.APPEND) return `${current},${value}`;
  const removed = itemsOf(value);
  return itemsOf(current)
    .filter((item) => !removed.includes(item))
    .join(',');
}

async function alterEach<R extends Resource>(
  resources: readonly R[],
  context: RequestContext,
  changeFor: (resource: R) => TopicChange | Failure,
) {
  const change = async (resource: R) => {
    const { resourceType, resourceName: name } = resource;
    if (resourceType !== RESOURCE.TOPIC) {
      const message =
        'only topic configs can be changed: a broker is configured by its environment';
      return failure(ERROR.INVALID_REQUEST, message);
    }
    const wanted = nameProblem(name, context) ?? changeFor(resource);
    if ('errorCode' in wanted) return wanted;
    const { result } = await configureTopic('alter', name, wanted, context);
    return result === 'done' ? SUCCESS : UNKNOWN_TOPIC;
  };
  const keyOf = (it: R): string => `${it.resourceType} ${it.resourceName}`;
  const results = await changeEach(resources, { keyOf, change }, context);
  return { responses: results.map(([resource, result]) => resultOf(resource, result)) };
}

function topicsOf(
  resources: readonly Resource[],
  context: RequestContext,
): Promise<ReadonlyMap<string, TopicView>> {
  checkEntryCount(resources);
  const topics = resources.filter(({ resourceType }) => resourceType === RESOURCE.TOPIC);
  return findTopics(
    topics.map(({ resourceName }) => resourceName),
    context,
  );
}

function resultOf({ resourceType, resourceName }: Resource, result: Failure | typeof SUCCESS) {
  return { resourceType, resourceName, ...result };
}

/** The routes that show and change configs. */
export const CONFIG_ROUTES: readonly Route[] = [DESCRIBE, REPLACE, UPDATE];
