// DeleteRecords. It moves the start of lanes, and leaves the messages to the workers and to retention.

import { assert } from '@queen-ts/base';
import type { EngineView, Read, TopicView } from '@queen-ts/engine';
import { TRIM_ERROR } from '@queen-ts/protocol';
import { caughtFailure, failureOf } from '../port/errors.ts';
import { route } from '../port/route.ts';
import type { RequestContext } from '../port/route.ts';
import { DELETE_RECORDS } from '../wire/apis/topics.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded } from '../wire/schema.ts';
import { LOOKUP_UNITS, lookUpTopic } from './topic-lookup.ts';

/** The offset that stands for a lane's end. */
const END = -1;

const UNKNOWN = ERROR.UNKNOWN_TOPIC_OR_PARTITION;

type Request = Decoded<typeof DELETE_RECORDS.request>;
type LaneResponse = Decoded<typeof DELETE_RECORDS.response>['topics'][number]['partitions'][number];

/** The new start of each lane of one topic. */
type Offsets = ReadonlyMap<number, number>;

/** The row of the API table. */
export const DELETE_RECORDS_ROUTE = route({
  api: DELETE_RECORDS,
  roles: ['admin'],
  family: 'admin',
  async handle(request, context) {
    const asked = askedOffsets(request);
    const options = { ...context.options(), from: 'leader', caller: context.caller } as const;
    const found = await context.broker.read((view) => lookUpTopics(view, asked.keys()), options);
    const topics = [];
    for (const [name, offsets] of asked) {
      topics.push({ name, partitions: await trim(found.get(name)!, offsets, context) });
    }
    return { topics };
  },
  refuse: (request, { errorCode }) => ({
    topics: [...askedOffsets(request)].map(([name, offsets]) => ({
      name,
      partitions: allFailed(offsets, errorCode),
    })),
  }),
});

/** Merges repeated topics. Of a repeated lane the last counts. */
function askedOffsets({ topics }: Request): Map<string, Offsets> {
  const asked = new Map<string, Map<number, number>>();
  for (const { name, partitions } of topics) {
    const offsets = asked.get(name) ?? new Map<number, number>();
    for (const { partitionIndex, offset } of partitions) offsets.set(partitionIndex, offset);
    asked.set(name, offsets);
  }
  return asked;
}

function* lookUpTopics(
  view: EngineView,
  names: Iterable<string>,
): Read<Map<string, TopicView | number>> {
  const found = new Map<string, TopicView | number>();
  for (const name of names) {
    found.set(name, lookUpTopic(view, name));
    if (view.spend(LOOKUP_UNITS)) yield;
  }
  return found;
}

async function trim(
  topic: TopicView | number,
  offsets: Offsets,
  context: RequestContext,
): Promise<LaneResponse[]> {
  if (typeof topic === 'number') return allFailed(offsets, topic);
  if (topic.configs.get('cleanup.policy') === 'compact') {
    return allFailed(offsets, ERROR.POLICY_VIOLATION);
  }
  const lanes: { lane: number; offset: number }[] = [];
  const refused: LaneResponse[] = [];
  for (const [lane, offset] of offsets) {
    const isLane = lane >= 0 && lane < topic.partitions;
    if (isLane && offset >= END && Number.isSafeInteger(offset)) lanes.push({ lane, offset });
    else refused.push(failed(lane, isLane ? ERROR.OFFSET_OUT_OF_RANGE : UNKNOWN));
  }
  if (lanes.length === 0) return refused;
  try {
    const command = { kind: 'trimLanes', queue: topic.name, lanes } as const;
    const outcome = await context.broker.submit(command, context.options());
    if (outcome.kind === 'refused')
      return allFailed(offsets, failureOf(outcome, 'admin').errorCode);
    assert(outcome.kind === 'trimLanes', 'a command has its own outcome');
    return [...lanes.map(({ lane }, i) => trimmed(lane, outcome.starts[i]!)), ...refused];
  } catch (error) {
    return allFailed(offsets, caughtFailure(error, 'admin').errorCode);
  }
}

function trimmed(partitionIndex: number, start: number): LaneResponse {
  if (start >= 0) return { partitionIndex, lowWatermark: start, errorCode: ERROR.NONE };
  return failed(partitionIndex, start === TRIM_ERROR.UNKNOWN ? UNKNOWN : ERROR.OFFSET_OUT_OF_RANGE);
}

function allFailed(offsets: Offsets, errorCode: number): LaneResponse[] {
  return [...offsets.keys()].map((lane) => failed(lane, errorCode));
}

function failed(partitionIndex: number, errorCode: number): LaneResponse {
  return { partitionIndex, lowWatermark: -1, errorCode };
}
