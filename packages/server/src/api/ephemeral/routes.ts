// Ephemeral queues: in memory, on the member that owns the partition.

import { bodyHandler } from '../control.ts';
import { MaintenanceBody } from '../maintenance/schemas.ts';
import { BAD_QUERY, READ_ERRORS, textFilter, WRITE_ERRORS } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import {
  ack,
  configure,
  depth,
  list,
  popHandler,
  pushHandler,
  refuseInternal,
  remove,
  reset,
  showSwitch,
  switchHandler,
} from './ephemeral.ts';
import * as schemas from './schemas.ts';

const ALL_NODES = {
  name: 'allNodes',
  description: 'Covers the partitions of all nodes. It fails if one of them does not respond.',
  schema: { type: 'boolean', default: false },
} as const;

const BASE = '/api/v1/ephemeral';
const SWITCH_PATH = '/api/v1/system/ephemeral';
const ID = 'e:5d0f6a3b8c02a1b3:Default:4294967296.16384';

const OPTIONS = { maxLength: 500, policy: 'dropOldest', ttlSeconds: 60 };

const QUEUE = {
  queue: 'presence',
  tier: 'declared',
  depth: 2,
  bytes: 30,
  partitions: 1,
  groups: 1,
  drops: { bounds: 0, ttl: 0, retry: 0 },
  options: {
    maxBytes: 16_777_216,
    maxLength: 500,
    policy: 'dropOldest',
    ttlSeconds: 60,
    leaseSeconds: 30,
    retryLimit: 5,
    windowBuffer: null,
  },
};

/** The errors that any request to a partition's owner may return. */
const OWNER_ERRORS = [
  'bad_request',
  'ephemeral_bad_request',
  'ephemeral_forward_failed',
  'owner_moved',
  'overloaded',
  'internal',
] as const;

const section = 'Ephemeral queues';

const DATA: readonly RouteRecord[] = [
  {
    method: 'POST',
    path: `${BASE}/push`,
    role: 'write-only',
    scope: 'tenant',
    id: 'ephemeralPush',
    input: {
      createsNames: true,
      unsupported: ['headers', 'expectedOffset'],
      reviewsBodyOnDemand: true,
    },
    section,
    takesIdempotencyKey: true,
    summary: 'Pushes messages to an in-memory queue, all or nothing.',
    description:
      'The first push or pop creates the queue. If the node that owns a partition crashes, that ' +
      'partition’s messages are lost.',
    body: {
      schema: schemas.EphemeralPushBody,
      isRequired: true,
      examples: {
        'two messages': {
          queue: 'presence',
          partition: 'room-7',
          messages: [{ payload: { user: 'ada' } }, { payload: 'ping' }],
        },
      },
    },
    responses: {
      201: {
        description: 'The messages are available to consumers.',
        schema: schemas.EphemeralPushAnswer,
        example: { pushed: 2 },
      },
    },
    errors: [
      ...OWNER_ERRORS,
      'body_too_large',
      'queue_full',
      'rate_limited',
      'ephemeral_disabled',
      'ephemeral_unavailable',
    ],
    handler: pushHandler,
  },
  {
    method: 'GET',
    path: `${BASE}/pop`,
    role: 'read-write',
    scope: 'tenant',
    id: 'ephemeralPop',
    input: { unsupported: ['where'] },
    section,
    summary: 'Pops messages under a lease. An empty result is also a 200.',
    description:
      'Each group receives every message. Consumers without a group share one default group.',
    query: [
      { ...textFilter('queue', 'Created when it does not exist.'), isRequired: true },
      textFilter('partition', 'Default: any partition, on any node.'),
      textFilter('group', 'Default: the group shared by all consumers that name none.'),
      {
        name: 'batch',
        description: 'Maximum number of messages, up to 10000.',
        schema: { type: 'integer', default: 1 },
      },
      {
        name: 'wait',
        description: 'Wait for messages when there are none.',
        schema: { type: 'boolean', default: false },
      },
      {
        name: 'timeout',
        description: 'Milliseconds to wait, up to 300000; default `DEFAULT_TIMEOUT`.',
        schema: { type: 'integer' },
      },
      {
        name: 'commitOnDelivery',
        description: 'Acknowledge on delivery instead of leasing.',
        schema: { type: 'boolean', default: false },
      },
      {
        name: 'autoAck',
        description: 'Alias of `commitOnDelivery`.',
        schema: { type: 'boolean', default: false },
      },
    ],
    responses: {
      200: {
        description: 'The messages, in order within each partition. May be empty.',
        schema: schemas.EphemeralPopAnswer,
        example: {
          queue: 'presence',
          messages: [{ id: ID, partition: 'Default', payload: { user: 'ada' }, attempts: 0 }],
        },
      },
    },
    errors: [
      ...OWNER_ERRORS,
      'ephemeral_disabled',
      'ephemeral_unavailable',
      'ephemeral_quota_exceeded',
    ],
    countsOwnResponse: true,
    handler: popHandler,
  },
  {
    method: 'POST',
    path: `${BASE}/ack`,
    role: 'read-write',
    scope: 'tenant',
    id: 'ephemeralAck',
    input: { reviewsBodyOnDemand: true },
    section,
    takesIdempotencyKey: true,
    summary: 'Acknowledges leased messages.',
    body: {
      schema: schemas.EphemeralAckBody,
      isRequired: true,
      examples: {
        'one completed, one to retry': {
          queue: 'q',
          acks: [{ id: ID }, { id: ID, status: 'retry' }],
        },
      },
    },
    responses: {
      200: {
        description: 'One outcome per ack, in request order.',
        schema: schemas.EphemeralAckAnswer,
        example: { results: [{ id: ID, outcome: 'acked' }] },
      },
    },
    errors: [...OWNER_ERRORS, 'body_too_large'],
    handler: (edge) =>
      bodyHandler(edge, (exchange, body) => ack(edge, exchange, body), edge.ackBudget),
  },
];

const CONTROL: readonly RouteRecord[] = [
  {
    method: 'POST',
    path: `${BASE}/configure`,
    role: 'read-write',
    scope: 'tenant',
    id: 'ephemeralConfigure',
    input: { createsNames: true },
    section,
    summary: 'Declares a queue. Its options survive restarts; its messages do not.',
    takesIdempotencyKey: true,
    body: {
      schema: schemas.EphemeralConfigureBody,
      isRequired: true,
      examples: { 'keep the newest 500': { queue: 'presence', options: OPTIONS } },
    },
    responses: {
      201: {
        description: 'The options as sent. Omitted options have their defaults.',
        schema: schemas.EphemeralConfigureAnswer,
        example: { queue: 'presence', options: OPTIONS, declared: true },
      },
    },
    errors: [...WRITE_ERRORS, 'ephemeral_bad_request', 'ephemeral_quota_exceeded'],
    handler: (edge) => bodyHandler(edge, (exchange, body) => configure(edge, exchange, body)),
  },
  {
    method: 'POST',
    path: `${BASE}/reset`,
    role: 'read-write',
    scope: 'tenant',
    id: 'ephemeralReset',
    input: { isDestructive: true },
    section,
    takesIdempotencyKey: true,
    summary: 'Drops this node’s messages of a queue.',
    query: [ALL_NODES],
    body: {
      schema: schemas.EphemeralResetBody,
      isRequired: true,
      examples: { 'one queue': { queue: 'presence' } },
    },
    responses: {
      200: {
        description: 'The number of dropped messages.',
        schema: schemas.EphemeralResetAnswer,
        example: { queue: 'presence', dropped: 2 },
      },
      400: BAD_QUERY,
    },
    errors: ['bad_request', 'ephemeral_bad_request', 'body_too_large', 'overloaded', 'internal'],
    handler: (edge) => bodyHandler(edge, (exchange, body) => reset(edge, exchange, body)),
  },
  {
    method: 'DELETE',
    path: `${BASE}/queue/:queue`,
    role: 'read-write',
    scope: 'tenant',
    id: 'ephemeralDelete',
    section,
    summary: 'Deletes a queue, its declaration and its messages on all members.',
    takesIdempotencyKey: true,
    responses: {
      200: {
        description: 'Deleted, or the queue did not exist.',
        schema: schemas.EphemeralDeleteAnswer,
        example: { queue: 'presence', deleted: true, declared: true },
      },
    },
    errors: [...WRITE_ERRORS, ...OWNER_ERRORS],
    handler: (edge) => (exchange) => remove(edge, exchange),
  },
  {
    method: 'GET',
    path: `${BASE}/queues`,
    role: 'read-only',
    scope: 'tenant',
    id: 'ephemeralQueues',
    section,
    summary: 'Lists the ephemeral queues on this node, counting only the partitions that it owns.',
    query: [
      ALL_NODES,
      {
        name: 'ownOptions',
        description: 'Adds the options that each queue was declared with.',
        schema: { type: 'boolean', default: false },
      },
    ],
    responses: {
      200: {
        description: 'The queues. Declared queues are listed even when empty.',
        schema: schemas.EphemeralQueueList,
        example: { queues: [QUEUE], count: 1, cellBytes: 68_000 },
      },
      400: BAD_QUERY,
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => list(edge, exchange),
  },
  {
    method: 'GET',
    path: `${BASE}/queues/:queue/depth`,
    role: 'read-only',
    scope: 'tenant',
    id: 'ephemeralDepth',
    section,
    summary: 'Counts the pending messages in this node’s partitions of a queue.',
    query: [
      ALL_NODES,
      textFilter(
        'group',
        'Count only messages that this group has not acknowledged. Default: all messages.',
      ),
    ],
    responses: {
      200: {
        description: 'The counts.',
        schema: schemas.EphemeralDepth,
        example: {
          queue: 'presence',
          group: null,
          tier: 'declared',
          pending: 2,
          partitionsPending: 1,
          bytes: 30,
          partitions: [{ partition: 'Default', pending: 2, bytes: 30 }],
          groups: [{ group: 'screens', pending: 2, skipped: 0 }],
        },
      },
      400: BAD_QUERY,
    },
    errors: [...READ_ERRORS, 'ephemeral_queue_not_found'],
    handler: (edge) => (exchange) => depth(edge, exchange),
  },
  {
    method: 'GET',
    path: SWITCH_PATH,
    role: 'admin',
    scope: 'cluster',
    id: 'showEphemeralSwitch',
    section,
    summary: 'Shows whether ephemeral queues are enabled.',
    responses: {
      200: {
        description: 'The setting as this node has applied it.',
        schema: schemas.EphemeralSwitch,
        example: { ephemeralEnabled: true },
      },
    },
    errors: READ_ERRORS,
    handler: (edge) => () => showSwitch(edge),
  },
  {
    method: 'POST',
    path: SWITCH_PATH,
    role: 'admin',
    scope: 'cluster',
    id: 'changeEphemeralSwitch',
    section,
    summary: 'Enables or disables ephemeral queues in the whole cluster.',
    description: 'While they are disabled, pushes and pops return 503. Acks still work.',
    takesIdempotencyKey: true,
    body: {
      schema: MaintenanceBody,
      isRequired: true,
      examples: { off: { enabled: false }, on: { enabled: true } },
    },
    responses: {
      200: {
        description: 'The new setting.',
        schema: schemas.EphemeralSwitch,
        example: { ephemeralEnabled: false, mirrored: true },
      },
    },
    errors: WRITE_ERRORS,
    handler: switchHandler,
  },
];

/** Routes that clients are refused. */
const INTERNAL = (
  [
    ['POST', '_adopt', 'ephemeralAdopt'],
    ['POST', '_leaving', 'ephemeralLeaving'],
    ['GET', '_ready', 'ephemeralReady'],
  ] as const
).map(([method, name, id]): RouteRecord => ({
  method,
  path: `${BASE}/${name}`,
  role: 'read-write',
  scope: 'cluster',
  id,
  section,
  summary: 'Always rejected: members use the peer connection instead of this route.',
  responses: {},
  errors: ['internal_only'],
  handler: () => refuseInternal,
}));

export const EPHEMERAL_API: Feature = {
  routes: [...DATA, ...CONTROL, ...INTERNAL],
  schemas: schemas.SCHEMAS,
};
