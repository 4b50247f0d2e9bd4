// Status: the facts of all members, and Queen MQ's summaries of queues and of the node.

import { formatUuid } from '@queen-ts/base';
import { readQueueDetail } from '@queen-ts/engine';
import { showQueueOptions } from '@queen-ts/protocol';
import { rows } from '../../http/response/paced-json.ts';
import { RANGE_QUERY, SELECTION_QUERY } from '../analytics/history-query.ts';
import { RANGE_EXAMPLE } from '../analytics/routes.ts';
import { feature, parameter, returns, route } from '../contract/index.ts';
import { readState } from '../control.ts';
import { COUNTS, MICROSECONDS, MILLISECONDS, QUEUE_ID, QUEUE_OPTIONS } from '../examples.ts';
import { NO_QUEUE, queueNotFound } from '../queues/examples.ts';
import { partitionRow } from '../queues/queue-list.ts';
import { QUEUES_API } from '../queues/routes.ts';
import { showMembers } from './members.ts';
import * as schemas from './schemas.ts';
import { showAnalytics, showStatus } from './summary.ts';

const MEMBER = {
  nodeId: 1,
  local: true,
  role: 'voter',
  state: 'leader',
  reachable: true,
  problem: null,
  identityRefused: false,
  error: null,
  raftAddr: 'queen-0:7400',
  httpAddr: 'queen-0:6632',
  supportedVersion: 5,
  hostname: 'queen-0',
  version: '0.7.0',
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

export const STATUS_API = feature({ section: 'Monitoring', scope: 'cluster', schemas }, [
  route({
    role: 'read-only',
    on: 'GET /api/v1/status/members',
    id: 'showMemberFacts',
    servesWithoutLeader: true,
    summary: 'Shows the role, progress, versions, clock, disk, files and memory of every member.',
    responses: {
      200: returns(
        schemas.MemberFactsList,
        {
          clusterId: QUEUE_ID,
          clusterVersion: 5,
          leaderId: 1,
          term: 3,
          self: 1,
          complete: true,
          nodesMissing: [],
          quorum: { canCommit: true, toleratedFailures: 0, brokenLinks: [], needsRecovery: false },
          members: [MEMBER],
        },
        'The members, including those that did not respond.',
      ),
    },
    handle: showMembers,
  }),
  route({
    role: 'read-only',
    on: 'GET /status',
    id: 'showProcessStatus',
    summary: 'Shows which process responds.',
    responses: {
      200: returns(schemas.ProcessStatus, {
        status: 'ok',
        engine: 'raft',
        nodeId: 1,
        hostname: 'queen-0',
        version: '0.7.0',
        uptimeSeconds: 3600,
      }),
    },
    handle({ edge }) {
      const { nodeId, hostname, version, uptimeSeconds } = edge.admin.view();
      return { status: 'ok', engine: 'raft', nodeId, hostname, version, uptimeSeconds };
    },
  }),
  route({
    role: 'read-only',
    on: 'GET /api/v1/status/buffers',
    id: 'showBuffers',
    summary: 'Shows how many log entries this node has not applied.',
    responses: {
      200: returns(schemas.BufferStatus, {
        pending: 0,
        failed: 0,
        worker: 0,
        engine: 'raft',
        spool: false,
      }),
    },
    handle({ edge }) {
      const { lastIndex, appliedIndex } = edge.broker.status();
      const pending = Math.max(0, lastIndex - appliedIndex);
      return { pending, failed: 0, worker: 0, engine: 'raft', spool: false };
    },
  }),
  route({
    on: 'GET /api/v1/system/shared-state',
    id: 'showSharedState',
    role: 'admin',
    summary: 'Shows how far this node’s copy of the replicated state is.',
    responses: {
      200: returns(schemas.SharedState, {
        enabled: true,
        reason: 'raft_state_machine',
        appliedIndex: 1200,
        durableIndex: 1200,
        queues: 1,
      }),
    },
    handle({ edge }) {
      const { appliedIndex, durableIndex } = edge.admin.view();
      const { queues } = edge.broker.status();
      return { enabled: true, reason: 'raft_state_machine', appliedIndex, durableIndex, queues };
    },
  }),
  route({
    role: 'read-only',
    on: 'GET /api/v1/status',
    id: 'showStatus',
    scope: 'tenant',
    summary: 'Shows throughput over a range, and the totals of the queues that hold messages.',
    query: { ...RANGE_QUERY, ...SELECTION_QUERY },
    responses: {
      200: returns(schemas.StatusSummary, SUMMARY, 'The summary; throughput is newest first.'),
    },
    handle: showStatus,
  }),
  {
    ...QUEUES_API.routes.find(({ id }) => id === 'listQueues')!,
    path: '/api/v1/status/queues',
    id: 'listQueueStatus',
    section: 'Monitoring',
    summary: 'Lists queues, exactly as `/api/v1/resources/queues` does.',
  },
  route({
    role: 'read-only',
    on: 'GET /api/v1/status/queues/:queue',
    id: 'showQueueStatus',
    scope: 'tenant',
    summary: 'Shows a queue with its options, totals and partitions.',
    responses: {
      200: returns(schemas.QueueStatus, {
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
      }),
      404: NO_QUEUE,
    },
    query: parameter.page(10_000, 10_000),
    async handle({ edge, params: { queue: name }, query }) {
      const detail = await readState(edge, (view) => readQueueDetail(view, name, query));
      if (detail === undefined) return queueNotFound();
      const { id, options, createdUs, partitions, partitionCount } = detail;
      const { namespace, task, priority } = options;
      const { calendar } = edge.broker;
      const [createdAt, config] = [calendar.formatUs(createdUs), showQueueOptions(options)];
      return {
        queue: { id: formatUuid(id), name, namespace, task, priority, createdAt, config },
        partitions: rows(partitions, (row) => partitionRow(row, calendar)),
        partitionCount,
        totals: { messages: detail.totals },
      };
    },
  }),
  route({
    role: 'read-only',
    on: 'GET /api/v1/status/analytics',
    id: 'showStatusAnalytics',
    scope: 'tenant',
    summary: 'Counts the messages pushed in a range.',
    query: { ...RANGE_QUERY, ...SELECTION_QUERY },
    responses: {
      200: returns(
        schemas.StatusAnalytics,
        {
          dataPoints: [{ timestamp: MILLISECONDS, messages: 12 }],
          interval: 'hour',
          ...RANGE_EXAMPLE.timeRange,
          nodesMissing: [],
        },
        'One point for the whole range.',
      ),
    },
    handle: showAnalytics,
  }),
]);
