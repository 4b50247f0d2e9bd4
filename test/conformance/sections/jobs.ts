// §29 of the wire contract: jobs.

import { expect } from 'vitest';
import { rule } from '../rule.ts';
import type { Section } from '../rule.ts';
import type { Scene } from '../scene.ts';

async function submit(scene: Scene, fields: object = {}): Promise<string> {
  const body = { jobs: [{ queue: scene.queue, payload: 1, ...fields }] };
  return (await scene.post<{ jobs: [{ id: string }] }>('/jobs', body, 201)).jobs[0].id;
}

async function take(scene: Scene) {
  const { transactionId, partitionId, leaseId, consumerGroup } = (await scene.claimLater())
    .messages[0]!;
  return { transactionId, partitionId, leaseId, consumerGroup };
}

/** Jobs. */
export const JOBS: Section = {
  title: '29 jobs',
  rules: [
    rule('§29 an ack brings the result, ends a wait, and starts a dependent job', async (scene) => {
      const id = await submit(scene);
      const next = await submit(scene, { dependsOn: [id] });
      const wait = scene.get(`/jobs/${id}?wait=true`);
      const held = await take(scene);
      await scene.post(`/jobs/${id}/progress`, { leaseId: held.leaseId, progress: 1 });
      await scene.post('/ack', { ...held, result: [7] });
      expect(await wait).toMatchObject({
        state: 'completed',
        attempts: 1,
        progress: 1,
        result: [7],
      });
      expect((await scene.send('GET', `/jobs/${id}/watch`)).text).toMatch(
        /^data: .*"result":\[7]}\n\nevent: end$/m,
      );
      const { leaseId } = await take(scene);
      expect(await scene.get(`/jobs/${next}/results`)).toEqual({ results: [[7]] });
      expect(await scene.post(`/jobs/${next}/complete`, { leaseId, result: 8 })).toEqual({
        state: 'completed',
      });
    }),
    rule(
      '§29 a job waits for its children, and is delivered again with their results',
      async (scene) => {
        const id = await submit(scene);
        const job = { queue: scene.queue, partition: 'child', payload: 2 };
        const { leaseId } = await take(scene);
        const entries = [{ kind: 'call', name: 'child', job }];
        await scene.post('/jobs/steps', { jobs: [{ id, leaseId, entries, suspend: true }] });
        await scene.post('/ack', { ...(await take(scene)), result: 3 });
        expect((await scene.claimLater()).messages).toMatchObject([{ jobId: id, jobStep: 2 }]);
        expect(await scene.get(`/jobs/${id}/history`)).toMatchObject({
          entries: [{ kind: 'call' }, { kind: 'child', state: 'completed', result: 3 }],
        });
      },
    ),
    rule('§29 a job stores its steps, and an event ends its wait', async (scene) => {
      const id = await submit(scene);
      const { leaseId } = await take(scene);
      const entries = [
        { kind: 'run', name: 'charge', result: 1 },
        { kind: 'wait', name: 'approval', event: 'approved' },
      ];
      const item = { id, leaseId, from: 0, entries, suspend: true };
      expect(await scene.post('/jobs/steps', { jobs: [item] })).toMatchObject({
        jobs: [{ status: 'suspended', length: 2 }],
      });
      expect(await scene.post('/jobs/unblock', { queue: scene.queue })).toMatchObject({
        blocked: 0,
      });
      await scene.post(`/jobs/${id}/events`, { name: 'approved', data: true });
      await take(scene);
      expect(await scene.get(`/jobs/${id}/history`)).toMatchObject({
        entries: [...entries, { kind: 'event', event: 'approved', data: true }],
      });
    }),
    rule('§29 the jobs of a task that needs no order are consumed in pop mode', async (scene) => {
      await submit(scene);
      await scene.send('PUT', `/task-queues/${scene.queue}`, { ordered: false });
      const mode = await scene.get(`/consumer-groups/tasks/queues/${scene.queue}/mode`);
      expect(mode).toMatchObject({ mode: 'pop' });
    }),
    rule('§29 a failed job is listed, retried and cancelled', async (scene) => {
      const id = await submit(scene);
      await scene.post('/ack', { ...(await take(scene)), status: 'dlq', error: 'no' });
      expect(await scene.get(`/jobs?queue=${scene.queue}&state=failed`)).toMatchObject({
        jobs: [{ id, error: 'no' }],
      });
      expect(await scene.post(`/jobs/${id}/retry`, {})).toMatchObject({ retried: true });
      expect(await scene.post(`/jobs/${id}/cancel`, {})).toMatchObject({ cancelled: true });
      expect(await scene.get(`/jobs/counts?queue=${scene.queue}`)).toMatchObject({
        counts: { cancelled: 1, failed: 0 },
      });
      expect(await scene.post('/jobs/read', { ids: [id, '?'] })).toMatchObject({
        jobs: [{ state: 'cancelled' }],
        missing: ['?'],
      });
      const removal = await scene.send('DELETE', `/jobs?queue=${scene.queue}&state=cancelled`);
      expect(JSON.parse(removal.text)).toEqual({ removed: 1, kept: 0 });
    }),
  ],
};
