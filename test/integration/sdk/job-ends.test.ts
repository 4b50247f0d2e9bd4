// How jobs end, which group decides that, and when their records expire.

import { NonRetryableError } from '@queen-ts/client';
import { describe, expect, test } from 'vitest';
import { endOf, start } from './job-scene.ts';
import { scene } from './on-test-broker.ts';

describe.each(['ordered', 'pop'] as const)('in %s mode', (mode) => {
  test('a job is retried, fails with its dead letter, and is completed by a replay', async () => {
    const { queen, queue, clock, letters } = await start(mode, { retryLimit: 1 });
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
      errorStack: expect.stringContaining('job-ends.test.ts'),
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
      const parts = await start(mode);
      const job = await parts.queue().submit(1);
      const end = endOf(job);
      await parts.clock.advance(1500);
      expect((await job.status()).state).toBe('waiting');
      await act(parts);
      await parts.clock.advance(10_000);
      expect(await end).toBe(code);
      expect((await job.status()).state).toBe(code?.slice(4) ?? 'completed');
    },
  );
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

test.each([2500, 9000])('an error of %i characters keeps the frames of its stack', async (size) => {
  const { queue, clock } = await scene(0, { retryLimit: 0 });
  const job = await queue().submit(1);
  void queue()
    .each()
    .consume(function render() {
      throw new Error('x'.repeat(size));
    });
  await clock.advance(1000);
  expect(await job.status()).toMatchObject({
    error: expect.stringMatching(/^x{2500,}$/),
    errorStack: expect.stringMatching(/at .*render/),
  });
});
