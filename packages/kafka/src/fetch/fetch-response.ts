// Builds the response of a planned Fetch.

import { BrokerError } from '@queen-ts/protocol';
import type { RequestContext } from '../port/route.ts';
import type { FETCH } from '../wire/apis/records.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded, Encodable } from '../wire/schema.ts';
import type { FetchPlan, PlannedLane, PlannedTopic } from './fetch-plan.ts';
import type { LaneRenderer } from './lane-renderer.ts';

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

/** Renders the topics of a response, in steps. */
export function* renderTopics(
  plan: FetchPlan,
  renderer: LaneRenderer,
  rules: ResponseRules,
): Generator<undefined, TopicResponse[]> {
  const responses: TopicResponse[] = [];
  for (const topic of plan.topics) {
    const partitions: LaneResponse[] = [];
    for (const lane of topic.lanes) {
      partitions.push(yield* renderLane(topic, lane, renderer, rules));
      yield;
    }
    responses.push({ topic: topic.name, partitions });
  }
  return responses;
}

function* renderLane(
  { name: topic, hasAppendTimes }: PlannedTopic,
  { asked, errorCode, read }: PlannedLane,
  renderer: LaneRenderer,
  rules: ResponseRules,
): Generator<undefined, LaneResponse> {
  if (read === undefined) return failedLane(asked.partition, errorCode);
  const bytesMax = Math.min(asked.partitionMaxBytes, rules.bytesMax - renderer.size);
  const chunks: Uint8Array[] = [];
  try {
    yield* renderer.render({ topic, slices: read.slices, hasAppendTimes, bytesMax, chunks });
  } catch (error) {
    if (!(error instanceof BrokerError) || error.code !== 'encryption_key_mismatch') throw error;
    const { port, version } = rules.context;
    port.warnings.warn('sealed', { topic }, `a Kafka consumer cannot go on: ${error.message}`);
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
