// Responses of health and metrics.

import { z } from 'zod';
import { Count } from '../fields.ts';
import { FollowerState, Generation, LinkRole } from '../link/schemas.ts';

/** A node's place in its cluster. */
export const RaftView = z.object({
  role: z.enum(['leader', 'follower', 'candidate', 'learner', 'stopped']),
  leader: z.boolean(),
  term: Count,
  applied: Count,
  commit: Count,
  lagEntries: Count,
  quorumAgeMs: Count.nullable().describe('Milliseconds since a quorum last confirmed the leader.'),
  storageReady: z.boolean(),
  link: z
    .object({
      role: LinkRole,
      generation: Generation,
      state: FollowerState.optional(),
      lagMs: Count.optional(),
    })
    .optional()
    .describe('Only in `/health`, and only if the cluster is a standby, has one, or was one.'),
});

export const Health = z.object({
  status: z.enum(['healthy', 'settling']),
  reason: z
    .enum([
      'starting',
      'stopped',
      'identity_refused',
      'no_leader',
      'leader_unreachable',
      'quorum_lost',
      'cannot_commit',
      'apply_lag',
      'catching_up',
    ])
    .optional()
    .describe('Why the node is not ready.'),
  engine: z.literal('raft'),
  version: z.string(),
  raft: RaftView,
});

export const Unwritable = Health.partial({ raft: true }).extend({
  reason: z.enum([...Health.shape.reason.unwrap().options, 'standby', 'fenced']),
});

export const Liveness = z.object({ status: z.enum(['alive', 'stopped']) });

export const Capabilities = z
  .object({
    clusterVersion: Count.describe('As far as this node has applied the log.'),
    capabilities: z
      .array(z.string())
      .describe('The features that this cluster version allows. A later one only adds names.'),
  })
  .describe('What every member of the cluster can do.');

/** A summary of one node's work. */
export const MetricsSummary = z.object({
  uptime: Count.describe('Seconds.'),
  requests: z.object({
    total: Count,
    rate: z.number().describe('Per second, over the last five.'),
  }),
  messages: z.object({
    total: Count,
    rate: z.number().describe('Per second, over the last five.'),
  }),
  memory: z.object({
    rss: Count,
    heapTotal: Count,
    heapUsed: Count,
    external: Count,
    arrayBuffers: Count,
  }),
  cpu: z.object({ user: Count, system: Count }).describe('Microseconds.'),
  engine: z.literal('raft'),
  raft: RaftView,
});

/** This interface as a document. */
export const OpenApi = z.looseObject({ openapi: z.string().regex(/^3\.1\./) });
