// Jobs on the test broker's clock.

import { NonRetryableError } from '@queen-ts/client';
import { describe, expect, test } from 'vitest';
import { intercepted, scene } from './on-test-broker.ts';

const times = <T>(count: number, make: (n: number) => T): T[] =>
  Array.from({ length: count }, (_, n) => make(n));

/** The result of a job, or the code of its error. */
const endOf = (job, options?) => job.result(options).catch(({ code }) => code);

const untilAborted = (signal: AbortSignal) =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

/** A client that records the paths of its requests. */
function counted(parts) {
  const paths: string[] = [];
  const client = intercepted(parts, (path, forward) => {
    paths.push(path);
    return forward();
  });
  return { client, count: (part: string) => paths.filter((path) => path.includes(part)).length };
}

describe.each(['ordered', 'pop'] as const)('in %s mode', (mode) => {
  async function start(config = {}) {
    const parts = await scene(0, config);
    if (mode === 'pop') await parts.queue().setMode(mode, { retryLimit: 1, backoffMs: [0] });
    const pending = async () => (await parts.queen.admin.getQueueDepth('q', 'g')).pending;
    return { ...parts, pending };
  }

  test('another client sees the progress and the result', async () => {
    const { broker, queue, clock, errors, pending } = await start();
    const job = broker.connect().job((await queue().submit(20)).id);
    expect(await job.status()).toMatchObject({ state: 'waiting', queue: 'q', group: 'g' });
    const completed: unknown[] = [];
    void queue()
      .each()
      .consume(async ({ data }, { progress }) => {
        progress({ done: 1 });
        await clock.sleep(3000);
        progress({ done: 2 });
        return data + 1;
      })
      .on('completed', ({ data }) => completed.push(data));
    const result = job.result();
    await clock.advance(1000);
    expect(await job.status()).toMatchObject({ state: 'running', progress: { done: 1 } });
    await clock.advance(3000);
    expect(await result).toBe(21);
    expect(await job.cancel()).toBe(false);
    expect(await job.status()).toMatchObject({ state: 'completed', progress: { done: 2 } });
    expect([await pending(), completed, errors]).toEqual([0, [20], []]);
  });

  test('a handler may go on for minutes after its own ack', async () => {
    const { queen, queue, clock, errors } = await start();
    const job = await queue().submit(1);
    const result = job.result();
    void queue()
      .each()
      .consume(async (message, { progress }) => {
        await queen.ack(message);
        await clock.sleep(70_000);
        progress(0.5);
        await clock.sleep(70_000);
        return 7;
      });
    await clock.advance(72_000);
    expect(await job.status()).toMatchObject({ state: 'running', progress: 0.5 });
    await clock.advance(70_000);
    expect([await result, errors]).toEqual([7, []]);
  });

  test('a cancelled job does not start, and a running one is aborted alone', async () => {
    const { queue, clock, errors, pending, letters } = await start();
    const jobs = await Promise.all(times(3, (n) => queue().submit(n)));
    expect([await jobs[0]!.cancel(), await jobs[0]!.cancel()]).toEqual([true, true]);
    const seen: unknown[] = [];
    void queue()
      .batch(3)
      .each()
      .consume(async ({ data }, { signal }) => {
        seen.push(data);
        if (data === 1) await untilAborted(signal).catch(({ code }) => seen.push(code));
        signal.throwIfAborted();
        return data;
      });
    await clock.advance(5000);
    await jobs[1]!.cancel();
    await clock.advance(1000);
    expect(seen).toEqual([1, 'job_cancelled', 2]);
    expect(await Promise.all(jobs.map((job) => endOf(job)))).toEqual([
      'job_cancelled',
      'job_cancelled',
      2,
    ]);
    expect([await pending(), await letters(), errors]).toEqual([0, [], []]);
  });

  test('a job that is cancelled while it waits in a worker does not start', async () => {
    const { queue, clock, errors, pending } = await start();
    const jobs = await Promise.all(times(3, (n) => queue().submit(n)));
    const seen: number[] = [];
    void queue()
      .batch(3)
      .each()
      .consume(({ data }) => (seen.push(data), clock.sleep(400)));
    await clock.advance(100);
    await jobs[1]!.cancel();
    await clock.advance(2000);
    expect([seen, await endOf(jobs[1]), await pending(), errors]).toEqual([
      [0, 2],
      'job_cancelled',
      0,
      [],
    ]);
  });

  test.each([{ backoffMs: [60_000] }, { retryLimit: 0 }])(
    'a job that throws before its worker learns of the cancellation leaves nothing, with %j',
    async (config) => {
      const { queue, clock, pending, letters } = await start(config);
      const job = await queue().submit(1);
      void queue()
        .each()
        .consume(() => job.cancel().then(() => Promise.reject(new Error('down'))));
      await clock.advance(3000);
      expect([await endOf(job), await pending(), await letters()]).toEqual([
        'job_cancelled',
        0,
        [],
      ]);
    },
  );

  test('a job is retried, fails with its dead letter, and is completed by a replay', async () => {
    const { queen, queue, clock, letters } = await start({ retryLimit: 1 });
    const [flaky, broken] = [await queue().submit(0), await queue().submit(1)];
    const ends = Promise.all([endOf(flaky), broken.result().catch((error) => error)]);
    void queue()
      .each()
      .consume(({ data, attempt, originalTransactionId }) => {
        if (originalTransactionId !== undefined) return 'replayed';
        if (data === 1 || attempt === 1) throw new Error('no paper');
        return 'second try';
      });
    await clock.advance(3000);
    expect(await ends).toMatchObject(['second try', { code: 'job_failed', message: 'no paper' }]);
    expect(await flaky.status()).not.toHaveProperty('error');
    expect(await broken.status()).toMatchObject({
      attempts: 2,
      errorStack: expect.stringContaining('jobs.test.ts'),
    });
    await queen.deadLetters.replay((await letters())[0]!.id);
    expect(await broken.result()).toBe('replayed');
  });

  const ENDS = {
    purged: ['job_purged', ({ queen }) => queen.admin.purgeQueue('q')],
    erased: ['job_erased', ({ queen }) => queen.admin.erasePartition('q', 'Default')],
    expired: ['job_expired', ({ queue }) => queue().config({ maxWaitTimeSeconds: 1 }).create()],
    'deleted with its queue': ['job_removed', ({ queen }) => queen.queue('q').delete()],
    'deleted with its queue, which is created again': [
      'job_removed',
      async ({ queen }) => (await queen.queue('q').delete(), queen.queue('q').create()),
    ],
    'erased, and its new partition purged': [
      'job_erased',
      async ({ queen, queue }) => {
        await queen.admin.erasePartition('q', 'Default');
        await queue().send(2);
        await queen.admin.purgeQueue('q');
      },
    ],
    'purged before retention could take it': [
      'job_purged',
      async ({ queen, queue }) => {
        await queue().config({ retentionEnabled: true, retentionSeconds: 60 }).create();
        await queen.admin.purgeQueue('q');
      },
    ],
    'purged from a queue that keeps completed messages briefly': [
      'job_purged',
      async ({ queen, queue }) => {
        await queue().config({ retentionEnabled: true, completedRetentionSeconds: 1 }).create();
        await queen.admin.purgeQueue('q');
      },
    ],
    'purged after it became a dead letter': [
      'job_failed',
      async ({ queen, queue }) => {
        await queen.ack(await queue().pop(), 'dlq');
        await queen.admin.purgeQueue('q');
      },
    ],
    'acked by hand': [undefined, async ({ queen, queue }) => queen.ack(await queue().pop())],
    'dead-lettered by hand': [
      'job_failed',
      async ({ queen, queue }) => queen.ack(await queue().pop(), 'dlq'),
    ],
  } as const;

  test.each(Object.entries(ENDS))(
    'the wait for a job that is %s ends @slow',
    async (_, [code, act]) => {
      const parts = await start();
      const job = await parts.queue().submit(1);
      const end = endOf(job);
      await parts.clock.advance(1500);
      expect((await job.status()).state).toBe('waiting');
      await act(parts);
      await parts.clock.advance(10_000);
      expect(await end).toBe(code);
      expect((await parts.queen.kv.get('queen-jobs', job.id)).value).toMatchObject({
        state: code?.slice(4) ?? 'completed',
      });
    },
  );

  test('a lost response to a submit or a completion repeats nothing', async () => {
    const parts = await start();
    const lost = new Set<string>();
    const fetch = async (path, forward) => {
      const response = await forward();
      const kind =
        /\/(jobs|ack\/batch)$/.test(path) && (calls.length === 0 ? 'submit' : 'completion');
      if (!kind || lost.has(kind)) return response;
      lost.add(kind);
      throw new Error('the leader has died');
    };
    const calls: number[] = [];
    const client = intercepted(parts, fetch);
    const queue = () => client.queue<number>('q').group('g');
    const submits = Promise.all(times(3, (n) => queue().submit(n, { partition: n })));
    await parts.clock.advance(2000);
    const jobs = await submits;
    void queue()
      .concurrency(3)
      .each()
      .consume(({ data }) => (calls.push(data), data));
    await parts.clock.advance(5000);
    expect(await Promise.all(jobs.map((job) => job.result()))).toEqual([0, 1, 2]);
    expect([lost.size, calls.length, await parts.pending(), parts.errors]).toEqual([2, 3, 0, []]);
  });

  test('a worker that has lost its lease stores no result, and fails no other job', async () => {
    const { queen, queue, clock, errors } = await start();
    const jobs = await Promise.all(times(4, (n) => queue().submit(n, { partition: n })));
    const gate = Promise.withResolvers<void>();
    const worker = queue()
      .concurrency(4)
      .each()
      .consume(() => gate.promise.then(() => 'first'));
    await clock.advance(10);
    void worker.close();
    const position = { queue: 'q', consumerGroup: 'g', partition: 1, offset: 0 };
    await queen.transaction().position(position).commit();
    await queen.job(jobs[2]!.id).cancel();
    void queue()
      .each()
      .consume(() => clock.sleep(200).then(() => 'second'));
    await clock.advance(10);
    gate.resolve();
    await clock.advance(1000);
    expect(await Promise.all(jobs.map((job) => endOf(job)))).toEqual([
      'first',
      'second',
      'job_cancelled',
      'first',
    ]);
    expect(errors).toEqual([]);
  });
});

test('concurrent jobs share their requests, and plain messages cause none @slow', async () => {
  const parts = await scene(5);
  const { client, count } = counted(parts);
  const queue = () => client.queue<number>('q').group('g');
  await queue().setMode('pop');
  await queue().send(5);
  const seen: number[] = [];
  void queue()
    .concurrency(200)
    .each()
    .consume(({ data }, { progress }) => (progress(1), seen.push(data), data));
  await parts.clock.advance(1000);
  expect([seen.length, count('/jobs'), count('/capabilities')]).toEqual([6, 0, 0]);
  const results = Promise.all(times(200, async (n) => (await queue().submit(n)).result()));
  await parts.clock.advance(200);
  expect(await results).toEqual(times(200, (n) => n));
  expect(count('/jobs') + count('/ack')).toBeLessThan(15);
});

test('a refused submit fails alone, and the others keep their order', async () => {
  const { queen, queue } = await scene();
  const submits = times(5, (n) => queue().submit(n, n === 2 ? { partition: 'p'.repeat(500) } : {}));
  const statuses = (await Promise.allSettled(submits)).map(({ status }) => status);
  expect(statuses).toEqual(times(5, (n) => (n === 2 ? 'rejected' : 'fulfilled')));
  expect((await queue().batch(9).pop()).map(({ data }) => data)).toEqual([0, 1, 3, 4]);
  expect((await queen.listJobs()).rows).toHaveLength(4);
});

test('bad input is refused with its cause, and stores nothing', async () => {
  const { queen, queue } = await scene();
  const cases = {
    'no option "priority"': () => queue().submit(1, { priority: 1 } as never),
    'delay must be': () => queue().submit(1, { delay: Number.NaN }),
    'key must be': () => queue().submit(1, { key: '' }),
    'dependsOn must be a list': () => queue().submit(1, { dependsOn: 'a' as never }),
    'state must be one of': () => queen.listJobs({ state: 'done' as never }),
    'ttl must be a duration': () => queue().submit(1, { ttl: '5' }),
    'keep in seconds': () => queue().submit(1, { keep: '0s' }),
    'at most 100 years': () => queue().submit(1, { keep: '40000d' }),
    'no URL can hold': () => queue().submit(1, { partition: '..' }),
    'remove buffer()': () => queue().buffer().submit(1),
    'cannot be sent as JSON': () => queue().submit(undefined as never),
    'timeout must be': () => queen.job('a').result({ timeout: -1 }),
    'there is no job "a"': () => queen.job('a').result(),
  };
  for (const [cause, call] of Object.entries(cases)) await expect(call()).rejects.toThrow(cause);
  expect([(await queen.listJobs()).rows, await queue().wait(false).pop()]).toEqual([[], []]);
});

test('a result that cannot be stored fails its job without a retry', async () => {
  const { queue, clock, letters } = await scene();
  const jobs = await Promise.all(times(3, (n) => queue().submit(n)));
  const results = ['€'.repeat(20_000), 1n, 'x'.repeat(57_000)];
  void queue()
    .each()
    .consume(({ data }) => results[data]);
  await clock.advance(1000);
  await expect(jobs[0]!.result()).rejects.toThrow('at most 57344 bytes');
  await expect(jobs[1]!.result()).rejects.toThrow('BigInt');
  expect(await jobs[2]!.result()).toBe(results[2]);
  expect(await letters()).toMatchObject([{ retryCount: 0 }, { retryCount: 0 }]);
});

test('a record expires only after the end of its job, and a cancelled job does not run', async () => {
  const { queue, clock } = await scene();
  await (await queue().submit(2, { ttl: '2s' })).cancel();
  const [late, done] = [
    await queue().submit(0, { ttl: '2s' }),
    await queue().submit(1, { keep: '2s' }),
  ];
  const ends = Promise.all([endOf(late, { timeout: 2500 }), endOf(done, { timeout: '1s' })]);
  await clock.advance(3000);
  expect(await ends).toEqual(['job_timeout', 'job_timeout']);
  const seen: number[] = [];
  void queue()
    .each()
    .consume(({ data }) => seen.push(data));
  await clock.advance(1000);
  expect([seen, await late.result(), await done.result()]).toEqual([[0, 1], 1, 2]);
  await clock.advance(2000);
  expect([seen, await endOf(done)]).toEqual([[0, 1], 'job_not_found']);
});

test('only the named group decides a job, and any group one without a name', async () => {
  const { queen, queue, clock } = await scene();
  const [named, unnamed] = [await queue().submit(0), await queen.queue('q').submit(1)];
  void queen
    .queues<number>(['q'])
    .group('audit')
    .each()
    .consume(({ data }) => {
      if (data === 0) throw new NonRetryableError('not mine');
      return 'audit';
    });
  await clock.advance(2000);
  expect([(await named.status()).state, await unnamed.result()]).toEqual(['waiting', 'audit']);
  await queue()
    .limit(2)
    .each()
    .consume(() => 'g');
  expect([await named.result(), await unnamed.result()]).toEqual(['g', 'audit']);
});

test('a worker that does its own acks stores results and skips cancelled jobs', async () => {
  const { queen, queue, clock, errors, explain } = await scene();
  const jobs = await Promise.all(times(2, (n) => queue().submit(n)));
  await jobs[0]!.cancel();
  void queue()
    .autoAck(false)
    .each()
    .consume(async (message) => (await queen.ack(message)).success);
  await clock.advance(100);
  expect([await jobs[1]!.result(), (await explain()).pending, errors]).toEqual([true, 0, []]);
});

test.each(['before', 'after'])(
  'a result is kept if the application acks %s the handler returns',
  async (when) => {
    const { queen, queue, clock, errors, explain } = await scene();
    const result = (await queue().submit(1)).result();
    const ack = (message) => queen.transaction().ack(message).commit();
    void queue()
      .each()
      .consume(async (message) => {
        if (when === 'before') await ack(message);
        await clock.sleep(1000);
        return 'done';
      })
      .onSuccess((message) => when === 'after' && ack(message));
    await clock.advance(2000);
    expect([await result, (await explain()).pending, errors]).toEqual(['done', 0, []]);
  },
);

test('a job whose handler acks and then throws is completed without a result', async () => {
  const { queen, queue, clock } = await scene();
  const job = await queue().submit(1);
  void queue()
    .each()
    .consume((message) => queen.ack(message).then(() => Promise.reject(new Error('late'))));
  await clock.advance(100);
  expect((await job.status()).state).toBe('completed');
});

test('short jobs of one partition share one ack, and their worker makes no other request', async () => {
  const parts = await scene();
  const { client, count } = counted(parts);
  const jobs = await Promise.all(times(20, (n) => parts.queue().submit(n)));
  await client
    .queue('q')
    .group('g')
    .batch(20)
    .limit(20)
    .each()
    .consume(({ data }, { progress }) => (progress(data), data));
  expect(await Promise.all(jobs.map((job) => job.status()))).toMatchObject(
    times(20, (n) => ({ progress: n, result: n })),
  );
  expect([count('/jobs'), count('/ack')]).toEqual([0, 1]);
});

test('while the cluster lists no jobs, a job neither starts nor uses up its retries', async () => {
  const parts = await scene(0, { retryLimit: 0 });
  const job = await parts.queue().submit(1);
  let [calls, isOld] = [0, true];
  const client = intercepted(parts, (path, forward) =>
    isOld && path.endsWith('/capabilities') ? Response.json({ capabilities: [] }) : forward(),
  );
  void client
    .queue('q')
    .group('g')
    .each()
    .consume(() => (calls += 1));
  await parts.clock.advance(5000);
  expect([calls, parts.errors[0]]).toEqual([0, expect.stringContaining('cluster version 6')]);
  const submit = client.queue('other').submit(2);
  await parts.clock.advance(10);
  isOld = false;
  await parts.clock.advance(5000);
  expect([await job.result(), (await submit).created]).toEqual([1, true]);
});

test("a handler's own ack does not overtake the result of the job before", async () => {
  const parts = await scene();
  const results = Promise.all(times(2, async (n) => (await parts.queue().submit(n)).result()));
  await parts.clock.advance(10);
  const client = intercepted(parts, (path, forward) =>
    path.endsWith('/ack/batch') ? parts.clock.sleep(100).then(forward) : forward(),
  );
  void client
    .queue('q')
    .group('g')
    .batch(2)
    .each()
    .consume(async (message) => {
      if (message.data === 1) await client.transaction().ack(message).commit();
      return message.data;
    });
  await parts.clock.advance(1000);
  expect(await results).toEqual([0, 1]);
});

test('a fan-out is a job that names its dead children', async () => {
  const { queen, queue, clock } = await scene();
  const { id: jobId } = await queue().submitFanOut([0, 1, 2], { id: 'a' });
  expect((await queue().submitFanOut([3], { id: 'a' })).id).toBe(jobId);
  void queue()
    .concurrency(3)
    .consumeChildren(async ({ data }) => {
      if (data === 1) throw new NonRetryableError('no');
      if (data === 2) await clock.sleep(2000);
    });
  const result = queen.job(jobId).result();
  await clock.advance(1000);
  const progress = { id: 'a', total: 3, completed: 1, dead: 1, deadChildren: [1] };
  expect(await queen.job(jobId).status()).toMatchObject({ state: 'running', progress });
  await clock.advance(2000);
  expect(await result).toEqual({ ...progress, completed: 2 });
  expect(await queen.listJobs({ fanOuts: true })).toMatchObject({
    rows: [{ id: jobId, state: 'completed' }],
  });
});

test('a plain fan-out is no job: its children read no record, and it leaves none', async () => {
  const parts = await scene();
  const { queen, queue, clock } = parts;
  const { client, count } = counted(parts);
  await queue().fanOut([0, 1], { id: 'a', doneQueue: 'done' });
  expect((await queen.listJobs({ fanOuts: true })).rows).toEqual([]);
  await expect(queue().submitFanOut([1], { id: 'a' })).rejects.toThrow('choose another id');
  void client
    .queue('q')
    .group('g')
    .consumeChildren(() => clock.sleep(1500));
  await clock.advance(5000);
  expect(await queen.queue('done').pop()).toMatchObject([{ data: { completed: 2 } }]);
  expect(count('ENDED')).toBe(0);
  expect((await queen.kv.list('queen-fan-out')).rows).toMatchObject([{ value: true }]);
});

test('the wait for a fan-out without workers ends only once its children are purged', async () => {
  const { queen, queue, clock } = await scene();
  const job = await queue().submitFanOut([0, 1]);
  const result = endOf(job);
  await clock.advance(25_000);
  expect((await job.status()).state).toBe('running');
  await queen.admin.purgeQueue('q');
  await clock.advance(25_000);
  expect(await result).toBe('job_removed');
  expect((await job.status()).progress).toMatchObject({ dead: 2, deadChildren: [0, 1] });
});

test('a job that is seen as purged while it runs stays so', async () => {
  const { queen, queue, clock, errors } = await scene();
  const job = await queue().submit(1);
  void queue()
    .each()
    .consume(() => clock.sleep(2000).then(() => 'late'));
  await clock.advance(1000);
  await queen.admin.purgeQueue('q');
  expect((await job.status()).state).toBe('purged');
  await clock.advance(2000);
  expect([await endOf(job), errors]).toEqual(['job_purged', []]);
});

test('an empty fan-out is a completed job', async () => {
  const { queue } = await scene();
  expect(await (await queue().submitFanOut([])).result()).toMatchObject({ total: 0 });
});

test('waits share a few long polls, which rest until a job ends and do not hold up close()', async () => {
  const parts = await scene();
  let [sent, open, most] = [0, 0, 0];
  const client = intercepted(parts, (_, forward) => {
    [sent, most] = [sent + 1, Math.max(most, ++open)];
    return forward().finally(() => (open -= 1));
  });
  const jobs = await Promise.all(times(2000, (n) => client.queue('q').submit(n)));
  const ends: Promise<unknown>[] = [];
  while (ends.length < jobs.length) {
    ends.push(...jobs.slice(ends.length, ends.length + 100).map((job) => endOf(job)));
    await parts.clock.advance(60);
  }
  sent = 0;
  const impatient = endOf(jobs[0], { timeout: '1s' });
  await parts.clock.advance(10_000);
  expect([sent, await impatient]).toEqual([0, 'job_timeout']);
  expect(most).toBeLessThanOrEqual(4);
  for (const n of [0, 1, 1000, 1999]) {
    await jobs[n]!.cancel();
    expect(await ends[n]).toBe('job_cancelled');
  }
  await client.close();
  expect(new Set(await Promise.all(ends))).toEqual(new Set(['job_cancelled', 'closed']));
});

test('a wait outlasts an outage', async () => {
  const parts = await scene();
  const job = await parts.queue().submit(1);
  const endMs = parts.clock.now() + 15_000;
  const client = intercepted(parts, (_, forward) =>
    parts.clock.now() < endMs ? Promise.reject(new Error('down')) : forward(),
  );
  const end = endOf(client.job(job.id));
  await job.cancel();
  await parts.clock.advance(25_000);
  expect(await end).toBe('job_cancelled');
});

test('a cancelled fan-out aborts and skips its children, and sends its final message', async () => {
  const { queen, queue, clock, errors, explain } = await scene();
  const { id: jobId } = await queue()
    .partition('Default')
    .submitFanOut([0, 1, 2], { id: 'a', doneQueue: 'done' });
  const seen: number[] = [];
  void queue().consumeChildren(
    ({ data }, { signal }) => seen.push(data) > 1 && untilAborted(signal),
  );
  await clock.advance(1000);
  expect(await queen.job(jobId).cancel()).toBe(true);
  await clock.advance(1000);
  expect([seen, (await explain()).pending, errors]).toEqual([[0, 1], 0, []]);
  await expect(queen.job(jobId).result()).rejects.toMatchObject({
    code: 'job_cancelled',
    body: { progress: { deadChildren: [1, 2] } },
  });
  expect(await queen.queue('done').batch(9).pop()).toMatchObject([
    { data: { completed: 1, dead: 2 } },
  ]);
});

test.each(['audit', undefined])(
  'a job waits for a group that has never popped, also after the group %s has read it',
  async (other) => {
    const { queen, queue } = await scene();
    const job = await queue().submit(1);
    await queen.ack(await queen.queue('q').group(other).wait(false).pop());
    expect((await job.status()).state).toBe('waiting');
    expect(await job.cancel()).toBe(true);
  },
);

test.each([
  ['backoff', 'ordered', 'g', { preset: 'jobs', backoffMs: [600_000] }],
  ['backoff', 'ordered', undefined, { preset: 'jobs', backoffMs: [600_000] }],
  ['pause', 'ordered', 'g', { preset: 'events', retryLimit: 0 }],
  ['pause', 'pop', 'g', { preset: 'events', retryLimit: 0 }],
])('cancelling a job ends its %s (%s, submitted for %s)', async (_, mode, group, config) => {
  const { queen, queue, clock } = await scene(0, config);
  if (mode === 'pop') await queue().setMode(mode);
  const target = () => (group === undefined ? queen.queue('q') : queue());
  const failing = await target().submit(0);
  const calls: number[] = [];
  void queue()
    .each()
    .consume(({ data }) => {
      if (calls.push(data) === 1) throw new Error('down');
    });
  await clock.advance(1000);
  const next = await target().submit(1);
  await clock.advance(1000);
  expect(calls).toEqual([0]);
  expect(await failing.cancel()).toBe(true);
  await clock.advance(1000);
  expect([calls, (await next.status()).state]).toEqual([[0, 1], 'completed']);
});
