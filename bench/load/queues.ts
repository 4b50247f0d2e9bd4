// The partitions of a load are in one queue, or spread over several that share a namespace.

import { partitionName } from './message.ts';
import type { PushedMessage } from './message.ts';
import type { LoadOptions } from './options.ts';

type Spread = Pick<LoadOptions, 'queues'>;
type Keyed = Parameters<typeof partitionName>[0];

/** Returns the queue that holds a partition. */
export function queueOf(load: Spread, queue: string, position: number): string {
  return load.queues === 1 ? queue : `${queue}-${position % load.queues}`;
}

/** Every queue of a load. */
export function queuesOf(load: Spread, queue: string): readonly string[] {
  return Array.from({ length: load.queues }, (_, position) => queueOf(load, queue, position));
}

/** Returns the JSON text of one item of a push. */
export function itemText(load: Spread & Keyed, queue: string, message: PushedMessage): string {
  const { position, id, payload } = message;
  const transactionId = id === '' ? '' : `"transactionId":"${id}",`;
  return `{"queue":"${queueOf(load, queue, position)}","partition":"${partitionName(load, position)}",${transactionId}"payload":${payload}}`;
}

/** Returns the path of a pop from any partition. Several queues are popped by their namespace. */
export function popPath(load: Spread, queue: string, group: number, query: string): string {
  const all = `${query}&consumerGroup=g${group}&subscriptionMode=all`;
  return load.queues === 1
    ? `/api/v1/pop/queue/${queue}?${all}`
    : `/api/v1/pop?namespace=${queue}&${all}`;
}
