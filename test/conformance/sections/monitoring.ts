// The status and analytics routes of the wire contract.

import { expect } from 'vitest';
import { expectJson } from '../../support/http-client.ts';
import { rule } from '../rule.ts';
import type { Section } from '../rule.ts';

type Rows = Record<string, number>[];

/** Monitoring. */
export const MONITORING: Section = {
  title: '7 status and analytics',
  rules: [
    rule('§7 status and analytics count the messages pushed to a queue', async (scene) => {
      const ofQueue = <T>(path: string): Promise<T> => scene.get<T>(`${path}?queue=${scene.queue}`);
      await scene.fill(3);
      const ops = await ofQueue<{ series: Rows; complete: boolean }>('/analytics/queue-ops');
      const analytics = await ofQueue('/status/analytics');
      const lag = await ofQueue('/analytics/queue-lag');
      const rates = await ofQueue<{ complete: boolean }>('/analytics/queue-rates');
      // Other rules run meanwhile. A step of the history that has too many queues leaves some out, and says so.
      if (ops.complete) {
        expect(ops.series.reduce((sum, row) => sum + row['pushMessages']!, 0)).toBe(3);
        expect(analytics).toMatchObject({ dataPoints: [{ messages: 3 }] });
        expect(lag).toContainEqual(
          expect.objectContaining({ queueName: scene.queue, popCount: 0 }),
        );
      } else expect(ops.complete).toBe(false);
      if (rates.complete) expect(rates).toMatchObject({ queues: [{ queue: scene.queue }] });
      expect(await ofQueue('/status')).toMatchObject({ messages: { total: 3, pending: 3 } });
      expect(await ofQueue('/analytics/history')).toMatchObject({ stepSeconds: 5 });
      expect(await ofQueue('/analytics/consumers')).toMatchObject({
        groups: [{ group: null, pending: 3 }],
      });
      expect(await ofQueue('/analytics/dlq-signatures')).toMatchObject({
        rowsNow: 0,
        signatures: [],
      });
    }),
    rule('§7 the status of queues agrees with the queue resources', async (scene) => {
      await scene.fill(2);
      const { queues } = await scene.get(`/resources/queues?search=${scene.queue}`);
      expect(await scene.get(`/status/queues?search=${scene.queue}`)).toMatchObject({ queues });
      expect(await scene.get(`/status/queues/${scene.queue}`)).toMatchObject({
        queue: { name: scene.queue },
        totals: { messages: { total: 2 } },
      });
      expectJson(await scene.send('GET', `/status/queues/${scene.name('none')}`), 404);
    }),
    rule('§7 status and analytics name every member that reports', async (scene) => {
      const { members } = await scene.get<{ members: Rows }>('/status/members');
      const ids = members
        .filter(({ error }) => error === null)
        .map(({ nodeId }) => ({ workerId: nodeId }));
      expect(await scene.get('/analytics/system-metrics')).toMatchObject({ replicas: ids });
      expect(await scene.get('/analytics/worker-metrics')).toMatchObject({ workers: ids });
      expect(expectJson(await scene.client.request('GET', '/status'), 200)).toMatchObject({
        status: 'ok',
      });
      expect(await scene.get('/status/buffers')).toMatchObject({ spool: false });
      expect(await scene.get('/system/shared-state')).toMatchObject({ enabled: true });
    }),
  ],
};
