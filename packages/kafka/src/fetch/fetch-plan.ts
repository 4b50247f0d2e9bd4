// Decides what a Fetch returns: the bounds of each lane, and the runs that fit the request's limits. It reads no payload.

import type { EngineView, LaneRead, Read, TopicView } from '@queen-ts/engine';
import { cacheableBytes, readLane } from '@queen-ts/engine';
import { LANE_RUN } from '@queen-ts/protocol';
import type { FETCH } from '../wire/apis/records.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded } from '../wire/schema.ts';
import { fetchEpochError, leaderEpochOf } from './leader-epochs.ts';
import { LOOKUP_UNITS, lookUpTopic } from './topic-lookup.ts';

/** The most records of one response. It bounds the memory of the plan, which has a run for each at worst. */
const RECORDS_MAX = 100_000;

/** A decoded Fetch. */
export type FetchRequest = Decoded<typeof FETCH.request>;

/** What a request asks of one lane. */
export type AskedLane = FetchRequest['topics'][number]['partitions'][number];

/** What a request asks for, by topic and lane. */
export type AskedTopics = ReadonlyMap<string, ReadonlyMap<number, AskedLane>>;

/** One partition of the response. */
export interface PlannedLane {
  readonly asked: AskedLane;
  readonly errorCode: number;
  /** Undefined with an error. */
  readonly read: LaneRead | undefined;
}

/** One topic of the response. */
export interface PlannedTopic {
  readonly name: string;
  readonly hasAppendTimes: boolean;
  readonly lanes: PlannedLane[];
}

/** What the state has for a Fetch. */
export interface FetchPlan {
  readonly topics: PlannedTopic[];
  readonly leaderEpoch: number;
  /** The stored bytes that count towards `minBytes`. */
  readyBytes: number;
  /** Whether the response could hold no more. */
  isFull: boolean;
  readonly errorCodes: Set<number>;
  /** Whether a control record can move the client past removed offsets. Otherwise only a later record can. */
  readonly closesGaps: boolean;
}

/** Merges repeated topics, since a response may name each only once. Of a repeated lane the last counts. */
export function askedTopics({ topics }: FetchRequest): AskedTopics {
  const asked = new Map<string, Map<number, AskedLane>>();
  for (const { topic, partitions } of topics) {
    const lanes = asked.get(topic) ?? new Map<number, AskedLane>();
    for (const lane of partitions) lanes.set(lane.partition, lane);
    asked.set(topic, lanes);
  }
  return asked;
}

/** Fills the response in the order of the request. The first record is planned whatever the limits are. */
export function* planFetch(
  view: EngineView,
  asked: AskedTopics,
  bytesMax: number,
  closesGaps = true,
): Read<FetchPlan> {
  const plan: FetchPlan = {
    topics: [],
    leaderEpoch: leaderEpochOf(view),
    readyBytes: 0,
    isFull: false,
    errorCodes: new Set(),
    closesGaps,
  };
  let bytesLeft = bytesMax;
  let recordsLeft = RECORDS_MAX;
  const laneCount = [...asked.values()].reduce((sum, lanes) => sum + lanes.size, 0);
  for (const [name, askedLanes] of asked) {
    const topic = lookUpTopic(view, name);
    const isFound = typeof topic !== 'number';
    const timestampType = isFound ? topic.configs.get('message.timestamp.type') : undefined;
    const lanes: PlannedLane[] = [];
    plan.topics.push({ name, hasAppendTimes: timestampType === 'LogAppendTime', lanes });
    for (const [lane, askedLane] of askedLanes) {
      const { fetchOffset: offset, partitionMaxBytes } = askedLane;
      const limit = Math.max(0, Math.min(partitionMaxBytes, bytesLeft));
      const countMax = limit > 0 || recordsLeft === RECORDS_MAX ? recordsLeft : 0;
      const refusal = isFound ? fetchEpochError(view, askedLane.currentLeaderEpoch) : topic;
      const read =
        isFound && refusal === undefined
          ? yield* (closesGaps ? readLane : readPastGaps)(view, topic, {
              lane,
              offset,
              bytesMax: Math.min(limit, cacheableBytes(view, topic, { lane, offset }, laneCount)),
              countMax,
            })
          : undefined;
      if (read === undefined || read.isOutOfRange) {
        const errorCode = refusal ?? errorCodeOf(read);
        plan.errorCodes.add(errorCode);
        lanes.push({ asked: askedLane, errorCode, read: undefined });
      } else {
        const isCut = read.next < read.end;
        plan.readyBytes += isCut ? Math.max(read.sizeBytes, limit) : read.sizeBytes;
        plan.isFull ||= isCut && (limit >= bytesLeft || read.count === recordsLeft);
        bytesLeft -= read.sizeBytes;
        recordsLeft -= read.count;
        lanes.push({ asked: askedLane, errorCode: ERROR.NONE, read });
      }
      if (view.spend(LOOKUP_UNITS)) yield;
    }
    if (view.spend(LOOKUP_UNITS)) yield;
  }
  return plan;
}

/** Reads on until it finds a record that is not removed. Without one, it returns an empty read of the lane's end. */
function* readPastGaps(
  view: EngineView,
  topic: TopicView,
  request: Parameters<typeof readLane>[2],
): Read<LaneRead | undefined> {
  let read = yield* readLane(view, topic, request);
  while (read !== undefined && read.slices.length > 0 && !hasRecords(read)) {
    read = yield* readLane(view, topic, { ...request, offset: read.next });
  }
  return read;
}

function hasRecords({ slices }: LaneRead): boolean {
  return slices.some(({ runs }) =>
    runs.some((value, at) => at % LANE_RUN.WIDTH === LANE_RUN.BLOCK_SIZE && value > 0),
  );
}

function errorCodeOf(read: LaneRead | undefined): number {
  return read === undefined ? ERROR.UNKNOWN_TOPIC_OR_PARTITION : ERROR.OFFSET_OUT_OF_RANGE;
}
