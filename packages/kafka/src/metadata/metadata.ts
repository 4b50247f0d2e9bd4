// Metadata: the brokers, the topics that the caller may see, and a leader for each partition. Every member serves every
// partition, so the leaders only spread the clients. Unknown topics are created if the client and the settings allow it.

import { formatUuid } from '@queen-ts/base';
import { readTopics } from '@queen-ts/engine';
import type { TopicView } from '@queen-ts/engine';
import { BrokerError, ERRORS } from '@queen-ts/protocol';
import { createTopic, idBytes, INTERNAL_TOPICS, nameProblem } from '../admin/topic-commands.ts';
import type { Topic } from '../admin/topic-commands.ts';
import { caughtFailure } from '../port/errors.ts';
import { leaderEpochOf } from '../fetch/leader-epochs.ts';
import { route } from '../port/route.ts';
import type { RequestContext, Route } from '../port/route.ts';
import { METADATA } from '../wire/apis/cluster.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded, Encodable } from '../wire/schema.ts';
import { describeCluster } from './describe-cluster.ts';
import { partitionsOf } from './leaders.ts';
import { listedBrokers } from './listed-brokers.ts';
import { omitsTopicIds } from './stuck-clients.ts';

type Asked = NonNullable<Decoded<typeof METADATA.request>['topics']>[number];
type TopicResponse = Encodable<Decoded<typeof METADATA.response>['topics'][number]>;

/** A topic, or the response that says why there is none. */
type Found = Topic | (TopicResponse & { readonly errorCode: number });

/** An election takes less. After this long without a leader, the response comes from this node's own state. */
const LEADER_WAIT_MS = 3000;
const RETRY_US = 50_000;

/** Topics that one request creates. The others get a code that makes the client ask again. */
const CREATIONS_MAX = 64;

/** The memory of one partition, as objects and encoded. */
const PARTITION_BYTES = 160;

const NO_TOPIC_ID = new Uint8Array(16);

/** The route of Metadata. */
export const METADATA_ROUTE: Route = route({
  api: METADATA,
  roles: ['write-only', 'read-only'],
  family: 'metadata',
  async handle({ topics, allowAutoTopicCreation }, context) {
    const { port } = context;
    const asked = askedIn(topics, context);
    await port.members.findNew();
    if (asked?.length === 0) {
      const described = describeCluster(port);
      return { ...described, brokers: await listedBrokers(described.brokers, context) };
    }
    const { known, epoch, isConfirmed } = await readKnown(asked, context);
    const found = asked ? await port.paced(match(asked, known, isConfirmed, context)) : known;
    const mayCreate = allowAutoTopicCreation && port.settings.autoCreate;
    const all = mayCreate && context.hasRole('write-only') ? await create(found, context) : found;
    const partitions = all.reduce((sum, it) => sum + ('errorCode' in it ? 1 : it.partitions), 0);
    await context.reserve(
      PARTITION_BYTES * Math.min(partitions, port.settings.metadataPartitionsMax),
    );
    const cluster = describeCluster(port);
    const nodeIds = isConfirmed ? cluster.brokers.map(({ nodeId }) => nodeId) : [];
    const hasIds = !isConfirmed || asked?.some(isById) === true || !omitsTopicIds(context);
    const rendered = await port.paced(render(all, nodeIds, epoch, context));
    return {
      ...cluster,
      // A member that is cut off must not make its clients forget the others.
      brokers: isConfirmed
        ? await listedBrokers(cluster.brokers, context)
        : port.members.lastKnown(),
      topics: hasIds ? rendered : rendered.map((it) => ({ ...it, topicId: NO_TOPIC_ID })),
    };
  },
  refuse({ topics }, { errorCode, errorMessage }, context) {
    const asked = askedIn(topics, context);
    if (errorCode === ERROR.TOPIC_AUTHORIZATION_FAILED) {
      const refused = asked?.map((topic) => ({ ...topic, errorCode })) ?? [];
      return { ...describeCluster(context.port), topics: refused };
    }
    // A list of all topics has no field for an error, and an empty one would say that they are gone.
    if (asked === undefined) {
      context.connection.close(errorMessage);
      return undefined;
    }
    return {
      ...describeCluster(context.port),
      brokers: context.port.members.lastKnown(),
      topics: asked.map((topic) => ({ ...topic, errorCode })),
    };
  },
});

/** Undefined stands for all topics. */
function askedIn(
  topics: readonly Asked[] | null,
  { version }: RequestContext,
): readonly Asked[] | undefined {
  return topics === null || (version === 0 && topics.length === 0) ? undefined : topics;
}

interface Known {
  readonly known: readonly TopicView[];
  readonly epoch: number;
  readonly isConfirmed: boolean;
}

/** The read is linearizable, so that a topic exists on every member once its creation has been confirmed. */
async function readKnown(
  asked: readonly Asked[] | undefined,
  context: RequestContext,
): Promise<Known> {
  const { broker, caller, port, connection } = context;
  const hasIds = asked?.some(isById) ?? true;
  const names = hasIds ? undefined : asked!.map(({ name }) => name!);
  const read = (from: 'leader' | 'node', deadlineUs: number): Promise<Known> =>
    broker.read(
      function* (view) {
        const known = yield* readTopics(view, names);
        return { known, epoch: leaderEpochOf(view), isConfirmed: from === 'leader' };
      },
      { from, deadlineUs, caller },
    );
  const { deadlineUs } = context.options(LEADER_WAIT_MS);
  do {
    try {
      return await read('leader', deadlineUs);
    } catch (error) {
      const isPassing = error instanceof BrokerError && ERRORS[error.code].status === 503;
      if (!isPassing) throw error;
    }
    await new Promise<void>((resolve) => port.scheduler.after(RETRY_US, resolve));
  } while (port.clock.monotonicUs() < deadlineUs && !connection.signal.aborted);
  return read('node', context.options(LEADER_WAIT_MS).deadlineUs);
}

/** Some clients send an empty name, not null, with an id. */
function isById({ name, topicId }: Asked): boolean {
  return name === null || (name === '' && topicId.some((byte) => byte !== 0));
}

/** Returns each topic once, however often it was asked for. */
function* match(
  asked: readonly Asked[],
  known: readonly TopicView[],
  isConfirmed: boolean,
  context: RequestContext,
): Generator<undefined, readonly Found[]> {
  // No valid name has a space.
  const byKey = new Map<string, TopicView>();
  for (const topic of known) {
    byKey.set(topic.name, topic).set(` ${formatUuid(topic.id).replaceAll('-', '')}`, topic);
    if (byKey.size % 256 === 0) yield;
  }
  const found = new Map<string, Found>();
  for (const [i, it] of asked.entries()) {
    if (i % 256 === 255) yield;
    const name = isById(it) ? undefined : it.name!;
    const key = name ?? ` ${Buffer.from(it.topicId).toString('hex')}`;
    const problem = name === undefined ? undefined : nameProblem(name, context);
    const topic = problem ? undefined : byKey.get(key);
    const unknown = name === undefined ? ERROR.UNKNOWN_TOPIC_ID : ERROR.UNKNOWN_TOPIC_OR_PARTITION;
    const errorCode = problem?.errorCode ?? (isConfirmed ? unknown : ERROR.LEADER_NOT_AVAILABLE);
    found.set(topic?.name ?? key, topic ?? { ...it, errorCode });
  }
  return [...found.values()];
}

/** Replaces the unknown topics by new ones. */
async function create(found: readonly Found[], context: RequestContext): Promise<readonly Found[]> {
  const all = [...found];
  const creations: Promise<void>[] = [];
  const createAt = async (i: number, name: string): Promise<void> => {
    const topic = await createTopic(name, {}, context).catch((error: unknown) =>
      caughtFailure(error, 'metadata'),
    );
    all[i] = 'errorCode' in topic ? { name, errorCode: topic.errorCode } : topic;
  };
  for (const [i, topic] of found.entries()) {
    if (!('errorCode' in topic) || topic.errorCode !== ERROR.UNKNOWN_TOPIC_OR_PARTITION) continue;
    if (creations.length < CREATIONS_MAX) creations.push(createAt(i, topic.name!));
    else all[i] = { name: topic.name!, errorCode: ERROR.LEADER_NOT_AVAILABLE };
  }
  await Promise.all(creations);
  return all;
}

function* render(
  found: readonly Found[],
  nodeIds: readonly number[],
  epoch: number,
  { port }: RequestContext,
): Generator<undefined, TopicResponse[]> {
  const topics: TopicResponse[] = [];
  let room = port.settings.metadataPartitionsMax;
  for (const topic of found) {
    if ('errorCode' in topic) {
      topics.push(topic);
      continue;
    }
    const named = {
      name: topic.name,
      topicId: idBytes(topic.id),
      isInternal: INTERNAL_TOPICS.has(topic.name),
    };
    if (topic.partitions <= room) {
      room -= topic.partitions;
      topics.push({ ...named, partitions: partitionsOf(topic, nodeIds, epoch) });
    } else {
      topics.push({ ...named, errorCode: ERROR.POLICY_VIOLATION });
      const message =
        'a Metadata response exceeds QUEEN_KAFKA_METADATA_MAX_PARTITIONS, and lacks partitions';
      port.warnings.warn('metadata', { topic: topic.name }, message);
    }
    yield;
  }
  return topics;
}
