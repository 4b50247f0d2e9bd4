// Routing as an engine feature.

import { EFFECT } from '@queen-ts/protocol';
import type { Effect } from '@queen-ts/protocol';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { queueByNumber } from '../../state/invariants.ts';
import { DeletedFilters } from '../../state/routing/deleted-filters.ts';
import { DeletedQueues } from '../../state/routing/deleted-queues.ts';
import { Removals } from '../../state/routing/removals.ts';
import { Routes } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';
import {
  applyRouteHealth,
  applyRoutePut,
  applyRoutesAdvanced,
  forgetRoutes,
  routeEffects,
} from './apply.ts';
import { planSetFilter } from './filtered-groups.ts';
import { planRouting } from './resume.ts';
import { ROUTING_JOB } from './router.ts';

/** Fixes the order of keys in a dump: the leader keeps the objects that it has emitted. */
const DUMPED_KEYS = (
  'kind queue group rules source where partitionBy sinceUs from until origins isSame ends position ' +
  'entry start ordinal floorUs stall unrouted expired tenant name through awaited key expiredIsUpperBound'
).split(' ');

/** Reading queues and filtered groups. A route's memory counts with its queue. */
export const ROUTING: EngineFeature = {
  commands: { setFilter: planSetFilter },
  effects: {
    routePut: { apply: applyRoutePut, livePayload: null },
    routesAdvanced: { apply: applyRoutesAdvanced, livePayload: null },
    routeHealth: { apply: applyRouteHealth, livePayload: null },
    filterDeleted: {
      apply: (state, it) => state.feature(DeletedFilters).apply(it),
      livePayload: null,
    },
    queueLost: {
      apply(state, it) {
        state.feature(Removals).applyDeleted(it);
        if (it.through === 0) state.feature(DeletedQueues).forget(it.tenant!);
      },
      livePayload: null,
    },
    deletedQueuePut: {
      apply: (state, it) => state.feature(DeletedQueues).apply(it),
      livePayload: null,
    },
    deletedQueueRows: {
      apply: (state, { rows }) => state.feature(DeletedQueues).table.load(rows),
      livePayload: null,
    },
    messagesRemoved: {
      apply: (state, it) => state.feature(Removals).apply(queueByNumber(state, it.queue), it),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(
      state.feature(DeletedQueues).table,
      (rows) => ({ kind: 'deletedQueueRows', rows }),
      effectsOf(state),
    ),
  *dump(state) {
    for (const effect of effectsOf(state)) yield JSON.stringify(effect, DUMPED_KEYS);
    for (const { key } of state.feature(DeletedQueues).table.rows())
      yield `deleted queue ${key.join()}`;
  },
  background: [
    {
      job: ROUTING_JOB,
      nextUs(state) {
        const { due, notBeforeUs, unused, resumable } = state.feature(Routes);
        if (unused.size + resumable.size > 0) return 0;
        return due.size === 0 ? Infinity : notBeforeUs;
      },
      // The step gives turns to the routes of each tenant by itself, because it also runs after the pushes of a cycle.
      planItem(context) {
        const { effectCount } = context.head;
        const [unused] = context.state.feature(Routes).unused;
        if (unused !== undefined) context.emit({ kind: EFFECT.QUEUE_DELETE, queue: unused.number });
        planRouting(context);
        return context.head.effectCount > effectCount ? 'paused' : 'idle';
      },
    },
  ],
  data: {
    stateBytes: null,
    otherBytes: null,
    removeTenant(context, tenant) {
      if (
        context.state.feature(Removals).deleted.has(tenant) ||
        context.state.feature(DeletedQueues).has(tenant)
      )
        context.emit({ kind: 'queueLost', tenant, name: undefined, through: 0 });
      // A queue that was created during the deletion stays, and may have lost a filtered group since.
      const isInUse = context.state.tenants.queuesOf(tenant).size > 0;
      if (!isInUse && context.state.feature(DeletedFilters).byTenant.has(tenant))
        context.emit({ kind: 'filterDeleted', tenant, key: undefined });
      return true;
    },
    messages: null,
    queueDeleted(state, queue) {
      forgetRoutes(state, queue);
      state.feature(Removals).through.delete(queue);
    },
    partitionRemoved: null,
  },
};

function effectsOf(state: State): Effect[] {
  return [
    ...routeEffects(state),
    ...state.feature(Removals).effects,
    ...state.feature(DeletedFilters).effects,
  ];
}
