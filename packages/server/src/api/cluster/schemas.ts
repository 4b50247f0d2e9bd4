// Bodies and responses of the routes of the cluster itself.

import { z } from 'zod';
import { Count, Milliseconds } from '../fields.ts';

/** How far a member that was away is. */
export const CatchUp = z
  .object({ sentBytes: z.int(), expectedBytes: z.int() })
  .optional()
  .describe('The progress of the snapshot that the leader is sending to the member.');

const NODE_ID_MAX = 2 ** 31 - 1;

/** Id of a node. */
const NodeNumber = z.int().min(1).max(NODE_ID_MAX);

const Address = z.string().describe('`host:port`; empty when it is not known.');

const ClusterVersion = z.int().min(1).describe('Features up to this version are available.');

const SupportedVersion = z
  .int()
  .min(1)
  .nullable()
  .describe('The highest cluster version that the member reports; null while it is not connected.');

/** `POST /system/raft/membership/learners`. */
export const LearnerBody = z
  .object({
    id: NodeNumber.optional(),
    nodeId: NodeNumber.optional(),
    raft: z.string().describe('`host:port` for the other members.'),
    http: z.string().describe('`host:port` for clients.'),
  })
  .refine(
    ({ id, nodeId }) => id !== undefined || nodeId !== undefined,
    'id is missing: send the node id',
  );

/** `POST /system/raft/membership/promote`. */
export const PromoteBody = z
  .object({
    ids: z.array(NodeNumber).min(1).max(64).optional(),
    id: NodeNumber.optional(),
    force: z.boolean().optional().describe('Skip the check that learners have caught up.'),
  })
  .refine(
    ({ ids, id }) => ids !== undefined || id !== undefined,
    'ids is missing: send the node ids, such as [2,3]',
  );

/** `PUT /system/raft/membership/voters`. */
export const VotersBody = z.object({
  voters: z.array(NodeNumber).min(1).max(64),
  force: z.boolean().optional(),
});

/** `POST /system/raft/transfer`. */
export const TransferBody = z.object({
  to: NodeNumber.optional().describe('Default: the voter whose log is most up to date.'),
});

const Member = z
  .object({
    nodeId: NodeNumber,
    voter: z.boolean(),
    raft: Address,
    http: Address,
    matched: Count.nullable().describe('Highest log index known to be on the member’s disk.'),
    lag: Count.nullable().describe('Log entries by which the member lags behind.'),
    lastAckMs: Count.nullable().describe(
      'Milliseconds since the leader last heard from the member.',
    ),
    live: z.boolean(),
    identityRefused: z
      .boolean()
      .describe('The member’s data directory is not the one that joined the cluster.'),
    receivesSnapshot: z.boolean(),
    catchUp: CatchUp,
    supportedVersion: SupportedVersion,
  })
  .describe('A member as the leader sees it.');

/** Who the members are. */
export const Membership = z
  .object({
    nodeId: NodeNumber,
    source: z
      .enum(['leader', 'follower'])
      .describe(
        'The node whose view this is. With `follower`, no leader could be asked and the members’ state is unknown.',
      ),
    viewAgeMs: Count,
    leader: z.int().min(0).describe('0 when there is no leader.'),
    term: Count,
    clusterVersion: ClusterVersion,
    voters: z.array(NodeNumber),
    learners: z.array(NodeNumber),
    joint: z.null(),
    membershipIndex: Count,
    membershipCommitted: z.boolean(),
    changeInFlight: z.boolean(),
    lastLogIndex: Count,
    committedIndex: Count,
    liveWithinMs: Count,
    promoteMaxLag: Count,
    members: z.array(Member),
  })
  .describe('The members of the cluster.');

/** The response to a read of the membership. */
export const MembershipAnswer = z.object({ engine: z.literal('raft'), membership: Membership });

/** Response to a change. */
export const ChangedMembership = z.object({ ok: z.literal(true), membership: Membership });

/** Response to a handover. */
export const TransferAnswer = z.object({ ok: z.literal(true), leader: NodeNumber });

/** A refused change. */
export const ChangeRefusal = z.object({ error: z.string(), code: z.string() });

export const Node = z.object({
  nodeId: NodeNumber,
  hostname: z.string().nullable(),
  raftAddr: Address,
  httpAddr: Address,
  role: z.enum(['voter', 'learner', 'none']),
  state: z.enum(['leader', 'follower', 'candidate', 'learner', 'unreachable']),
  local: z.boolean(),
  reachable: z.boolean(),
  leaderId: z.int().min(0).optional(),
  term: Count.optional(),
  firstLogIndex: Count.optional(),
  lastLogIndex: Count.optional(),
  committedIndex: Count.optional(),
  appliedIndex: Count.optional(),
  durableIndex: Count.optional(),
  quorumAgeMs: Count.nullable().optional(),
  identityRefused: z.boolean().optional(),
  version: z.string().optional(),
  supportedVersion: SupportedVersion,
  uptimeSeconds: Count.optional(),
  error: z.string().nullable(),
});

const Replication = z
  .array(z.object({ nodeId: NodeNumber, matchIndex: Count, heartbeatAgeMs: Count }))
  .nullable()
  .describe('Replication progress of the other members. Only on the leader.');

/** `GET /raft/status`. */
export const RaftStatusAnswer = z.object({
  ...Node.shape,
  replication: Replication,
  engine: z.literal('raft'),
  clusterId: z.string(),
  clusterVersion: ClusterVersion,
  self: NodeNumber,
  voters: Count,
  singleNode: z.boolean(),
});

/** `GET /raft/members`. */
export const RaftMembersAnswer = z.object({
  engine: z.literal('raft'),
  clusterId: z.string(),
  clusterVersion: ClusterVersion,
  leaderId: z.int().min(0),
  term: Count,
  self: NodeNumber,
  voters: Count,
  members: z.array(
    z.object({
      ...Node.shape,
      matchIndex: Count.nullable(),
      heartbeatAgeMs: Count.nullable(),
      lagEntries: Count.nullable(),
    }),
  ),
});

/** `GET /raft/liveness`. */
export const RaftLivenessAnswer = z.object({
  engine: z.literal('raft'),
  nodeId: NodeNumber,
  leaderId: z.int().min(0),
  term: Count,
  viewAgeMs: Count.nullable(),
  viewLeaderId: z.int().min(0),
  members: z.array(
    z.object({
      nodeId: NodeNumber,
      role: z.enum(['voter', 'learner']),
      state: z.enum(['leader', 'follower', 'learner']),
      http: Address,
      raft: Address,
      lastAckMs: Count.nullable(),
      matchIndex: Count.nullable(),
      local: z.boolean(),
    }),
  ),
});

/** The cluster's clock before and after a reset. */
export const ClockReset = z.object({
  before: Milliseconds,
  after: Milliseconds,
  movedMs: z.int().describe('Negative when it was set back; 0 when it was right within a second.'),
});

/** Why the clock was not reset. */
export const ClockRefusal = z.object({ error: z.string(), code: z.literal('clocks_disagree') });
