// Leader epochs (KIP-320). All partitions have the epoch of the cluster's generation, so a consumer checks its position
// after a promotion or a restore, and goes back to where the histories part (ADR 0101).

import type { EngineView, Read } from '@queen-ts/engine';
import { EPOCH, epochEnd, epochOf, hasLane, isNewestGeneration } from '@queen-ts/engine';
import { route } from '../port/route.ts';
import { OFFSET_FOR_LEADER_EPOCH } from '../wire/apis/records.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded, Encodable } from '../wire/schema.ts';
import { LOOKUP_UNITS, lookUpTopic } from './topic-lookup.ts';

type AskedTopic = Decoded<typeof OFFSET_FOR_LEADER_EPOCH.request>['topics'][number];
type TopicResponse = Decoded<typeof OFFSET_FOR_LEADER_EPOCH.response>['topics'][number];
type Found = Encodable<TopicResponse['partitions'][number]>;

/** The epoch that clients are told. */
export function leaderEpochOf({ state }: EngineView): number {
  return epochOf(state);
}

/** The error code for a client that expects another epoch, if it has to ask again. One from another history need not. */
export function epochError(view: EngineView, expected = -1): number | undefined {
  const own = epochOf(view.state);
  if (expected < EPOCH.MIN || expected === own || isForeign(view, expected)) return undefined;
  return expected < own ? ERROR.FENCED_LEADER_EPOCH : ERROR.UNKNOWN_LEADER_EPOCH;
}

/**
 * The same for a fetch. Kafka's Java client never accepts a lower epoch, and repeats a fetch in silence after each of the
 * usual errors. It throws for this one.
 */
export function fetchEpochError(view: EngineView, expected = -1): number | undefined {
  return isForeign(view, expected) ? ERROR.INCONSISTENT_CLUSTER_ID : epochError(view, expected);
}

/**
 * The epoch to report for a committed offset. A client would wait forever for a leader with a higher one. No generation
 * has the lowest, so the client reads from the start.
 */
export function reportedEpoch(committed: number, own: number): number {
  return committed > own ? EPOCH.MIN : committed;
}

/** Whether a client has read from a cluster that was founded after this one, such as a restored copy. */
function isForeign(view: EngineView, epoch: number): boolean {
  return epoch > epochOf(view.state) && isNewestGeneration(view);
}

/** The row of the API table. It reads linearizably, because a stale end would send the consumer back. */
export const OFFSET_FOR_LEADER_EPOCH_ROUTE = route({
  api: OFFSET_FOR_LEADER_EPOCH,
  roles: ['read-only'],
  family: 'fetch',
  async handle({ topics }, context) {
    const options = { ...context.options(), from: 'leader', caller: context.caller } as const;
    return { topics: await context.broker.read((view) => readEnds(view, topics), options) };
  },
  refuse: ({ topics }, { errorCode }) => ({
    topics: topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => ({ partition, errorCode })),
    })),
  }),
});

function* readEnds(
  view: EngineView,
  asked: readonly AskedTopic[],
): Read<Encodable<TopicResponse>[]> {
  const topics: Encodable<TopicResponse>[] = [];
  for (const { topic, partitions: lanes } of asked) {
    const partitions: Found[] = [];
    for (const lane of lanes) {
      partitions.push({ partition: lane.partition, ...(yield* findEnd(view, topic, lane)) });
      if (view.spend(LOOKUP_UNITS)) yield;
    }
    topics.push({ topic, partitions });
    if (view.spend(LOOKUP_UNITS)) yield;
  }
  return topics;
}

function* findEnd(
  view: EngineView,
  name: string,
  { partition, currentLeaderEpoch, leaderEpoch }: AskedTopic['partitions'][number],
): Read<Found> {
  const topic = lookUpTopic(view, name);
  if (typeof topic === 'number') return { errorCode: topic };
  if (!hasLane(view, topic, partition)) return { errorCode: ERROR.UNKNOWN_TOPIC_OR_PARTITION };
  const errorCode = epochError(view, currentLeaderEpoch);
  if (errorCode !== undefined) return { errorCode };
  if (leaderEpoch < 0) return {};
  return {
    leaderEpoch: Math.min(leaderEpoch, epochOf(view.state)),
    endOffset: yield* epochEnd(view, topic, partition, leaderEpoch),
  };
}
