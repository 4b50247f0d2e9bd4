import { expect, it } from 'vitest';
import { readOptions } from './options.ts';
import { Threads } from './threads.ts';

it('counts the CPU time of its processes, and fails calls once they have ended', async () => {
  const threads = new Threads(readOptions(['--processes=2']), 'unused');
  try {
    expect(await threads.call('sample')).toHaveLength(2);
    const allUs = threads.cpuUs;
    const { user, system } = process.cpuUsage();
    expect(allUs).toBeGreaterThan(user + system);
  } finally {
    await threads.end();
  }
  await expect(threads.call('sample')).rejects.toThrow('generator 1 has ended with SIGTERM');
});
