// The undos of steps, and the ends of a job that must pass through its code.

import { event, NonRetryableError, RetryLaterError, task } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { endOf, HOUR, start, stateOf, stepsOf } from './sdk-scene.ts';

const never = () => new Promise(() => {});
const refuse = () => Promise.reject(new NonRetryableError('no'));

/** A scene whose `act` is a step that logs itself and its undo. */
async function scene() {
  const parts = await start();
  const log: string[] = [];
  const undoOf = (name) => ({ undo: ({ result }) => log.push(`undo ${name} ${result}`) });
  const act = (step, name, fn = () => name, options = {}) =>
    step.run(name, (it) => (log.push(name), fn(it)), { ...undoOf(name), ...options });
  return { ...parts, log, undoOf, act };
}

test('a job that fails undoes its steps and its completed children, newest first', async () => {
  const { queen, log, act, undoOf } = await scene();
  const child = task('child', { run: (n) => (n === 1 ? 'one' : refuse()) });
  const flow = task('flow', {
    async run(_, { step }) {
      await act(step, 'a');
      await step.call('b', child, 1, undoOf('b'));
      await step.run('plain', () => 0);
      await act(step, 'c');
      await step.call('d', child, 2, undoOf('d'));
    },
  });
  void queen.work([flow, child]);
  const job = await queen.submit(flow);
  expect(await endOf(job)).toBe('job_failed: NonRetryableError: no');
  expect(log).toEqual(['a', 'c', 'undo c c', 'undo b one', 'undo a a']);
  const history = await job.history();
  expect(history.filter(({ undo }) => undo === 'done').map(({ name }) => name)).toEqual([
    'a',
    'b',
    'c',
  ]);
  expect((await stepsOf(job)).slice(-3)).toEqual(
    ['c', 'b', 'a'].map((it) => `undo ${it} completed`),
  );
  await expect(job.retry()).rejects.toMatchObject({ code: 'job_not_retryable' });
});

test('a step that fails is undone before the code sees its error, and then runs with a new key', async () => {
  const { queen } = await scene();
  const keys = [];
  const flow = task('flow', {
    run: (_, { step }) =>
      step
        .run(
          'charge',
          ({ idempotencyKey }) => (keys.push(idempotencyKey) === 1 ? refuse() : 'paid'),
          {
            undo: ({ stepKey, idempotencyKey }) => keys.push(stepKey, idempotencyKey),
          },
        )
        .finally(() => keys.push('seen')),
  });
  void queen.work(flow);
  const job = await queen.submit(flow, undefined, { id: 'j' });
  await endOf(job);
  await job.retry();
  expect(await job.result()).toBe('paid');
  expect(keys).toEqual(['j:charge', 'j:charge', 'j:charge:undo', 'seen', 'j:charge:2', 'seen']);
});

test('an undo outlasts the retries of its task and a cancellation, and then blocks its job', async () => {
  const { queen, clock } = await scene();
  let [attempts, isUp] = [0, false];
  const undo = ({ attempt }) => {
    attempts = attempt;
    if (!isUp) throw attempt < 4 ? new Error('down') : new NonRetryableError('closed');
  };
  const flow = task('flow', {
    retries: 0,
    run: (_, { step }) => step.run('charge', () => 1, { undo }).then(refuse),
  });
  void queen.work(flow);
  const job = await queen.submit(flow);
  await clock.advance(10);
  await job.cancel();
  await clock.advance(30_000);
  expect([attempts, await job.status()]).toMatchObject([
    4,
    {
      waitingFor: 'blocked',
      undosOwed: 1,
      error: expect.stringMatching(/undo_failed.*"charge".*closed/),
    },
  ]);
  isUp = true;
  await job.retry();
  expect(await endOf(job)).toBe('job_failed: NonRetryableError: no');
});

test('the undos wait for running steps and for cancelled children', async () => {
  const { queen, clock, log, act } = await scene();
  const child = task('child', {
    run: (_, { step }) =>
      act(step, 'inner', () => clock.sleep(3000)).then(() => step.sleep('s', '1h')),
  });
  const flow = task('flow', {
    async run(_, { step }) {
      await act(step, 'first');
      const slow = act(step, 'slow', () => clock.sleep(1000).then(() => 'late'));
      await Promise.all([slow, step.call('child', child), step.sleep('s', 100).then(refuse)]);
    },
  });
  void queen.work([flow, child]);
  const job = await queen.submit(flow);
  await clock.advance(10_000);
  expect(await stateOf(job)).toBe('failed');
  expect(log.slice(3)).toEqual(['undo inner undefined', 'undo slow late', 'undo first first']);
});

test('the loser of a race is undone unless it has succeeded, and an open child is awaited', async () => {
  const { queen, clock, log, act } = await scene();
  const child = task('child', {
    run: (_, { step }) => act(step, 'inner').then(() => step.sleep('s', '1h')),
  });
  const flow = task('flow', {
    run: (_, { step }) =>
      Promise.race([
        act(step, 'failing', () => Promise.reject(new Error('down')), { backoff: '1h' }),
        step.call('child', child),
        step.sleep('limit', '1s').then(() => 'over'),
      ]),
  });
  void queen.work([flow, child]);
  const job = await queen.submit(flow);
  await clock.advance(2000);
  expect(await job.result()).toBe('over');
  expect(log.slice(2)).toEqual(['undo inner inner', 'undo failing undefined']);
});

test('calls that the code does not await fail the job', async () => {
  const { queen } = await scene();
  const flow = task('flow', {
    run: (_, { step }) => [1, 2, 3].forEach((n) => void step.call(`n ${n}`, task('child'), n)),
  });
  void queen.work(flow);
  expect(await endOf(await queen.submit(flow))).toContain('without awaiting the call "n 1"');
});

test.for([
  ['a step', (step) => step.run('hang', never)],
  ['the code between steps', never],
])('the deadline leaves %s behind after the lease time', async ([, hang]) => {
  const { queen, clock, log, act } = await scene();
  const flow = task('flow', {
    deadline: '3s',
    async run(_, { step }) {
      try {
        await act(step, 'charge');
        await hang(step);
      } catch (error) {
        await step.run('note', () => clock.sleep(HOUR / 60).then(() => log.push(error.code)));
        throw error;
      }
    },
  });
  void queen.work(flow);
  const job = await queen.submit(flow);
  await clock.advance(20_000);
  expect(log).toEqual(['charge']);
  await clock.advance(15_000);
  await clock.advance(5 * 60_000);
  expect([await stateOf(job), log.at(-1)]).toEqual(['cancelled', 'undo charge charge']);
});

test('a compensation is never left behind', async () => {
  const { queen, clock } = await scene();
  const flow = task('flow', {
    deadline: '1s',
    run: (_, { step }) =>
      step.run('slow', () => clock.sleep(200_000).then(() => 'done'), { cancellable: false }),
  });
  void queen.work(flow);
  const job = await queen.submit(flow);
  await clock.advance(210_000);
  expect(await job.result()).toBe('done');
});

test('the deadline ends a job without steps that never returns', async () => {
  const { queen, clock } = await scene();
  const flow = task('flow', { deadline: '3s', run: never });
  void queen.work(flow);
  const job = await queen.submit(flow);
  await clock.advance(40_000);
  expect(await stateOf(job)).toBe('cancelled');
});

test.for([new Error('bug'), new RetryLaterError('1s')])(
  'a job that throws $name after a step is not retried beyond its deadline',
  async (error) => {
    const { queen, clock, log, act } = await scene();
    const flow = task('flow', {
      deadline: '3s',
      run: (_, { step }) => act(step, 'charge').then(() => Promise.reject(error)),
    });
    void queen.work(flow);
    const job = await queen.submit(flow);
    await clock.advance(10_000);
    expect([await stateOf(job), log]).toEqual(['cancelled', ['charge', 'undo charge charge']]);
  },
);

test('a timeout between two steps reaches the catch after the last attempt', async () => {
  const { queen, clock } = await scene();
  const refunds = [];
  const flow = task('flow', {
    timeout: '1s',
    retries: 1,
    async run(_, { step }) {
      try {
        await step.run('charge', () => 1);
        await never();
      } catch ({ code }) {
        await step.run('refund', () => refunds.push(code));
      }
    },
  });
  void queen.work(flow);
  const job = await queen.submit(flow);
  await clock.advance(10_000);
  expect([await endOf(job), refunds]).toEqual([
    expect.stringContaining('[handler_timeout]'),
    ['handler_timeout'],
  ]);
});

test('a list of events gives the oldest with its name', async () => {
  const { queen, clock } = await scene();
  const [yes, no] = [event('yes'), event('no')];
  const flow = task('flow', {
    async run(_, { step }) {
      const answers = [];
      for (let i = 0; i < 4; i += 1)
        answers.push(await step.waitForEvent('answer', [yes, no], { timeout: '1m' }));
      return answers.map((it) => it ?? 'none');
    },
  });
  const job = await queen.submit(flow);
  await job.sendEvent(no, 1);
  await job.sendEvent(yes, 2);
  void queen.work(flow);
  await clock.advance(1000);
  await job.sendEvent(no, 3);
  await clock.advance(61_000);
  const [first, second, third] = ['no', 'yes', 'no'].map((name, i) => ({
    event: name,
    data: i + 1,
  }));
  expect(await job.result()).toEqual([first, second, third, 'none']);
});

test('the error of a step keeps its status and its causes', async () => {
  const { queen } = await scene();
  const cause = Object.assign(new TypeError('refused'), { code: 'ECONNREFUSED' });
  const error = Object.assign(new NonRetryableError('failed', { cause }), { status: 503 });
  const flow = task('flow', {
    async run(_, { step }) {
      const { status, cause: it } = await step
        .run('get', () => Promise.reject(error))
        .catch((e) => e);
      return [status, it instanceof Error, it.name, it.message, it.code];
    },
  });
  void queen.work(flow);
  expect(await queen.run(flow)).toEqual([503, true, 'TypeError', 'refused', 'ECONNREFUSED']);
});

test.for([
  [
    'a repeated name with an undo',
    (step, undo) => step.run('a', () => 1, { undo }).then(() => step.run('a', () => 2)),
    "the item's key",
  ],
  [
    'a repeated name beside another step',
    (step) => Promise.all([1, 2].map((n) => step.run('a', () => n))),
    "the item's key",
  ],
  [
    'an undo on a call that can be shared',
    (step, undo) => step.call('a', task('child'), 1, { key: 'k', undo }),
    'a step of the child',
  ],
  [
    'an undo that is no function',
    (step) => step.run('a', () => 1, { undo: 'refund' }),
    'undo must be a function',
  ],
  ['an empty list of events', (step) => step.waitForEvent('a', []), '1 to 32 events'],
])('%s is refused with the cure', async ([, run, cure]) => {
  const { queen } = await scene();
  const flow = task('flow', { run: (_, { step }) => run(step, () => {}) });
  void queen.work(flow);
  expect(await endOf(await queen.submit(flow))).toContain(cure);
});
