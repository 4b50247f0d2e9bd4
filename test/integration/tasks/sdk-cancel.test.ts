// The cancellation of a job whose worker has died before it stored a step.

import { task } from '@queen-ts/client';
import { describe, expect, test } from 'vitest';
import { start, stateOf } from './sdk-scene.ts';

describe.each([
  ['independent', {}],
  ['ordered', { partition: () => 'p' }],
])('%s jobs', (_, placement) => {
  /** To the broker, a pop without an ack is a crash. */
  async function cancelAfterCrash(run, afterMs) {
    const { queen, clock } = await start();
    const flow = task('flow', { ...placement, run });
    const first = queen.work(flow); // it configures the queue
    await clock.advance();
    await first.close();
    const job = await queen.submit(flow, null);
    expect(await queen.queue('flow').group('tasks').pop()).toHaveLength(1);
    await clock.advance(afterMs);
    await job.cancel();
    void queen.work(flow);
    await clock.advance(60_000);
    expect(await stateOf(job)).toBe('cancelled');
  }

  test.each([0, 40_000])('the first step is compensated, %i ms after the crash', async (ms) => {
    const calls = [];
    await cancelAfterCrash(async (_input, { step, signal }) => {
      calls.push(signal.reason?.code);
      await step
        .run('charge', () => calls.push('charge'))
        .catch(() => step.run('refund', () => calls.push('refund')));
    }, ms);
    expect(calls).toEqual(['job_cancelled', 'refund']);
  });

  test('code that takes only its input does not run again', async () => {
    const calls = [];
    await cancelAfterCrash((input) => calls.push(input), 0);
    expect(calls).toEqual([]);
  });
});
