// Jobs whose code no longer fits their history.

import { event, NonRetryableError, task } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { endOf, start, stateOf } from './sdk-scene.ts';

const go = event('go');
const echo = task('echo', { run: (n) => n });

/** A job that has run the first code until it waits. `deploy` replaces the worker. */
async function opened(run, options = {}, input?) {
  const parts = await start();
  let worker;
  const deploy = async (next, more = options) => {
    await worker?.close();
    worker = parts.queen.work([
      task('flow', { ...more, run: (it, { step }) => next(step, it) }),
      echo,
    ]);
    await parts.clock.advance(10);
  };
  await deploy(run);
  const job = await parts.queen.submit(task('flow'), input);
  await parts.clock.advance(10);
  const goOn = () => job.sendEvent(go, 1).then(() => parts.clock.advance(10));
  const blockOf = async () => {
    const { waitingFor, error } = await job.status();
    return waitingFor === 'blocked' ? error : undefined;
  };
  return { ...parts, job, deploy, goOn, blockOf };
}

const first = (step) =>
  step.run('a', () => 'old').then((it) => step.waitForEvent('w', go).then(() => it));
const otherKind = (step) => step.call('a', echo, 'new');

test('a step of another kind blocks the job until a rollback', async () => {
  const { job, deploy, goOn, blockOf, errors } = await opened(first);
  await deploy(otherKind);
  await goOn();
  expect(await blockOf()).toMatch(/history_mismatch.*"a" is stored as a run/);
  expect(errors).toContainEqual(expect.stringContaining('the job is blocked'));
  await deploy(first);
  expect(await job.result()).toBe('old');
});

test('a blocked job is tried again now and then, ever more rarely', async () => {
  const { deploy, goOn, clock, errors } = await opened(first);
  await deploy(otherKind);
  await goOn();
  await clock.advance(16 * 60_000);
  expect(errors.filter((it) => it.includes('is blocked'))).toHaveLength(5);
});

test('a forced retry goes on without the stored step', async () => {
  const { job, deploy, goOn, clock, blockOf } = await opened(first);
  await deploy(otherKind);
  await goOn();
  expect(await job.retry()).toBe(true);
  await clock.advance(10);
  expect(await blockOf()).toBeDefined();
  await job.retry({ force: true });
  expect(await job.result()).toBe('new');
});

test('a cancellation runs the undos that it reaches, and the others after a rollback', async () => {
  const log = [];
  const codeOf = (names) => async (step) => {
    for (const name of names) await step.run(name, () => 0, { undo: () => log.push(name) });
    await step.waitForEvent('w', go);
  };
  const { job, deploy, clock, blockOf } = await opened(codeOf(['a', 'b', 'c']));
  await deploy(codeOf(['a', 'c']));
  await job.cancel();
  await clock.advance(10);
  expect([log, await blockOf()]).toEqual([
    ['c', 'a'],
    expect.stringContaining('undo of the step "b"'),
  ]);
  await expect(job.retry({ force: true })).rejects.toMatchObject({ code: 'job_not_retryable' });
  await deploy(codeOf(['a', 'b', 'c']));
  expect([log, await stateOf(job)]).toEqual([['c', 'a', 'b'], 'cancelled']);
});

test('code that fails before it reaches its undos blocks the job, and a rollback completes it', async () => {
  const good = (step) =>
    step.run('a', () => 1, { undo() {} }).then(() => step.waitForEvent('w', go));
  const { job, deploy, goOn, blockOf } = await opened(good);
  await deploy(() => Promise.reject(new NonRetryableError('bad deploy')));
  await goOn();
  expect(await blockOf()).toContain('bad deploy');
  await deploy(good);
  expect(await job.result()).toBe(1);
});

test.for([{}, { cancellable: false }])(
  'a job does not go on after its catch has refunded (%o)',
  async (options) => {
    const log = [];
    const order = (hasBug) => async (step) => {
      try {
        await step.run('charge', () => log.push('charge'));
        if (hasBug) throw new TypeError('bug');
        await step.run('ship', () => log.push('ship'));
      } catch (error) {
        await step.run('refund', () => log.push('refund'), options);
        throw error;
      }
    };
    const { job, deploy, clock, blockOf } = await opened(order(true));
    await deploy(order(false));
    await clock.advance(2000);
    expect(await blockOf()).toContain('"refund"');
    await job.cancel();
    await clock.advance(10);
    expect([log, await stateOf(job)]).toEqual([['charge', 'refund'], 'cancelled']);
  },
);

test('an undo that a deploy has added reverses a step that is stored', async () => {
  const log = [];
  const { job, deploy } = await opened(first);
  await deploy((step) =>
    step
      .run('a', () => 'new', { undo: ({ result }) => log.push(result) })
      .then(() => step.waitForEvent('w', go)),
  );
  await job.cancel();
  expect([await endOf(job), log]).toEqual([expect.stringContaining('job_cancelled'), ['old']]);
});

const calling = (items) => async (step) => {
  const results = await Promise.all(items.map((it) => step.call('echo', echo, it)));
  await step.waitForEvent('w', go);
  return results;
};

test.for([
  [
    ['a', 'b'],
    ['b', 'a'],
    ['b', 'a'],
  ],
  [
    ['a', 'b'],
    ['c', 'b', 'a'],
    ['c', 'b', 'a'],
  ],
  [['a', 'b', 'c'], ['c'], ['c']],
  [['a'], ['b', 'a'], ['b', 'a']],
  [['a'], ['changed'], ['a']],
  [['a', 'b'], ['a', 'changed'], undefined],
])('calls of one name for %j, and then for %j, give %j', async ([before, after, results]) => {
  const { job, deploy, goOn, blockOf } = await opened(calling(before));
  await deploy(calling(after));
  await goOn();
  if (results) expect(await job.result()).toEqual(results);
  else expect(await blockOf()).toContain('several calls are named "echo"');
});

test('a wait that a deploy gives a list takes the new event, and keeps its timeout', async () => {
  const stop = event('stop');
  const waiting = (events) => (step) => step.waitForEvent('w', events, { timeout: '1m' });
  const { job, deploy, clock } = await opened(waiting(go));
  await deploy(waiting([go, stop]));
  await job.sendEvent(stop, 2);
  await clock.advance(10);
  expect(await job.result()).toEqual({ event: 'stop', data: 2 });
});

test('a renamed wait blocks the job, and gets the event after a forced retry', async () => {
  const { job, deploy, goOn, blockOf } = await opened((step) => step.waitForEvent('old', go));
  await deploy((step) => step.waitForEvent('new', go));
  await goOn();
  expect(await blockOf()).toContain('"old", which holds its event');
  await job.retry({ force: true });
  expect(await job.result()).toBe(1);
});

test('the order of keys in the inputs of calls does not matter', async () => {
  const { job, deploy, goOn } = await opened(calling([1, 2].map((n) => ({ a: n, b: n }))));
  await deploy(calling([1, 2].map((n) => ({ b: n, a: n }))));
  await goOn();
  expect(await job.result()).toHaveLength(2);
});

test('code that hangs before its stored steps blocks the job, and a rollback completes it', async () => {
  const good = (step) => step.run('x', () => 0).then(() => first(step));
  const { job, deploy, goOn, clock, blockOf } = await opened(good, { timeout: '1s', retries: 0 });
  await deploy((step) => step.run('x', () => 0).then(() => new Promise(() => {})));
  await goOn();
  await clock.advance(3000);
  expect(await blockOf()).toContain('no longer reaches its stored steps');
  await deploy(good);
  expect(await job.result()).toBe('old');
});

test('code that reaches a compensation only after other work is not left blocked', async () => {
  const { queen, clock } = await start();
  const flow = task('flow', {
    run: (_, { step }) =>
      Promise.all([
        step.run(
          'a',
          ({ attempt }) =>
            attempt > 1 ? 1 : clock.sleep(500).then(() => Promise.reject(new Error('down'))),
          { backoff: '10s' },
        ),
        clock.sleep(100).then(() => step.run('b', () => 2, { cancellable: false })),
      ]),
  });
  const worker = queen.work(flow);
  const job = await queen.submit(flow);
  await clock.advance(2000);
  await worker.close();
  await clock.advance(10_000);
  void queen.work(flow);
  await clock.advance(5000);
  expect(await job.status()).toMatchObject({ result: [1, 2] });
});

test('while the cluster version is held, a step keeps its result and does not run again', async () => {
  const { queen, clock } = await start({ env: { QUEEN_RAFT_MAX_CLUSTER_VERSION: 8 } });
  let count = 0;
  const flow = task('flow', {
    ...schema((value) => ({ value })),
    run: (_, { step }) => step.run('charge', () => (count += 1)),
  });
  void queen.work(flow);
  await queen.submit(flow, 1);
  await clock.advance(200_000);
  expect(count).toBe(1);
});

const schema = (validate) => ({ input: { '~standard': { version: 1, vendor: 'test', validate } } });
const STRICT = schema(() => ({ issues: [{ message: 'required' }] }));

test('a replay gets the input as the first schema has made it', async () => {
  const seen = [];
  const run = (step, input) => (seen.push(input), first(step));
  const parse = ({ at, list, n }) => ({
    value: {
      at: new Date(at),
      id: Math.random(),
      list: [...list, { a: 1n }],
      n,
      ['__proto__']: { n: 1 },
    },
  });
  const { job, deploy, goOn } = await opened(run, schema(parse), {
    at: 5,
    list: [1],
    n: 2,
    extra: true,
  });
  await deploy(run, STRICT);
  await goOn();
  expect([await job.result(), seen[1]]).toStrictEqual(['old', seen[0]]);
});

test('an input that cannot be stored is parsed again, and blocks the job if it no longer fits', async () => {
  const toMap = schema((value) => ({ value: new Map(value) }));
  const run = (step, map) => first(step).then(() => map.get('a'));
  const { job, deploy, goOn, blockOf } = await opened(run, toMap, [['a', 7]]);
  await deploy(run, STRICT);
  await goOn();
  expect(await blockOf()).toContain("does not fit the task's schema");
  await deploy(run, toMap);
  expect(await job.result()).toBe(7);
});
