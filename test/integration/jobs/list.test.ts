// A list by a partition and a state does bounded work for each request, however the two filters interleave.

import { createTestFollower } from '@queen-ts/server/testing';
import { expect, onTestFinished, test } from 'vitest';
import { callsOf } from './over-http.ts';

test('a long search ends its page early, and the SDK goes on through empty pages @slow', async () => {
  const broker = await createTestFollower();
  onTestFinished(() => broker.close());
  const { get, submit } = callsOf((path, init) => broker.fetch(path, init));
  // Only the oldest job of "a" completes, but all those of "b" between the others do.
  const pair = ['a', 'b'].map((partition) => ({ partition }));
  for (let i = 0; i < 44; i += 1) await submit(...Array.from({ length: 250 }, () => pair).flat());
  const path = '/pop/queue/q/partition/b?consumerGroup=g&batch=10000&autoAck=true&wait=false';
  while ((await get(path)).status === 200);
  await get('/pop/queue/q/partition/a?consumerGroup=g&batch=1&autoAck=true&wait=false');

  const first = await get('/jobs?partition=a&state=completed');
  expect(first).toMatchObject({ jobs: [], next: expect.any(String) });
  const last = await get(`/jobs?partition=a&state=completed&after=${first.next}`);
  expect([last.jobs.length, last.next]).toEqual([1, undefined]);
  const page = await broker.client.listJobs({ partition: 'a', state: 'completed' });
  expect(page).toEqual({ rows: last.jobs, nextAfter: null });
}, 60_000);
