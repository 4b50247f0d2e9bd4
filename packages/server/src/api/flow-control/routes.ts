// Flow control: the pauses of queues, groups and partitions, and the limits of groups.

import { readFlowControl, readFlowControls, readPausedPartitions } from '@queen-ts/engine';
import type { FlowControlView } from '@queen-ts/engine';
import type { Calendar, CommandOf } from '@queen-ts/protocol';
import type { z } from 'zod';
import { feature, mayTake, parameter, returns, route, takes } from '../contract/index.ts';
import type { Call, Result } from '../contract/index.ts';
import { readState, refuseLongNames, submitCommand } from '../control.ts';
import { MILLISECONDS } from '../examples.ts';
import { askedPause, limitsOf, NOT_FOUND, notFound } from './flow-control.ts';
import { pauseBody } from './pause-text.ts';
import * as schemas from './schemas.ts';

const GROUP = { queue: 'orders', group: 'billing' };
const RATE = { count: 100, perMs: 1000, burst: 100 };
const LIMITED = {
  ...GROUP,
  pause: null,
  rate: RATE,
  partitionRate: null,
  maxInFlight: 20,
  inFlight: 0,
};
const PAUSED = {
  scope: 'group',
  by: 'alice',
  reason: 'migration',
  at: MILLISECONDS,
  until: null,
} as const;
const DONE = { success: true, changed: true } as const;

const CHANGE = {
  role: 'read-write',
  takesIfExists: true,
  errors: ['storage_quota_exceeded'],
  responses: {
    200: returns(schemas.FlowControlChange, { ...DONE, groupCreated: false, ...LIMITED }),
    404: NOT_FOUND,
  },
} as const;

const PAUSE = {
  ...CHANGE,
  description:
    'Pushes, acks and renewals go on. A pause never shortens one that is already in force.',
  input: { isDestructive: true },
  body: mayTake(schemas.PauseBody, {
    'until resumed': { by: 'alice', reason: 'migration' },
    'for 30 seconds': { durationMs: 30_000 },
  }),
} as const;

const PARTITION_CHANGED = {
  200: returns(schemas.PartitionPauseChange, {
    ...DONE,
    ...GROUP,
    partition: 'cust-42',
    pause: { ...PAUSED, partitionOnly: true },
  }),
  404: NOT_FOUND,
};

export const FLOW_CONTROL_API = feature({ section: 'Consumer groups', scope: 'tenant', schemas }, [
  route({
    ...CHANGE,
    on: 'PUT /api/v1/consumer-groups/:group/queues/:queue/limits',
    id: 'setGroupLimits',
    summary: 'Sets a group’s delivery rate and in-flight limit, across all workers and nodes.',
    input: { isDestructive: true },
    body: takes(schemas.LimitsBody, {
      'whole group': { rate: { count: 100, perMs: 1000 }, maxInFlight: 20 },
      'no limits': {},
      'each partition': { partitionRate: { count: 5, perMs: 60_000 } },
    }),
    handle: (call) =>
      change(call, { kind: 'setLimits', ...call.params, limits: limitsOf(call.body) }),
  }),
  route({
    on: 'GET /api/v1/consumer-groups/:group/queues/:queue/limits',
    id: 'showGroupLimits',
    role: 'read-only',
    summary: 'Shows a group’s limits, and the pause that holds it back.',
    responses: { 200: returns(schemas.FlowControl, LIMITED), 404: NOT_FOUND },
    async handle({ edge, params }) {
      const found = await readState(edge, (view) => readFlowControl(view, params), 'leader');
      return found ? controlBody(found, edge.broker.calendar) : notFound(edge, params.queue);
    },
  }),
  route({
    on: 'GET /api/v1/flow-control',
    id: 'listFlowControls',
    role: 'read-only',
    summary: 'Lists the queues, groups and partitions that are paused or limited.',
    description: 'Queues come first. Each row has its own pause only.',
    query: {
      queue: parameter.filter('Filter by queue.'),
      limit: parameter.limit(1000, 10_000),
      offset: parameter.ignored('integer'),
    },
    responses: { 200: returns(schemas.FlowControlList, { items: [LIMITED], truncated: false }) },
    async handle({ edge, query: { queue, limit } }) {
      const [filter, { calendar }] = [{ queue, limit: limit + 1 }, edge.broker];
      const rows = await readState(edge, (view) => readFlowControls(view, filter));
      const paused = await readState(edge, (view) => readPausedPartitions(view, filter));
      const partitions = paused
        .slice(0, limit)
        .map((row) => ({ ...row, pause: pauseBody(row.pause, calendar)! }));
      return {
        items: rows.slice(0, limit).map((row) => controlBody(row, calendar)),
        truncated: Math.max(rows.length, paused.length) > limit,
        ...(partitions.length > 0 && { partitions }),
      };
    },
  }),
  route({
    ...PAUSE,
    on: 'POST /api/v1/consumer-groups/:group/queues/:queue/pause',
    id: 'pauseGroup',
    summary: 'Stops delivery to one group in one queue.',
    handle: (call) => setPause(call, askedPause(call)),
  }),
  route({
    ...CHANGE,
    on: 'POST /api/v1/consumer-groups/:group/queues/:queue/resume',
    id: 'resumeGroup',
    summary: 'Ends the pause of a group, and wakes waiting pops.',
    handle: (call) => setPause(call),
  }),
  route({
    ...PAUSE,
    on: 'POST /api/v1/resources/queues/:queue/pause',
    id: 'pauseQueue',
    section: 'Queues',
    summary: 'Stops delivery to every group of a queue.',
    handle: (call) => setPause(call, askedPause(call)),
  }),
  route({
    ...CHANGE,
    on: 'POST /api/v1/resources/queues/:queue/resume',
    id: 'resumeQueue',
    section: 'Queues',
    summary: 'Ends the pause of a queue, and wakes waiting pops.',
    handle: (call) => setPause(call),
  }),
  route({
    ...PAUSE,
    on: 'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/pause',
    alsoInQuery: 'partition',
    id: 'pausePartition',
    summary: 'Stops delivery from one partition to one group.',
    responses: PARTITION_CHANGED,
    errors: [...CHANGE.errors, 'state_full'],
    handle: (call) => setPartitionPause(call, askedPause(call)),
  }),
  route({
    ...CHANGE,
    on: 'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/resume',
    alsoInQuery: 'partition',
    id: 'resumePartition',
    summary: 'Ends the pause of a partition, and wakes waiting pops.',
    responses: PARTITION_CHANGED,
    handle: (call) => setPartitionPause(call),
  }),
]);

type Asked = CommandOf<'setPause'>['pause'];

/** Starts the pause of a queue or group, or without `pause` ends it. */
function setPause(
  call: Call<{ queue: string; group?: string }>,
  pause?: Asked,
): Promise<Result<typeof CHANGE.responses>> {
  const { queue, group } = call.params;
  return change(call, { kind: 'setPause', queue, group, pause });
}

async function change(
  { edge, write }: Call,
  command: CommandOf<'setPause' | 'setLimits'>,
): Promise<Result<typeof CHANGE.responses>> {
  // The change may create the group, so its name must fit.
  refuseLongNames(command);
  const { result } = await submitCommand<typeof command.kind>(edge, write, command);
  const found = await readState(edge, (view) => readFlowControl(view, command), 'leader');
  if (result === 'noQueue' || found === undefined) return notFound(edge, command.queue);
  const [changed, groupCreated] = [result !== 'unchanged', result === 'created'];
  return { success: true, changed, groupCreated, ...controlBody(found, edge.broker.calendar) };
}

async function setPartitionPause(
  { edge, write, params }: Call<Record<'queue' | 'group' | 'partition', string>>,
  asked?: Asked,
): Promise<Result<typeof PARTITION_CHANGED>> {
  const { queue, group, partition } = params;
  refuseLongNames(params);
  const command = { kind: 'pausePartition', ...params, pause: asked } as const;
  const { result, pause: own } = await submitCommand(edge, write, command);
  if (result !== 'changed' && result !== 'unchanged') return notFound(edge, queue, result);
  const pause = pauseBody(own && { ...own, scope: 'partition' }, edge.broker.calendar);
  return { success: true, changed: result === 'changed', queue, group, partition, pause };
}

function controlBody(
  found: FlowControlView,
  calendar: Calendar,
): z.infer<typeof schemas.FlowControl> {
  const { queue, group = null, inFlight } = found;
  const { rate = null, partitionRate = null, maxInFlight = null } = found.limits;
  const pause = pauseBody(found.pause, calendar);
  const warning = found.isUnused
    ? `group ${JSON.stringify(group)} has never popped from this queue, but others have: check its name`
    : undefined;
  return { queue, group, pause, rate, partitionRate, maxInFlight, inFlight, warning };
}
