// The four steps through the SDK: results, waits, failures, retries and cancellation.

import {
  event,
  NonRetryableError,
  PauseKeyError,
  RetryLaterError,
  StepError,
  task,
} from '@queen-ts/client';
import { describe, expect, test } from 'vitest';
import { counted, untilAborted } from '../sdk/job-scene.ts';
import { endOf, HOUR, NUMBER, start, stateOf, stepsOf } from './sdk-scene.ts';

const approval = event('approval', NUMBER);
const coded = (message, code) => Object.assign(new RangeError(message), { code });

describe.each([
  ['independent', {}],
  ['ordered', { partition: () => 'p' }],
])('%s jobs', (_, placement) => {
  test('a flow goes on in another worker after each wait, and repeats no step', async () => {
    const { queen, clock, errors } = await start();
    const calls = [];
    const double = task('double', { input: NUMBER, run: (n) => 2 * n });
    const flow = task('flow', {
      ...placement,
      async run(n, { step, id, progress }) {
        const at = await step.run('first', ({ idempotencyKey }) => {
          calls.push(idempotencyKey.replace(id, 'ID'));
          return new Date(0);
        });
        const doubles = await Promise.all([n, n + 1].map((it) => step.call('double', double, it)));
        await progress('asked');
        const by = await step.waitForEvent('approval', approval, { timeout: '3d' });
        await step.sleep('cool off', '1h');
        const late = await step.waitForEvent('late', approval, { timeout: '1h' });
        return { at, doubles, by, late, big: await step.run('big', () => 2n ** 60n) };
      },
    });
    let worker = queen.work([flow, double]);
    const deploy = async () => {
      await worker.close();
      worker = queen.work([flow, double]);
    };
    const job = await queen.submit(flow, 1);
    await clock.advance();
    expect(await job.status()).toMatchObject({ waitingFor: 'step', progress: 'asked' });
    await deploy();
    await job.sendEvent(approval, 7);
    await clock.advance(HOUR - 1);
    const [, , , , , sleep] = await job.history();
    expect(sleep).toMatchObject({ name: 'cool off', state: 'waiting', dueAt: expect.any(String) });
    await deploy();
    await clock.advance(HOUR + 10);
    const at = '1970-01-01T00:00:00.000Z';
    expect(await job.result()).toEqual({ at, doubles: [2, 4], by: 7, big: 2n ** 60n });
    expect(await stepsOf(job)).toEqual([
      'run first completed',
      'call double completed',
      'call double#2 completed',
      'wait approval completed',
      'event approval completed',
      'sleep cool off completed',
      'wait late completed',
      'run big completed',
    ]);
    expect([calls, errors]).toEqual([['ID:first'], []]);
    await expect(job.sendEvent(approval, 1)).rejects.toMatchObject({ code: 'job_ended' });
  });

  test('a waiting job holds no slot, and only its own partition', async () => {
    const { queen, clock } = await start();
    const nap = task('nap', { ...placement, run: (ms, { step }) => step.sleep('nap', ms) });
    const jobs = await Promise.all([0, HOUR, 1].map((ms) => queen.submit(nap, ms)));
    void queen.work(nap, { concurrency: 1 });
    await clock.advance(1000);
    const last = 'partition' in placement ? 'waiting' : 'completed';
    expect(await Promise.all(jobs.map(stateOf))).toEqual(['completed', 'waiting', last]);
    await clock.advance(HOUR);
    expect(await Promise.all(jobs.map(stateOf))).toEqual(jobs.map(() => 'completed'));
  });

  test('a step has its own retries, and retry() goes on at the child that has failed', async () => {
    const { queen, clock } = await start();
    const calls = [];
    let isDown = true;
    const child = task('child', {
      retries: 1,
      backoff: '1m',
      async run(_input, { step }) {
        await step.run('prepare', () => calls.push('prepare'));
        return step.run('charge', ({ attempt }) => {
          calls.push(attempt);
          if (isDown) throw coded('declined', 'E_CARD');
          return 'paid';
        });
      },
    });
    const parent = task('parent', { ...placement, run: (_n, { step }) => step.call('pay', child) });
    void queen.work([parent, child]);
    const job = await queen.submit(parent);
    await clock.advance(59_000);
    expect(calls).toEqual(['prepare', 1]);
    await clock.advance(2000);
    expect(await endOf(job)).toBe('job_failed: RangeError [E_CARD]: declined');
    const error = { name: 'RangeError', message: 'declined', code: 'E_CARD' };
    expect(await job.history()).toMatchObject([{ state: 'failed', error }]);
    isDown = false;
    expect(await job.retry()).toBe(true);
    expect([await endOf(job), calls]).toEqual(['paid', ['prepare', 1, 2, 3]]);
  });

  test.each([
    ['job_cancelled', {}],
    ['job_deadline', { deadline: '1h' }],
  ])('%s reaches a waiting step, and the code compensates', async (code, limit) => {
    const { queen, clock, errors } = await start();
    const seen = [];
    const flow = task('flow', {
      ...placement,
      ...limit,
      async run(_input, { step }) {
        await step.run('charge', () => 1);
        try {
          await step.waitForEvent('approval', approval);
        } catch (error) {
          await step.sleep('grace', '1m');
          await step.run('refund', ({ signal }) =>
            seen.push(error instanceof StepError, error.code, signal.aborted),
          );
          throw error;
        }
      },
    });
    void queen.work(flow);
    const job = await queen.submit(flow);
    await clock.advance();
    if (code === 'job_cancelled') expect(await job.cancel()).toBe(true);
    await clock.advance(HOUR + 61_000);
    expect(await endOf(job)).toContain(code);
    expect([seen, errors]).toEqual([[true, code, false], []]);
  });

  test('close() hands a job over between two steps', async () => {
    const { queen, clock, errors } = await start();
    const calls = [];
    const flow = task('flow', {
      ...placement,
      async run(_input, { step, attempt }) {
        for (const n of [1, 2]) await step.run('work', () => clock.sleep(calls.push(n) && 60_000));
        return attempt;
      },
    });
    const worker = queen.work(flow);
    const job = await queen.submit(flow);
    await clock.advance(1000);
    const closed = worker.close();
    await clock.advance(60_000);
    await closed;
    expect([calls, await stateOf(job)]).toEqual([[1], 'waiting']);
    void queen.work(flow);
    await clock.advance(61_000);
    expect([await job.result(), calls, errors]).toEqual([1, [1, 2], []]);
  });
});

/** Starts a worker for this code, and submits one job. */
async function running(run, options = {}) {
  const parts = await start();
  const flow = task('flow', { ...options, run: (_, context) => run(context, parts.clock) });
  void parts.queen.work(flow);
  const job = await parts.queen.submit(flow);
  await parts.clock.advance();
  return { ...parts, job, flow };
}

test('an early event is kept, and one with an id counts once', async () => {
  const { job, clock } = await running(async ({ step }) => {
    await step.sleep('busy', '1s');
    const next = () => step.waitForEvent('next', approval, { timeout: 0 });
    return [await next(), await next(), await next()];
  });
  for (const n of [1, 1, 2]) await job.sendEvent(approval, n, { id: n });
  await expect(job.sendEvent(approval, 'x')).rejects.toMatchObject({ code: 'invalid_payload' });
  await clock.advance(1010);
  expect(await job.result()).toEqual([1, 2, null]);
});

test('a reminder loop gets the approval that comes during a reminder', async () => {
  const { queen, clock } = await start();
  const approved = event('approved');
  const flow = task('flow', {
    async run(_, { step, id }) {
      for (let count = 0; ; count += 1) {
        const by = await step.waitForEvent('ok', approved, { timeout: '1d' });
        if (by !== undefined) return [by, count];
        await step.run('remind', () => count === 1 && queen.job(id).sendEvent(approved, 'ada'));
      }
    },
  });
  void queen.work(flow);
  const job = await queen.submit(flow, null);
  await clock.advance(49 * 3_600_000);
  expect(await stateOf(job)).toBe('completed');
  expect(await job.result()).toEqual(['ada', 2]);
  const waits = (await job.history()).filter(({ kind }) => kind === 'wait');
  expect(waits.map(({ result }) => result)).toEqual([undefined, undefined, 'ada']);
});

test('a sleep wins a race against a running step, which does not outlive the job', async () => {
  const { job, clock } = await running(({ step }) =>
    Promise.race([
      step.run('slow', ({ signal }) => untilAborted(signal)),
      step.sleep('limit', '2s').then(() => 'late'),
    ]),
  );
  await clock.advance(3000);
  expect([await job.result(), await stepsOf(job)]).toEqual(['late', ['sleep limit completed']]);
});

test('code that awaits something else beside a waiting step is not left asleep', async () => {
  const { job, clock } = await running(async ({ step }, { sleep }) => {
    await Promise.race([step.waitForEvent('never', approval), step.run('quick', () => 1)]);
    await sleep(100);
    return step.run('last', () => 'done');
  });
  await clock.advance(200);
  expect(await stateOf(job)).toBe('completed');
  expect(await job.history()).toHaveLength(3);
});

test('a running step that outlasts a cancellation is delivered, and the next one rejects', async () => {
  const { job, clock } = await running(async ({ step }) => {
    const receipt = await step.run('charge', ({ signal }) =>
      untilAborted(signal).catch(({ code }) => code),
    );
    await step.run('ship', () => 'shipped').catch(() => step.run('refund', () => receipt));
  });
  await job.cancel();
  await clock.advance(1500);
  expect(await stateOf(job)).toBe('cancelled');
  expect(await job.history()).toMatchObject([
    { kind: 'cancel' },
    { name: 'charge', state: 'completed' },
    { name: 'ship', error: { code: 'job_cancelled' } },
    { name: 'refund', result: 'job_cancelled' },
  ]);
});

test.each([false, true])('a task without steps sees a cancellation (force: %s)', async (force) => {
  const { job, clock, errors } = await running(({ signal }) => untilAborted(signal));
  await job.cancel({ force });
  await clock.advance(1500);
  expect([await stateOf(job), errors]).toEqual(['cancelled', []]);
});

test('a compensation that has failed can be retried, and the job then ends as cancelled', async () => {
  let isDown = true;
  const { job, clock } = await running(async ({ step }) => {
    try {
      await step.sleep('wait', '1d');
    } finally {
      await step.run('refund', () => (isDown ? Promise.reject(new NonRetryableError('down')) : 1));
    }
  });
  await job.cancel();
  expect(await endOf(job)).toBe('job_failed: NonRetryableError: down');
  isDown = false;
  await job.retry();
  await clock.advance();
  expect([await stateOf(job), (await stepsOf(job))[2]]).toEqual([
    'cancelled',
    'run refund completed',
  ]);
});

test('retry() is refused once later steps have run', async () => {
  const { job } = await running(async ({ step }) => {
    try {
      // oxlint-disable-next-line unicorn/no-thenable
      await step.run('ship', () => Promise.reject({ then() {} }), { retries: 0 });
    } catch (cause) {
      await step.run('refund', () => 1);
      throw new Error('not shipped', { cause });
    }
  });
  expect(await endOf(job)).toContain('job_failed: Error: not shipped');
  await expect(job.retry()).rejects.toMatchObject({ code: 'job_not_retryable' });
});

test('a later retry or a pause uses up no retries, inside a step or outside', async () => {
  const thrown = [new RetryLaterError('1m'), new PauseKeyError('1m'), new RetryLaterError('1m')];
  const { job, clock, errors } = await running(
    async ({ step }) => {
      await step.run('limited', ({ attempt }) => attempt > 2 || Promise.reject(thrown.shift()));
      if (thrown.length > 0) throw thrown.shift();
      return 'done';
    },
    { retries: 0 },
  );
  await clock.advance(179_000);
  expect(await stateOf(job)).toBe('waiting');
  await clock.advance(2000);
  expect([await job.result(), errors]).toEqual(['done', [expect.stringContaining('no pool')]]);
});

test('the timeout is for each attempt at a step, and for the code between steps', async () => {
  const { job, clock } = await running(
    async ({ step, attempt, signal }, { sleep }) => {
      await step.run('slow', () => sleep(8000));
      await step.run('hangs', (own) => (own.attempt > 1 ? sleep(8000) : untilAborted(own.signal)));
      return attempt > 1 ? attempt : untilAborted(signal);
    },
    { timeout: '10s', backoff: '1s' },
  );
  await clock.advance(37_500);
  expect(await job.status()).toMatchObject({ error: expect.stringContaining('handler_timeout') });
  await clock.advance(1000);
  expect(await job.result()).toBe(2);
  expect(await job.history()).toMatchObject([{ attempts: 1 }, { attempts: 2 }]);
});

test('a worker that has lost its job starts no further step', async () => {
  const calls = [];
  const { job, clock } = await running(async ({ step }, { sleep }) => {
    try {
      await step.run('first', () => sleep(100));
    } finally {
      calls.push('went on');
    }
  });
  await job.cancel({ force: true });
  await clock.advance(2000);
  expect([calls, await job.history()]).toEqual([[], []]);
});

test('wrong steps fail the job at once, and say why', async () => {
  const { queen, clock } = await start({ env: { QUEEN_RAFT_ENTRY_MAX_BYTES: 1 << 20 } });
  const strict = task('strict', { input: NUMBER });
  const cases = [
    [(step) => step.run('map', () => new Map([[1, 2]])), 'cannot be stored.*Map'],
    [(step) => step.run('large', () => 'x'.repeat(2 << 20)), '"large" is too large'],
    [(step) => step.run('early', Promise.resolve()), 'pass a function'],
    [(step) => step.run('', () => 1), 'name of a step'],
    [(step) => step.run('typo', () => 1, { retry: 1 }), 'no option "retry"'],
    [(step) => step.sleep('unit', '5'), 'duration with a unit'],
    [(step) => step.sleep('date', new Date(NaN)), 'valid Date'],
    [(step) => step.waitForEvent('name', 'approval'), 'needs an event'],
    [(step) => step.call('name', 'strict', 1), 'needs a task'],
    [(step) => step.call('input', strict, 'x'), 'expected a number'],
    [
      (step) => step.run('outer', () => clock.sleep(0).then(() => step.sleep('inner', 1))),
      '"inner" is refused: it is inside another step',
    ],
  ];
  const flow = task('flow', { run: (at, { step }) => cases[at][0](step) });
  void queen.work(flow);
  for (const [at, [, text]] of cases.entries())
    expect(await endOf(await queen.submit(flow, at))).toMatch(
      new RegExp(`^job_failed.*${String(text)}`),
    );
  await queen.queue('flow').send(0);
  await clock.advance();
  const { messages } = await queen.queue('flow').dlq().get();
  expect(JSON.stringify(messages)).toContain('is a plain message: send it with queen.submit()');
});

test('concurrent jobs share the requests of their steps, and a task without steps makes none', async () => {
  const parts = await start();
  const { client, count } = counted(parts);
  const flow = task('flow', {
    async run(steps, { step }) {
      for (let i = 0; i < steps; i += 1) await step.run('step', () => i);
    },
  });
  const runAll = async (steps) => {
    const jobs = await Promise.all(Array.from({ length: 20 }, () => client.submit(flow, steps)));
    const worker = client.work(flow, { concurrency: 20 });
    await Promise.all(jobs.map((job) => job.result()));
    await worker.close();
    return count('/jobs/steps');
  };
  expect([await runAll(0), await runAll(5)]).toEqual([0, 5]);
});
