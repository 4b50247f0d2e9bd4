// Applies group effects. A group is created by its first pop, and registered by its first pop of
// the whole queue.

import { assert } from '@queen-ts/base';
import type { GroupDeleteEffect, GroupPutEffect } from '@queen-ts/protocol';
import { unwatchGroup } from '../../state/discoveries.ts';
import { groupByNumber, queueByNumber } from '../../state/invariants.ts';
import { Overtaken } from '../../state/overtaken.ts';
import { GroupState } from '../../state/queue-state.ts';
import { startWalk } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';

/**
 * Creates a group or replaces its row. A group that is newly registered, or whose subscription
 * start changed, rescans its queue.
 */
export function applyGroupPut(state: State, effect: GroupPutEffect): void {
  const queue = queueByNumber(state, effect.queue);
  let group = state.groups.get(effect.group);
  if (group === undefined) {
    assert(effect.group === state.nextGroup, () => `group ${effect.group}, not ${state.nextGroup}`);
    assert(queue.groupByName(effect.name) === undefined, () => `group ${effect.group} twice`);
    state.nextGroup += 1;
    group = new GroupState({ number: effect.group, queue, name: effect.name });
    state.groups.set(effect.group, group);
    queue.addGroup(group);
  }
  assert(group.queue === queue && group.name === effect.name, () => `group ${effect.group}`);
  const isOtherStart = effect.mode !== group.mode || effect.fromUs !== group.fromUs;
  const isWalking = effect.registered && (!group.isRegistered || isOtherStart);
  if (!effect.registered || effect.conflation !== group.conflation) unwatchGroup(group);
  group.isRegistered = effect.registered;
  group.registeredUs = effect.registeredUs;
  state.groupPuts += 1;
  group.mode = effect.mode;
  group.fromUs = effect.fromUs;
  group.conflation = effect.conflation;
  if (!effect.registered) {
    group.seat?.dissolve();
    group.clearReady();
  }
  if (isWalking || !effect.registered) state.totals.afterSubscription(group);
  if ((isWalking || !effect.registered) && queue.deadLetters > 0)
    queue.recountIndex = state.entryIndex;
  if (isWalking) startWalk(state, group);
}

/** Removes a group that has no cursors and no dead letters left. */
export function applyGroupDelete(state: State, effect: GroupDeleteEffect): void {
  const group = groupByNumber(state, effect.group);
  assert(
    group.cursors === 0 && group.deadLetters === 0,
    () => `group ${effect.group} has ${group.cursors} cursors, ${group.deadLetters} dead letters`,
  );
  group.seat?.dissolve();
  state.draining.delete(group);
  unwatchGroup(group);
  group.queue.removeGroup(group);
  if (group.queue.deadLetters > 0) group.queue.recountIndex = state.entryIndex;
  state.groups.delete(effect.group);
  state.feature(Overtaken).dropGroup(effect.group);
}
