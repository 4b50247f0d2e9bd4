// The caps on a partition's hand-outs: the group's options, and the limit on the unsettled messages
// of all groups, of which each tenant, queue, group and partition has a share (ADR 0020).

import { shareOf } from '@queen-ts/base';
import { HELD_US } from '@queen-ts/protocol';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { roomOf } from '../../state/tenancy/share.ts';

/** The setting that keeps messages of a partition from being delivered. */
export interface Cap {
  readonly name: 'maxInFlight' | 'maxUnsettled' | 'POP_MAX_ENTRIES';
  /** Whose messages count against it. */
  readonly scope: 'partition' | 'group' | 'queue' | 'tenant' | 'cluster';
  /** How many messages that scope may hold now. */
  readonly limit: number;
}

/** The hand-outs of a cursor that count against caps. Waiting parents do not, because their children need the room. */
export function cappedCount({ handouts }: State, group: GroupState, cursorRow: number): number {
  const open = handouts.open(cursorRow);
  if (group.heldHandouts === 0 || open === 0) return open;
  return open - handouts.phases.waitsAt(cursorRow, HELD_US - 1).running;
}

/** How many more hand-outs the shares allow a partition that has `open` of them. */
export function handoutRoomOf(state: State, group: GroupState, open: number): number {
  const ofQueue = queueRoomOf(group, tenantRoomOf(state, group));
  return roomWithin(roomWithin(ofQueue, group.cappedHandouts), open);
}

/**
 * The cap that a cursor has reached, if any. `maxInFlight` stops all deliveries, and the others stop
 * only first deliveries.
 */
export function capOf(
  state: State,
  group: GroupState,
  { open, leased }: { readonly open: number; readonly leased: number },
): Cap | undefined {
  const { maxInFlight } = group.popOptions;
  if (leased >= maxInFlight) return { name: 'maxInFlight', scope: 'partition', limit: maxInFlight };
  const { unsettledMax, queue } = group;
  if (open >= unsettledMax)
    return { name: 'maxUnsettled', scope: 'partition', limit: unsettledMax };
  if (handoutRoomOf(state, group, open) > 0) return undefined;
  const ofTenant = tenantRoomOf(state, group);
  const ofQueue = queueRoomOf(group, ofTenant);
  const ofGroup = roomWithin(ofQueue, group.cappedHandouts);
  const { handoutsMax, handouts } = state;
  if (handouts.count - handouts.heldCount >= handoutsMax) return entriesCap('cluster', handoutsMax);
  if (ofTenant <= 0) return entriesCap('tenant', ofTenant + (queue.tenantUsage?.handouts ?? 0));
  if (ofQueue <= 0) return entriesCap('queue', ofQueue + queue.handouts);
  if (ofGroup <= 0) return entriesCap('group', ofGroup + group.cappedHandouts);
  return entriesCap('partition', roomWithin(ofGroup, open) + open);
}

function entriesCap(scope: Cap['scope'], limit: number): Cap {
  return { name: 'POP_MAX_ENTRIES', scope, limit };
}

function tenantRoomOf({ handoutsMax, handouts }: State, { queue }: GroupState): number {
  const own = queue.tenantUsage?.handouts ?? 0;
  return roomOf(queue.tenant, {
    max: handoutsMax,
    total: handouts.count - handouts.heldCount,
    own,
  });
}

/** A queue may hold what two holders could take in turn: a share, and a share of the rest. */
function queueRoomOf({ queue }: GroupState, tenantRoom: number): number {
  const free = tenantRoom + queue.handouts;
  const first = shareOf('', free, 0);
  return first + shareOf('', free, first) - queue.handouts;
}

/** The room of a holder that has `own` hand-outs, when the scope around it has `room` for more. */
function roomWithin(room: number, own: number): number {
  return shareOf('', room + own, 0) - own;
}
