// Flow control: the pauses of queues and groups, and the limits of groups.

import { bodyHandler } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { MILLISECONDS } from '../examples.ts';
import { BAD_QUERY, ignoredParameter, READ_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import type { ResponseShape } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import {
  askedPause,
  groupPlace,
  LIST_LIMITS,
  listControls,
  pause,
  queuePlace,
  resume,
  setLimits,
  setPartitionPause,
  showLimits,
} from './flow-control.ts';
import type { Place } from './flow-control.ts';
import {
  FlowControl,
  FlowControlChange,
  FlowControlList,
  LimitsBody,
  OperationRefusal,
  PartitionPauseChange,
  PauseBody,
  SCHEMAS,
} from './schemas.ts';
import { nameParameter } from '../name-in-query.ts';

const GROUP = '/api/v1/consumer-groups/:group/queues/:queue';
const QUEUE = '/api/v1/resources/queues/:queue';

const UNLIMITED = {
  queue: 'orders',
  group: 'billing',
  pause: null,
  rate: null,
  partitionRate: null,
  maxInFlight: null,
  inFlight: 0,
};
const LIMITED = { ...UNLIMITED, rate: { count: 100, perMs: 1000, burst: 100 }, maxInFlight: 20 };

/** The response of every operator's route for a missing queue. */
export const NO_QUEUE: ResponseShape = {
  description: 'No such durable queue.',
  schema: OperationRefusal,
  example: {
    success: false,
    code: 'no_such_queue',
    error: 'there is no queue "orders": push to it or configure it first',
  },
};

const CHANGE = {
  role: 'read-write',
  scope: 'tenant',
  takesIdempotencyKey: true,
  errors: [...WRITE_ERRORS, 'name_too_long', 'storage_quota_exceeded'],
} as const;

function changed(state: object): RouteRecord['responses'] {
  const example = { success: true, changed: true, groupCreated: false, ...state };
  return {
    200: { description: 'The state after the request.', schema: FlowControlChange, example },
    404: NO_QUEUE,
  };
}

function pauseRoutes(
  scope: 'queue' | 'group',
  placeOf: (exchange: Exchange) => Place,
): RouteRecord[] {
  const isQueue = scope === 'queue';
  const path = isQueue ? QUEUE : GROUP;
  const name = isQueue ? 'Queue' : 'Group';
  const what = isQueue ? 'every group of a queue' : 'one group in one queue';
  const shared = {
    ...CHANGE,
    method: 'POST',
    section: isQueue ? 'Queues' : 'Consumer groups',
  } as const;
  const resumed = { ...UNLIMITED, group: isQueue ? null : 'billing' };
  const shown = { scope, by: 'alice', reason: 'migration', at: MILLISECONDS, until: null };
  return [
    {
      ...shared,
      path: `${path}/pause`,
      id: `pause${name}`,
      summary: `Stops delivery to ${what}.`,
      description:
        'Pushes, acks and renewals go on. A pause never shortens one that is already in force.',
      input: { isDestructive: true },
      body: {
        schema: PauseBody,
        isRequired: false,
        examples: {
          'until resumed': { by: 'alice', reason: 'migration' },
          'for 30 seconds': { durationMs: 30_000 },
        },
      },
      responses: changed({ ...resumed, pause: shown }),
      handler: (edge) =>
        bodyHandler(edge, (exchange, body) => pause(edge, exchange, body, placeOf(exchange))),
    },
    {
      ...shared,
      path: `${path}/resume`,
      id: `resume${name}`,
      summary: `Ends the pause of a ${scope}, and wakes waiting pops.`,
      responses: changed(resumed),
      handler: (edge) =>
        bodyHandler(edge, (exchange, body) => resume(edge, { exchange, body }, placeOf(exchange))),
    },
  ];
}

function partitionResponses(shown: object | null): RouteRecord['responses'] {
  const example = {
    success: true,
    changed: true,
    queue: 'orders',
    group: 'billing',
    partition: 'cust-42',
    pause: shown,
  };
  return {
    200: { description: 'The state after the request.', schema: PartitionPauseChange, example },
    404: { ...NO_QUEUE, description: 'No such queue, group or partition.' },
  };
}

const PARTITION_PAUSES: readonly RouteRecord[] = [
  {
    ...CHANGE,
    method: 'POST',
    section: 'Consumer groups',
    path: `${GROUP}/partitions/:partition/pause`,
    id: 'pausePartition',
    summary: 'Stops delivery from one partition to one group.',
    input: { isDestructive: true },
    query: [nameParameter('partition')],
    body: {
      schema: PauseBody,
      isRequired: false,
      examples: { 'until resumed': { by: 'alice', reason: 'dispute' } },
    },
    responses: partitionResponses({
      scope: 'group',
      partitionOnly: true,
      by: 'alice',
      reason: 'dispute',
      at: MILLISECONDS,
      until: null,
    }),
    errors: [...CHANGE.errors, 'state_full'],
    handler: (edge) =>
      bodyHandler(edge, (exchange, body) =>
        setPartitionPause(edge, { exchange, body }, askedPause(exchange, body)),
      ),
  },
  {
    ...CHANGE,
    method: 'POST',
    section: 'Consumer groups',
    path: `${GROUP}/partitions/:partition/resume`,
    id: 'resumePartition',
    summary: 'Ends the pause of a partition, and wakes waiting pops.',
    query: [nameParameter('partition')],
    responses: partitionResponses(null),
    handler: (edge) =>
      bodyHandler(edge, (exchange, body) => setPartitionPause(edge, { exchange, body })),
  },
];

const LIMITS: readonly RouteRecord[] = [
  {
    ...CHANGE,
    method: 'PUT',
    section: 'Consumer groups',
    path: `${GROUP}/limits`,
    id: 'setGroupLimits',
    summary: 'Sets a group’s delivery rate and in-flight limit, across all workers and nodes.',
    input: { isDestructive: true },
    body: {
      schema: LimitsBody,
      isRequired: true,
      examples: {
        'whole group': { rate: { count: 100, perMs: 1000 }, maxInFlight: 20 },
        'no limits': {},
        'each partition': { partitionRate: { count: 5, perMs: 60_000 } },
      },
    },
    responses: changed(LIMITED),
    handler: (edge) => bodyHandler(edge, (exchange, body) => setLimits(edge, exchange, body)),
  },
  {
    method: 'GET',
    section: 'Consumer groups',
    path: `${GROUP}/limits`,
    role: 'read-only',
    scope: 'tenant',
    id: 'showGroupLimits',
    summary: 'Shows a group’s limits, and the pause that holds it back.',
    responses: {
      200: { description: 'Null where no limit is set.', schema: FlowControl, example: LIMITED },
      404: NO_QUEUE,
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => showLimits(edge, exchange),
  },
  {
    method: 'GET',
    section: 'Consumer groups',
    path: '/api/v1/flow-control',
    role: 'read-only',
    scope: 'tenant',
    id: 'listFlowControls',
    summary: 'Lists the queues, groups and partitions that are paused or limited.',
    query: [
      { name: 'queue', description: 'Filter by queue.', schema: { type: 'string' } },
      {
        name: 'limit',
        description: `Maximum number of rows, up to ${LIST_LIMITS.limitMax}.`,
        schema: { type: 'integer', default: LIST_LIMITS.limitDefault },
      },
      ignoredParameter('offset', 'integer'),
    ],
    responses: {
      200: {
        description: 'Queues come first. Each row has its own pause only.',
        schema: FlowControlList,
        example: { items: [LIMITED], truncated: false },
      },
      400: BAD_QUERY,
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => listControls(edge, exchange),
  },
];

export const FLOW_CONTROL_API: Feature = {
  routes: [
    ...LIMITS,
    ...pauseRoutes('group', groupPlace),
    ...pauseRoutes('queue', queuePlace),
    ...PARTITION_PAUSES,
  ],
  schemas: SCHEMAS,
};
