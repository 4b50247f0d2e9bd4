// Presets on the command line, and what an operator sees of a partition that a failure has paused.

import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

test('export writes the word and what differs from it, and apply follows the file', async () => {
  const { run, queen } = await startCli();
  const apply = async (options: string) =>
    (await run('apply -f -', { input: `{ name: q, options: ${options} }` })).out;
  const exported = async () =>
    (await run('export')).out.split('options:')[1]!.replaceAll(/\s+/g, ' ').trim();
  await run('queue configure q preset=events retryLimit=3 pauseOnFailure=false');
  expect(await exported()).toBe('preset: events retryLimit: 3 pauseOnFailure: false');
  expect(await apply('{ preset: events, retryLimit: 3, pauseOnFailure: false }')).toContain(
    'unchanged',
  );
  await apply('{ preset: jobs, retentionEnabled: false }');
  expect(await exported()).toBe('preset: jobs retentionEnabled: false');
  await apply('{ retryLimit: 160, backoffMs: null, maxExpiries: null }');
  expect(await exported()).toBe('retryLimit: 160 backoffMs: null maxExpiries: null');
  expect(await run('queue configure q preset=job')).toMatchObject({
    code: 1,
    error: expect.stringContaining('jobs, events, live or null'),
  });
  await expect(
    queen
      .queue('q')
      .config({ preset: 'job' as never })
      .create(),
  ).rejects.toThrow('preset must be "jobs", "events", "live" or null, not "job"');
});

test('apply gives a new queue the retries of create(), keeps them, and leaves a queue without them alone', async () => {
  const { run, queen } = await startCli();
  await queen.queue('created').create();
  await run('push pushed -d 1');
  const names = ['created', 'new', 'pushed'];
  const input = names.map((name) => `{ name: ${name}, options: { leaseTime: 9 } }`).join('\n---\n');
  await run('apply -f -', { input });
  const retries = async ({ admin }) =>
    (await admin.listQueues()).queues
      .toSorted((a, b) => a.name.localeCompare(b.name))
      .map(({ options: it }) => [it.retryLimit, it.backoffMs?.[0], it.maxExpiries]);
  const expected = [
    [160, 1000, 20],
    [160, 1000, 20],
    [3, undefined, undefined],
  ];
  expect(await retries(queen)).toEqual(expected);
  expect(await run('apply -f - --check', { input })).toMatchObject({ code: 0 });
  const copy = await startCli();
  await copy.run('apply -f -', { input: (await run('export')).out });
  expect(await retries(copy.queen)).toEqual(expected);
});

test('QUEEN_DEFAULT_PRESET applies to new queues', async () => {
  const { run } = await startCli({ QUEEN_DEFAULT_PRESET: 'jobs' });
  await run('push a -d 1');
  await run('queue configure b');
  await run('queue configure c preset=null');
  expect((await run('export')).out.match(/name: \w|preset: \w+/g)).toEqual([
    'name: a',
    'preset: jobs',
    'name: b',
    'preset: jobs',
    'name: c',
  ]);
  await expect(startCli({ QUEEN_DEFAULT_PRESET: 'job' })).rejects.toThrow('one of jobs, events');
});

test('doctor, why and a metric show a paused partition until its message is skipped', async () => {
  const { run, json, queen, broker } = await startCli();
  await run('queue configure q pauseOnFailure=true retryLimit=0');
  await queen.queue('q').send(1, { partition: 'p' });
  await queen.ack(await queen.queue('q').group('g').pop(), 'failed', { error: 'no stock' });
  const seen = async () => ({
    doctor: (await json('doctor')).find(({ check }) => check === 'failures').detail,
    series: /^queen_failed_partitions.*/m.exec(
      await (await broker.fetch('/metrics/prometheus')).text(),
    )?.[0],
  });
  expect(await seen()).toEqual({
    doctor: 'group g of q, partition p: the message at offset 0 has used up its retries',
    series: 'queen_failed_partitions{queue="q",group="g"} 1',
  });
  expect((await run('why q p')).out).toMatch(/paused by pauseOnFailure[^]*offset 0[^]*no stock/);
  const { out, error } = await run('group repair g q p skip --yes');
  expect(out + error).toBe('Skipped offset 0 of p.\n');
  await broker.clock.advance(10_000);
  expect(await seen()).toEqual({ doctor: 'no failure has paused a partition', series: undefined });
});
