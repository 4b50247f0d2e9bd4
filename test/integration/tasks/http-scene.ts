// Durable steps over plain HTTP. The parents are in the queue `q`, and the children in `c`.

import { createTestFollower } from '@queen-ts/server/testing';
import { expect, vi } from 'vitest';
import { startOn } from '../jobs/over-http.ts';

export const child = (id: string, more = {}) => ({
  id,
  queue: 'c',
  partition: id,
  payload: id,
  ...more,
});
export const callOf = (job) => ({ kind: 'call', name: job.id ?? 'child', job });
/** A job with stored steps has a `+`. */
export const idsOf = (messages) =>
  messages.map((it) => `${it.jobId ?? it.data}${it.jobStep ? '+' : ''}`).join(' ');

export async function scene(mode, options = {}, env = {}, createBroker = createTestFollower) {
  const s = await startOn(createBroker, { options, mode, env });
  const write = async ({ jobId: id, leaseId }, from, entries = [], more = {}) => {
    const response = await s.post('/jobs/steps', {
      jobs: [{ id, leaseId, from, entries, ...more }],
    });
    return response.jobs?.[0] ?? response;
  };
  const history = (id = 'a') => s.get(`/jobs/${id}/history`);
  const suspend = async (message, entries) =>
    write(message, (await history(message.jobId)).length, entries, { suspend: true });
  /** Calls children, and suspends their parent. */
  const call = (message, children) => suspend(message, children.map(callOf));
  /** Suspends a job, which is then due again. */
  const nap = async (message) => {
    const { status } = await suspend(message, [{ kind: 'sleep', name: 'nap', delayMs: 1000 }]);
    expect(status).toBe('suspended');
    await s.clock.advance(1000);
  };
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
  return { ...s, write, history, call, nap, until, next, finish };
}
