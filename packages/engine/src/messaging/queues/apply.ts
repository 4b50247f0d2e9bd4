// Applies queue effects. A deleted queue is hidden at once, and keeps its rows until later effects
// remove its partitions one by one.

import { assert } from '@queen-ts/base';
import type { QueueDeleteEffect, QueuePutEffect } from '@queen-ts/protocol';
import { unwatchQueue } from '../../state/discoveries.ts';
import { queueByNumber } from '../../state/invariants.ts';
import { JobLimits } from '../../state/job-limits.ts';
import { QueueState } from '../../state/queue-state.ts';
import { restartWalks } from '../../state/readiness.ts';
import { Routes } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';
import { Tasks } from '../../state/tasks.ts';

/** Creates a queue, or replaces the options of one. */
export function applyQueuePut(state: State, effect: QueuePutEffect): void {
  const known = state.queues.get(effect.queue);
  if (known !== undefined) {
    assert(!known.isDeleted && known.key === effect.name, () => `queue ${effect.queue}`);
    const waited = waitsOf(known);
    const { namespace, task } = known.options;
    const isRelabelled = namespace !== effect.options.namespace || task !== effect.options.task;
    if (isRelabelled) {
      unwatchQueue(known);
      state.labels.remove(known);
    }
    state.dedup.changeQueue(known, state.nowUs, () =>
      state.tenants.setOptions(known, effect.options),
    );
    if (isRelabelled) state.labels.add(known);
    state.deadLetterExpiry.schedule(known);
    checkJobLimit(state, known);
    const waitsOtherwise = waited !== waitsOf(known);
    if (waitsOtherwise) restartWalks(state, known);
    // Waiting pops may now match the queue's new labels, or its delay may have ended.
    const mayUnblockPops = isRelabelled || waitsOtherwise;
    if (mayUnblockPops && state.isSignalling) state.signals.appended(known.number, 0);
    return;
  }
  assert(effect.queue === state.nextQueue, () => `queue ${effect.queue}, not ${state.nextQueue}`);
  const queue = new QueueState({ ...effect, number: effect.queue });
  const isTaken = state.tenants.queuesOf(queue.tenant).has(queue.name);
  assert(!isTaken, () => `the name of queue ${effect.queue} is taken`);
  state.nextQueue += 1;
  state.queues.set(queue.number, queue);
  publishQueue(state, queue);
  const routes = state.feature(Routes);
  for (const route of routes.waitingFor(queue)) routes.resumable.add(route);
}

function waitsOf({ delayUs, windowUs, windowMaxUs }: QueueState): string {
  return [delayUs, windowUs, windowMaxUs].join();
}

/** Makes a queue visible by its name and labels. */
export function publishQueue(state: State, queue: QueueState): void {
  state.tenants.add(queue);
  queue.task = state.feature(Tasks).get(queue.tenant, queue.key);
  state.labels.add(queue);
  state.dedup.addQueue(queue);
  checkJobLimit(state, queue);
}

function checkJobLimit(state: State, { tenant, name: queue, options, isHidden }: QueueState): void {
  if (options.keepFinishedJobs && !isHidden) state.feature(JobLimits).checkAt({ tenant, queue }, 1);
}

/** Hides a queue and frees its name. */
export function applyQueueDelete(state: State, effect: QueueDeleteEffect): void {
  const queue = queueByNumber(state, effect.queue);
  assert(!queue.isDeleted, () => `queue ${effect.queue} is deleted already`);
  queue.isDeleted = true;
  state.features.queueDeleted(state, queue);
  state.tenants.remove(queue);
  state.labels.remove(queue);
  state.dedup.removeQueue(queue);
  unwatchQueue(queue);
  for (const group of queue.groups) {
    group.clearReady();
    state.draining.delete(group);
  }
  if (queue.partitions.count > 0) {
    state.deletedQueues.push(queue);
    state.deletedTurns.add(queue);
  } else forgetQueue(state, queue);
}

/** Removes a deleted queue that has no partitions left, with its groups. */
export function forgetQueue(state: State, queue: QueueState): void {
  for (const group of queue.groups) state.groups.delete(group.number);
  state.queues.delete(queue.number);
}
