// Status: the facts of all members, and Queen MQ's summaries of queues and of the node.

import {
  MONITORING_READ,
  RANGE_EXAMPLE,
  RANGE_QUERY,
  SELECTION_QUERY,
} from '../analytics/routes.ts';
import { PlainError } from '../error-schemas.ts';
import { COUNTS, MICROSECONDS, MILLISECONDS, QUEUE_ID, QUEUE_OPTIONS } from '../examples.ts';
import { BAD_QUERY, pageParameters } from '../../http/operation.ts';
import { QUEUES_API } from '../queues/routes.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { showMembers } from './members.ts';
import {
  PARTITION_PAGE,
  showBuffers,
  showProcess,
  showQueueStatus,
  showSharedState,
} from './node-status.ts';
import {
  BufferStatus,
  MemberFactsList,
  ProcessStatus,
  QueueStatus,
  SCHEMAS,
  SharedState,
  StatusAnalytics,
  StatusSummary,
} from './schemas.ts';
import { showAnalytics, showStatus } from './summary.ts';

const MEMBER = {
  nodeId: 1,
  local: true,
  role: 'voter',
  state: 'leader',
  reachable: true,
  identityRefused: false,
  error: null,
  raftAddr: 'queen-0:7400',
  httpAddr: 'queen-0:6632',
  supportedVersion: 5,
  hostname: 'queen-0',
  version: '0.6.0',
  clusterVersion: 5,
  uptimeSeconds: 3600,
  appliedIndex: 1200,
  lagEntries: 0,
  heartbeatAgeMs: 0,
  wallClock: MILLISECONDS,
  clockSkewMs: 0,
  clusterClockOffsetMs: 0,
  internalErrors: { count: 0, lastAt: null, lastWork: null, setAside: [] },
  roundTripMs: 0,
  disk: {
    usedBytes: 2e9,
    freeBytes: 8e9,
    usedRatio: 0.2,
    highWatermark: 0.85,
    lowWatermark: 0.8,
    full: false,
  },
  openFiles: { used: 80, limit: 65_536 },
  memory: { rssBytes: 2e8, heapUsedBytes: 4e7, limitBytes: 2e9 },
  exposure: { address: '0.0.0.0', authenticated: true, tls: false, open: false },
};

const SUMMARY = {
  ...RANGE_EXAMPLE,
  pointCount: 0,
  throughput: [],
  queues: [
    {
      id: QUEUE_ID,
      name: 'orders',
      namespace: 'orders',
      task: '',
      partitions: 2,
      totalConsumed: 7,
    },
  ],
  messages: {
    ...COUNTS,
    failed: 0,
    requests: { push: 3, pop: 4, ack: 7 },
    batchEfficiency: { push: 4, pop: 2, ack: 1 },
  },
  leases: { active: 1, partitionsWithLeases: 1, totalBatchSize: 1, totalAcked: 0 },
  deadLetterQueue: { totalMessages: 0, currentMessages: 0, affectedPartitions: 0, topErrors: [] },
  workers: [],
  errors: { dbErrors: 0, ackFailed: 0, dlqMessages: 0 },
  statsAge: 0,
  engine: 'raft',
};

const OF_NODES: readonly RouteRecord[] = [
  {
    ...MONITORING_READ,
    path: '/api/v1/status/members',
    scope: 'cluster',
    servesWithoutLeader: true,
    id: 'showMemberFacts',
    summary: 'Shows the role, progress, versions, clock, disk, files and memory of every member.',
    responses: {
      200: {
        description: 'The members, including those that did not respond.',
        schema: MemberFactsList,
        example: {
          clusterId: QUEUE_ID,
          clusterVersion: 5,
          leaderId: 1,
          term: 3,
          self: 1,
          complete: true,
          nodesMissing: [],
          members: [MEMBER],
        },
      },
    },
    errors: [],
    handler: (edge) => () => showMembers(edge),
  },
  {
    ...MONITORING_READ,
    path: '/status',
    scope: 'cluster',
    id: 'showProcessStatus',
    summary: 'Shows which process responds.',
    responses: {
      200: {
        description: 'The process.',
        schema: ProcessStatus,
        example: {
          status: 'ok',
          engine: 'raft',
          nodeId: 1,
          hostname: 'queen-0',
          version: '0.6.0',
          uptimeSeconds: 3600,
        },
      },
    },
    errors: [],
    handler: (edge) => () => showProcess(edge),
  },
  {
    ...MONITORING_READ,
    path: '/api/v1/status/buffers',
    scope: 'cluster',
    id: 'showBuffers',
    summary: 'Shows how many log entries this node has not applied.',
    responses: {
      200: {
        description: 'The count.',
        schema: BufferStatus,
        example: { pending: 0, failed: 0, worker: 0, engine: 'raft', spool: false },
      },
    },
    errors: [],
    handler: (edge) => () => showBuffers(edge),
  },
  {
    ...MONITORING_READ,
    path: '/api/v1/system/shared-state',
    role: 'admin',
    scope: 'cluster',
    id: 'showSharedState',
    summary: 'Shows how far this node’s copy of the replicated state is.',
    responses: {
      200: {
        description: 'The log positions.',
        schema: SharedState,
        example: {
          enabled: true,
          reason: 'raft_state_machine',
          appliedIndex: 1200,
          durableIndex: 1200,
          queues: 1,
        },
      },
    },
    errors: [],
    handler: (edge) => () => showSharedState(edge),
  },
];

const OF_QUEUES: readonly RouteRecord[] = [
  {
    ...MONITORING_READ,
    path: '/api/v1/status',
    scope: 'tenant',
    id: 'showStatus',
    summary: 'Shows throughput over a range, and the totals of the queues that hold messages.',
    query: [...RANGE_QUERY, ...SELECTION_QUERY],
    responses: {
      200: {
        description: 'The summary; throughput is newest first.',
        schema: StatusSummary,
        example: SUMMARY,
      },
      400: BAD_QUERY,
    },
    handler: (edge) => (exchange) => showStatus(edge, exchange),
  },
  {
    ...QUEUES_API.routes.find(({ id }) => id === 'listQueues')!,
    path: '/api/v1/status/queues',
    section: MONITORING_READ.section,
    id: 'listQueueStatus',
    summary: 'Lists queues, exactly as `/api/v1/resources/queues` does.',
  },
  {
    ...MONITORING_READ,
    path: '/api/v1/status/queues/:queue',
    scope: 'tenant',
    id: 'showQueueStatus',
    summary: 'Shows a queue with its options, totals and partitions.',
    query: pageParameters(PARTITION_PAGE),
    responses: {
      200: {
        description: 'The queue.',
        schema: QueueStatus,
        example: {
          queue: {
            id: QUEUE_ID,
            name: 'orders',
            namespace: 'orders',
            task: '',
            priority: 0,
            createdAt: MICROSECONDS,
            config: QUEUE_OPTIONS,
          },
          partitions: [],
          partitionCount: 2,
          totals: { messages: COUNTS },
        },
      },
      400: BAD_QUERY,
      404: {
        description: 'No such queue.',
        schema: PlainError,
        example: { error: 'Queue not found' },
      },
    },
    handler: (edge) => (exchange) => showQueueStatus(edge, exchange),
  },
  {
    ...MONITORING_READ,
    path: '/api/v1/status/analytics',
    scope: 'tenant',
    id: 'showStatusAnalytics',
    summary: 'Counts the messages pushed in a range.',
    query: [...RANGE_QUERY, ...SELECTION_QUERY],
    responses: {
      200: {
        description: 'One point for the whole range.',
        schema: StatusAnalytics,
        example: {
          dataPoints: [{ timestamp: MILLISECONDS, messages: 12 }],
          interval: 'hour',
          ...RANGE_EXAMPLE.timeRange,
          nodesMissing: [],
        },
      },
      400: BAD_QUERY,
    },
    handler: (edge) => (exchange) => showAnalytics(edge, exchange),
  },
];

export const STATUS_API: Feature = { routes: [...OF_NODES, ...OF_QUEUES], schemas: SCHEMAS };
