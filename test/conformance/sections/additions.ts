// §17 of the wire contract: idempotency keys and maintenance.

import { expect } from 'vitest';
import { rule, uncheckedRule } from '../rule.ts';
import type { Section } from '../rule.ts';
import { expectJson } from '../../support/http-client.ts';
import type { Batch } from '../../support/wire.ts';
import { expectError, payloads } from '../scene.ts';
import type { Json, Scene } from '../scene.ts';

async function keyed(scene: Scene, path: string, value: Json, key: string): Promise<string> {
  const headers = { 'idempotency-key': scene.name(key) };
  const body = JSON.stringify(value);
  return (await scene.client.request('POST', `/api/v1${path}`, { body, headers })).text;
}

async function keyedGet(scene: Scene, path: string): Promise<Batch> {
  const headers = { 'idempotency-key': scene.name('get') };
  return expectJson<Batch>(await scene.client.request('GET', `/api/v1${path}`, { headers }), 200);
}

/** Additions. */
export const ADDITIONS: Section = {
  title: '17 idempotency and maintenance',
  rules: [
    rule('§17 a push repeated with its Idempotency-Key gets the first answer', async (scene) => {
      const body = { items: [{ queue: scene.queue, payload: 1 }] };
      const once = await keyed(scene, '/push', body, 'k');
      expect(JSON.parse(once)).toMatchObject([{ status: 'queued', offset: 0 }]);
      expect(await keyed(scene, '/push', body, 'k')).toBe(once);
      expect((await scene.claim()).messages).toHaveLength(1);
    }),
    rule('§17 another Idempotency-Key is another request', async (scene) => {
      const body = { items: [{ queue: scene.queue, payload: 1 }] };
      await keyed(scene, '/push', body, 'k');
      await keyed(scene, '/push', body, 'l');
      expect((await scene.claim()).messages).toHaveLength(2);
    }),
    rule('§17 an Idempotency-Key with another route or body is another request', async (scene) => {
      const { queue } = scene;
      await keyed(scene, '/configure', { queue, options: {} }, 'k');
      for (const payload of [1, 2])
        await keyed(scene, '/push', { items: [{ queue, payload }] }, 'k');
      expect(payloads(await scene.claim())).toEqual([1, 2]);
    }),
    rule('§17 an Idempotency-Key that is too long is a 400 that stores nothing', async (scene) => {
      const body = JSON.stringify({ items: [{ queue: scene.queue, payload: 1 }] });
      const headers = { 'idempotency-key': 'k'.repeat(5000) };
      const response = await scene.client.request('POST', '/api/v1/push', { body, headers });
      expectError(response, 400, 'bad_request');
      expect(await scene.pop()).toBeUndefined();
    }),
    rule('§17 a transaction repeated with its Idempotency-Key is done once', async (scene) => {
      const body = { operations: [{ type: 'push', queue: scene.queue, payload: 1 }] };
      await keyed(scene, '/transaction', body, 'k');
      expect(JSON.parse(await keyed(scene, '/transaction', body, 'k'))).toMatchObject({
        success: true,
      });
      expect((await scene.claim()).messages).toHaveLength(1);
    }),
    rule('§17 the query counts as part of a request under an Idempotency-Key', async (scene) => {
      await scene.fill(2);
      const pop = (query: string) => keyedGet(scene, `/pop/queue/${scene.queue}?${query}`);
      expect(payloads(await pop('autoAck=true&batch=1'))).toEqual([0]);
      expect(payloads(await pop('batch=1&autoAck=true'))).toEqual([1]);
    }),
    rule('§17 a pop that commits delivers the same under its Idempotency-Key', async (scene) => {
      await scene.fill(3);
      const path = `/pop/queue/${scene.queue}?autoAck=true&batch=2`;
      expect(payloads(await keyedGet(scene, path))).toEqual([0, 1]);
      expect(payloads(await keyedGet(scene, path))).toEqual([0, 1]);
      expect(payloads(await scene.claim())).toEqual([2]);
    }),
    rule('§17 a seek repeated with its Idempotency-Key moves nothing', async (scene) => {
      await scene.fill(2);
      await scene.claim({ consumerGroup: scene.group, batch: 1 });
      const path = `/consumer-groups/${scene.group}/queues/${scene.queue}/seek`;
      const once = await keyed(scene, path, { toEnd: true }, 'k');
      expect(JSON.parse(once)).toMatchObject({ success: true, partitionsUpdated: 1 });
      await scene.push(['later'], { transactionId: 'later' });
      expect(await keyed(scene, path, { toEnd: true }, 'k')).toBe(once);
      expect(payloads(await scene.claim({ consumerGroup: scene.group }))).toEqual(['later']);
    }),
    rule('§17 a replay repeated with its Idempotency-Key gets the first answer', async (scene) => {
      await scene.fill(1);
      await scene.bury();
      const [letter] = await scene.letters();
      const { partitionId } = letter ?? {};
      for (const path of [
        `/dlq/${String(letter?.['id'])}/replay`,
        `/messages/${String(partitionId)}/t0/retry`,
      ]) {
        const once = await keyed(scene, path, {}, 'k');
        expect(await keyed(scene, path, {}, 'k')).toBe(once);
      }
      expect((await scene.claim()).messages).toHaveLength(1);
    }),
    rule('§17 several Idempotency-Keys are refused', async (scene) => {
      const body = JSON.stringify({ items: [{ queue: scene.queue, payload: 1 }] });
      const headers = { 'idempotency-key': ['a', 'b'] };
      const response = await scene.client.request('POST', '/api/v1/push', { body, headers });
      expectError(response, 400, 'bad_request');
    }),
    rule(
      '§9 a group called lagging is shown where its name is spelled another way',
      async (scene) => {
        await scene.fill(1);
        await scene.claim({ consumerGroup: 'lagging' });
        expect(await scene.get('/consumer-groups/lagging')).toBeInstanceOf(Array);
        expect(await scene.get('/consumer-groups/%6Cagging')).toHaveProperty([scene.queue]);
      },
    ),
    rule('§17 a backup at a rate below the minimum is refused', async (scene) => {
      const response = await scene.client.request('GET', '/api/v1/system/backup?bytesPerSecond=1');
      expect(response).toMatchObject({ status: 400, text: expect.stringContaining('at least') });
    }),
    rule('§17 an increment says so if the log does not continue at its index', async (scene) => {
      const { status, text } = await scene.client.request(
        'GET',
        `/api/v1/system/backup/increment?after=${2 ** 40}`,
      );
      expect([status, JSON.parse(text.split('\n')[0]).afterTerm]).toEqual([200, null]);
    }),
    rule('§17 an increment creates the hold that it names, which can be removed', async (scene) => {
      const [name, path] = [`h${Date.now()}`, '/system/log-holds'];
      const read = (hold: string, after: unknown) =>
        scene.client.request('GET', `/api/v1/system/backup/increment?after=${Number(after)}`, {
          headers: { 'queen-log-hold': hold },
        });
      expect((await read('a b', 0)).status).toBe(400);
      for (let triesLeft = 10; ; triesLeft -= 1) {
        const { commitIndex } = await scene.get(path);
        const { status } = await read(name, commitIndex);
        const { holds } = await scene.get(path);
        // A busy node with a short log may compact that index before the hold is committed.
        if (triesLeft > 0 && (await read(name, commitIndex)).text.includes('"afterTerm":null')) {
          await scene.client.request('DELETE', `/api/v1${path}/${name}`);
          continue;
        }
        expect(status).toBe(200);
        expect(holds).toContainEqual(
          expect.objectContaining({ name, afterIndex: commitIndex, lost: false }),
        );
        break;
      }
      for (const removed of [true, false]) {
        const { text } = await scene.client.request('DELETE', `/api/v1${path}/${name}`);
        expect(JSON.parse(text)).toEqual({ name, removed });
      }
    }),
    uncheckedRule('§17 a backup holds everything', 'copies all of a shared broker; cluster'),
    uncheckedRule('§17 an Idempotency-Key is remembered for 10 minutes', 'takes minutes'),
    uncheckedRule('§17 push and pop maintenance', 'would stop a shared broker'),
  ],
};
