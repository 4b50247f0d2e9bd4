// The limits of the routes of pools.

import { limitCase, names } from './limit-case.ts';
import type { LimitCase } from './limit-case.ts';
import { times } from './scene.ts';
import type { Scene } from './scene.ts';

const POOL = { max: 128, status: 413 };
const KEY = { max: 1024, status: 413 };
const REASON = { max: 256, status: 400 };

/** The limits of a pool's name and of a key count characters, not bytes. */
const characters = (scene: Scene, count: number): string => scene.text(10).padEnd(count, 'é');

const keyPath = (scene: Scene, { key }) => ({ pool: scene.text(128), key: characters(scene, key) });

async function createPool(scene: Scene): Promise<void> {
  const groups = [{ queue: scene.queue, group: scene.group }];
  await scene.ask('PUT', `pools/${encodeURIComponent(scene.text(128))}`, { key: '{key}', groups });
}

/** By the route's id. */
export const POOL_CASES: Readonly<Record<string, readonly LimitCase[]>> = {
  setPool: [
    limitCase({
      limits: {
        pool: POOL,
        names: names(),
        groups: { max: 100, status: 400 },
        pattern: { max: 256, status: 400 },
      },
      path: (scene, { pool }) => ({ pool: characters(scene, pool) }),
      body: (scene, { groups, pattern }) => {
        const key = '{key}'.padEnd(pattern, '/');
        return {
          key,
          groups: times(groups, (i) => ({ queue: scene.queueAt(i), group: scene.group, key })),
        };
      },
    }),
  ],
  setPoolKey: [
    limitCase({
      limits: { key: KEY, weight: { max: 1000, status: 400 } },
      prepare: createPool,
      path: keyPath,
      body: (_, { weight }) => ({ weight }),
    }),
  ],
  pausePoolKey: [
    limitCase({
      limits: { key: KEY, reason: REASON },
      prepare: createPool,
      path: keyPath,
      body: (_, { reason }) => ({ reason: 'é'.repeat(reason) }),
    }),
  ],
  pauseKeyOfPartition: [
    limitCase({
      limits: { names: names(), reason: REASON },
      prepare: createPool,
      body: (_, { reason }) => ({ reason: 'é'.repeat(reason) }),
    }),
  ],
};
