// The cancellation of a job whose worker has died before it stored a step.

import { task } from '@queen-ts/client';
import { describe, expect, test } from 'vitest';
import { untilAborted } from '../sdk/job-scene.ts';
import { start, stateOf, stepsOf } from './sdk-scene.ts';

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

describe('a cancellation that comes late', () => {
  test.each([
    ['a result', 'shipped', 'shipped'],
    ['a large result', 'x'.repeat(60_000), 'x'.repeat(60_000)],
    ['no result', undefined, null],
  ])('completes a job whose last step outruns it, with %s', async (_name, value, result) => {
    const { queen, clock } = await start();
    const flow = task('flow', {
      async run(_, { step }) {
        await Promise.race([step.sleep('loses', '1d'), step.run('wins', () => 1)]);
        return step.run('ship', ({ signal }) => untilAborted(signal).catch(() => value));
      },
    });
    void queen.work(flow);
    const job = await queen.submit(flow, null);
    await clock.advance(1);
    await job.cancel();
    await clock.advance(5000);
    expect(await stateOf(job)).toBe('completed');
    expect(await job.result()).toBe(result);
  });

  test.each(['waits for its retry', 'is running'])('spares a compensation that %s', async (how) => {
    const { queen, clock } = await start();
    const gate = Promise.withResolvers<void>();
    const refunds: boolean[] = [];
    const flow = task('flow', {
      async run(_, { step }) {
        await step.run('charge', () => 1);
        const refund = async ({ attempt, signal }) => {
          if (how === 'is running') await gate.promise;
          if (attempt === 1) throw new Error('the bank is down');
          refunds.push(signal.aborted);
        };
        await step.run('refund', refund, { cancellable: false, backoff: ['10s'] });
        await step.sleep('rest', '1d');
      },
    });
    void queen.work(flow);
    const job = await queen.submit(flow, null);
    await clock.advance(1);
    await job.cancel();
    await clock.advance(3000);
    gate.resolve();
    await clock.advance(60_000);
    expect(refunds).toEqual([false]);
    expect(await stateOf(job)).toBe('cancelled');
  });
});

describe('a step that follows a failure', () => {
  async function cancelled(compensate) {
    const { queen, clock } = await start();
    const undo = task('undo', { run: (_, { step }) => step.sleep('slow', '10s') });
    const flow = task('flow', {
      retries: 0,
      async run(_, { step }) {
        try {
          await step.run('ship', fail);
        } catch (error) {
          await compensate(step, undo);
          throw error;
        }
      },
    });
    void queen.work([flow, undo]);
    const job = await queen.submit(flow, null);
    await clock.advance(1);
    await job.cancel();
    await clock.advance(60_000);
    return [await stateOf(job), ...(await stepsOf(job)).filter((it) => / refund/.test(it))];
  }
  const refund = (step, options?) =>
    step.run('refund', ({ attempt }) => attempt === 1 && fail(), {
      retries: 1,
      backoff: '10s',
      ...options,
    });

  test('outlasts a cancellation', async () => {
    expect(await cancelled((step) => refund(step))).toEqual(['failed', 'run refund completed']);
  });

  test('outlasts it with its child', async () => {
    const end = await cancelled((step, undo) => step.call('refund', undo, null));
    expect(end).toEqual(['failed', 'call refund completed']);
  });

  test.each([
    ['says so', (step) => refund(step, { cancellable: true })],
    ['is not the first', (step) => step.run('first', () => 1).then(() => refund(step))],
  ])('shows as failed if it %s', async (_name, compensate) => {
    expect(await cancelled(compensate)).toEqual(['cancelled', 'run refund failed']);
  });
});

function fail() {
  throw new Error('down');
}
