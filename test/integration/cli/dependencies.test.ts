// Dependent jobs and the children of tasks in `job`, `doctor` and `why`.

import { task } from '@queen-ts/client';
import { expect, test, vi } from 'vitest';
import { startCli } from './fixture.ts';

const page = task('pages', { run: () => 1 });
const split = task('documents', { run: (_, { step }) => step.call('page', page, 1) });

async function start() {
  const cli = await startCli();
  const { queen, json } = cli;
  const finding = async (name: string) => (await json('doctor')).find((it) => it.check === name);
  const fail = async (queue: string, group?: string) =>
    queen.ack(
      await (group ? queen.queue(queue).group(group) : queen.queue(queue)).batch(1).pop(),
      'dlq',
      { error: 'no' },
    );
  const reaches = (job, state: string) =>
    vi.waitFor(async () => expect((await job.status()).state).toBe(state));
  return { ...cli, finding, fail, reaches };
}

test('a failed child is listed under its parent, and its repair leads to that parent', async () => {
  const { queen, run, json, finding, fail, reaches } = await start();
  await using _worker = queen.work([split]);
  const job = await queen.submit(split, 1);
  await vi.waitFor(async () => expect(await json(`job list --parent ${job.id}`)).toHaveLength(1));
  await fail('pages', 'tasks');
  await reaches(job, 'failed');
  const [{ id }] = await json(`job list --parent ${job.id} --state failed`);
  expect((await run(`job show ${id}`)).out).toMatch(
    new RegExp(`Parent: +${job.id}\n[^]*Repair: +queen-ts job get ${job.id}\n`),
  );
  expect((await run(`job show ${job.id}`)).out).toContain(`queen-ts job retry ${job.id}\n`);
  expect(await finding('dependencies')).toMatchObject({ status: 'ok' });
  expect((await run(`job retry ${job.id}`)).code).toBe(0);
  await reaches(queen.job(id), 'waiting');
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
  expect(await finding('dependencies')).toMatchObject({
    detail: `job ${a.id} of q has failed, and 2 dependent jobs with it`,
    fix: expect.stringContaining(`queen-ts job retry ${a.id} --dependents`),
  });
  expect((await run(`job retry ${b.id}`)).error).toContain('retry that one with --dependents');
  expect((await run(`job retry ${a.id}`)).out).toContain(`${a.id} --dependents`);
  expect((await finding('dependencies')).fix).toContain(b.id);
  expect((await run(`job retry ${a.id} --dependents`)).code).toBe(0);
  await reaches(c, 'waiting');
  expect((await run(`job retry ${cancelled.id} --dependents`)).code).toBe(4);
});

test.each(['ordered', 'pop'])('a waiting parent in %s mode shows no failure', async (mode) => {
  const { queen, run, json, finding } = await start();
  const parent = task('documents', {
    partition: () => 'a',
    ordered: mode === 'ordered',
    run: (_, { step }) => step.call('page', page, 1),
  });
  await using _worker = queen.work([parent]);
  const job = await queen.submit(parent, 1);
  await vi.waitFor(async () => expect((await job.status()).waitingFor).toBe('step'), 10_000);
  for (const check of ['failures', 'caps', 'pauses', 'dependencies', 'pipelines'])
    expect(await finding(check)).toMatchObject({ status: 'ok' });
  expect(await json('why documents a --group tasks')).toMatchObject({
    reason: 'children',
    failures: { failed: 0, expired: 0 },
  });
  expect((await run('why documents a --group tasks')).out).not.toContain('Until');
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

test('a blocked job is named with its repair, and a compensated one is not to be redriven', async () => {
  const { queen, run, finding } = await start();
  const error = { name: 'StepError', code: 'history_mismatch', message: 'no step' };
  await queen.admin.call('POST /api/v1/configure', {
    body: { queue: 'flows', options: { durableSteps: true } },
  });
  await queen.admin.call('POST /api/v1/jobs', {
    body: { jobs: [{ queue: 'flows', group: 'g', id: 'a', payload: 1 }] },
  });
  const write = async (from: number, entry: object, suspend: boolean) => {
    const [message] = await queen.queue('flows').group('g').batch(1).pop();
    const jobs = [{ id: 'a', leaseId: message.leaseId, from, entries: [entry], suspend }];
    await queen.admin.call('POST /api/v1/jobs/steps', { body: { jobs } });
    return message;
  };
  expect(await finding('blocked')).toMatchObject({ status: 'ok' });
  await write(0, { kind: 'blocked', steps: ['pay'], error, delayMs: 60_000 }, true);
  const text = 'a: StepError [history_mismatch]: no step';
  expect((await finding('blocked')).detail).toBe(`flows has 1 blocked job, such as ${text}`);
  expect((await run('why flows Default')).out).toContain(text);
  expect((await run('job list --blocked')).out).toContain('waiting (blocked)');
  expect((await run('job get a')).out).toContain('queen-ts job retry a --force');
  expect((await run('job retry a --force')).out).toContain('Retried the job a');
  const { entries } = await queen.admin.call('GET /api/v1/jobs/:jobId/history', {
    params: { jobId: 'a' },
  });
  expect(entries.at(-1)).toMatchObject({ kind: 'retry', force: true });
  await queen.ack(await write(2, { kind: 'abort', error }, false), 'dlq');
  const { detail, fix } = await finding('dlq');
  expect(detail).toBe('flows has 1 dead letter and 1 compensated job');
  expect(fix).not.toContain('redrive');
});
