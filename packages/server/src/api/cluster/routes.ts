// The cluster itself: its members and who leads.

import { BAD_QUERY, READ_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import type { ResponseShape, QueryParameter } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import {
  addLearner,
  changeHandler,
  getMembership,
  promote,
  removeMember,
  setVoters,
  transferHandler,
} from './membership.ts';
import { liveness, members, status } from './raft-views.ts';
import { resetClock } from './reset-clock.ts';
import {
  ChangedMembership,
  ChangeRefusal,
  ClockRefusal,
  ClockReset,
  LearnerBody,
  MembershipAnswer,
  PromoteBody,
  RaftLivenessAnswer,
  RaftMembersAnswer,
  RaftStatusAnswer,
  TransferAnswer,
  TransferBody,
  VotersBody,
  SCHEMAS,
} from './schemas.ts';

const PATH = '/api/v1/system/raft/membership';

const TIMEOUT: QueryParameter = {
  name: 'timeoutMs',
  description: 'How long to wait for the change to be committed.',
  schema: { type: 'integer', minimum: 1, maximum: 120_000, default: 30_000 },
};

const FORCE: QueryParameter = {
  name: 'force',
  description: 'Skip the check that learners have caught up.',
  schema: { type: 'boolean', default: false },
};

const MEMBERSHIP = {
  nodeId: 1,
  source: 'leader',
  viewAgeMs: 1,
  leader: 1,
  term: 3,
  clusterVersion: 5,
  voters: [1],
  learners: [],
  joint: null,
  membershipIndex: 1,
  membershipCommitted: true,
  changeInFlight: false,
  lastLogIndex: 120,
  committedIndex: 120,
  liveWithinMs: 3000,
  promoteMaxLag: 1000,
  members: [
    {
      nodeId: 1,
      voter: true,
      raft: 'queen-0:7400',
      http: 'queen-0:6632',
      matched: 120,
      lag: 0,
      lastAckMs: 0,
      live: true,
      identityRefused: false,
      receivesSnapshot: false,
      supportedVersion: 5,
    },
  ],
};

const NODE = {
  nodeId: 1,
  hostname: 'queen-0',
  raftAddr: 'queen-0:7400',
  httpAddr: 'queen-0:6632',
  role: 'voter',
  state: 'leader',
  local: true,
  reachable: true,
  leaderId: 1,
  term: 3,
  firstLogIndex: 1,
  lastLogIndex: 120,
  committedIndex: 120,
  appliedIndex: 120,
  durableIndex: 120,
  quorumAgeMs: 0,
  identityRefused: false,
  version: '0.6.0',
  supportedVersion: 5,
  uptimeSeconds: 60,
  error: null,
};

const CHANGED: ResponseShape = {
  description: 'The change is committed, or was already in effect.',
  schema: ChangedMembership,
  example: { ok: true, membership: MEMBERSHIP },
};

const REFUSED: ResponseShape = {
  description: 'Rejected; `code` gives the reason. Earlier steps of the change remain in effect.',
  schema: ChangeRefusal,
  example: { error: 'node 4: the learner has not caught up', code: 'learner_behind' },
};

const LATE: ResponseShape = {
  description: 'The change was not committed before the timeout. It may still commit.',
  schema: ChangeRefusal,
  example: { error: 'the outcome is unknown: the leader changed', code: 'timeout' },
};

const CHANGE = {
  section: 'Cluster',
  responses: { 200: CHANGED, 400: BAD_QUERY, 409: REFUSED, 504: LATE },
  errors: WRITE_ERRORS,
} as const satisfies Partial<RouteRecord>;

const VIEW = { method: 'GET', section: 'Cluster', errors: READ_ERRORS } as const;

const ROUTES: readonly RouteRecord[] = [
  {
    ...VIEW,
    path: PATH,
    role: 'admin',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'showMembership',
    summary: 'Shows the members as the leader sees them.',
    responses: {
      200: {
        description: 'The membership. A node that cannot reach the leader returns its own view.',
        schema: MembershipAnswer,
        example: { engine: 'raft', membership: MEMBERSHIP },
      },
    },
    handler: (edge) => () => getMembership(edge),
  },
  {
    ...CHANGE,
    method: 'POST',
    path: `${PATH}/learners`,
    role: 'admin',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'addLearner',
    summary: 'Adds a learner: a node that replicates the log but does not vote.',
    query: [TIMEOUT],
    body: {
      schema: LearnerBody,
      isRequired: true,
      examples: { 'a fourth node': { id: 4, raft: 'queen-3:7400', http: 'queen-3:6632' } },
    },
    handler: (edge) => changeHandler(edge, addLearner),
  },
  {
    ...CHANGE,
    method: 'POST',
    path: `${PATH}/promote`,
    role: 'admin',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'promote',
    summary: 'Promotes learners that have caught up to voters.',
    query: [TIMEOUT, FORCE],
    body: { schema: PromoteBody, isRequired: true, examples: { one: { ids: [4] } } },
    handler: (edge) => changeHandler(edge, promote),
  },
  {
    ...CHANGE,
    method: 'PUT',
    path: `${PATH}/voters`,
    role: 'admin',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'setVoters',
    input: { isDestructive: true },
    summary:
      'Replaces the set of voters: promotes the listed learners, then removes the other voters.',
    query: [TIMEOUT, FORCE],
    body: { schema: VotersBody, isRequired: true, examples: { replace: { voters: [1, 2, 4] } } },
    handler: (edge) => changeHandler(edge, setVoters),
  },
  {
    ...CHANGE,
    method: 'DELETE',
    path: `${PATH}/members/:nodeId`,
    role: 'admin',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'removeMember',
    summary: 'Removes a member.',
    query: [TIMEOUT],
    handler: (edge) => changeHandler(edge, removeMember),
  },
  {
    ...CHANGE,
    method: 'POST',
    path: '/api/v1/system/raft/transfer',
    role: 'admin',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'transferLeadership',
    summary: 'Transfers leadership to another voter.',
    query: [TIMEOUT],
    body: { schema: TransferBody, isRequired: false, examples: { 'to node 2': { to: 2 } } },
    responses: {
      ...CHANGE.responses,
      200: {
        description: 'The new leader.',
        schema: TransferAnswer,
        example: { ok: true, leader: 2 },
      },
    },
    handler: transferHandler,
  },
  {
    method: 'POST',
    path: '/api/v1/system/clock/reset',
    section: 'Cluster',
    role: 'admin',
    scope: 'cluster',
    id: 'resetClock',
    input: { isDestructive: true },
    summary: 'Sets the clock that stamps messages to the wall clock of a majority of the voters.',
    responses: {
      200: {
        description: 'The clock is set. Leases, timers and TTLs keep their remaining time.',
        schema: ClockReset,
        example: {
          before: '2026-07-31T11:02:44.512Z',
          after: '2026-07-30T11:02:44.512Z',
          movedMs: -86_400_000,
        },
      },
      409: {
        description: 'The voters do not agree on the time. Nothing changed.',
        schema: ClockRefusal,
        example: { error: 'no majority of the voters responds', code: 'clocks_disagree' },
      },
    },
    errors: WRITE_ERRORS,
    handler: (edge) => (exchange) => resetClock(edge, exchange),
  },
  {
    ...VIEW,
    path: '/api/v1/raft/status',
    role: 'read-write',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'raftStatus',
    summary: 'Shows the Raft status of this node.',
    responses: {
      200: {
        description: 'The status.',
        schema: RaftStatusAnswer,
        example: {
          ...NODE,
          replication: [],
          engine: 'raft',
          clusterId: '01936f5d-0a11-7f3e-b2c4-9e8d7c6b5a03',
          clusterVersion: 5,
          self: 1,
          voters: 1,
          singleNode: true,
        },
      },
    },
    handler: (edge) => () => status(edge),
  },
  {
    ...VIEW,
    path: '/api/v1/raft/members',
    role: 'read-write',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'raftMembers',
    summary: 'Collects the Raft status of every member.',
    responses: {
      200: {
        description: 'All members, including unreachable ones.',
        schema: RaftMembersAnswer,
        example: {
          engine: 'raft',
          clusterId: '01936f5d-0a11-7f3e-b2c4-9e8d7c6b5a03',
          clusterVersion: 5,
          leaderId: 1,
          term: 3,
          self: 1,
          voters: 1,
          members: [{ ...NODE, matchIndex: 120, heartbeatAgeMs: 0, lagEntries: 0 }],
        },
      },
    },
    handler: (edge) => () => members(edge),
  },
  {
    ...VIEW,
    path: '/api/v1/raft/liveness',
    role: 'read-write',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'raftLiveness',
    summary: 'Shows when each member was last heard from, as this node sees it.',
    responses: {
      200: {
        description: 'The members.',
        schema: RaftLivenessAnswer,
        example: {
          engine: 'raft',
          nodeId: 1,
          leaderId: 1,
          term: 3,
          viewAgeMs: 0,
          viewLeaderId: 1,
          members: [
            {
              nodeId: 1,
              role: 'voter',
              state: 'leader',
              http: 'queen-0:6632',
              raft: 'queen-0:7400',
              lastAckMs: 0,
              matchIndex: 120,
              local: true,
            },
          ],
        },
      },
    },
    handler: (edge) => () => liveness(edge),
  },
];

export const CLUSTER_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
