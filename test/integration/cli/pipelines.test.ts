// Pipelines and dependent jobs in `job`, `doctor` and `why`.

import { expect, test, vi } from 'vitest';
import { startCli } from './fixture.ts';

async function start() {
  const cli = await startCli();
  const { queen, json } = cli;
  const finding = async (name: string) => (await json('doctor')).find((it) => it.check === name);
  const fail = async (queue: string) =>
    queen.ack(await queen.queue(queue).batch(1).pop(), 'dlq', { error: 'no' });
  const reaches = (job, state: string) =>
    vi.waitFor(async () => expect((await job.status()).state).toBe(state));
  const split = (queue: string, count: number) =>
    queen
      .queue(queue)
      .limit(count)
      .each()
      .consume((_, { waitFor }) =>
        waitFor(['a', 'b'].map((partition) => ({ queue: 'pages', partition, payload: 1 }))),
      );
  return { ...cli, finding, fail, reaches, split };
}

test('a failed pipeline is shown with its children, named by doctor, and repaired', async () => {
  const { queen, run, json, finding, fail, reaches, split } = await start();
  const job = await queen.queue('documents').submit(1);
  await split('documents', 1);
  expect(await finding('pipelines')).toMatchObject({ status: 'ok' });
  await fail('pages');
  await reaches(job, 'failed');
  expect((await run(`job show ${job.id}`)).out).toMatch(
    /Step: +1\nChildren: +2 in all, 1 waiting, 1 failed\n/,
  );
  expect(await json(`job list --parent ${job.id}`)).toHaveLength(2);
  const [{ id }] = await json(`job list --parent ${job.id} --state failed`);
  const { out } = await run(`job show ${id}`);
  expect(out).toContain(`${job.id} (step 0)`);
  expect(out).toContain(`queen-ts job retry ${id} --dependents`);
  const { detail, fix } = await finding('pipelines');
  expect(detail).toBe(`pipeline ${job.id} of documents has failed with 1 of its 2 children`);
  expect((await run(/`queen-ts (job retry.*)`/.exec(fix)![1]!)).code).toBe(0);
  await reaches(queen.job(id), 'waiting');
  expect(await finding('pipelines')).toMatchObject({ status: 'ok' });
});

test('doctor names the cause of failed dependents for as long as a retry helps', async () => {
  const { queen, run, finding, fail, reaches } = await start();
  const a = await queen.queue('q').submit(1);
  const b = await queen.queue('r').submit(2, { dependsOn: [a] });
  const c = await queen.queue('r').submit(3, { dependsOn: [b] });
  const cancelled = await queen.queue('s').submit(4);
  await queen.queue('s').submit(5, { dependsOn: [cancelled] });
  await cancelled.cancel();
  await fail('q');
  await reaches(c, 'failed');
  expect(await finding('pipelines')).toMatchObject({
    detail: `job ${a.id} of q has failed, and 2 dependent jobs with it`,
    fix: expect.stringContaining(`queen-ts job retry ${a.id} --dependents`),
  });
  expect((await run(`job retry ${b.id}`)).error).toContain('retry that one with --dependents');
  expect((await run(`job retry ${a.id}`)).out).toContain(`${a.id} --dependents`);
  expect((await finding('pipelines')).fix).toContain(b.id);
  expect((await run(`job retry ${a.id} --dependents`)).code).toBe(0);
  await reaches(c, 'waiting');
  expect((await run(`job retry ${cancelled.id} --dependents`)).code).toBe(4);
});

test.each(['ordered', 'pop'])('a waiting parent in %s mode shows no failure', async (mode) => {
  const { queen, run, json, finding, split } = await start();
  await queen.queue('documents').create();
  if (mode === 'pop') await queen.queue('documents').setMode('pop');
  await queen.queue('documents').submit(1, { partition: 'a' });
  await split('documents', 1);
  for (const check of ['failures', 'caps', 'pauses', 'pipelines'])
    expect(await finding(check)).toMatchObject({ status: 'ok' });
  expect(await json('why documents a')).toMatchObject({
    reason: 'children',
    failures: { failed: 0, expired: 0 },
  });
  expect((await run('why documents a')).out).not.toContain('Until');
});

test('job submit --follow-up adds one run to the open job of its key', async () => {
  const { queen, json, run } = await start();
  const first = await json('job submit q 1 --key k');
  await queen.queue('q').pop();
  const second = await json('job submit q 2 --key k --follow-up');
  expect(await json(`job get ${second.id}`)).toMatchObject({ dependsOn: [first.id] });
  expect((await run('job submit q 2 --follow-up')).error).toContain('needs a key');
});

test('a configured queue that its namespace leaves out is named, with the cure', async () => {
  const { queen, broker, run, finding } = await start();
  const errors: string[] = [];
  const client = broker.connect({
    logger: { info() {}, warn() {}, error: (it) => errors.push(it) },
  });
  await client.queue('mail.out').create();
  await queen.queue('llm.a').send(1);
  await client.queue('llm.b').create();
  expect(errors).toEqual([expect.stringMatching(/"llm" leave out the queue "llm.b"/)]);
  const { detail, fix } = await finding('labels');
  expect(detail).toBe('pops of the namespace llm leave out llm.b');
  await run(/`queen-ts (.*)`/.exec(fix)![1]!);
  expect(await finding('labels')).toMatchObject({ status: 'ok' });

  client.queues(['llm.*']);
  expect(errors[1]).toContain('a queue named "llm.*"');
});
