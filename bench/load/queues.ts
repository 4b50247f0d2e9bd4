// Where the partitions of a load lie: all in one queue, or spread over several that share a namespace.

import { groupName, partitionName } from './message.ts';
import type { PushedMessage } from './message.ts';
import type { LoadOptions } from './options.ts';

/** The queue of partition `position`, of a load whose queue has this name. */
export function queueOf(
  load: Pick<LoadOptions, 'queues'>,
  queue: string,
  position: number,
): string {
  return load.queues === 1 ? queue : `${queue}-${position % load.queues}`;
}

/** Every queue of a load. */
export function queuesOf(load: Pick<LoadOptions, 'queues'>, queue: string): readonly string[] {
  return Array.from({ length: load.queues }, (_, position) => queueOf(load, queue, position));
}

/** One item of a push, without what follows its payload. */
export function itemText(
  load: Pick<LoadOptions, 'queues'>,
  queue: string,
  { position, id, payload }: PushedMessage,
): string {
  const transactionId = id === '' ? '' : `"transactionId":"${id}",`;
  return `{"queue":"${queueOf(load, queue, position)}","partition":"${partitionName(position)}",${transactionId}"payload":${payload}}`;
}

/**
 * Path of a pop by `group` from any partition of the load. Several queues are popped together, by their namespace.
 * @param query further parameters
 */
export function popPath(
  load: Pick<LoadOptions, 'queues'>,
  queue: string,
  { group, query }: { readonly group: number; readonly query: string },
): string {
  const all = `${query}&consumerGroup=${groupName(group)}&subscriptionMode=all`;
  return load.queues === 1
    ? `/api/v1/pop/queue/${queue}?${all}`
    : `/api/v1/pop?namespace=${queue}&${all}`;
}
