// JoinGroup, SyncGroup, Heartbeat and LeaveGroup.

import { joinedGeneration, syncedAssignment } from '@queen-ts/engine';
import type { KafkaJoin, KafkaMemberClaim } from '@queen-ts/protocol';
import { route } from '../port/route.ts';
import type { Port, RequestContext, Route } from '../port/route.ts';
import { HEARTBEAT, JOIN_GROUP, LEAVE_GROUP, SYNC_GROUP } from '../wire/apis/membership.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded, Encodable } from '../wire/schema.ts';
import { consumerHeartbeatRoute } from './consumer-heartbeat.ts';
import { subscribedTopics } from './consumer-protocol.ts';
import { coordinate, coordinateItems } from './coordinator.ts';
import { MemberIds, shortClientId } from './member-ids.ts';
import { admitJoin, admitSync } from './request-size.ts';
import { GroupWaits } from './waits.ts';

type JoinRequest = Decoded<typeof JOIN_GROUP.request>;
type JoinResponse = Encodable<Decoded<typeof JOIN_GROUP.response>>;

const MEMBER = { roles: ['read-write'], family: 'group' } as const;

/** The first versions of JoinGroup in which a client asks for its id first, and a group leader can skip assigning. */
const ID_REQUIRED_FROM = 4;
const SKIP_ASSIGNMENT_FROM = 9;

/** The first version of LeaveGroup with a list of members. */
const LEAVE_LIST_FROM = 3;

/** The routes, and the state that they share on one node. */
export function membershipRoutes(port: Port): Route[] {
  const waits = new GroupWaits(port);
  const ids = new MemberIds();
  return [
    joinRoute(waits, ids),
    syncRoute(waits),
    HEARTBEAT_ROUTE,
    leaveRoute(ids),
    consumerHeartbeatRoute(ids),
  ];
}

function joinRoute(waits: GroupWaits, ids: MemberIds): Route {
  return route({
    ...MEMBER,
    api: JOIN_GROUP,
    async handle(request, context) {
      admitJoin(request, context);
      const instanceId = request.groupInstanceId ?? undefined;
      const isUnnamed = request.memberId === '';
      if (isUnnamed && instanceId === undefined && context.version >= ID_REQUIRED_FROM) {
        return failedJoin(ERROR.MEMBER_ID_REQUIRED, ids.issue(context), context);
      }
      const memberId = isUnnamed ? ids.mint(context, instanceId) : request.memberId;
      const isNew = isUnnamed || ids.take(context, memberId);
      const member = { group: request.groupId, memberId, instanceId };
      const join = { ...joinOf(request, context), memberId, instanceId, isNew };
      const { error, generation, replaced } = await coordinate(context, member.group, join);
      if (error !== 'NONE') return failedJoin(ERROR[error], request.memberId, context);
      const waiting = { ...member, generation };
      const joined = await waits.until(context, (view) => joinedGeneration(view, waiting));
      if (typeof joined === 'string') return failedJoin(ERROR[joined], memberId, context);
      const response = {
        generationId: joined.generation,
        protocolType: joined.protocolType,
        protocolName: joined.protocol,
        leader: joined.leader,
        memberId,
        members: joined.members.map((it) => ({ ...it, groupInstanceId: it.instanceId ?? null })),
      };
      if (replaced === undefined || joined.leader !== memberId) return response;
      // A restarted static leader must not assign. An older client avoids it only if it thinks that another leads.
      if (context.version >= SKIP_ASSIGNMENT_FROM) return { ...response, skipAssignment: true };
      return { ...response, leader: replaced, members: [] };
    },
    refuse: ({ memberId }, { errorCode }, context) => failedJoin(errorCode, memberId, context),
  });
}

function joinOf(
  { sessionTimeoutMs, rebalanceTimeoutMs, protocolType, protocols }: JoinRequest,
  { clientId, connection, port }: RequestContext,
): Omit<KafkaJoin, 'memberId' | 'instanceId' | 'isNew'> {
  return {
    op: 'join',
    clientId: shortClientId(clientId),
    clientHost: `/${connection.remoteAddress}`,
    sessionTimeoutMs,
    rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs,
    protocolType,
    protocols,
    topics: subscribedTopics(protocolType, protocols),
    joinDelayMs: port.settings.groupJoinDelayMs,
    membersMax: port.settings.groupMembersMax,
  };
}

function failedJoin(
  errorCode: number,
  memberId: string,
  { version }: RequestContext,
): JoinResponse {
  return { errorCode, memberId, protocolName: version >= 7 ? null : '' };
}

function syncRoute(waits: GroupWaits): Route {
  return route({
    ...MEMBER,
    api: SYNC_GROUP,
    async handle(request, context) {
      admitSync(request, context);
      const claim = claimOf(request);
      const { error } = await coordinate(context, request.groupId, {
        op: 'sync',
        ...claim,
        protocolType: request.protocolType ?? undefined,
        protocol: request.protocolName ?? undefined,
        assignments: request.assignments,
      });
      if (error !== 'NONE') return { errorCode: ERROR[error] };
      const waiting = { ...claim, group: request.groupId };
      const synced = await waits.until(context, (view) => syncedAssignment(view, waiting));
      if (typeof synced === 'string') return { errorCode: ERROR[synced] };
      return { ...synced, protocolName: synced.protocol };
    },
    refuse: (_request, { errorCode }) => ({ errorCode }),
  });
}

const HEARTBEAT_ROUTE = route({
  ...MEMBER,
  api: HEARTBEAT,
  async handle(request, context) {
    const heartbeat = { op: 'heartbeat', ...claimOf(request) } as const;
    const { error } = await coordinate(context, request.groupId, heartbeat);
    return { errorCode: ERROR[error] };
  },
  refuse: (_request, { errorCode }) => ({ errorCode }),
});

function leaveRoute(ids: MemberIds): Route {
  return route({
    ...MEMBER,
    api: LEAVE_GROUP,
    async handle(request, context) {
      const hasList = context.version >= LEAVE_LIST_FROM;
      const named = hasList
        ? request.members
        : [{ memberId: request.memberId, groupInstanceId: null }];
      const items = named.map((it) => ({
        memberId: it.memberId,
        instanceId: it.groupInstanceId ?? undefined,
      }));
      const list = { group: request.groupId, family: 'group', items } as const;
      const { errorCode, itemCodes } = await coordinateItems(context, list, (members) => ({
        op: 'leave',
        members,
      }));
      if (errorCode !== ERROR.NONE) return { errorCode };
      const members = named.map((it, i) => ({
        ...it,
        errorCode: ids.take(context, it.memberId) ? ERROR.NONE : itemCodes[i]!,
      }));
      return hasList ? { members } : { errorCode: members[0]!.errorCode };
    },
    refuse: (_request, { errorCode }) => ({ errorCode }),
  });
}

function claimOf(request: Decoded<typeof HEARTBEAT.request>): KafkaMemberClaim {
  const { memberId, groupInstanceId, generationId } = request;
  return { memberId, instanceId: groupInstanceId ?? undefined, generation: generationId };
}
