// What the module of a thread does beside its tasks.

import { expect, onTestFinished, test, vi } from 'vitest';
import { endOf, start } from './sdk-scene.ts';
import { talk } from './thread-module.ts';

const MODULE = new URL('./thread-module.ts', import.meta.url);

test('a module that starts threads itself ends the worker', async () => {
  const { queen } = await start();
  const worker = queen.work(`${MODULE.href}?works`, { threads: 1 });
  await expect(worker).rejects.toThrow('move that call to another file');
});

test('a thread that is ended loses no line of its log', async () => {
  const { queen, clock } = await start();
  const written = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    const spy = vi.spyOn(process[name], 'write');
    spy.mockImplementation((chunk) => ((written[name] += Buffer.from(chunk).toString()), true));
    onTestFinished(() => spy.mockRestore());
  }
  void queen.work(MODULE, { threads: 1 });
  const job = await queen.submit(talk, 600);
  const progress = async () => (await clock.advance(500), (await job.status()).progress);
  await expect.poll(progress, { interval: 200 }).toBe('blocked');
  await clock.advance(600_000);
  expect(await endOf(job)).toContain('handler_timeout');
  const lines = Array.from({ length: 600 }, (_, i) => `line ${i}\n`).join('');
  expect(written.stdout).toContain(`${lines}bytes\n`);
  expect(written.stderr).toContain(lines);
});
