// Tasks in threads.

import { expect, test } from 'vitest';
import { endOf, start, stepsOf } from './sdk-scene.ts';
import { exit, flow, spin } from './sdk-thread-tasks.ts';

test('threads run steps, and one that blocks or exits costs only its job', async () => {
  const { queen, clock } = await start();
  void queen.work(new URL('./sdk-thread-tasks.ts', import.meta.url), { threads: 1 });
  const job = await queen.submit(flow, 2n ** 60n);
  expect(await job.result()).toEqual([2n ** 60n, true, true, 'RangeError', 'E_NO']);
  expect((await job.status()).progress).toBe('half');

  const blocked = await queen.submit(spin);
  await expect.poll(() => stepsOf(blocked)).toEqual(['run before completed']);
  const progress = async () => (await clock.advance(500), (await blocked.status()).progress);
  await expect.poll(progress, { interval: 200 }).toBe('spinning');
  await clock.advance(10_000);
  expect(await endOf(blocked)).toContain('[handler_timeout]');
  expect(await endOf(await queen.submit(exit))).toContain('exit code 3');
});

test('a module without tasks ends the worker', async () => {
  const { queen } = await start();
  await expect(queen.work('data:text/javascript,')).rejects.toThrow('exports no task');
});
