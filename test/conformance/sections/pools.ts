// §30 of the wire contract: pools and priorities.

import { expect } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { expectJson } from '../../support/http-client.ts';
import { rule } from '../rule.ts';
import type { Section } from '../rule.ts';
import { expectError } from '../scene.ts';
import type { Json, Scene } from '../scene.ts';

/** Puts the scene's group into a pool with the name of its queue. Returns the pool's path. */
async function setPool(scene: Scene, fields: object = {}): Promise<string> {
  const path = `/pools/${scene.queue}`;
  const groups = [{ queue: scene.queue, group: scene.group }];
  expectJson<Json>(await scene.send('PUT', path, { key: '{key}:*', groups, ...fields }), 200);
  return path;
}

async function push(scene: Scene, items: readonly object[]): Promise<void> {
  const body = { items: items.map((it) => ({ queue: scene.queue, payload: 1, ...it })) };
  expectJson<Json>(await scene.send('POST', '/push', body), 201);
}

const inPartitions = (...names: string[]): object[] => names.map((partition) => ({ partition }));

async function nextPartition(scene: Scene): Promise<unknown> {
  const popped = await scene.claim({ consumerGroup: scene.group, batch: 1, wait: true });
  return popped.messages[0]!.partition;
}

export const POOLS: Section = {
  title: '30 pools and priorities',
  rules: [
    rule('§30 a PUT replaces a pool, unless it is bad', async (scene) => {
      const path = await setPool(scene, { perKey: { concurrency: 2 } });
      const pool = await scene.get(path);
      expect(expectJson(await scene.send('PUT', path, pool), 200)).toEqual({
        changed: false,
        pool,
      });
      for (const bad of [{ key: '*' }, { perKey: { concurrency: 0 } }, { perkey: {} }])
        expectError(await scene.send('PUT', path, { ...pool, ...bad }), 400);
      expectError(await scene.send('PUT', `${path}-2`, { ...pool, name: null }), 400);
      expect(await scene.get(path)).toEqual(pool);
      expect(expectJson(await scene.send('DELETE', path), 200)).toEqual({ deleted: true });
      expectError(await scene.send('GET', path), 404);
    }),
    rule(
      '§30 overrides and pauses are listed, and an override is removed by itself',
      async (scene) => {
        const path = await setPool(scene);
        const { pools } = await scene.get(`/pools?after=${scene.queue.slice(0, -1)}`);
        expect(pools).toContainEqual(await scene.get(path));
        expectJson(await scene.send('PUT', `${path}/keys/a`, { weight: 3 }), 200);
        await scene.post(`${path}/keys/a/pause`, { reason: 'why' });
        expect(await scene.get(`${path}/overrides`)).toMatchObject({
          overrides: [{ key: 'a', weight: 3 }],
        });
        expectJson(await scene.send('DELETE', `${path}/keys/a`), 200);
        expect(await scene.get(`${path}/keys/a`)).toMatchObject({
          weight: 1,
          pause: { reason: 'why' },
        });
      },
    ),
    rule('§30 keys take turns, and a key at its limit is explained', async (scene) => {
      await push(scene, inPartitions('a:1', 'a:2', 'a:3', 'b:1'));
      const path = await setPool(scene, { perKey: { concurrency: 1 } });
      const first = await scene.claim({ consumerGroup: scene.group, batch: 1 });
      expect(first).toMatchObject({ holdsSlots: true, messages: [{ partition: 'a:1' }] });
      expect(await nextPartition(scene)).toBe('b:1');
      const key = { key: 'a', slots: 1, heldBy: 'concurrency' };
      expect(await scene.get(`${path}/keys`)).toMatchObject({
        slots: 2,
        keys: [{ ...key, ready: 2 }, { key: 'b' }],
      });
      const place = `/consumer-groups/${scene.group}/queues/${scene.queue}/partitions/a:2`;
      expect(await scene.get(`${place}/explain`)).toMatchObject({
        reason: 'inflight_limit',
        explanation: expect.stringContaining('holds 1 of its 1 slots'),
        pool: { ...key, name: scene.queue, holders: [{ partition: 'a:1' }] },
      });
      const waiting = nextPartition(scene);
      expectJson(await scene.send('PUT', `${path}/keys/a`, { concurrency: 2 }), 200);
      expect(await waiting).toBe('a:2');
    }),
    rule('§30 in pop mode keys share a batch, and each partition counts once', async (scene) => {
      await push(
        scene,
        inPartitions(...Array.from({ length: 40 }, (_, i) => `${i < 20 ? 'a' : 'b'}:1`)),
      );
      await setPool(scene);
      const mode = `/consumer-groups/${scene.group}/queues/${scene.queue}/mode`;
      expectJson(await scene.send('PUT', mode, { mode: 'pop', subscriptionMode: 'all' }), 200);
      const popped = await scene.claim({ consumerGroup: scene.group, batch: 20, partitions: 20 });
      expect(popped).toMatchObject({ partitionsClaimed: 2, messages: { length: 20 } });
    }),
    rule('§30 a paused key gets nothing until it is resumed', async (scene) => {
      await push(scene, inPartitions('a:1', 'b:1'));
      const path = await setPool(scene);
      const place = `/consumer-groups/${scene.group}/queues/${scene.queue}/partitions/a:1`;
      expect(await scene.post(`${place}/pause-key`, {})).toMatchObject({ changed: true, key: 'a' });
      expect(await nextPartition(scene)).toBe('b:1');
      const waiting = nextPartition(scene);
      expect(await scene.post(`${path}/keys/a/resume`, {})).toMatchObject({ pause: null });
      expect(await waiting).toBe('a:1');
    }),
    rule('§30 pushes, jobs and timers have priorities, also after a delay', async (scene) => {
      const { queue } = scene;
      await push(scene, [
        { partition: 'plain' },
        { partition: 'pushed', priority: 1 },
        { partition: 'delayed', priority: 2, delayMs: 1 },
      ]);
      const job = { queue, payload: 1, partition: 'job', priority: 3 };
      const jobs = [job, { ...job, partition: 'held', priority: 4, delayMs: 1 }];
      const timer = { op: 'schedule', queue, timerKey: 't', payload: 'MQ==', delayMs: 1 };
      const timers = [{ ...timer, partition: 'timer', priority: 5 }];
      const operations = [{ type: 'push', queue, payload: 1, partition: 'inline', priority: 6 }];
      await scene.post('/transaction', { operations, jobs, timers });
      const partitions = () => scene.get(`/resources/queues/${queue}/partitions`);
      await eventually(
        'the delayed messages',
        async () => (await partitions()).partitionCount === 7,
      );
      for (const name of ['inline', 'timer', 'held', 'job', 'delayed', 'pushed', 'plain'])
        expect(await nextPartition(scene)).toBe(name);
    }),
    rule('§30 any other `priority` is refused', async (scene) => {
      for (const priority of ['high', 10, {}]) {
        const items = [{ queue: scene.queue, payload: 1, priority }];
        expect((await scene.post('/push', { items }, 400))['error']).toContain('from 0 to 9');
      }
    }),
  ],
};
