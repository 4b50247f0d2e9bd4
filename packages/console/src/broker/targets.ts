// Queues and groups as the targets of actions. The broker creates a missing one when it is configured, paused or moved.

import type { QueueDetail } from '@queen-ts/client/internal';
import type { Shown } from '../ui/shown.tsx';
import { orMissing, queen } from './client.ts';
import { groupLabel } from './group-names.ts';

/** Resolves with null if there is no such queue. */
export function findQueue(queue: string): Promise<QueueDetail | null> {
  return orMissing(queen.admin.getQueue(queue, { includePartitions: false }));
}

/** A queue. One that was created again under its name is another. */
export function shownQueue({ name, id }: QueueDetail): Shown {
  return {
    names: { Queue: name },
    ifExists: id,
    async verify() {
      if ((await findQueue(name))?.id !== id) throw deleted('queue');
    },
  };
}

/** A group on a queue. */
export function shownGroup(queue: string, group: string): Shown {
  return {
    names: { Queue: queue, Group: groupLabel(group) },
    ifExists: 'true',
    async verify() {
      const rows = await queen.admin.listConsumerGroups({ queue, group });
      if (rows.length === 0) throw deleted('group');
    },
  };
}

function deleted(kind: string): Error {
  return new Error(`Nothing was changed: the ${kind} has been deleted since you saw it.`);
}
