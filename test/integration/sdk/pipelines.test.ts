// `waitFor()` and the repair of pipelines, through the SDK.

import { NonRetryableError } from '@queen-ts/client';
import { describe, expect, it, vi } from 'vitest';
import { intercepted } from './on-test-broker.ts';
import { endOf, start, times } from './job-scene.ts';

const pages = (partition: string, count: number) =>
  times(count, (n) => ({ queue: 'pages', partition: `${partition}-${n}`, payload: n }));

describe.each(['ordered', 'pop'] as const)('a pipeline in %s mode', (mode) => {
  async function scene(handler, page = ({ data }) => data * 2, clientOf = (it) => it.queen) {
    const parts = await start(mode);
    const lost = vi.fn();
    void parts.queen.queue('pages').each().concurrency(4).consume(page);
    const consume = () =>
      void clientOf(parts).queue('q').group('g').each().consume(handler).on('leaseLost', lost);
    return { ...parts, lost, consume };
  }

  it('runs its steps in the place of its partition, between other messages', async () => {
    const calls: string[] = [];
    const s = await scene(({ data, partition }, { step, state, results, waitFor }) => {
      calls.push(`${data}${step}`);
      if (data !== 'p') return data;
      return step < 2
        ? waitFor(pages(partition, 3 - step), { state: [...(state ?? []), results] })
        : [...state, results];
    });
    await s.queue().send('m');
    const jobs = await Promise.all(['a', 'p', 'b'].map((it) => s.queue().submit(it)));
    s.consume();
    expect(await Promise.all(jobs.map((it) => it.result()))).toEqual([
      'a',
      [[], [0, 2, 4], [0, 2]],
      'b',
    ]);
    expect(mode === 'pop' ? calls.toSorted() : calls).toEqual(
      mode === 'pop' ? ['a0', 'b0', 'm0', 'p0', 'p1', 'p2'] : ['m0', 'a0', 'p0', 'p1', 'p2', 'b0'],
    );
    expect(await jobs[1].status()).toMatchObject({ step: 2, children: { total: 2, completed: 2 } });
    expect((await s.queen.listJobs({ parent: jobs[1].id })).rows).toHaveLength(5);
    expect(s.lost).not.toHaveBeenCalled();
  });

  it('runs each step once when one pop takes many parents', async () => {
    const steps = vi.fn(({ partition }, { step, results, waitFor }) =>
      step === 0 ? waitFor(pages(partition, 2)) : results,
    );
    const { queen, queue } = await start(mode);
    const jobs = await Promise.all(times(8, (n) => queue().submit(n, { partition: `p${n}` })));
    void queen
      .queue('pages')
      .each()
      .concurrency(4)
      .consume(({ data }) => data * 2);
    void queue().each().partitions(8).batch(8).concurrency(8).consume(steps);
    expect(await Promise.all(jobs.map((it) => it.result()))).toEqual(times(8, () => [0, 2]));
    expect(steps).toHaveBeenCalledTimes(16);
  });

  it('stores its children once when the response is lost', async () => {
    let lossCount = 1;
    const lossy = (parts) =>
      intercepted(parts, async (path, forward) => {
        const response = await forward();
        if (path.includes('/children') && lossCount-- > 0) throw new TypeError('fetch failed');
        return response;
      });
    const s = await scene(
      (_, { step, results, waitFor }) => (step ? results : waitFor(pages('p', 2))),
      undefined,
      lossy,
    );
    s.consume();
    const result = (await s.queue().submit(1)).result();
    await vi.waitUntil(async () => (await s.clock.advance(500), lossCount < 0), 20_000);
    expect(await result).toEqual([0, 2]);
    expect((await s.queen.countJobs({ queue: 'pages' })).completed).toBe(2);
  });

  it('fails with a child, is retried, and can take errors', async () => {
    let isBroken = true;
    const page = vi.fn(({ data }) => {
      if (data === 1 && isBroken) throw new NonRetryableError('torn');
      return data;
    });
    const s = await scene(
      ({ data, partition }, { step, results, errors, waitFor }) =>
        step
          ? [results, errors.map((it) => it?.error ?? null)]
          : waitFor(pages(partition, 2), { onFailure: data }),
      page,
    );
    s.consume();
    const tolerant = await s.queue().submit('continue');
    expect(await tolerant.result()).toEqual([
      [0, null],
      [null, 'torn'],
    ]);
    const job = await s.queue().submit('fail');
    expect(await endOf(job)).toBe('job_failed');
    isBroken = false;
    expect(await job.retry()).toBe(true);
    expect(await job.result()).toEqual([[0, 1], []]);
    expect(page).toHaveBeenCalledTimes(5);
  });

  it.each([
    ['must return', (waitFor) => void waitFor([])],
    ['at most 1000 children', (waitFor) => waitFor(pages('p', 1001))],
    ['a queue and a payload', (waitFor) => waitFor([{ queue: 'pages', data: 1 }])],
    [
      'could never run',
      (waitFor, { jobId }) => waitFor([{ ...pages('p', 1)[0], dependsOn: [jobId] }]),
    ],
  ])('fails at once with the error "%s"', async (text, misuse) => {
    const s = await scene((message, { waitFor }) => misuse(waitFor, message));
    s.consume();
    const job = await s.queue().submit(1);
    await expect(job.result()).rejects.toThrow(text);
    expect((await job.status()).attempts).toBe(1);
  });

  it('submits no children once it is cancelled', async () => {
    const s = await scene(async ({ jobId, data }, { waitFor }) => {
      if (data === 'next') return data;
      await s.queen.job(jobId).cancel();
      return waitFor(pages('p', 1));
    });
    s.consume();
    await s.queue().submit(1);
    expect(await (await s.queue().submit('next')).result()).toBe('next');
    await vi.waitUntil(async () => (await s.pending()) === 0);
    expect((await s.queen.listJobs({ queue: 'pages' })).rows).toEqual([]);
  });
});

it('submit() with followUp runs the newest payload after the running job', async () => {
  const s = await start('ordered');
  const submit = (payload) => s.queue().submit(payload, { key: 'k', followUp: true });
  const later = [];
  void s
    .queue()
    .each()
    .consume(async ({ data }) => {
      if (data === 1) later.push(await submit(2), await submit(3));
      return data;
    });
  await (await submit(1)).result();
  expect(await Promise.all(later.map((it) => it.result()))).toEqual([3, 3]);
  await expect(s.queue().submit(1, { followUp: true })).rejects.toThrow('needs a key');
});
