// Ephemeral queues: in memory, on the member that owns the partition.

import {
  BrokerError,
  Findings,
  parseEphemeralAck,
  parseEphemeralConfigure,
  parseEphemeralPush,
  parseEphemeralReset,
  renderEphemeralAck,
} from '@queen-ts/protocol';
import { deadlineIn } from '../../edge.ts';
import { reportFindings } from '../../http/input/warn.ts';
import { codeResponse } from '../../http/response/error-response.ts';
import { verbatim } from '../../http/response/paced-json.ts';
import {
  feature,
  parameter,
  rawRoute,
  returns,
  route,
  takes,
  takesBytes,
} from '../contract/index.ts';
import { awaitOwnWrites, submitCommand } from '../control.ts';
import { MaintenanceBody } from '../maintenance/schemas.ts';
import type { Handler } from '../route.ts';
import { accepted, popHandler, readOwn, refuseJoinedIfSilent, requestIdOf } from './ephemeral.ts';
import * as schemas from './schemas.ts';

const ALL_NODES = {
  allNodes: parameter.flag(
    'Covers the partitions of all nodes. It fails if one of them does not respond.',
  ),
};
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

/** Queen MQ's routes between nodes. Our members use the peer connection. */
const INTERNAL = {
  role: 'read-write',
  scope: 'cluster',
  submitsNothing: true,
  summary: 'Always rejected: members use the peer connection instead of this route.',
  responses: {},
  errors: ['internal_only'],
  handler: (): Handler => () =>
    codeResponse(
      'internal_only',
      'this route is internal to the cluster and not available to clients',
    ),
} as const;

/** Shared by all requests: it is filled and reported within one turn of the event loop. */
const findings = new Findings();

const ON_OWNER = { submitsNothing: true, takesIdempotencyKey: true } as const;

export const EPHEMERAL_API = feature({ section: 'Ephemeral queues', scope: 'tenant', schemas }, [
  route({
    on: 'POST /api/v1/ephemeral/push',
    id: 'ephemeralPush',
    takesJoinedCalls: true,
    ...ON_OWNER,
    role: 'write-only',
    input: {
      createsNames: true,
      unsupported: ['headers', 'expectedOffset'],
      reviewsBodyOnDemand: true,
    },
    summary: 'Pushes messages to an in-memory queue, all or nothing.',
    description:
      'The first push or pop creates the queue. If the node that owns a partition crashes, that ' +
      'partition’s messages are lost.',
    body: takesBytes(schemas.EphemeralPushBody, {
      'two messages': {
        queue: 'presence',
        partition: 'room-7',
        messages: [{ payload: { user: 'ada' } }, { payload: 'ping' }],
      },
    }),
    responses: {
      201: returns(
        schemas.EphemeralPushAnswer,
        { pushed: 2 },
        'The messages are available to consumers.',
      ),
    },
    errors: [
      ...OWNER_ERRORS,
      'body_too_large',
      'queue_full',
      'rate_limited',
      'ephemeral_disabled',
      'ephemeral_unavailable',
    ],
    bodyBudget: 'pushBudget',
    async handle({ edge, exchange, write, body }) {
      refuseJoinedIfSilent(edge, exchange);
      const parsed = parseEphemeralPush(body, findings);
      reportFindings(exchange, findings, body);
      const request = accepted(parsed);
      const deadlineUs = deadlineIn(edge, edge.config.pushTimeoutMs);
      await edge.ephemeral.push(request, deadlineUs, requestIdOf(edge, write));
      return { pushed: request.spans.length / 2 };
    },
  }),
  rawRoute({
    on: 'GET /api/v1/ephemeral/pop',
    id: 'ephemeralPop',
    role: 'read-write',
    input: { unsupported: ['where'] },
    summary: 'Pops messages under a lease. An empty result is also a 200.',
    description:
      'Each group receives every message. Consumers without a group share one default group.',
    query: {
      queue: parameter.required('Created when it does not exist.', 'a queue'),
      partition: parameter.text('Default: any partition, on any node.'),
      group: parameter.text('Default: the group shared by all consumers that name none.'),
      batch: parameter.withDefault(
        1,
        parameter.integer('Maximum number of messages, up to 10000.'),
      ),
      wait: parameter.flag('Wait for messages when there are none.'),
      timeout: parameter.integer('Milliseconds to wait, up to 300000; default `DEFAULT_TIMEOUT`.'),
      commitOnDelivery: parameter.flag('Acknowledge on delivery instead of leasing.'),
      autoAck: parameter.flag('Alias of `commitOnDelivery`.'),
    },
    responses: {
      200: returns(
        schemas.EphemeralPopAnswer,
        {
          queue: 'presence',
          messages: [{ id: ID, partition: 'Default', payload: { user: 'ada' }, attempts: 0 }],
        },
        'The messages, in order within each partition. May be empty.',
      ),
    },
    errors: [
      ...OWNER_ERRORS,
      'ephemeral_disabled',
      'ephemeral_unavailable',
      'ephemeral_quota_exceeded',
    ],
    countsOwnResponse: true,
    handler: popHandler,
  }),
  route({
    on: 'POST /api/v1/ephemeral/ack',
    id: 'ephemeralAck',
    takesJoinedCalls: true,
    ...ON_OWNER,
    role: 'read-write',
    input: { reviewsBodyOnDemand: true },
    summary: 'Acknowledges leased messages.',
    body: takesBytes(schemas.EphemeralAckBody, {
      'one completed, one to retry': {
        queue: 'q',
        acks: [{ id: ID }, { id: ID, status: 'retry' }],
      },
    }),
    responses: {
      200: returns(
        schemas.EphemeralAckAnswer,
        { results: [{ id: ID, outcome: 'acked' }] },
        'One outcome per ack, in request order.',
      ),
    },
    errors: [...OWNER_ERRORS, 'body_too_large'],
    bodyBudget: 'ackBudget',
    async handle({ edge, exchange, write, body }) {
      refuseJoinedIfSilent(edge, exchange);
      const parsed = parseEphemeralAck(body, findings);
      reportFindings(exchange, findings, body);
      const request = accepted(parsed);
      const deadlineUs = deadlineIn(edge, edge.config.statementTimeoutMs);
      const outcomes = await edge.ephemeral.ack(request, deadlineUs, requestIdOf(edge, write));
      return verbatim(renderEphemeralAck(request, outcomes));
    },
  }),
  route({
    on: 'POST /api/v1/ephemeral/configure',
    id: 'ephemeralConfigure',
    role: 'read-write',
    input: { createsNames: true },
    summary: 'Declares a queue. Its options survive restarts; its messages do not.',
    body: takesBytes(schemas.EphemeralConfigureBody, {
      'keep the newest 500': { queue: 'presence', options: OPTIONS },
    }),
    responses: {
      201: returns(
        schemas.EphemeralConfigureAnswer,
        { queue: 'presence', options: OPTIONS, declared: true },
        'The options as sent. Omitted options have their defaults.',
      ),
    },
    errors: ['ephemeral_bad_request', 'ephemeral_quota_exceeded'],
    async handle({ edge, write, body }) {
      const { queue, options } = accepted(parseEphemeralConfigure(body));
      await submitCommand(edge, write, {
        kind: 'declareEphemeral',
        queue,
        options: JSON.stringify(options),
      });
      // The next push may go to any owner, which applies the options from its own copy of the log.
      await edge.allEphemeral.peers.catchUpOwners();
      return { queue, options, declared: true };
    },
  }),
  route({
    on: 'POST /api/v1/ephemeral/reset',
    id: 'ephemeralReset',
    ...ON_OWNER,
    role: 'read-write',
    input: { isDestructive: true },
    summary: 'Drops this node’s messages of a queue.',
    query: ALL_NODES,
    body: takesBytes(schemas.EphemeralResetBody, { 'one queue': { queue: 'presence' } }),
    responses: {
      200: returns(
        schemas.EphemeralResetAnswer,
        { queue: 'presence', dropped: 2 },
        'The number of dropped messages.',
      ),
    },
    errors: ['bad_request', 'ephemeral_bad_request', 'body_too_large', 'overloaded', 'internal'],
    async handle({ edge, write, body, query }) {
      const { queue } = accepted(parseEphemeralReset(body));
      const method = query.allNodes ? 'resetAll' : 'reset';
      return { queue, dropped: await edge.ephemeral[method](queue, requestIdOf(edge, write)) };
    },
  }),
  route({
    on: 'DELETE /api/v1/ephemeral/queue/:queue',
    id: 'ephemeralDelete',
    role: 'read-write',
    summary: 'Deletes a queue, its declaration and its messages on all members.',
    responses: {
      200: returns(
        schemas.EphemeralDeleteAnswer,
        { queue: 'presence', deleted: true, declared: true },
        'Deleted, or the queue did not exist.',
      ),
    },
    errors: OWNER_ERRORS,
    async handle({ edge, write, params: { queue } }) {
      const command = { kind: 'declareEphemeral', queue, options: undefined } as const;
      const { wasDeclared } = await submitCommand(edge, write, command);
      await edge.allEphemeral.peers.catchUpOwners();
      const wasThere = await edge.ephemeral.delete(queue, requestIdOf(edge, write));
      return { queue, deleted: wasThere || wasDeclared, declared: wasDeclared };
    },
  }),
  route({
    on: 'GET /api/v1/ephemeral/queues',
    id: 'ephemeralQueues',
    role: 'read-only',
    summary: 'Lists the ephemeral queues on this node, counting only the partitions that it owns.',
    query: {
      ...ALL_NODES,
      ownOptions: parameter.flag('Adds the options that each queue was declared with.'),
    },
    responses: {
      200: returns(
        schemas.EphemeralQueueList,
        { queues: [QUEUE], count: 1, cellBytes: 68_000 },
        'The queues. Declared queues are listed even when empty.',
      ),
    },
    async handle({ edge, query }) {
      const { queues, bytes } = query.allNodes
        ? await edge.ephemeral.listAll()
        : await readOwn(edge, () => edge.ephemeral.list());
      const listed = query.ownOptions
        ? queues
        : queues.map((row) => ({ ...row, ownOptions: undefined }));
      return { queues: listed, count: queues.length, cellBytes: bytes };
    },
  }),
  route({
    on: 'GET /api/v1/ephemeral/queues/:queue/depth',
    id: 'ephemeralDepth',
    role: 'read-only',
    summary: 'Counts the pending messages in this node’s partitions of a queue.',
    query: {
      ...ALL_NODES,
      group: parameter.filter(
        'Count only messages that this group has not acknowledged. Default: all messages.',
      ),
    },
    responses: {
      200: returns(schemas.EphemeralDepth, {
        queue: 'presence',
        group: null,
        tier: 'declared',
        pending: 2,
        partitionsPending: 1,
        bytes: 30,
        partitions: [{ partition: 'Default', pending: 2, bytes: 30 }],
        groups: [{ group: 'screens', pending: 2, skipped: 0 }],
      }),
    },
    errors: ['ephemeral_queue_not_found'],
    async handle({ edge, params: { queue }, query: { group, allNodes } }) {
      const view = allNodes
        ? await edge.ephemeral.depthAll(queue, group)
        : await readOwn(edge, () => edge.ephemeral.depth(queue, group));
      if (view !== undefined) return view;
      const message = 'this node has no ephemeral queue of that name: a push or a pop creates it';
      throw new BrokerError('ephemeral_queue_not_found', message);
    },
  }),
  route({
    on: 'GET /api/v1/system/ephemeral',
    id: 'showEphemeralSwitch',
    scope: 'cluster',
    role: 'admin',
    summary: 'Shows whether ephemeral queues are enabled.',
    responses: {
      200: returns(
        schemas.EphemeralSwitch,
        { ephemeralEnabled: true },
        'The setting as this node has applied it.',
      ),
    },
    async handle({ edge }) {
      await awaitOwnWrites(edge);
      return { ephemeralEnabled: edge.ephemeral.isEnabled };
    },
  }),
  route({
    on: 'POST /api/v1/system/ephemeral',
    id: 'changeEphemeralSwitch',
    scope: 'cluster',
    role: 'admin',
    summary: 'Enables or disables ephemeral queues in the whole cluster.',
    description: 'While they are disabled, pushes and pops return 503. Acks still work.',
    responses: {
      200: returns(schemas.EphemeralSwitch, { ephemeralEnabled: false, mirrored: true }),
    },
    body: takes(MaintenanceBody, { off: { enabled: false }, on: { enabled: true } }),
    async handle({ edge, write, body }) {
      const command = {
        kind: 'maintenance',
        requests: 'ephemeral',
        paused: !body.enabled,
      } as const;
      const { ephemeralPaused } = await submitCommand(edge, write, command);
      return { ephemeralEnabled: !ephemeralPaused, mirrored: true };
    },
  }),
  rawRoute({ ...INTERNAL, on: 'POST /api/v1/ephemeral/_adopt', id: 'ephemeralAdopt' }),
  rawRoute({ ...INTERNAL, on: 'POST /api/v1/ephemeral/_leaving', id: 'ephemeralLeaving' }),
  rawRoute({ ...INTERNAL, on: 'GET /api/v1/ephemeral/_ready', id: 'ephemeralReady' }),
]);
