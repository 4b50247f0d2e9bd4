// Creates queues implicitly, on first use.

import {
  CONFIGURED_QUEUE_DEFAULTS,
  EFFECT,
  implicitQueueOptions,
  patchQueueOptions,
  tenantField,
} from '@queen-ts/protocol';
import type { Id128, QueueOptions, Refused } from '@queen-ts/protocol';
import { noNumberLeft } from '../../state/numbers.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { taskNamed } from '../../state/tasks.ts';
import { namedBytes } from '../../state/tenancy/object-bytes.ts';
import { roomOf } from '../../state/tenancy/share.ts';
import { newTaskQueue } from '../tasks/group.ts';

/** The refusal of a request that would create a queue beyond the tenant's quota or the cluster's limit. */
export function refuseNewQueue(context: PlanContext, name: string): Refused | undefined {
  if (context.scope.queueNamed(name) !== undefined) return undefined;
  return (
    refuseAnotherQueue(context, name) ??
    context.quotas.refuseGrowth(context, namedBytes('QUEUE', name))
  );
}

/** As {@link refuseNewQueue}, for data whose bytes were admitted earlier. */
export function refuseAnotherQueue(context: PlanContext, name: string): Refused | undefined {
  return context.quotas.refuseQueue(context, name) ?? refuseOverQueueLimit(context, name);
}

/**
 * The refusal of a queue beyond the cluster's limit; undefined when the queue exists or fits.
 * @param pendingCount queues that the same request creates before this one.
 */
export function refuseOverQueueLimit(
  { state, scope, limits, spent }: PlanContext,
  name: string,
  pendingCount = 0,
): Refused | undefined {
  if (spent.queue && scope.queueNamed(name) === undefined) return noNumberLeft('queue');
  const { tenants } = state;
  const usage = {
    max: limits.queuesMax,
    total: tenants.queueCount,
    own: tenants.queuesOf(scope.tenant).size,
  };
  if (pendingCount < roomOf(scope.tenant, usage) || scope.queueNamed(name) !== undefined)
    return undefined;
  const isFull = usage.total + pendingCount >= usage.max;
  const limit = isFull
    ? 'the cluster has reached its limit'
    : "the tenant has reached its share of the cluster's limit";
  const message =
    `${limit} of ${limits.queuesMax} queues: delete unused queues, ` +
    'use one partition per entity instead of one queue, or raise QUEEN_MAX_QUEUES';
  return { kind: 'refused', code: 'bad_request', message };
}

/** The queue of a name, created with implicit options if it is missing. */
export function ensureQueue(context: PlanContext, name: string): QueueState {
  const { state, scope } = context;
  const known = scope.queueNamed(name);
  if (known !== undefined) return known;
  const task = taskNamed(context, name, undefined);
  context.emit({
    kind: EFFECT.QUEUE_PUT,
    queue: state.nextQueue,
    ...tenantField(scope.tenant),
    name,
    id: implicitQueueId(state),
    createdUs: state.nowUs,
    options: task
      ? patchQueueOptions(CONFIGURED_QUEUE_DEFAULTS, newTaskQueue(task))
      : withDefaultPreset(context, implicitQueueOptions(name)),
  });
  return scope.queueNamed(name)!;
}

/** The options of a new queue under the leader's default preset. The effect carries them to the other members. */
export function withDefaultPreset({ limits }: PlanContext, options: QueueOptions): QueueOptions {
  const preset = limits.defaultPreset;
  if (preset === undefined) return options;
  return patchQueueOptions(options, { preset });
}

/**
 * A UUIDv7 for a queue that no client configured: the current time, the cluster id folded to 32
 * bits, and the low 32 bits of the queue number, which make it unique. The leader has no
 * randomness while it plans.
 */
export function implicitQueueId(state: State): Id128 {
  const ms = Math.floor(state.nowUs / 1000);
  const cluster = state.identity?.clusterId ?? [0, 0, 0, 0];
  const folded = cluster[0] ^ cluster[1] ^ cluster[2] ^ cluster[3];
  const randomA = (folded >>> 20) & 0xfff;
  return [
    Math.floor(ms / 0x1_0000) >>> 0,
    (((ms % 0x1_0000) << 16) | 0x7000 | randomA) >>> 0,
    (0x8000_0000 | (folded & 0x3fff_ffff)) >>> 0,
    state.nextQueue >>> 0,
  ];
}
