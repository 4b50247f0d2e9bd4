// The cluster itself: its members and who leads.

import { formatTimestampMs } from '@queen-ts/base';
import { parsePlace, placeText } from '@queen-ts/cluster';
import type { NodeId } from '@queen-ts/cluster';
import { BrokerError } from '@queen-ts/protocol';
import { SET_CLOCK_TIMEOUT_MS } from '../../node/clock/clock-watch.ts';
import { agreedDateUs } from '../../node/clock/member-clocks.ts';
import { feature, mayTake, parameter, Reply, returns, route, takes } from '../contract/index.ts';
import { submitCommand } from '../control.ts';
import { change, memberId, membershipOf, refusable, transfer } from './membership.ts';
import { liveness, raftMembers, status } from './raft-views.ts';
import * as schemas from './schemas.ts';

const TIMEOUT = {
  timeoutMs: parameter.mapped(
    parameter.withDefault(
      30_000,
      parameter.bounded(
        { minimum: 1, maximum: 120_000 },
        parameter.integer('How long to wait for the change to be committed.'),
      ),
    ),
    (ms) => Math.min(Math.max(1, ms), 120_000),
  ),
};

const FORCE = { force: parameter.flag('Skip the check that learners have caught up.') };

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
  version: '0.7.0',
  supportedVersion: 5,
  uptimeSeconds: 60,
  error: null,
};

const CHANGED = returns(
  schemas.ChangedMembership,
  { ok: true, membership: MEMBERSHIP },
  'The change is committed, or was already in effect.',
);

const REFUSED = returns(
  schemas.ChangeRefusal,
  { error: 'node 4: the learner has not caught up', code: 'learner_behind' },
  'Rejected; `code` gives the reason. Earlier steps of the change remain in effect.',
);

const LATE = returns(
  schemas.ChangeRefusal,
  { error: 'the outcome is unknown: the leader changed', code: 'timeout' },
  'The change was not committed before the timeout. It may still commit.',
);

const CHANGE = {
  role: 'admin',
  servesWithoutLeader: true,
  takesIdempotencyKey: false,
  responses: { 200: CHANGED, 409: REFUSED, 504: LATE },
} as const;

const DISAGREEMENT = {
  error:
    'no majority of the voters responds with clocks within a minute of each other: start the voters, correct their clocks and try again',
  code: 'clocks_disagree',
} as const;

export const CLUSTER_API = feature({ section: 'Cluster', scope: 'cluster', schemas }, [
  route({
    on: 'GET /api/v1/system/raft/membership',
    id: 'showMembership',
    role: 'admin',
    servesWithoutLeader: true,
    summary: 'Shows the members as the leader sees them.',
    responses: {
      200: returns(
        schemas.MembershipAnswer,
        { engine: 'raft', membership: MEMBERSHIP },
        'The membership. A node that cannot reach the leader returns its own view.',
      ),
    },
    handle: async ({ edge }) => ({ engine: 'raft', membership: await membershipOf(edge) }),
  }),
  route({
    ...CHANGE,
    on: 'POST /api/v1/system/raft/membership/learners',
    id: 'addLearner',
    summary: 'Adds a learner: a node that replicates the log but does not vote.',
    query: TIMEOUT,
    body: takes(schemas.LearnerBody, {
      'a fourth node': { id: 4, raft: 'queen-3:7400', http: 'queen-3:6632' },
    }),
    handle: (call) =>
      change(call, (changer) => {
        const { id, nodeId, raft, http } = call.body;
        if (parsePlace(placeText({ raft, http })) === undefined)
          throw new BrokerError(
            'bad_request',
            'raft and http must be addresses like "10.0.0.4:6633"',
          );
        return changer.addLearner((id ?? nodeId) as NodeId, { raft, http });
      }),
  }),
  route({
    ...CHANGE,
    on: 'POST /api/v1/system/raft/membership/promote',
    id: 'promote',
    summary: 'Promotes learners that have caught up to voters.',
    query: { ...TIMEOUT, ...FORCE },
    body: takes(schemas.PromoteBody, { one: { ids: [4] } }),
    handle(call) {
      const { ids, id, force = call.query.force } = call.body;
      return change(call, (changer) => changer.promote((ids ?? [id]) as NodeId[], force));
    },
  }),
  route({
    ...CHANGE,
    on: 'PUT /api/v1/system/raft/membership/voters',
    id: 'setVoters',
    input: { isDestructive: true },
    summary:
      'Replaces the set of voters: promotes the listed learners, then removes the other voters.',
    query: { ...TIMEOUT, ...FORCE },
    body: takes(schemas.VotersBody, { replace: { voters: [1, 2, 4] } }),
    handle(call) {
      const { voters, force = call.query.force } = call.body;
      return change(call, (changer) => changer.setVoters([...new Set(voters)] as NodeId[], force));
    },
  }),
  route({
    ...CHANGE,
    on: 'DELETE /api/v1/system/raft/membership/members/:nodeId',
    id: 'removeMember',
    summary: 'Removes a member.',
    query: TIMEOUT,
    handle: (call) => change(call, (changer) => changer.remove(memberId(call.params.nodeId))),
  }),
  route({
    ...CHANGE,
    on: 'POST /api/v1/system/raft/transfer',
    id: 'transferLeadership',
    summary: 'Transfers leadership to another voter.',
    query: TIMEOUT,
    body: mayTake(schemas.TransferBody, { 'to node 2': { to: 2 } }),
    responses: {
      409: REFUSED,
      504: LATE,
      200: returns(schemas.TransferAnswer, { ok: true, leader: 2 }),
    },
    handle: ({ edge, query, body }) =>
      refusable(edge, async () => {
        const leader = await transfer(edge, (body?.to ?? 0) as NodeId | 0, query.timeoutMs);
        return { ok: true, leader } as const;
      }),
  }),
  route({
    on: 'POST /api/v1/system/clock/reset',
    id: 'resetClock',
    takesIdempotencyKey: false,
    role: 'admin',
    input: { isDestructive: true },
    summary: 'Sets the clock that stamps messages to the wall clock of a majority of the voters.',
    responses: {
      200: returns(
        schemas.ClockReset,
        {
          before: '2026-07-31T11:02:44.512Z',
          after: '2026-07-30T11:02:44.512Z',
          movedMs: -86_400_000,
        },
        'The clock is set. Leases, timers and TTLs keep their remaining time.',
      ),
      409: returns(
        schemas.ClockRefusal,
        DISAGREEMENT,
        'The voters do not agree on the time. Nothing changed.',
      ),
    },
    async handle({ edge, exchange }) {
      const dateUs = await agreedDateUs(edge);
      if (dateUs === undefined) return new Reply(409, DISAGREEMENT);
      const write = { exchange, timeoutMs: SET_CLOCK_TIMEOUT_MS };
      const command = { kind: 'setClock', dateUs, mayGoBack: true } as const;
      const { beforeUs, afterUs } = await submitCommand(edge, write, command);
      const movedMs = Math.round((afterUs - beforeUs) / 1000);
      return { before: formatTimestampMs(beforeUs), after: formatTimestampMs(afterUs), movedMs };
    },
  }),
  route({
    on: 'GET /api/v1/raft/status',
    id: 'raftStatus',
    role: 'read-write',
    servesWithoutLeader: true,
    summary: 'Shows the Raft status of this node.',
    responses: {
      200: returns(schemas.RaftStatusAnswer, {
        ...NODE,
        replication: [],
        engine: 'raft',
        clusterId: '01936f5d-0a11-7f3e-b2c4-9e8d7c6b5a03',
        clusterVersion: 5,
        self: 1,
        voters: 1,
        singleNode: true,
      }),
    },
    handle: ({ edge }) => status(edge),
  }),
  route({
    on: 'GET /api/v1/raft/members',
    id: 'raftMembers',
    role: 'read-write',
    servesWithoutLeader: true,
    summary: 'Collects the Raft status of every member.',
    responses: {
      200: returns(
        schemas.RaftMembersAnswer,
        {
          engine: 'raft',
          clusterId: '01936f5d-0a11-7f3e-b2c4-9e8d7c6b5a03',
          clusterVersion: 5,
          leaderId: 1,
          term: 3,
          self: 1,
          voters: 1,
          members: [{ ...NODE, matchIndex: 120, heartbeatAgeMs: 0, lagEntries: 0 }],
        },
        'All members, including unreachable ones.',
      ),
    },
    handle: ({ edge }) => raftMembers(edge),
  }),
  route({
    on: 'GET /api/v1/raft/liveness',
    id: 'raftLiveness',
    role: 'read-write',
    servesWithoutLeader: true,
    summary: 'Shows when each member was last heard from, as this node sees it.',
    responses: {
      200: returns(schemas.RaftLivenessAnswer, {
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
      }),
    },
    handle: ({ edge }) => liveness(edge),
  }),
]);
