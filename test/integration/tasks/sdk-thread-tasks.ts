// The module that the test of threads runs.

import { threadId } from 'node:worker_threads';
import { event, StepError, task } from '@queen-ts/client';

const child = task('child', {
  retries: 0,
  run: () => Promise.reject(Object.assign(new RangeError('no'), { code: 'E_NO' })),
});

export const flow = task('flow', {
  async run(n: bigint, { step, progress }) {
    const isThread = await step.run('where', () => threadId > 0);
    await progress('half');
    const error = await step.call('child', child).catch((it) => it);
    return [n, isThread, error instanceof StepError, error.name, error.code];
  },
});

export const spin = task('spin', {
  timeout: '10s',
  retries: 0,
  async run(_input, { step, progress }) {
    await step.run('before', () => 1);
    await step.run('spin', () => {
      void progress('spinning');
      for (;;);
    });
  },
});

export const exit = task('exit', { retries: 0, run: () => process.exit(3) });

export const children = [child];

export const rounds = task('rounds', {
  async run(_, { step }) {
    await new Promise((resolve) => setTimeout(resolve, 20));
    const votes: unknown[] = [];
    const ask = async (name: string) => {
      await step.run(`ask ${name} ${votes.length}`, () => 0);
      return await step.waitForEvent(name, event(name));
    };
    while (votes.length < 2) votes.push(await Promise.all(['legal', 'finance'].map(ask)));
    return votes;
  },
});
