// FindCoordinator, ListGroups and DeleteGroups.

import { readKafkaGroups } from '@queen-ts/engine';
import { describeCluster } from '../metadata/describe-cluster.ts';
import { caughtFailure, failure } from '../port/errors.ts';
import type { Failure } from '../port/errors.ts';
import { route } from '../port/route.ts';
import type { RequestContext, Route } from '../port/route.ts';
import { FIND_COORDINATOR } from '../wire/apis/cluster.ts';
import { DELETE_GROUPS, LIST_GROUPS } from '../wire/apis/membership.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded, Encodable } from '../wire/schema.ts';
import { coordinate, readLatest } from './coordinator.ts';
import { DESCRIBE_ROUTES, stateName } from './describe.ts';

type Coordinator = Encodable<Decoded<typeof FIND_COORDINATOR.response>['coordinators'][number]>;

const KEY_TYPE = { GROUP: 0, TRANSACTION: 1 } as const;

const NO_NODE = { nodeId: -1, port: -1 };

/** What a response takes for a coordinator. */
const COORDINATOR_BYTES = 256;

const FIND_ROUTE = route({
  api: FIND_COORDINATOR,
  roles: ['write-only', 'read-only'],
  family: 'group',
  async handle({ keyType, coordinatorKeys }, context) {
    await context.reserve(coordinatorKeys.length * COORDINATOR_BYTES);
    const refusal = refuseCoordinator(keyType, context);
    const found = refusal
      ? { ...NO_NODE, ...refusal }
      : { ...context.port.members.self, errorMessage: null };
    return forEachKey(coordinatorKeys, found);
  },
  refuse: ({ coordinatorKeys }, failed) => forEachKey(coordinatorKeys, { ...NO_NODE, ...failed }),
});

/** Every member coordinates every group, so a client stays with the member that it has reached. */
function refuseCoordinator(keyType: number, context: RequestContext): Failure | undefined {
  if (keyType !== KEY_TYPE.GROUP && keyType !== KEY_TYPE.TRANSACTION) {
    return failure(
      ERROR.INVALID_REQUEST,
      'Queen TS coordinates only consumer groups and transactions',
    );
  }
  if (keyType === KEY_TYPE.GROUP && !context.hasRole('read-only')) {
    return failure(ERROR.GROUP_AUTHORIZATION_FAILED, 'a consumer group needs the role read-write');
  }
  const { members, broker } = context.port;
  if (broker.status().leaderId !== 0 && members.get(members.self.nodeId)) return undefined;
  return failure(ERROR.COORDINATOR_NOT_AVAILABLE, 'this member has no leader, or is stopping');
}

function forEachKey(
  keys: readonly string[],
  coordinator: Coordinator,
): Encodable<Decoded<typeof FIND_COORDINATOR.response>> {
  return { ...coordinator, coordinators: keys.map((key) => ({ ...coordinator, key })) };
}

const LIST_ROUTE = route({
  api: LIST_GROUPS,
  roles: ['read-only'],
  family: 'group',
  async handle({ statesFilter, typesFilter }, context) {
    const { port } = context;
    // Clients ask every broker and join the lists, so only one member may report the groups.
    if (describeCluster(port).controllerId !== port.members.self.nodeId) return { groups: [] };
    const types = new Set(typesFilter.map((type) => type.toLowerCase()));
    const states = new Set(statesFilter.map((state) => state.toLowerCase()));
    const groups = (await readLatest(context, readKafkaGroups))
      .filter(({ type }) => types.size === 0 || types.has(type))
      .map((it) => ({ ...it, state: stateName(it) }))
      .filter(({ state }) => states.size === 0 || states.has(state.toLowerCase()))
      .map(({ group, type, state, protocolType }) => ({
        groupId: group,
        groupState: state,
        groupType: type,
        protocolType,
      }));
    await context.reserve(groups.reduce((sum, it) => sum + 64 + it.groupId.length, 0));
    return { groups };
  },
  refuse: (_request, { errorCode }) => ({ errorCode, groups: [] }),
});

const DELETE_ROUTE = route({
  api: DELETE_GROUPS,
  roles: ['admin'],
  family: 'group',
  async handle({ groupsNames }, context) {
    const results = [];
    let failed: number | undefined;
    for (const groupId of groupsNames) {
      try {
        const errorCode =
          failed ?? ERROR[(await coordinate(context, groupId, { op: 'delete' })).error];
        results.push({ groupId, errorCode });
      } catch (error) {
        failed = caughtFailure(error, 'group').errorCode;
        results.push({ groupId, errorCode: failed });
      }
    }
    return { results };
  },
  refuse: ({ groupsNames }, { errorCode }) => ({
    results: groupsNames.map((groupId) => ({ groupId, errorCode })),
  }),
});

export const GROUP_ADMIN_ROUTES: readonly Route[] = [
  FIND_ROUTE,
  ...DESCRIBE_ROUTES,
  LIST_ROUTE,
  DELETE_ROUTE,
];
