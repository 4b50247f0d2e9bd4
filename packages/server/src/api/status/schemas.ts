// Responses of the status routes.

import { z } from 'zod';
import { Amount, EVENT_LOOP, LAG, NodesMissing, RANGE, WorkerRow } from '../analytics/schemas.ts';
import { CatchUp } from '../cluster/schemas.ts';
import { QueueOptions } from '../configure/schemas.ts';
import { Count, Microseconds, Milliseconds, PendingIsLowerBound, Uuid } from '../fields.ts';
import { LinkStatus } from '../link/schemas.ts';
import { QueueDetail } from '../queues/schemas.ts';

export const MemberFacts = z
  .object({
    nodeId: Count,
    local: z.boolean().describe('Whether it is the node that responded.'),
    role: z.enum(['voter', 'learner']),
    state: z.enum(['leader', 'follower', 'candidate', 'learner', 'unreachable']),
    reachable: z.boolean().describe('Whether the responding node or another member reaches it.'),
    problem: z
      .enum(['unreachable', 'identity_refused', 'restored', 'cut_off', 'no_leader', 'behind'])
      .nullable()
      .describe(
        'Why it does not count for the quorum. `restored`: it lacks entries that it had acknowledged. `cut_off`: its connections with the leader do not work.',
      ),
    catchUp: CatchUp,
    link: LinkStatus.optional(),
    identityRefused: z
      .boolean()
      .describe(
        'Whether it or the leader reports that its data directory is not the one that joined the cluster.',
      ),
    error: z.string().nullable().describe('Why facts are missing.'),
    raftAddr: z.string(),
    httpAddr: z.string(),
    supportedVersion: Count.nullable().describe('The highest cluster version that it supports.'),
    hostname: z.string().nullable(),
    version: z.string().nullable(),
    clusterVersion: Count.nullable(),
    uptimeSeconds: Count.nullable(),
    appliedIndex: Count.nullable(),
    lagEntries: Count.nullable().describe('Entries of the leader that it does not have.'),
    heartbeatAgeMs: Count.nullable(),
    wallClock: Milliseconds.nullable(),
    clockSkewMs: z
      .int()
      .nullable()
      .describe('Its clock minus that of the responding node, within half of `roundTripMs`.'),
    clusterClockOffsetMs: z
      .int()
      .nullable()
      .describe('The cluster’s clock, which stamps messages, minus its wall clock.'),
    roundTripMs: Amount.nullable(),
    internalErrors: z
      .object({
        count: Count.describe('Since the node started.'),
        lastAt: Milliseconds.nullable(),
        lastWork: z.string().nullable().describe('The route, command or job that failed last.'),
        setAside: z
          .array(z.object({ work: z.string(), retryAt: Milliseconds }))
          .describe('What the leader skips or refuses because it failed.'),
      })
      .nullable()
      .describe('Unexpected exceptions that the node survived.'),
    disk: z
      .object({
        usedBytes: Count,
        freeBytes: Count,
        usedRatio: Amount,
        highWatermark: Amount.describe('The ratio from which pushes are refused.'),
        lowWatermark: Amount.describe('The ratio below which they are accepted again.'),
        full: z.boolean().describe('Whether it refuses pushes because a voter’s disk is full.'),
      })
      .nullable(),
    openFiles: z.object({ used: Count, limit: Count }).nullable().describe('Only on Linux.'),
    memory: z.object({ rssBytes: Count, heapUsedBytes: Count, limitBytes: Count }).nullable(),
    convertedRatio: Amount.optional().describe(
      'Only while it converts the messages of an older release to segments: the part that is done.',
    ),
    damagedSegments: Amount.optional().describe('Only while segment files wait for their repair.'),
    zoneData: z.string().optional().describe('The release of its time zone data, such as `2026c`.'),
    numbersUsed: z
      .record(z.string(), Amount)
      .optional()
      .describe(
        'The used part of the numbers for queues, groups, partitions and dead letters, from 0 to 1.',
      ),
    exposure: z
      .object({
        address: z.string(),
        authenticated: z.boolean(),
        tls: z.boolean(),
        open: z.boolean().describe('It listens beyond loopback without authentication.'),
      })
      .nullable(),
  })
  .describe('One member of the cluster. What is not known is null.');

/** Every member with its facts. */
export const MemberFactsList = z
  .object({
    clusterId: z.string(),
    clusterVersion: Count,
    leaderId: Count.describe('0 without a leader.'),
    term: Count,
    self: Count,
    complete: z.boolean(),
    nodesMissing: NodesMissing,
    quorum: z
      .object({
        canCommit: z.boolean().describe('Whether a write would commit. False on a standby.'),
        toleratedFailures: Count.describe('How many members can stop now, whichever they are.'),
        brokenLinks: z
          .array(z.array(Count))
          .describe('Pairs of responding voters that are not known to reach each other.'),
        needsRecovery: z
          .boolean()
          .describe('Too few voters have their data to elect a leader, even if all are started.'),
      })
      .describe('From the positions and connections that the members report.'),
    members: z.array(MemberFacts),
  })
  .describe('The cluster as one member sees it.');

const TOTALS = {
  total: Count,
  pending: Count,
  processing: Count,
  completed: Count,
  deadLetter: Count,
  pendingIsLowerBound: PendingIsLowerBound,
};

/** Throughput over a range, and the present totals. */
export const StatusSummary = z
  .object({
    ...RANGE,
    pointCount: Count,
    throughput: z.array(
      z.object({
        timestamp: Milliseconds,
        ingested: Count,
        processed: Count,
        popMessages: Count,
        ingestedPerSecond: Amount,
        processedPerSecond: Amount,
        popPerSecond: Amount,
        ...LAG,
        ...EVENT_LOOP,
        minFreeSlots: z.null(),
        dbErrors: Count,
        ackFailed: Count,
        dlqCount: Count,
        queenCpuUserPct: Amount.nullable(),
        queenCpuSysPct: Amount.nullable(),
        queenRssMb: Amount.nullable(),
        dbPoolActive: z.null(),
        dbPoolIdle: z.null(),
        dbPoolSize: z.null(),
      }),
    ),
    queues: z.array(
      z.object({
        id: Uuid,
        name: z.string(),
        namespace: z.string(),
        task: z.string(),
        partitions: Count,
        totalConsumed: Count,
      }),
    ),
    messages: z.object({
      ...TOTALS,
      failed: Count.describe('Failed acks in the range.'),
      requests: z.object({ push: Count, pop: Count, ack: Count }),
      batchEfficiency: z.object({ push: Amount, pop: Amount, ack: Amount }),
    }),
    leases: z.object({
      active: Count,
      partitionsWithLeases: Count,
      totalBatchSize: Count,
      totalAcked: Count,
    }),
    deadLetterQueue: z.object({
      totalMessages: Count,
      currentMessages: Count,
      affectedPartitions: Count.describe('Among the newest 200 dead letters, like `topErrors`.'),
      topErrors: z.array(z.object({ error: z.string(), count: Count })),
    }),
    workers: z.array(WorkerRow).describe('Empty for a tenant, and for a token with grants.'),
    errors: z.object({ dbErrors: Count, ackFailed: Count, dlqMessages: Count }),
    statsAge: z.literal(0),
    engine: z.literal('raft'),
    nodesMissing: NodesMissing.optional(),
  })
  .describe('Throughput over a range, newest first, and the present totals.');

/** One queue. */
export const QueueStatus = z
  .object({
    queue: z.object({
      id: Uuid,
      name: z.string(),
      namespace: z.string(),
      task: z.string(),
      priority: z.number(),
      createdAt: Microseconds,
      config: QueueOptions,
    }),
    partitions: QueueDetail.shape.partitions,
    partitionCount: Count,
    totals: z.object({ messages: z.object(TOTALS) }),
  })
  .describe('One queue with a page of its partitions.');

/** The messages pushed in a range. */
export const StatusAnalytics = z
  .object({
    dataPoints: z.array(z.object({ timestamp: Milliseconds, messages: Count })),
    interval: z.literal('hour'),
    from: Milliseconds,
    to: Milliseconds,
    nodesMissing: NodesMissing,
  })
  .describe('The messages pushed in a range, as one point.');

export const ProcessStatus = z.object({
  status: z.literal('ok'),
  engine: z.literal('raft'),
  nodeId: Count,
  hostname: z.string(),
  version: z.string(),
  uptimeSeconds: Count,
});

/** The tail of the log. Nothing is ever spooled. */
export const BufferStatus = z.object({
  pending: Count.describe('Log entries that are not applied yet.'),
  failed: z.literal(0),
  worker: z.literal(0),
  engine: z.literal('raft'),
  spool: z.literal(false),
});

/** This node's copy of the state. */
export const SharedState = z.object({
  enabled: z.literal(true),
  reason: z.literal('raft_state_machine'),
  appliedIndex: Count,
  durableIndex: Count,
  queues: Count,
});
