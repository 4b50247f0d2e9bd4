// Schedules that submit jobs.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, it } from 'vitest';
import { start } from './over-http.ts';

const EVERY = {
  queue: 'q',
  everyMs: 10_000,
  payload: { secret: 1 },
  headers: { h: 'v' },
  job: true,
};

it.each([false, true])('each run is a job (encrypted: %s)', async (encryptionEnabled) => {
  const s = await start({ encryptionEnabled }, 'ordered', {
    QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32),
  });
  const { schedules } = s.broker.client;
  const put = async (job) => (await s.send('PUT', '/schedules/s', { ...EVERY, job })).text;
  expect(await put('often')).toContain('job must be true or false');
  expect(await put(false)).toContain('"created"');
  expect(await put(true)).toContain('"updated"');
  expect(await put(true)).toContain('"unchanged"');
  expect(await schedules.get('s')).toMatchObject({ job: true, encrypted: encryptionEnabled });
  await s.clock.advance(10_000);
  const { jobId } = await schedules.run('s');
  const messages = await s.pop();
  const message = { data: EVERY.payload, headers: EVERY.headers };
  expect(messages).toMatchObject([
    { ...message, jobId: expect.any(String) },
    { ...message, jobId },
  ]);
  await s.ack(messages[1], { result: 7 });
  expect(await s.broker.client.job(jobId!).result()).toBe(7);
});

it('keeps a refused run for later', async () => {
  const s = await start();
  const { schedules } = s.broker.client;
  await s.send('PUT', '/schedules/s', EVERY);
  await s.post('/resources/quota', { kind: 'kv', tenant: DEFAULT_TENANT, maxRows: 1 });
  await s.clock.advance(20_000);
  expect(await schedules.get('s')).toMatchObject({ runs: 1, lastError: 'quota_exceeded' });
  await s.post('/resources/quota', { kind: 'kv', tenant: DEFAULT_TENANT, maxRows: 10 });
  await s.clock.advance(9000);
  expect(await schedules.get('s')).toMatchObject({ runs: 2, lastError: null });
});

it.each([
  ['is kept', {}],
  ['has expired', { retentionEnabled: true, completedRetentionSeconds: 60 }],
])('skips its runs while the last job is retried, and its first message %s', async (_, options) => {
  const s = await start(options);
  const { schedules } = s.broker.client;
  const every = { every: '1d', job: true, skipIfUnfinished: true };
  await schedules.put('s', { queue: 'q', payload: 1, ...every });
  const { jobId } = await schedules.run('s');
  for (const _ of [1, 2]) {
    await s.ack((await s.pop())[0], { status: 'dlq' });
    expect((await s.post(`/jobs/${jobId}/retry`)).retried).toBe(true);
  }
  for (const _ of [1, 2, 3]) await s.clock.advance(8 * 3_600_000);
  expect(await schedules.get('s')).toMatchObject({ runs: 0, skipped: 1 });
  await s.ack((await s.pop())[0], { result: 1 });
  await s.clock.advance(86_400_000);
  expect(await schedules.get('s')).toMatchObject({ runs: 1, skipped: 1 });
});
