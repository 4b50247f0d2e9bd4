// §21 of the wire contract: message traces.

import { expect } from 'vitest';
import { rule } from '../rule.ts';
import type { Section } from '../rule.ts';

/** Traces. */
export const TRACES: Section = {
  title: '21 traces',
  rules: [
    rule(
      '§21 an event is found by its message and by its name, in both spellings',
      async (scene) => {
        const { queue } = scene;
        await scene.post('/push', { items: [{ queue, payload: 1 }] }, 201);
        const { partitionId, transactionId } = (await scene.claim()).messages[0]!;
        const event = { partitionId, transactionId, traceNames: [queue], data: { n: 1 } };
        const { traceId } = await scene.post<{ traceId: string }>('/traces', event, 201);
        const traces = [{ traceId, trace_id: traceId, queue_name: queue, data: { n: 1 } }];
        const page = { traces, events: traces, total: 1 };
        expect(await scene.get(`/traces/${partitionId}/${transactionId}`)).toMatchObject(page);
        expect(await scene.get(`/traces/by-name/${queue}`)).toMatchObject(page);
        expect(await scene.get('/traces/names')).toMatchObject({
          trace_names: expect.arrayContaining([expect.objectContaining({ trace_name: queue })]),
        });
      },
    ),
    rule('§21 an unknown partition has no events, and takes none', async (scene) => {
      expect(await scene.get('/traces/4000000000/t')).toMatchObject({ traces: [], total: 0 });
      const event = { partitionId: '4000000000', transactionId: 't' };
      expect(await scene.post('/traces', event, 404)).toMatchObject({ success: false });
    }),
  ],
};
