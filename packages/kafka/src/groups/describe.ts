// DescribeGroups, which shows groups of both types, and ConsumerGroupDescribe.

import { readKafkaGroup } from '@queen-ts/engine';
import type { KafkaGroupDetail, KafkaGroupView, TopicLanes } from '@queen-ts/engine';
import type { KafkaGroupError } from '@queen-ts/protocol';
import { idBytes } from '../admin/topic-commands.ts';
import { route } from '../port/route.ts';
import type { RequestContext, Route } from '../port/route.ts';
import { CONSUMER_GROUP_DESCRIBE, DESCRIBE_GROUPS } from '../wire/apis/membership.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded, Encodable } from '../wire/schema.ts';
import { readLatest } from './coordinator.ts';
import { ResponseSize } from './response-size.ts';

type ClassicGroup = Decoded<typeof DESCRIBE_GROUPS.response>['groups'][number];
type ConsumerGroup = Decoded<typeof CONSUMER_GROUP_DESCRIBE.response>['groups'][number];
type Found = KafkaGroupDetail | KafkaGroupError;

/** The bits of Kafka's operations READ, DELETE and DESCRIBE, by the role that allows each. */
const OPERATIONS = [
  ['read-write', 1 << 3],
  ['admin', 1 << 6],
  ['read-only', 1 << 8],
] as const;

/** What a response takes for a member besides its subscription and assignment, and for a topic besides its name and partitions. */
const MEMBER_BYTES = 2048;
const TOPIC_BYTES = 64;

const CONSUMER_STATES = {
  Empty: 'Empty',
  PreparingRebalance: 'Assigning',
  CompletingRebalance: 'Reconciling',
  Stable: 'Stable',
} as const;

const READER = { roles: ['read-only'], family: 'group' } as const;

export const DESCRIBE_ROUTES: readonly Route[] = [
  route({
    ...READER,
    api: DESCRIBE_GROUPS,
    handle: (request, context) =>
      describeAll({ ...request, groupIds: request.groups }, context, asClassic),
    refuse: ({ groups }, { errorCode }) => ({
      groups: groups.map((groupId) => ({ groupId, errorCode })),
    }),
  }),
  route({
    ...READER,
    api: CONSUMER_GROUP_DESCRIBE,
    handle: (request, context) => describeAll(request, context, asConsumer),
    refuse: ({ groupIds }, { errorCode }) => ({
      groups: groupIds.map((groupId) => ({ groupId, errorCode })),
    }),
  }),
];

/** Kafka's name for a group's state, which depends on its type. */
export function stateName({ type, state }: KafkaGroupView): string {
  return type === 'consumer' ? CONSUMER_STATES[state] : state;
}

async function describeAll<T extends object>(
  { groupIds, includeAuthorizedOperations }: Decoded<typeof CONSUMER_GROUP_DESCRIBE.request>,
  context: RequestContext,
  render: (group: Found) => T,
): Promise<{ groups: T[] }> {
  const allowed = OPERATIONS.filter(([role]) => context.hasRole(role));
  const authorizedOperations = allowed.reduce((bits, [, bit]) => bits | bit, 0);
  const groups: T[] = [];
  const size = new ResponseSize(context);
  // Each group is reported once, so that a small request cannot ask for a huge response.
  for (const groupId of new Set(groupIds)) {
    const group = size.isFull
      ? 'POLICY_VIOLATION'
      : await readLatest(context, (view) => readKafkaGroup(view, groupId));
    if (typeof group !== 'string') await size.add(sizeOf(group));
    groups.push({
      ...render(group),
      groupId,
      ...(includeAuthorizedOperations && { authorizedOperations }),
    });
  }
  return { groups };
}

function sizeOf({ members }: KafkaGroupDetail): number {
  let bytes = 0;
  for (const { metadata = [], assignment = [], consumer } of members) {
    bytes += MEMBER_BYTES + metadata.length + assignment.length + (consumer?.pattern?.length ?? 0);
    for (const { name, lanes } of consumer?.target ?? [])
      bytes += TOPIC_BYTES + name.length + 4 * lanes.length;
  }
  return bytes;
}

function asClassic(group: Found): Encodable<ClassicGroup> {
  if (group === 'GROUP_ID_NOT_FOUND') return { groupState: 'Dead' };
  if (typeof group === 'string') return { errorCode: ERROR[group] };
  return {
    groupState: group.state,
    protocolType: group.protocolType,
    protocolData: group.state === 'Stable' ? group.protocol : '',
    members: group.members.map(({ instanceId, metadata, assignment, ...member }) => ({
      ...member,
      groupInstanceId: instanceId ?? null,
      ...(metadata && assignment && { memberMetadata: metadata, memberAssignment: assignment }),
    })),
  };
}

function asConsumer(group: Found): Encodable<ConsumerGroup> {
  if (typeof group === 'string') return { errorCode: ERROR[group] };
  // Clients then ask with DescribeGroups.
  if (group.type === 'classic') return { errorCode: ERROR.GROUP_ID_NOT_FOUND };
  return {
    groupState: stateName(group),
    groupEpoch: group.epoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: group.protocol || 'uniform',
    members: group.members.map(({ instanceId = null, consumer, ...member }) => {
      const { epoch, rackId = null, names, pattern = '', assigned, target, isClassic } = consumer!;
      return {
        ...member,
        instanceId,
        rackId,
        memberEpoch: epoch,
        subscribedTopicNames: names,
        subscribedTopicRegex: pattern,
        assignment: assignmentOf(assigned),
        targetAssignment: assignmentOf(target),
        memberType: isClassic ? 0 : 1,
      };
    }),
  };
}

function assignmentOf(
  topics: readonly TopicLanes[],
): ConsumerGroup['members'][number]['assignment'] {
  return {
    topicPartitions: topics.map(({ id, name, lanes }) => ({
      topicId: idBytes(id),
      topicName: name,
      partitions: lanes,
    })),
  };
}
