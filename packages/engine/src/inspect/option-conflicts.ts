// Finds options that are valid, but that another option, a group's mode or another queue keeps from working as meant.

import { defaultsOf, implicitQueueOptions, isGranted, quoted } from '@queen-ts/protocol';
import type { PresetName } from '@queen-ts/protocol';
import type { GroupState } from '../state/queue-state.ts';
import type { EngineView, Read } from '../state/view.ts';

const LISTINGS_MAX = 100;

/** A warning about a queue and its groups, or about one group. Undefined if there is no conflict. */
export function* readOptionConflict(
  view: EngineView,
  at: { readonly queue: string; readonly group?: string },
): Read<string | undefined> {
  const queue = view.queueNamed(at.queue, at.group);
  if (queue === undefined) return undefined;
  if (at.group !== undefined) return groupConflict(queue.groupByName(at.group));
  let conflict = limitConflict(queue.options, queue.options.preset);
  for (const group of queue.groups) {
    conflict ??= groupConflict(group);
    if (view.spend(1)) yield;
  }
  return conflict;
}

/** A warning about a queue without a namespace, if its name begins with the namespace of another. */
export function* readMissingNamespace(view: EngineView, name: string): Read<string | undefined> {
  if (view.spend(LISTINGS_MAX)) yield;
  const { tenant, grants } = view.scope;
  const { namespace } = implicitQueueOptions(name);
  const isUsed = view.state.labels
    .after({ tenant, namespace, task: '' }, 0, LISTINGS_MAX)
    .some(({ queue }) => queue !== undefined && isGranted(grants, queue.name));
  return isUsed
    ? `pops of the namespace ${quoted(namespace)} leave out the queue ${quoted(name)}, because a configured queue takes no labels from its name: set its namespace`
    : undefined;
}

function limitConflict(
  {
    retryLimit,
    maxDeliveries = 0,
  }: {
    readonly retryLimit: number;
    readonly maxDeliveries?: number | undefined;
  },
  preset: PresetName | undefined,
): string | undefined {
  if (maxDeliveries === 0 || maxDeliveries > retryLimit) return undefined;
  // A user who sets only a low maxDeliveries means it to win.
  // The SDK gives a new queue the retries of a preset.
  const isDefault = [preset, 'jobs' as const].some(
    (it) => retryLimit === defaultsOf(it).retryLimit,
  );
  if (isDefault && maxDeliveries < retryLimit) return undefined;
  return `retryLimit ${retryLimit} needs ${retryLimit + 1} deliveries, but maxDeliveries allows ${maxDeliveries}: raise maxDeliveries or lower retryLimit`;
}

function groupConflict(group: GroupState | undefined): string | undefined {
  if (group?.isPopMode !== true) return undefined;
  const name = quoted(group.name);
  const { preset } = group.queue.options;
  for (const option of ['backoffMs', 'maxDeliveries'] as const) {
    if (
      preset !== undefined ||
      group.queue.options[option] === undefined ||
      String(group.queue.options[option]) === String(defaultsOf('jobs')[option]) ||
      group.consumption.options[option] !== undefined
    )
      continue;
    return `the queue's ${option} does not apply to group ${name}, which is in pop mode: set it in the options of the group's mode`;
  }
  const conflict = limitConflict(group.popOptions, preset);
  return conflict && `in group ${name}, ${conflict}`;
}
