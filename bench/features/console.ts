// What the pages of the console read, through the SDK as they do. Each row of a list counts, and a summary is one row.

import type { Queen } from '@queen-ts/client';
import { inParallel, timed, timeIsUp } from '../runner/timing.ts';
import type { Feature, Features, Scene } from './scene.ts';
import { deadLetters, fill } from './sdk.ts';

/** The rows of a page. */
const limit = 50;

/** The pages that are open at once. */
const VIEWERS = 8;

/** Each entity has a dead letter, and a message that waits. */
async function populate(scene: Scene): Promise<void> {
  await fill(scene, scene.entities);
  await deadLetters(scene, scene.entities);
  await fill(scene, scene.entities);
}

/** `read` resolves with the rows of a list, or with a summary. */
function page(read: (queen: Queen) => Promise<object>): Feature {
  const measure = async (scene: Scene): Promise<number> => {
    await populate(scene);
    const rate = async (seconds: number): Promise<number> => {
      const isOver = timeIsUp(seconds);
      let rows = 0;
      const view = async (): Promise<void> => {
        while (!isOver()) {
          const shown = await read(scene.queen);
          rows += Array.isArray(shown) ? shown.length : 1;
        }
      };
      const elapsedMs = await timed(() => inParallel(VIEWERS, view));
      return (rows * 1000) / elapsedMs;
    };
    await rate(scene.warmupSeconds);
    return rate(scene.seconds);
  };
  return { beside: 'http-message', measure };
}

/** The reads whose cost could grow with the entities. */
export const CONSOLE: Features = {
  'console-overview': page(({ admin }) => admin.getOverview()),
  'console-queues': page(({ admin }) => admin.listQueues({ limit, totals: true })),
  'console-queue': page(({ admin }) => admin.getQueue('in', { includePartitions: false })),
  'console-groups': page(({ admin }) => admin.listConsumerGroups({ queue: 'in' })),
  'console-partitions': page(
    async ({ admin }) => (await admin.listPartitions('in', { limit })).partitions,
  ),
  'console-lag': page(
    async ({ admin }) =>
      (await admin.listGroupPartitions('in', 'workers', { sort: 'lag', limit })).partitions,
  ),
  'console-entity': page(({ admin }) => admin.explain('in', 'workers', 'e0')),
  'console-dead-letters': page(
    async (queen) =>
      (await queen.deadLetters.search({ queue: 'in' }, { limit, order: 'newest' })).messages,
  ),
};
