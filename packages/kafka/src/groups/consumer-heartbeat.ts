// ConsumerGroupHeartbeat, the only membership request of clients with `group.protocol=consumer` (KIP-848).

import type { Id128, KafkaConsumerHeartbeat } from '@queen-ts/protocol';
import { KAFKA_ASSIGNORS, MEMBER_EPOCH } from '@queen-ts/protocol';
import { idBytes } from '../admin/topic-commands.ts';
import { failure } from '../port/errors.ts';
import type { Failure } from '../port/errors.ts';
import { route } from '../port/route.ts';
import type { RequestContext, Route } from '../port/route.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../wire/apis/membership.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded } from '../wire/schema.ts';
import { connectionClosing, ERROR_TEXTS } from './coordinator.ts';
import { FencingTokens } from './fencing-tokens.ts';
import { HeartbeatIntervals } from './heartbeat-intervals.ts';
import { shortClientId } from './member-ids.ts';
import type { MemberIds } from './member-ids.ts';
import { PatternChecks, patternProblem } from './patterns.ts';
import { admitTopics } from './request-size.ts';

type Request = Decoded<typeof CONSUMER_GROUP_HEARTBEAT.request>;

/** The heartbeat interval of a member that waits for partitions, so that they are not unread for a whole interval. */
const WAITING_INTERVAL_MS = 250;

/**
 * The libraries that get that interval: Java's and franz-go. librdkafka, which has many names, takes the interval as
 * the timeout of its next heartbeat, and would never again get a response over a slow connection.
 */
const POLLING_SOFTWARE: ReadonlySet<string> = new Set(['apache-kafka-java', 'kgo']);

/** The route, with the state that it keeps on one node. */
export function consumerHeartbeatRoute(ids: MemberIds): Route {
  const patterns = new PatternChecks();
  const intervals = new HeartbeatIntervals();
  const tokens = new FencingTokens();
  return route({
    api: CONSUMER_GROUP_HEARTBEAT,
    roles: ['read-write'],
    family: 'group',
    async handle(request, context) {
      const problem = problemOf(request, context.version);
      if (problem !== undefined) return problem;
      const { groupId, memberEpoch } = request;
      const memberId = request.memberId || ids.mint(context, undefined);
      const beat = await operationOf({ ...request, memberId }, context, patterns);
      // A client that leaves need not wait for the response.
      if (context.connection.isClientGone && memberEpoch >= 0) throw connectionClosing();
      const { error, generation, assignment, isWaiting, pattern } = await tokens.coordinate(
        context,
        groupId,
        beat,
      );
      if (error !== 'NONE')
        return { errorCode: ERROR[error], errorMessage: ERROR_TEXTS[error] ?? null };
      if (memberEpoch < 0) return { memberId, memberEpoch };
      const hasNewTopics = pattern && (await patterns.refresh(context, groupId, memberId, pattern));
      const topicPartitions = assignment?.map(({ id, lanes }) => ({
        topicId: idBytes(id),
        partitions: lanes,
      }));
      const { clock, settings } = context.port;
      const asksSoon =
        (isWaiting || hasNewTopics) && POLLING_SOFTWARE.has(context.connection.software);
      return {
        memberId,
        memberEpoch: generation,
        heartbeatIntervalMs: Math.min(
          intervals.next(clock.monotonicUs() / 1000, settings.groupHeartbeatIntervalMs),
          asksSoon ? WAITING_INTERVAL_MS : Infinity,
        ),
        assignment: topicPartitions ? { topicPartitions } : null,
      };
    },
    refuse: (_request, failed) => failed,
  });
}

function problemOf(request: Request, version: number): Failure | undefined {
  const invalid = invalidField(request, version);
  if (invalid !== undefined) return failure(ERROR.INVALID_REQUEST, invalid);
  const { serverAssignor, subscribedTopicRegex } = request;
  if (serverAssignor !== null && !KAFKA_ASSIGNORS.some((it) => it === serverAssignor)) {
    return failure(
      ERROR.UNSUPPORTED_ASSIGNOR,
      `set group.remote.assignor to ${KAFKA_ASSIGNORS.join(' or ')}`,
    );
  }
  const problem = subscribedTopicRegex && patternProblem(subscribedTopicRegex);
  return problem ? failure(ERROR.INVALID_REGULAR_EXPRESSION, problem) : undefined;
}

function invalidField(request: Request, version: number): string | undefined {
  const { groupId, memberEpoch, instanceId, rackId } = request;
  const isJoin = memberEpoch === MEMBER_EPOCH.JOIN;
  // In version 0, a joining client may leave its id to the broker.
  const memberId = isJoin && version === 0 ? request.memberId || null : request.memberId;
  const blank = Object.entries({ groupId, memberId, instanceId, rackId }).find(
    ([, it]) => it?.trim() === '',
  );
  if (blank !== undefined) return `${blank[0]} must not be empty`;
  if (memberEpoch < MEMBER_EPOCH.AWAY) return 'memberEpoch must be -2 or more';
  if (memberEpoch === MEMBER_EPOCH.AWAY && instanceId === null)
    return 'memberEpoch -2 needs an instanceId';
  if (!isJoin) return undefined;
  if (request.rebalanceTimeoutMs < 0) return 'a join needs rebalanceTimeoutMs';
  if (request.topicPartitions?.length !== 0) return 'a join needs an empty list of topicPartitions';
  const subscription = request.subscribedTopicNames ?? request.subscribedTopicRegex;
  return subscription === null
    ? 'a join needs subscribedTopicNames or subscribedTopicRegex'
    : undefined;
}

async function operationOf(
  request: Request,
  context: RequestContext,
  patterns: PatternChecks,
): Promise<KafkaConsumerHeartbeat> {
  const { groupId, subscribedTopicNames: names, subscribedTopicRegex: text } = request;
  const { settings } = context.port;
  admitTopics(context, groupId, names ?? []);
  return {
    op: 'consumerHeartbeat',
    memberId: request.memberId,
    instanceId: request.instanceId ?? undefined,
    epoch: request.memberEpoch,
    connectedUs: request.memberEpoch < 0 ? context.connection.connectedUs : undefined,
    clientId: shortClientId(context.clientId),
    clientHost: `/${context.connection.remoteAddress}`,
    sessionTimeoutMs: settings.groupSessionTimeoutMs,
    membersMax: settings.groupMembersMax,
    rackId: request.rackId ?? undefined,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs < 0 ? undefined : request.rebalanceTimeoutMs,
    names: names ?? undefined,
    pattern: text === null ? undefined : await patterns.match(context, groupId, text),
    assignor: KAFKA_ASSIGNORS.find((it) => it === request.serverAssignor),
    owned: request.topicPartitions?.map((it) => ({ id: idOf(it.topicId), lanes: it.partitions })),
  };
}

function idOf({ buffer, byteOffset }: Uint8Array): Id128 {
  const view = new DataView(buffer, byteOffset);
  return [view.getUint32(0), view.getUint32(4), view.getUint32(8), view.getUint32(12)];
}
