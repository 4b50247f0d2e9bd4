// Steps and children over plain HTTP. The parents are in the queue `q`, and the children in `c`.

import { createTestFollower } from '@queen-ts/server/testing';
import { expect, vi } from 'vitest';
import { startOn } from './over-http.ts';

export const child = (id: string, more = {}) => ({
  id,
  queue: 'c',
  partition: id,
  payload: id,
  ...more,
});
export const idsOf = (messages) =>
  messages.map((it) => `${it.jobId ?? it.data}${it.jobStep ?? ''}`).join(' ');

export async function scene(mode, options = {}, env = {}, createBroker = createTestFollower) {
  const s = await startOn(createBroker, { options, mode, env });
  const step = (message, children, more = {}) =>
    s.post(`/jobs/${message.jobId}/children`, { leaseId: message.leaseId, children, ...more });
  const until = (ids: string, states: string) =>
    vi.waitFor(async () => expect(await s.states(ids)).toBe(states));
  const next = (query = 'batch=1', queue = 'q') =>
    vi.waitUntil(async () => (await s.pop(query, queue))[0]);
  /** Ends the next children. An outcome is a result, `failed` or `dlq`. */
  const finish = async (outcomes) => {
    for (const [id, outcome] of Object.entries(outcomes)) {
      const message = await vi.waitUntil(
        async () =>
          (await s.get(`/pop/queue/c/partition/${id}?consumerGroup=g&wait=false`)).messages?.[0],
      );
      await s.ack(
        message,
        ['failed', 'dlq'].includes(outcome)
          ? { status: outcome, error: 'boom' }
          : { result: outcome },
      );
    }
  };
  return { ...s, step, until, next, finish };
}
