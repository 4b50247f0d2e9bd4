// ListOffsets. It always reads linearizably: a consumer that gets a stale end would replay records.

import type { EngineView, Read, TopicView } from '@queen-ts/engine';
import {
  awaitsTransaction,
  findByTimestamp,
  findHighestTimestamp,
  hasLane,
  laneBounds,
} from '@queen-ts/engine';
import { route } from '../port/route.ts';
import { LIST_OFFSETS } from '../wire/apis/records.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded, Encodable } from '../wire/schema.ts';
import { epochError, leaderEpochOf } from './leader-epochs.ts';
import { LOOKUP_UNITS, lookUpTopic } from './topic-lookup.ts';

/** The timestamps that have a meaning of their own. */
const LATEST = -1;
const EARLIEST = -2;
const HIGHEST_TIMESTAMP = -3;
const HIGHEST_TIMESTAMP_VERSION = 7;

/** Older clients do not know OFFSET_NOT_AVAILABLE. */
const NOT_AVAILABLE_VERSION = 5;

const READ_UNCOMMITTED = 0;

type AskedTopic = Decoded<typeof LIST_OFFSETS.request>['topics'][number];
type TopicResponse = Decoded<typeof LIST_OFFSETS.response>['topics'][number];
/** The offset and the timestamp are -1 unless they are set. */
type Found = Encodable<TopicResponse['partitions'][number]>;

/** The row of the API table. */
export const LIST_OFFSETS_ROUTE = route({
  api: LIST_OFFSETS,
  roles: ['read-only'],
  family: 'fetch',
  async handle({ topics, isolationLevel }, context) {
    const { broker, caller, version } = context;
    const options = { ...context.options(), from: 'leader', caller } as const;
    return {
      topics: await broker.read(
        (view) => readOffsets(view, topics, { version, isolationLevel }),
        options,
      ),
    };
  },
  refuse: ({ topics }, { errorCode }) => ({
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  }),
});

function* readOffsets(
  view: EngineView,
  asked: readonly AskedTopic[],
  rules: Readonly<Record<'version' | 'isolationLevel', number>>,
): Read<Encodable<TopicResponse>[]> {
  const topics = new Map<string, Map<number, Found>>();
  for (const { name, partitions } of asked) {
    const topic = lookUpTopic(view, name);
    const lanes = topics.get(name) ?? new Map<number, Found>();
    topics.set(name, lanes);
    for (const { partitionIndex: lane, timestamp, currentLeaderEpoch } of partitions) {
      const errorCode = epochError(view, currentLeaderEpoch);
      if (typeof topic === 'number') lanes.set(lane, { errorCode: topic });
      else if (lanes.has(lane)) lanes.set(lane, { errorCode: ERROR.INVALID_REQUEST });
      else if (errorCode !== undefined) lanes.set(lane, { errorCode });
      else lanes.set(lane, yield* findOffset(view, topic, { lane, timestamp, ...rules }));
      if (view.spend(LOOKUP_UNITS)) yield;
    }
    if (view.spend(LOOKUP_UNITS)) yield;
  }
  return [...topics].map(([name, lanes]) => ({
    name,
    partitions: [...lanes].map(([partitionIndex, found]) => ({
      partitionIndex,
      ...found,
      leaderEpoch: found.offset === undefined ? -1 : leaderEpochOf(view),
    })),
  }));
}

function* findOffset(
  view: EngineView,
  topic: TopicView,
  {
    lane,
    timestamp,
    version,
    isolationLevel,
  }: Readonly<Record<'lane' | 'timestamp' | 'version' | 'isolationLevel', number>>,
): Read<Found> {
  // Kafka Streams restores a store up to this end, and relies on it to cover the transactions of the previous owner.
  const coversOpen = timestamp === LATEST && isolationLevel === READ_UNCOMMITTED;
  if (coversOpen && (yield* awaitsTransaction(view, topic.number, lane))) {
    const isKnown = version >= NOT_AVAILABLE_VERSION;
    return { errorCode: isKnown ? ERROR.OFFSET_NOT_AVAILABLE : ERROR.LEADER_NOT_AVAILABLE };
  }
  if (!hasLane(view, topic, lane)) return { errorCode: ERROR.UNKNOWN_TOPIC_OR_PARTITION };
  const bounds = laneBounds(view, topic, lane);
  if (timestamp === LATEST) return { offset: bounds.end };
  if (timestamp === EARLIEST) return { offset: bounds.start };
  if (timestamp >= 0) return (yield* findByTimestamp(view, topic, lane, timestamp)) ?? {};
  if (timestamp === HIGHEST_TIMESTAMP && version >= HIGHEST_TIMESTAMP_VERSION) {
    return (yield* findHighestTimestamp(view, topic, lane)) ?? {};
  }
  return { errorCode: ERROR.UNSUPPORTED_VERSION };
}
