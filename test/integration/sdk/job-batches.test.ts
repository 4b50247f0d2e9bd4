// The results of jobs whose handler gets lists.

import { describe, expect, test } from 'vitest';
import { endOf, start, times } from './job-scene.ts';

describe.each(['ordered', 'pop'] as const)('a batch handler in %s mode', (mode) => {
  /** Runs the plain messages 0 and 4 around the jobs 1 to 3. */
  async function run(handle, adjust = (builder) => builder) {
    const parts = await start(mode);
    const { queen, queue, clock, pending } = parts;
    await queue().send(0);
    const jobs = await Promise.all(times(3, (n) => queue().submit(n + 1)));
    await queue().send(4);
    const seen: number[] = [];
    void adjust(queue().batch(10)).consume((messages) => {
      seen.push(...messages.map(({ data }) => data));
      return handle(messages, queen);
    });
    await clock.advance(3000);
    const ends = await Promise.all(jobs.map((job) => endOf(job)));
    expect([seen.toSorted((a, b) => a - b), await pending()]).toEqual([[0, 1, 2, 3, 4], 0]);
    return { ...parts, jobs, ends };
  }

  const LONG = 'x'.repeat(100_000);

  test.each([
    [[2, 4, 6], (messages) => messages.map(({ data }) => 2 * data)],
    [
      [undefined, LONG, null],
      (messages) => messages.map(({ data }) => [0, undefined, LONG, null][data]),
    ],
    [[undefined, undefined, undefined], () => {}],
  ])('gives each job its result (%#)', async (results, handle) => {
    const { ends, errors } = await run(handle);
    expect([ends, errors]).toEqual([results, []]);
  });

  test.each([7, null, []])(
    'that returns %j fails only the jobs, and runs nothing twice',
    async (value) => {
      const { ends, jobs, letters } = await run(() => value);
      expect(ends).toEqual(times(3, () => 'job_failed'));
      expect((await letters()).map(({ data }) => data)).toEqual([1, 2, 3]);
      for (const job of jobs)
        expect((await job.status()).error).toContain('one result for each message');
    },
  );

  test.each([
    [[1, 2, 3], (messages) => messages.map(({ data }) => data)],
    [[undefined, undefined, undefined], () => {}],
    [[undefined, undefined, undefined], () => Promise.reject(new Error('after the ack'))],
  ])('that acks first still ends the waits with what it returns (%#)', async (results, end) => {
    const { ends, letters } = await run(async (messages, queen) => {
      await queen.transaction().ack(messages).commit();
      return end(messages);
    });
    expect([ends, await letters()]).toEqual([results, []]);
  });

  test('that acks may return anything', async () => {
    const { ends, letters } = await run(
      async (messages, queen) => {
        for (const it of messages) await queen.ack(it, true, it.jobId ? { result: it.data } : {});
        return 'done';
      },
      (builder) => builder.autoAck(false),
    );
    expect([ends, await letters()]).toEqual([[1, 2, 3], []]);
  });
});
