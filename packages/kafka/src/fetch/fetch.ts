// Fetch. Any member serves it from its own committed state, and waits for `minBytes` without holding records in memory.

import { BrokerError } from '@queen-ts/protocol';
import { route } from '../port/route.ts';
import type { RequestContext } from '../port/route.ts';
import { FETCH } from '../wire/apis/records.ts';
import { ERROR } from '../wire/error-codes.ts';
import { askedTopics, planFetch } from './fetch-plan.ts';
import type { AskedTopics, FetchPlan, FetchRequest } from './fetch-plan.ts';
import { failedLane, topicResponses } from './fetch-response.ts';
import type { ResponseRules } from './fetch-response.ts';
import { ReadAhead } from './read-ahead.ts';

/** The longest wait, as over HTTP. */
const WAIT_MS_MAX = 30_000;

/** How often a Fetch looks for records when the node cannot watch its lanes. */
const POLL_US = 250_000;

/** One Fetch in progress. */
interface Fetching extends ResponseRules {
  readonly asked: AskedTopics;
  readonly minBytes: number;
  readonly closesGaps: boolean;
  /** The monotonic time at which the wait ends. */
  readonly endUs: number;
}

/** The row of the API table. */
export const FETCH_ROUTE = route({
  api: FETCH,
  roles: ['read-only'],
  family: 'fetch',
  async handle(request, context) {
    // We open no sessions, so a request that continues one began it with another broker.
    if (request.sessionEpoch > 0) return { errorCode: ERROR.FETCH_SESSION_ID_NOT_FOUND };
    const fetching = fetchingOf(request, context);
    const { port } = context;
    const ahead = ReadAhead.of(context.connection);
    // A plan that is made after the guess finds its pages in the cache.
    await ahead.idle;
    for (;;) {
      const plan = await waitForRecords(fetching);
      const rendered = await ahead.render(plan, fetching);
      port.counters.fetchedRecords += rendered.recordCount;
      if (rendered.recordCount > 0 || !rendered.isOutOfMemory) {
        return { responses: await port.paced(topicResponses(plan, rendered, fetching)) };
      }
      // This wait may be long, so the plan is made again after it.
      await context.reserve(rendered.wantedBytes);
    }
  },
  refuse: (request, { errorCode }) => ({
    responses: [...askedTopics(request)].map(([topic, lanes]) => ({
      topic,
      partitions: [...lanes.keys()].map((lane) => failedLane(lane, errorCode)),
    })),
  }),
});

function fetchingOf(request: FetchRequest, context: RequestContext): Fetching {
  const { clock, settings } = context.port;
  return {
    context,
    asked: askedTopics(request),
    bytesMax: Math.min(request.maxBytes, settings.fetchBytesMax),
    minBytes: request.minBytes,
    closesGaps: !isLikeKafkaGo(request, context.version),
    isolationLevel: request.isolationLevel,
    endUs: clock.monotonicUs() + Math.min(request.maxWaitMs, WAIT_MS_MAX) * 1000,
  };
}

/**
 * kafka-go's reader delivers a control record as data, and goes back to offset 1 after an empty batch. Its client id is
 * the user's, so the form of its requests identifies it. Another client that matches still gets every record.
 */
function isLikeKafkaGo({ sessionEpoch, maxBytes, topics }: FetchRequest, version: number): boolean {
  const lanes = topics.length === 1 ? topics[0]!.partitions : [];
  return (
    version === 10 &&
    sessionEpoch === -1 &&
    lanes.length === 1 &&
    lanes[0]!.partitionMaxBytes === maxBytes
  );
}

async function waitForRecords(fetching: Fetching): Promise<FetchPlan> {
  const { context, minBytes, endUs } = fetching;
  for (;;) {
    const plan = await readPlan(fetching);
    if (plan.readyBytes >= minBytes || plan.isFull || plan.errorCodes.size > 0) return plan;
    const waitUs = endUs - context.port.clock.monotonicUs();
    if (waitUs > 0 && (await mayHaveChanged(plan, waitUs, context))) continue;
    // A member that is cut off gets no new records. The error makes the consumer look for another.
    if (plan.readyBytes === 0 && context.broker.status().leaderId === 0) {
      throw new BrokerError('no_leader', 'this member knows no leader');
    }
    return plan;
  }
}

/** A consumer skips or replays records after errors 1 and 3, so a member that may lag confirms them first. */
async function readPlan({ context, asked, bytesMax, closesGaps }: Fetching): Promise<FetchPlan> {
  const { broker, caller } = context;
  const read = (from: 'node' | 'leader'): Promise<FetchPlan> =>
    broker.read((view) => planFetch(view, asked, bytesMax, closesGaps), {
      ...context.options(),
      from,
      caller,
    });
  const plan = await read('node');
  const isInDoubt =
    plan.errorCodes.has(ERROR.OFFSET_OUT_OF_RANGE) ||
    plan.errorCodes.has(ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  return isInDoubt ? read('leader') : plan;
}

/** Resolves with false when the time is over or the client is gone. */
async function mayHaveChanged(
  { topics }: FetchPlan,
  waitUs: number,
  { broker, caller, connection: { signal }, port }: RequestContext,
): Promise<boolean> {
  const marks = topics.flatMap(({ lanes }) => lanes.map(({ read }) => read!.mark));
  if (marks.length === 0) return false;
  try {
    return await broker.waitForAppends(marks, { waitUs, signal, caller });
  } catch (error) {
    if (!(error instanceof BrokerError) || error.code !== 'overloaded') throw error;
    await new Promise<void>((resolve) => port.scheduler.after(Math.min(waitUs, POLL_US), resolve));
    return !signal.aborted;
  }
}
