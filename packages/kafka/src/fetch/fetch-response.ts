// Builds the response of a planned Fetch.

import type { RequestContext } from '../port/route.ts';
import type { FETCH } from '../wire/apis/records.ts';
import { AT } from '../wire/batch-layout.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded, Encodable } from '../wire/schema.ts';
import type { FetchPlan, PlannedLane } from './fetch-plan.ts';
import type { Rendered, RenderedLane } from './render-lanes.ts';

/** Older clients do not know KAFKA_STORAGE_ERROR. */
const STORAGE_ERROR_VERSION = 6;

const READ_UNCOMMITTED = 0;

type Response = Decoded<typeof FETCH.response>;
type TopicResponse = Encodable<Response['responses'][number]>;
type LaneResponse = Encodable<Response['responses'][number]['partitions'][number]>;

/** What a response depends on besides its plan. */
export interface ResponseRules {
  readonly context: RequestContext;
  /** The most bytes of batches in all lanes together. */
  readonly bytesMax: number;
  readonly isolationLevel: number;
}

/** A partition with an error. Its records are empty and not null, which librdkafka could not read. */
export function failedLane(partitionIndex: number, errorCode: number): LaneResponse {
  return { partitionIndex, errorCode, highWatermark: -1, abortedTransactions: null, records: [] };
}

/** Builds the topics of a response, in steps. */
export function* topicResponses(
  plan: FetchPlan,
  rendered: Rendered,
  rules: ResponseRules,
): Generator<undefined, TopicResponse[]> {
  const responses: TopicResponse[] = [];
  let next = 0;
  for (const topic of plan.topics) {
    const partitions: LaneResponse[] = [];
    for (const lane of topic.lanes) {
      const batches = lane.read?.slices.length ? rendered.lanes[next++]! : { chunks: [] };
      // The checksum of a batch does not cover this field.
      for (const { buffer, byteOffset } of batches.chunks)
        new DataView(buffer).setInt32(byteOffset + AT.LEADER_EPOCH, plan.leaderEpoch);
      partitions.push(laneResponse(topic.name, lane, batches, rules));
      yield;
    }
    responses.push({ topic: topic.name, partitions });
  }
  return responses;
}

function laneResponse(
  topic: string,
  { asked, errorCode, read }: PlannedLane,
  { chunks, keyMismatch }: RenderedLane,
  rules: ResponseRules,
): LaneResponse {
  if (read === undefined) return failedLane(asked.partition, errorCode);
  if (keyMismatch !== undefined) {
    const { port, version } = rules.context;
    port.warnings.warn('sealed', { topic }, `a Kafka consumer cannot go on: ${keyMismatch}`);
    // The records before the sealed one go out. The consumer then stays at it, and skips nothing.
    if (chunks.length === 0) {
      const isKnown = version >= STORAGE_ERROR_VERSION;
      const code = isKnown ? ERROR.KAFKA_STORAGE_ERROR : ERROR.NOT_LEADER_OR_FOLLOWER;
      return failedLane(asked.partition, code);
    }
  }
  return {
    partitionIndex: asked.partition,
    highWatermark: read.end,
    lastStableOffset: read.end,
    logStartOffset: read.start,
    abortedTransactions: rules.isolationLevel === READ_UNCOMMITTED ? null : [],
    records: chunks,
  };
}
