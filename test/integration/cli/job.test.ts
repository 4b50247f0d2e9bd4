// The commands of `job`, and the results that they and `request` print.

import { JsonText } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

test('jobs are listed, shown and cancelled, and their texts cannot steer the terminal', async () => {
  const { queen, run, json } = await startCli();
  const done = await queen.queue('q').submit(1);
  await queen
    .queue('q')
    .limit(1)
    .each()
    .consume((_, { progress }) => {
      progress('\u009b2J');
      return { rows: 3 };
    });
  const { id } = await queen.queue('q\u001b[2J').submit(2);
  const { out, error } = await run('job list');
  expect(error).toBe('');
  expect(out).toMatch(new RegExp(`${done.id} +q +completed`));
  expect(out.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
  expect((await run(`job get ${done.id}`)).out).toMatch(/Result: +\{"rows":3\}/);
  expect((await run(`job cancel ${id}`)).error).toContain('--yes');
  expect(await json(`job get ${id}`)).toMatchObject({ state: 'waiting' });
  expect(await json(`job cancel ${id} -y`)).toEqual({ id, state: 'cancelled' });
  for (const line of [`cancel ${done.id} -y`, 'cancel none -y', 'get none'])
    expect((await run(`job ${line}`)).code).toBe(4);
});

test('jobs are listed, counted and removed by partition and by prefix', async () => {
  const { queen, run, json } = await startCli();
  for (const partition of ['acme/1', 'acme/2', 'acme/2', 'acme', 'zeta/acme/'])
    await (await queen.queue('q').submit(1, { partition })).cancel();
  await queen.queue('other').submit(1, { partition: 'acme/2' });
  expect(await json('job list --partition-prefix acme/ --state cancelled')).toHaveLength(3);
  const first = await queen.listJobs({ partitionPrefix: 'acme/', limit: 3 });
  const rest = await queen.listJobs({ partitionPrefix: 'acme/', after: first.nextAfter });
  expect(rest).toMatchObject({ rows: [{ partition: 'acme/1' }], nextAfter: null });
  expect(await json('job counts --partition-prefix acme/')).toMatchObject({
    waiting: 1,
    cancelled: 3,
  });
  expect(await json('job counts --queue q -p acme/2')).toMatchObject({ waiting: 0, cancelled: 2 });
  expect((await run('job remove --queue q -p acme')).error).toContain('--yes');
  expect(await json('job remove --queue q -p acme -y')).toMatchObject({ removed: 1 });
  expect(await json('job remove --queue q --partition-prefix acme/ -y')).toMatchObject({
    removed: 3,
  });
  expect(await queen.countJobs()).toMatchObject({ waiting: 1, cancelled: 1 });
});

test('failed jobs are filtered, counted, shown with their stack and retried', async () => {
  const { queen, run, json } = await startCli();
  const { id } = await queen.queue('q').submit({ month: 5 }, { partition: 'a' });
  await queen.ack(await queen.queue('q').pop(), 'dlq', { error: new Error('no paper\u001b[2J') });
  for (const queue of ['q', 'other']) await queen.queue(queue).submit(1);
  for (const filter of ['--state failed', '--queue q -p a'])
    expect(await json(`job list ${filter}`)).toMatchObject([{ id, attempts: 1 }]);
  expect((await run('job counts --queue q')).out).toMatch(/waiting: +1\n.*failed: +1\n/s);
  const { out } = await run(`job get ${id} --payload`);
  expect(out).toMatch(/Payload: +\{"month":5\}.*STACK\nError: no paper.*job\.test\.ts/s);
  expect(out).not.toContain('\u001b');
  expect(await json(`job retry ${id}`)).toEqual({ id, retried: true });
  expect(await run(`job retry ${id}`)).toMatchObject({
    code: 4,
    error: expect.stringContaining('is waiting'),
  });
  expect((await run('job list --state done')).code).toBe(1);
});

test('large integers in results and progress are kept', async () => {
  const { broker, queen, run } = await startCli();
  const text = '{"id":9007199254740993}';
  const exact = broker.connect({
    parseJson: (json) => JSON.parse(json.replaceAll(/-?\d{16}(?=\})/g, '"$&"')),
  });
  const { id } = await queen.queue('q').submit(1);
  await queen
    .queue('q')
    .limit(1)
    .each()
    .consume((_, { progress }) => {
      progress(new JsonText('-9007199254740995'));
      return new JsonText(text);
    });
  const { out } = await run(`job get ${id}`);
  expect(out).toContain(text);
  expect(out).toContain('-9007199254740995');
  expect((await run('job list -o ndjson')).out).toContain(`"result":${text}`);
  expect(await exact.job(id).result()).toEqual({ id: '9007199254740993' });
  expect(await queen.job(id).result()).toEqual({ id: 9007199254740993n });

  await queen.queue('quotes').create();
  void queen.queue('quotes').respond(() => new JsonText(text));
  expect(await run('request quotes 1')).toMatchObject({ code: 0, out: `${text}\n` });
});

test('a retry that an open job with the same key prevents names that cause', async () => {
  const { queen, run } = await startCli();
  const { id } = await queen.queue('q').submit(1, { key: 'may' });
  await queen.ack(await queen.queue('q').pop(), 'dlq');
  await queen.queue('q').submit(2, { key: 'may' });
  expect(await run(`job retry ${id}`)).toMatchObject({
    code: 4,
    error: expect.stringContaining('an open job has its key'),
  });
});

test('the name of a route is no job', async () => {
  const { run } = await startCli();
  expect((await run('job get counts --payload')).error).toContain('there is no job');
});

test('a forced cancellation frees the partition, and finished records are removed by state and age', async () => {
  const { queen, run } = await startCli();
  const { id } = await queen.queue('q').submit(1);
  await queen.queue('q').submit(2);
  await queen.queue('q').batch(1).pop();
  expect(await run(`job cancel ${id} --force --yes`)).toMatchObject({ code: 0 });
  await queen.ack(await queen.queue('q').pop(), true, { result: 2 });
  expect((await run('job remove --queue q')).code).not.toBe(0);
  expect((await run('job remove --queue q --state running --yes')).code).toBe(1);
  expect((await run('job remove --queue q --older-than 1h --yes')).code).toBe(4);
  const { out } = await run('job remove --queue q --state completed --yes -o json');
  expect(JSON.parse(out)).toEqual({ removed: 1, kept: 0 });
  expect(await queen.countJobs()).toMatchObject({ completed: 0, cancelled: 1 });
});

test('a submitted job has its options, and its payload as it was written', async () => {
  const { queen, run, json } = await startCli();
  const first = (await run('job submit q 12345678901234567890 --key k')).out.trim();
  expect((await run(`job get ${first} --payload`)).out).toContain('12345678901234567890');
  expect(await json('job submit q 1 --key k')).toEqual({ id: first, created: false });
  const urgent = await json('job submit q 2 -p urgent --priority 5 -H a=b');
  const { id } = await json(
    `job submit q 3 --depends-on ${first} --depends-on ${urgent.id} --delay 1h`,
  );
  expect(await queen.job(id).status()).toMatchObject({
    dependsOn: [first, urgent.id],
    dueAt: expect.any(String),
  });
  expect(await queen.queue('q').batch(1).pop()).toMatchObject([{ data: 2, headers: { a: 'b' } }]);
  for (const bad of ['text', '1 --priority 10', '1 --depends-on none'])
    expect((await run(`job submit q ${bad}`)).code).not.toBe(0);
  expect(await json('job list')).toHaveLength(3);
});

test('an expired lease shows in the list, the status and the counts', async () => {
  const { broker, queen, run } = await startCli();
  const { id } = await queen.queue('q').submit(1);
  await broker.fetch('/api/v1/pop/queue/q?leaseSeconds=5');
  await broker.clock.advance(6000);
  for (const line of ['job list', `job get ${id}`])
    expect((await run(line)).out).toContain('running (lease expired)');
  expect((await run('job counts')).out).toContain('1 (1 with an expired lease)');
});
