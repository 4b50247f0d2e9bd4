// CreateTopics, CreatePartitions and DeleteTopics. A topic is a queue with the option `kafkaPartitions`. Every voter
// holds every partition, so replication factors and the brokers of assignments are accepted and not used.

import { TOPIC_LIMITS } from '@queen-ts/protocol';
import { failure, failureOf } from '../port/errors.ts';
import type { Failure } from '../port/errors.ts';
import { route } from '../port/route.ts';
import type { RequestContext, Route } from '../port/route.ts';
import { CREATE_PARTITIONS, CREATE_TOPICS, DELETE_TOPICS } from '../wire/apis/topics.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded } from '../wire/schema.ts';
import {
  changeEach,
  checkEntryCount,
  configureTopic,
  createTopic,
  findTopics,
  idBytes,
  nameProblem,
  SUCCESS,
  UNKNOWN_TOPIC,
} from './topic-commands.ts';
import { changeOf, DESCRIBED_TOPIC_BYTES, describeTopic } from './topic-configs.ts';

type NewTopic = Decoded<typeof CREATE_TOPICS.request>['topics'][number];
type Deletions = Decoded<typeof DELETE_TOPICS.request>;

const byName = ({ name }: { readonly name: string }): string => name;

const CREATE: Route = route({
  api: CREATE_TOPICS,
  roles: ['read-write'],
  family: 'admin',
  async handle({ topics, validateOnly }, context) {
    checkEntryCount(topics);
    await context.reserve(topics.length * DESCRIBED_TOPIC_BYTES);
    const change = (topic: NewTopic) => create(topic, validateOnly, context);
    const results = await changeEach(topics, { keyOf: byName, change }, context);
    return { topics: results.map(([{ name }, result]) => ({ name, ...result })) };
  },
  refuse: ({ topics }, failed) => ({ topics: topics.map(({ name }) => ({ name, ...failed })) }),
});

async function create(topic: NewTopic, isDryRun: boolean, context: RequestContext) {
  const { name, numPartitions, assignments } = topic;
  const { settings, members } = context.port;
  const kafkaPartitions =
    numPartitions === -1 ? assignments.length || settings.defaultPartitions : numPartitions;
  const change =
    nameProblem(name, context) ??
    layoutProblem(topic) ??
    countProblem(kafkaPartitions) ??
    changeOf(topic.configs.map((config) => [config.name, config.value]));
  if ('errorCode' in change) return change;
  const options = { ...change.options, kafkaPartitions };
  const created = await createTopic(name, { ...change, options, isDryRun }, context);
  if (!created.isNew) return failure(ERROR.TOPIC_ALREADY_EXISTS, `Topic '${name}' already exists.`);
  const configs = new Map(change.configs.filter((it): it is [string, string] => it[1] !== null));
  return {
    ...SUCCESS,
    ...(!isDryRun && { topicId: idBytes(created.id) }),
    numPartitions: kafkaPartitions,
    replicationFactor: members.live().length,
    configs: describeTopic({ options, configs }),
  };
}

function layoutProblem(topic: NewTopic): Failure | undefined {
  const { numPartitions, replicationFactor, assignments } = topic;
  if (replicationFactor < 1 && replicationFactor !== -1) {
    return failure(
      ERROR.INVALID_REPLICATION_FACTOR,
      'the replication factor must be positive or -1',
    );
  }
  if (assignments.length > 0 && numPartitions !== -1) {
    return failure(ERROR.INVALID_REQUEST, 'give either a number of partitions or assignments');
  }
  const unset = topic.configs.find(({ value }) => value === null);
  return unset && failure(ERROR.INVALID_CONFIG, `${unset.name} needs a value`);
}

const GROW: Route = route({
  api: CREATE_PARTITIONS,
  roles: ['read-write'],
  family: 'admin',
  async handle({ topics, validateOnly: isDryRun }, context) {
    const change = async ({ name, count }: (typeof topics)[number]) => {
      const problem = nameProblem(name, context) ?? countProblem(count);
      if (problem !== undefined) return problem;
      const grown = { options: { kafkaPartitions: count }, isDryRun };
      const { result, partitions } = await configureTopic('alter', name, grown, context);
      if (result === 'done') return SUCCESS;
      if (result === 'unknown') return UNKNOWN_TOPIC;
      const message = `the topic has ${partitions} partitions, and their number can only grow`;
      return failure(ERROR.INVALID_PARTITIONS, message);
    };
    const results = await changeEach(topics, { keyOf: byName, change }, context);
    return { results: results.map(([{ name }, result]) => ({ name, ...result })) };
  },
  refuse: ({ topics }, failed) => ({ results: topics.map(({ name }) => ({ name, ...failed })) }),
});

function countProblem(count: number): Failure | undefined {
  const { partitionsMax } = TOPIC_LIMITS;
  if (count >= 1 && count <= partitionsMax) return undefined;
  return failure(ERROR.INVALID_PARTITIONS, `a topic has 1 to ${partitionsMax} partitions`);
}

const DELETE: Route = route({
  api: DELETE_TOPICS,
  roles: ['admin'],
  family: 'admin',
  async handle(request, context) {
    const asked = deletionsIn(request);
    checkEntryCount(asked);
    const names = asked.flatMap(({ name }) => name ?? []);
    const hasIds = names.length < asked.length;
    const known = await findTopics(hasIds ? undefined : names, context);
    const namesById = new Map(
      hasIds ? [...known.values()].map(({ id, name }) => [hexOf(idBytes(id)), name]) : [],
    );
    const nameOf = ({ name, topicId }: Deletions['topics'][number]) =>
      name ?? namesById.get(hexOf(topicId));
    const change = async (entry: Deletions['topics'][number]) => {
      const queue = nameOf(entry);
      if (queue === undefined) return failure(ERROR.UNKNOWN_TOPIC_ID, 'no topic has this id');
      const topic = known.get(queue);
      // A queue that is no topic does not exist for Kafka clients, and must not be deleted by one.
      if (topic === undefined) return nameProblem(queue, context) ?? UNKNOWN_TOPIC;
      const outcome = await context.broker.submit(
        { kind: 'deleteQueue', queue },
        context.options(),
      );
      if (outcome.kind === 'refused') return failureOf(outcome, 'admin');
      return { ...SUCCESS, name: queue, topicId: idBytes(topic.id) };
    };
    const keyOf = (entry: Deletions['topics'][number]) => nameOf(entry) ?? hexOf(entry.topicId);
    const results = await changeEach(asked, { keyOf, change }, context);
    return { responses: results.map(([entry, result]) => ({ ...entry, ...result })) };
  },
  refuse: (request, failed) => ({
    responses: deletionsIn(request).map((entry) => ({ ...entry, ...failed })),
  }),
});

/** Versions up to 5 have only names. */
function deletionsIn({ topics, topicNames }: Deletions): Deletions['topics'] {
  const topicId = new Uint8Array(16);
  return topics.length > 0 ? topics : topicNames.map((name) => ({ name, topicId }));
}

function hexOf(id: Uint8Array): string {
  return Buffer.from(id).toString('hex');
}

/** The routes that create, grow and delete topics. */
export const TOPIC_ROUTES: readonly Route[] = [CREATE, GROW, DELETE];
