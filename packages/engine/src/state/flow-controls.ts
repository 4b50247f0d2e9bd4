// The pauses of queues and groups and the limits of groups (ADR 0061). They are kept here and not in the objects
// of queues and groups, so those that use none pay no memory.

import type { CommandOf, GroupLimits, Pause, ScopedPause } from '@queen-ts/protocol';
import { KeyedWheel } from '../tables/keyed-wheel.ts';
import { TimingWheel } from '../tables/timing-wheel.ts';
import type { GroupState, QueueState } from './queue-state.ts';
import { RateBuckets } from './rate-buckets.ts';
import { OBJECT_BYTES } from './tenancy/object-bytes.ts';

/** The limits of a group that has none. */
export const NO_LIMITS: GroupLimits = {
  rate: undefined,
  partitionRate: undefined,
  maxInFlight: undefined,
};

/** What is set on one group. A timed pause stays here after its end, until it is replaced. */
export interface GroupControl {
  readonly pause: Pause | undefined;
  readonly limits: GroupLimits;
  /** Until when some partition waits for its own rate, in microseconds. Derived. */
  partitionWaitUs: number;
  /** How often a limit held a pop back while this node led. Derived. */
  readonly blocked: Record<LimitReason, number>;
}

/** The limit that holds a pop back. */
export type LimitReason = 'rate_limit' | 'inflight_limit';

/** Repairs by action, and purged messages. */
export type FlowCounts = Record<CommandOf<'repair'>['action'] | 'purged', number>;

/** Whether any limit is set. */
export function isLimited({ rate, partitionRate, maxInFlight }: GroupLimits): boolean {
  return (rate ?? partitionRate ?? maxInFlight) !== undefined;
}

/** When a pause ends, in microseconds: Infinity without a duration, and 0 for none. */
export function pauseEndUs(pause: Pause | undefined): number {
  return pause === undefined ? 0 : (pause.untilUs ?? Infinity);
}

/** The number of messages that workers of a group hold. A conflated lease holds one. */
export function inFlightOf(group: GroupState): number {
  return group.conflation ? group.leases : group.leasedMessages;
}

/** A pool, whose keys wait for tokens, for the ends of pauses and for reservations. */
export interface PoolTimers {
  endTimers(nowUs: number): void;
}

/** The flow control of all queues. */
export class FlowControls {
  readonly queuePauses: Map<QueueState, Pause> = new Map();
  readonly groups = new Map<GroupState, GroupControl>();
  readonly buckets = new RateBuckets();
  /** When a pause or a rate lets a pop through again: by group number, and by cursor row. Derived. */
  readonly groupWaits = new KeyedWheel();
  readonly partitionWaits = new TimingWheel();
  /** The same for pools, by their numbers in {@link pools}. Derived. */
  readonly poolWaits = new KeyedWheel();
  readonly pools = new Map<number, PoolTimers>();
  #lastPool = 0;
  /** Groups in which a pop waits for `maxInFlight`. Derived. */
  readonly full = new Set<GroupState>();
  /** What operators did while this node led. Derived. */
  readonly counts: FlowCounts = { retry: 0, skip: 0, dlq: 0, purged: 0 };

  /** Whether a pause or a limit may apply to a group. */
  covers(group: GroupState): boolean {
    return (
      (this.groups.size > 0 && this.groups.has(group)) ||
      (this.queuePauses.size > 0 && this.queuePauses.has(group.queue.base))
    );
  }

  /** Returns the pool's number. */
  addPool(pool: PoolTimers): number {
    this.pools.set(++this.#lastPool, pool);
    return this.#lastPool;
  }

  removePool(number: number): void {
    this.pools.delete(number);
    this.poolWaits.cancel(number);
  }

  limitsOf(group: GroupState | undefined): GroupLimits {
    return (group && this.groups.get(group)?.limits) ?? NO_LIMITS;
  }

  /** The pause of a queue or group itself, if it is in force. */
  ownPause(queue: QueueState, group: GroupState | undefined, nowUs: number): Pause | undefined {
    const pause = group ? this.groups.get(group)?.pause : this.queuePauses.get(queue.base);
    return pauseEndUs(pause) > nowUs ? pause : undefined;
  }

  /** The pause that holds a group back. If the queue and the group both have one, it is the longer. */
  pauseOf(
    queue: QueueState,
    group: GroupState | undefined,
    nowUs: number,
  ): ScopedPause | undefined {
    if (this.queuePauses.size + this.groups.size === 0) return undefined;
    const ofQueue = this.ownPause(queue, undefined, nowUs);
    const ofGroup = group && this.ownPause(queue, group, nowUs);
    if (ofGroup && pauseEndUs(ofGroup) > pauseEndUs(ofQueue)) return { ...ofGroup, scope: 'group' };
    return ofQueue && { ...ofQueue, scope: 'queue' };
  }

  setQueuePause(queue: QueueState, pause: Pause | undefined): void {
    if (this.queuePauses.delete(queue)) queue.addObjectBytes(-OBJECT_BYTES.FLOW_CONTROL);
    if (pause === undefined) return;
    this.queuePauses.set(queue, pause);
    queue.addObjectBytes(OBJECT_BYTES.FLOW_CONTROL);
  }

  setGroup(group: GroupState, pause: Pause | undefined, limits: GroupLimits): void {
    const old = this.groups.get(group);
    if (this.groups.delete(group)) group.queue.addObjectBytes(-OBJECT_BYTES.FLOW_CONTROL);
    if (limits.rate === undefined) this.buckets.remove(group.number, 0);
    this.full.delete(group);
    this.groupWaits.cancel(group.number);
    if (pause === undefined && !isLimited(limits)) return;
    const blocked = old?.blocked ?? { rate_limit: 0, inflight_limit: 0 };
    this.groups.set(group, { pause, limits, partitionWaitUs: old?.partitionWaitUs ?? 0, blocked });
    group.queue.addObjectBytes(OBJECT_BYTES.FLOW_CONTROL);
  }

  /** Removes what is set on a queue that is deleted, and on its groups. */
  forgetQueue(queue: QueueState): void {
    this.setQueuePause(queue, undefined);
    for (const group of queue.groups) this.setGroup(group, undefined, NO_LIMITS);
  }

  /** Removes the bucket and the timer of a cursor that is removed. */
  forgetCursor(group: GroupState, partition: number, cursorRow: number): void {
    this.buckets.remove(group.number, partition);
    this.partitionWaits.cancel(cursorRow);
  }
}
