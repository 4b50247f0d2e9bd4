// ListOffsets. It always reads linearizably: a consumer that gets a stale end would replay records.

import type { EngineView, Read } from '@queen-ts/engine';
import {
  findByTimestamp,
  findHighestTimestamp,
  hasLane,
  laneBounds,
} from '@queen-ts/engine/internal';
import type { TopicView } from '@queen-ts/engine/internal';
import { route } from '../port/route.ts';
import { LIST_OFFSETS } from '../wire/apis/records.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded, Encodable } from '../wire/schema.ts';
import { LOOKUP_UNITS, lookUpTopic } from './topic-lookup.ts';

/** The timestamps that have a meaning of their own. */
const LATEST = -1;
const EARLIEST = -2;
const HIGHEST_TIMESTAMP = -3;
const HIGHEST_TIMESTAMP_VERSION = 7;

type AskedTopic = Decoded<typeof LIST_OFFSETS.request>['topics'][number];
type TopicResponse = Decoded<typeof LIST_OFFSETS.response>['topics'][number];
/** The offset and the timestamp are -1 unless they are set. */
type Found = Encodable<TopicResponse['partitions'][number]>;

/** The row of the API table. */
export const LIST_OFFSETS_ROUTE = route({
  api: LIST_OFFSETS,
  roles: ['read-only'],
  family: 'fetch',
  async handle({ topics }, context) {
    const { broker, caller, version } = context;
    const options = { ...context.options(), from: 'leader', caller } as const;
    return { topics: await broker.read((view) => readOffsets(view, topics, version), options) };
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
  version: number,
): Read<Encodable<TopicResponse>[]> {
  const topics = new Map<string, Map<number, Found>>();
  for (const { name, partitions } of asked) {
    const topic = lookUpTopic(view, name);
    const lanes = topics.get(name) ?? new Map<number, Found>();
    topics.set(name, lanes);
    for (const { partitionIndex: lane, timestamp } of partitions) {
      if (typeof topic === 'number') lanes.set(lane, { errorCode: topic });
      else if (lanes.has(lane)) lanes.set(lane, { errorCode: ERROR.INVALID_REQUEST });
      else lanes.set(lane, yield* findOffset(view, topic, { lane, timestamp, version }));
      if (view.spend(LOOKUP_UNITS)) yield;
    }
    if (view.spend(LOOKUP_UNITS)) yield;
  }
  return [...topics].map(([name, lanes]) => ({
    name,
    partitions: [...lanes].map(([partitionIndex, found]) => ({ partitionIndex, ...found })),
  }));
}

function* findOffset(
  view: EngineView,
  topic: TopicView,
  { lane, timestamp, version }: Readonly<Record<'lane' | 'timestamp' | 'version', number>>,
): Read<Found> {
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
