// The definition of a task: its checks, the options of its queue, and the calls that take it.

import * as openTelemetry from '@opentelemetry/api';
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  SimpleSpanProcessor,
} from '@opentelemetry/sdk-trace-node';
import { event, task } from '@queen-ts/client';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { signedToken } from '../../support/signed-token.ts';
import { endOf, HOUR, NUMBER, start, stateOf } from './sdk-scene.ts';

const echo = (input) => input;

async function queueOf(queen, name) {
  const { mode, task: stored } = await queen.queue(name).group('tasks').getMode();
  const { preset, leaseTime, durableSteps } = (await queen.admin.getQueue(name)).options;
  return { mode, ...stored, preset, leaseTime, durableSteps };
}

test.each([
  [{ retry: 1 }, 'no option "retry"'],
  [{ timeout: '5' }, 'timeout must be a duration with a unit'],
  [{ backoff: [] }, 'backoff must be a duration, or a list'],
  [{ deadline: -1 }, 'deadline must be from 1 ms'],
  [{ ordered: true }, 'needs a partition'],
  [{ partition: 'id' }, 'partition must be a function'],
  [{ input: {} }, 'input must be a validator'],
  [{ debounce: { key: echo, wait: '2s', atMost: '1s' } }, 'atMost must be from 2000 ms'],
])('task() refuses %j', (options, text) => {
  expect(() => task('t', options)).toThrow(text);
});

test('a wrong call is refused, and stores nothing', async () => {
  const { queen } = await start();
  const contract = task('t', { input: NUMBER, partition: (n) => n || undefined });
  const code = contract.implement(echo);
  await expect(queen.submit('t', 1)).rejects.toThrow('needs a task');
  await expect(queen.submit(contract, 'x')).rejects.toThrow('expected a number');
  await expect(queen.submit(contract, 0)).rejects.toThrow("the task's partition failed");
  await expect(queen.submit(contract, 1, { id: 'a b' })).rejects.toThrow('id must have');
  await expect(queen.submit(contract, 1, { partition: 'p' })).rejects.toThrow('no option');
  await expect(queen.run(contract, 1, { timeout: '1' })).rejects.toThrow('timeout must be');
  expect(() => queen.work(contract)).toThrow('has no code');
  expect(() => queen.work([code, contract.implement(echo)])).toThrow('two tasks named "t"');
  expect(() => queen.work(code, { threads: 2 })).toThrow('no option "threads"');
  expect(() => queen.work('./tasks.js')).toThrow('import.meta.url');
  expect(() => event('')).toThrow('name of an event');
  expect(() => event('queen:other')).toThrow('is reserved');
  for (const deliverAt of [1_900_000_000, 'in 1', '2030-02-30', '03/04/2030'])
    await expect(queen.submit(contract, 1, { deliverAt })).rejects.toThrow('deliverAt must be');
  expect((await queen.admin.listQueues()).queues).toEqual([]);
});

test('a submitter creates a missing queue, and only a worker changes it', async () => {
  const { queen, connect, clock, errors } = await start({
    env: { DEFAULT_SUBSCRIPTION_MODE: 'new' },
  });
  const old = task('t', { retries: 1, backoff: '2s', deadline: '1h', keep: '1m' });
  const job = await queen.submit(old, 1);
  const first = { retryLimit: 1, backoffMs: [2000], jobDeadlineSeconds: 3600, jobKeepSeconds: 60 };
  expect(await queueOf(queen, 't')).toMatchObject({ mode: 'pop', preset: 'jobs', ...first });
  await queen.queue('t').config({ leaseTime: 7 }).create();
  void queen.work(task('t', { partition: echo, run: echo }));
  await clock.advance();
  expect(await stateOf(job)).toBe('completed');
  await expect(connect().submit(old, 2)).rejects.toThrow('is ordered: pass the partition');
  const queue = await queueOf(queen, 't');
  expect(queue).toMatchObject({
    mode: 'ordered',
    retryLimit: 160,
    leaseTime: 7,
    durableSteps: true,
  });
  expect([queue.jobDeadlineSeconds, errors]).toEqual([undefined, []]);
});

test.each([
  ['adds', {}, { partition: () => 'p' }],
  ['removes', { partition: () => 'p' }, {}],
])('a deploy that %s the partition loses no sleeping job', async (_, before, after) => {
  const { queen, clock, errors } = await start();
  const run = (_input, { step }) => step.sleep('nap', '1h');
  const old = task('t', { ...before, run });
  const worker = queen.work(old);
  const job = await queen.submit(old);
  await clock.advance();
  void queen.work(task('t', { ...after, run }));
  await worker.close();
  await clock.advance(HOUR + 1000);
  expect(await stateOf(job)).toBe('completed');
  await clock.advance(60_000);
  expect((await queueOf(queen, 't')).mode).toBe('partition' in after ? 'ordered' : 'pop');
  expect(errors).toEqual([]);
});

test('a worker gives its options to a queue that was deleted and created again', async () => {
  const { queen, clock } = await start();
  const flow = task('t', { retries: 1, run: echo });
  void queen.work(flow);
  await queen.run(flow, 1);
  await queen.queue('t').delete();
  await clock.advance(60_000);
  await queen.run(flow, 2);
  await clock.advance(1000);
  expect(await queueOf(queen, 't')).toMatchObject({ mode: 'pop', preset: 'jobs', retryLimit: 1 });
  await queen.queue('t').config({ leaseTime: 5 }).create();
  await clock.advance(60_000);
  await queen.run(flow, 3);
  await clock.advance(1000);
  expect(await queueOf(queen, 't')).toMatchObject({ leaseTime: 5 });
});

test('a job that fails right after the deletion of its queue has the retries of its task', async () => {
  const { queen, clock } = await start();
  const flow = task('t', { retries: 0, run: (n) => n.length });
  void queen.work(flow);
  await queen.run(flow, 'text');
  await queen.queue('t').delete();
  const job = await queen.submit(flow, null);
  await clock.advance(5000);
  expect(await job.status()).toMatchObject({ state: 'failed', attempts: 1 });
});

test('an ordered task fails a job whose submitter has not known its partition', async () => {
  const { queen } = await start();
  const job = await queen.queue('t').submit(1, { headers: { 'partition-unknown': '1' } });
  void queen.work(task('t', { partition: echo, run: echo }));
  expect(await endOf(job)).toMatch(/^job_failed: .*is ordered/);
});

test('the queue of a task reads no other queue', async () => {
  const { queen, clock } = await start();
  const [source, early, late] = ['source', 'early', 'late'].map((it) => task(it, { run: echo }));
  void queen.work([source, late]);
  await clock.advance();
  const read = (name) => queen.queue(name).config({ from: 'source' }).create();
  await expect(read('late')).rejects.toThrow('the queue of a task cannot read others');
  await read('early');
  const end = queen.work(early).catch(({ message }) => message);
  await clock.advance(HOUR);
  expect(await end).toMatch('would share their jobs');
});

test('a dead letter takes no steps to another task', async () => {
  const { queen, clock } = await start();
  const first = task('first', {
    retries: 0,
    run: async (_, { step }) => (await step.run('load', () => null)).length,
  });
  void queen.work(first);
  await queen.submit(first, null);
  await clock.advance();
  const [{ id }] = (await queen.queue('first').dlq().get()).messages;
  const replay = (queue) => queen.queue('first').dlq().replay(id, { queue });
  await expect(replay('second')).rejects.toThrow('has steps');
  expect(await replay('first')).toMatchObject({ result: 'moved' });
});

test('a write-only caller submits, and a read-write worker makes the jobs independent', async () => {
  const JWT_SECRET = 'a-secret-that-is-long-enough-for-hs256';
  const { connect, errors } = await start({ env: { JWT_ENABLED: true, JWT_SECRET } });
  const as = (role) => connect({ bearerToken: signedToken(JWT_SECRET, { sub: 'me', role }) });
  const flow = task('t', { run: (n, { step }) => step.run('echo', () => n) });
  const { id } = await as('write-only').submit(flow, 1);
  const client = as('read-write');
  void client.work(flow);
  expect(await client.job(id).result()).toBe(1);
  const { mode } = await client.queue('t').group('tasks').getMode();
  expect([mode, errors]).toEqual(['pop', []]);
});

test('the schemas also check what another client has sent, and the result', async () => {
  const { queen } = await start();
  const checked = task('t', { input: NUMBER, output: NUMBER, run: (n) => n || 'zero' });
  void queen.work(checked);
  expect(await endOf(await queen.queue('t').submit('x'))).toContain('the input does not fit');
  expect(await endOf(await queen.submit(checked, 0))).toContain('the result does not fit');
});

test('submit() takes an id, a time, a priority and dependencies', async () => {
  const { queen, clock } = await start();
  const order = [];
  const note = task('t', { run: (name) => void order.push(name) });
  const timed = await queen.submit(note, 'timed', { deliverAt: new Date(clock.now() + HOUR) });
  await queen.submit(note, 'dependent', { dependsOn: [timed] });
  const first = await queen.submit(note, 'first', { id: 7 });
  const repeat = await queen.submit(note, 'repeat', { id: 7 });
  await queen.submit(note, 'urgent', { priority: 5 });
  expect([first.id, first.created, repeat.created]).toEqual(['7', true, false]);
  void queen.work(note, { concurrency: 1 });
  await clock.advance(HOUR - 1000);
  expect(order).toEqual(['urgent', 'first']);
  await clock.advance(2000);
  expect(order).toEqual(['urgent', 'first', 'timed', 'dependent']);
});

test('debounce runs once with the newest input, at the latest after atMost', async () => {
  const { queen, clock } = await start();
  const inputs = [];
  const debounce = { key: () => 'doc', wait: '10s', atMost: '20s' };
  const index = task('t', { debounce, run: (n) => void inputs.push(n) });
  void queen.work(index);
  for (let n = 1; n <= 5; n += 1) {
    await queen.submit(index, n);
    await clock.advance(6000);
  }
  await clock.advance(5000);
  expect(inputs).toEqual([4, 5]);
});

test('transactions, schedules and pools take a task, and create its queue', async () => {
  const { queen, clock } = await start();
  const seen = [];
  const [a, b, c] = ['a', 'b', 'c'].map((name) =>
    task(name, {
      input: NUMBER,
      partition: (n) => `p${String(n)}`,
      ordered: false,
      run: (n, { step }) => step.run('note', () => seen.push(`${name}${n}`)),
    }),
  );
  const { jobs } = await queen.transaction().queue(a).submit(1, { id: 'mine' }).commit();
  await queen.schedules.put('s', { queue: b, payload: 2, every: '1h' });
  const { pool } = await queen.admin.setPool('p', { key: '{key}', groups: [c, { queue: b }] });
  expect(jobs).toMatchObject([{ id: 'mine' }]);
  expect(pool.groups).toMatchObject([{ group: 'tasks' }, { group: 'tasks' }]);
  for (const name of 'abc') expect(await queueOf(queen, name)).toMatchObject({ mode: 'pop' });
  void queen.work([a, b]);
  await clock.advance(HOUR + 1000);
  expect(seen).toEqual(['a1', 'b2']);
  expect((await queen.listJobs({ queue: 'b' })).rows).toMatchObject([{ partition: 'p2' }]);
});

test('spans name the job and the step, and a child continues the trace', async () => {
  const { trace, context, propagation } = openTelemetry;
  const exporter = new InMemorySpanExporter();
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
  onTestFinished(() => [trace, context, propagation].forEach((api) => api.disable()));
  const queen = (await start()).connect({ openTelemetry });
  const child = task('child', { run: echo });
  const flow = task('flow', {
    async run(_input, { step }) {
      await step.call('call', child);
      await step.run('ship', () => trace.getTracer('test').startSpan('inner').end());
    },
  });
  void queen.work([flow, child]);
  await queen.run(flow, undefined, { id: 'j' });
  const spans = exporter.getFinishedSpans();
  const last = (name) => spans.findLast((it) => it.name === name);
  const parentOf = (name) => last(name).parentSpanContext.spanId;
  expect(last('process flow').attributes).toMatchObject({ 'messaging.queen.job.id': 'j' });
  expect(last('step ship').attributes).toEqual({
    'messaging.queen.job.id': 'j',
    'messaging.queen.step.name': 'ship',
    'messaging.queen.step.attempt': 1,
  });
  expect(parentOf('step ship')).toBe(last('process flow').spanContext().spanId);
  expect(parentOf('inner')).toBe(last('step ship').spanContext().spanId);
  expect(new Set(spans.map((it) => it.spanContext().traceId)).size).toBe(1);
});

test.each([true, false])(
  "another group on a task's queue does not complete its jobs (a worker has run: %s)",
  async (hasRun) => {
    const { queen, clock } = await start();
    const noted = task('noted', { run: (n, { step }) => step.run('note', () => n) });
    const caller = task('caller', { run: (n, { step }) => step.call('note', noted, n) });
    const first = hasRun ? queen.work(noted) : undefined;
    await clock.advance();
    await first?.close();
    void queen
      .queue('noted')
      .group('audit')
      .subscriptionMode('all')
      .consume(() => {});
    await clock.advance();
    void queen.work(caller);
    await queen.submit(noted, 1);
    await queen.submit(caller, 2);
    await queen.transaction().queue(noted).submit(3).commit();
    await queen.schedules.put('s', { queue: noted, payload: 4, every: '1h' });
    await clock.advance(HOUR + 1000);
    expect(await queen.countJobs({ queue: 'noted' })).toMatchObject({ waiting: 4, completed: 0 });
    void queen.work(noted);
    await clock.advance();
    expect(await queen.countJobs({ queue: 'noted' })).toMatchObject({ completed: 4 });
  },
);

/** Notes its input when it starts and when it has slept for that many hours. */
function sleeper(seen: string[]) {
  return async ({ name, hours = 0 }, { step }) => {
    await step.run('start', () => void seen.push(name));
    if (hours > 0) await step.sleep('nap', hours * HOUR);
    await step.run('end', () => void seen.push(`/${name}`));
  };
}

test.each([false, true])(
  'keys see the output of the schema, and what it generates is stored (asynchronous: %s)',
  async (isAsync) => {
    const { queen } = await start();
    let count = 0;
    const id = z.string().default(() => `id${(count += 1)}`);
    const fields = z
      .object({
        mail: z.string().toLowerCase(),
        id,
        lines: z.array(z.object({ id })),
        twice: z
          .number()
          .default(1)
          .transform((n) => 2 * n),
        day: z
          .string()
          .default('2030')
          .transform((it) => it.length),
      })
      .transform((it) => ({ ...it, secret: 's' }));
    const input = isAsync ? fields.refine(async () => true) : fields;
    const flow = task('t', { input, partition: (it) => `${it.mail} ${it.id}`, run: echo });
    const given = { mail: 'Ada', lines: [{}, { id: 'own' }] };
    const job = await queen.submit(flow, given);
    const { partition, payload } = await job.status({ payload: true });
    const made = { id: expect.stringMatching(/^id/) };
    expect(payload).toEqual({ mail: 'Ada', ...made, lines: [made, { id: 'own' }] });
    expect(partition).toBe(`ada ${payload.id}`);
    const { jobs } = await queen.transaction().queue(flow).submit(given).commit();
    void queen.work(flow);
    expect(await job.result()).toEqual({ ...payload, mail: 'ada', twice: 2, day: 4, secret: 's' });
    const other = queen.job(jobs[0].id);
    expect(`ada ${(await other.result()).id}`).toBe((await other.status()).partition);
  },
);

test('a missing input is undefined for the schema, and its job says so', async () => {
  const { queen } = await start();
  const sent = async (input, value) => {
    const job = await queen.submit(task('t', { input }), value);
    const { payload, headers } = await job.status({ payload: true });
    return [payload, headers?.['input-missing']];
  };
  expect(await sent(z.void())).toEqual([null, '1']);
  expect(await sent(undefined, null)).toEqual([null, undefined]);
  expect(await sent(z.number().default(30))).toEqual([30, undefined]);
});

test.each([false, true])(
  "a contract's output is applied once (the worker has it: %s)",
  async (isKnown) => {
    const { queen } = await start();
    const contract = task('t', { output: z.number().transform((n) => n * 100) });
    const text = task('u', { output: z.number().transform(String) });
    void queen.work([contract, text].map((it) => (isKnown ? it : task(it.name)).implement(echo)));
    expect([await queen.run(contract, 2), await queen.run(text, 2)]).toEqual([200, '2']);
    const end = await endOf(await queen.submit(contract, 'x'));
    expect(end).toMatch(isKnown ? /^job_failed/ : /^invalid_payload/);
  },
);

test('an ordered task refuses every job without a partition', async () => {
  const { queen, clock } = await start();
  const contract = task('t');
  const caller = task('caller', { run: (_, { step }) => step.call('book', contract, 1) });
  void queen.work([task('t', { partition: echo, run: echo }), caller]);
  await clock.advance();
  const calls = [
    () => queen.submit(contract, 1),
    () => queen.queue('t').submit(1),
    () => queen.transaction().queue(contract).submit(1).commit(),
    () => queen.schedules.put('s', { queue: 't', payload: 1, every: '1h' }),
    () => queen.timer('t').key('k').delay('1m').payload(1).schedule(),
    () => queen.run(caller),
  ];
  for (const call of calls) await expect(call()).rejects.toThrow('is ordered: pass the partition');
  const jobs = [undefined, 'p', 'Default'].map((partition) => ({
    queue: 't',
    partition,
    payload: 1,
  }));
  const answer = await queen.admin.call('POST /api/v1/jobs', { body: { jobs } });
  expect(answer.jobs.map((it) => it.code)).toEqual(['bad_request', undefined, undefined]);
});

test('a debounced task needs a key, except from a schedule and the outbox', async () => {
  const { queen, clock } = await start();
  const seen = [];
  const debounce = { key: () => 'doc', wait: '10s' };
  void queen.work(task('t', { debounce, run: (n) => void seen.push(n) }));
  await clock.advance();
  await expect(queen.submit(task('t'), 0)).rejects.toThrow('is debounced: pass the key');
  for (const n of [1, 2]) await queen.submit(task('t'), n, { key: 'doc' });
  await queen.schedules.put('s', { queue: 't', payload: 3, every: '1h' });
  await queen.schedules.run('s');
  await clock.advance(1000);
  const jobs = [{ queue: 't', payload: 4, debounce: false }];
  await queen.admin.call('POST /api/v1/jobs', { body: { jobs } });
  await clock.advance(11_000);
  expect(seen).toEqual([3, 4, 2]);
});

test('a task that becomes ordered keeps the order of new jobs while old ones sleep', async () => {
  const { queen, clock } = await start();
  const seen = [];
  const old = task('t', { run: sleeper(seen) });
  const worker = queen.work(old);
  await queen.submit(old, { name: 'old', hours: 2 });
  await clock.advance();
  await worker.close();
  await queen.submit(old, { name: 'late' });
  const ordered = task('t', { partition: () => 'p', run: sleeper(seen) });
  void queen.work(ordered);
  await clock.advance(1000);
  await queen.submit(ordered, { name: 'a', hours: 1 });
  await queen.submit(ordered, { name: 'b' });
  await clock.advance(2 * HOUR + 120_000);
  expect(seen.join(' ')).toBe('old late /late a /a b /b /old');
  expect((await queueOf(queen, 't')).mode).toBe('ordered');
});

test.each(['queue', 'group'])(
  'a definition outlasts its %s while a worker runs, and no longer',
  async (what) => {
    const { queen, clock } = await start();
    const seen: string[] = [];
    const flow = task('t', { run: sleeper(seen) });
    const remove = () =>
      what === 'queue'
        ? queen.queue('t').delete()
        : queen.admin.call('DELETE /api/v1/consumer-groups/:group/queues/:queue', {
            params: { group: 'tasks', queue: 't' },
          });
    const worker = queen.work(flow);
    await clock.advance();
    await remove();
    await queen.queue('t').submit({ name: 'a', hours: 1 });
    await queen.queue('t').submit({ name: 'b' });
    await clock.advance(600_000);
    expect(seen.toSorted().join(' ')).toBe('/b a b');
    expect(await queueOf(queen, 't')).toMatchObject({ mode: 'pop', durableSteps: true });
    await worker.close();
    await remove();
    await clock.advance(301_000);
    await queen.queue('t').submit(1);
    expect((await queen.queue('t').group('tasks').getMode()).task).toBeUndefined();
  },
);

test('a worker with a key stores the first definition, and does not start with another', async () => {
  const JWT_SECRET = 'a-secret-that-is-long-enough-for-hs256';
  const { connect, clock } = await start({ env: { JWT_ENABLED: true, JWT_SECRET } });
  const admin = connect({ bearerToken: signedToken(JWT_SECRET, { sub: 'me', role: 'admin' }) });
  const keyOf = async (name, ops) => {
    const { secret } = await admin.keys.create({ name, grants: [{ queue: 't', ops }] });
    return connect({ bearerToken: secret });
  };
  const queen = await keyOf('worker', ['produce', 'consume', 'read']);
  const payout = (retries) => task('t', { retries, run: (n) => n.length });
  const job = await queen.submit(payout(0), null);
  const first = queen.work(payout(0));
  await clock.advance(60_000);
  expect(await job.status()).toMatchObject({ state: 'failed', attempts: 1 });
  await first.close();
  const checking = queen.work(task('t', { retries: 0, output: NUMBER, run: () => 1 }));
  await clock.advance(10);
  await checking.close();
  await checking;
  await expect(queen.work(payout(1))).rejects.toMatchObject({ code: 'task_conflict' });
  const producer = await keyOf('producer', ['produce']);
  const call = { params: { queue: 't' }, body: { ordered: true } };
  const put = producer.admin.call('PUT /api/v1/task-queues/:queue', call);
  await expect(put).rejects.toMatchObject({ code: 'scope_denied' });
  void admin.work(payout(1));
  await clock.advance();
  void queen.work(payout(1));
  expect(await queen.run(payout(1), 'ab')).toBe(2);
});

test('a job has the deadline of its submitter, or else that of the definition', async () => {
  const { queen, clock } = await start();
  const run = (_input, { step }) => step.sleep('nap', '1h');
  void queen.work(task('t', { deadline: '2m', run }));
  await clock.advance();
  const jobs = [await queen.submit(task('t', { deadline: '1m' })), await queen.submit(task('t'))];
  await clock.advance(61_000);
  expect(await Promise.all(jobs.map(stateOf))).toEqual(['cancelled', 'waiting']);
  await clock.advance(60_000);
  expect(await stateOf(jobs[1])).toBe('cancelled');
});

test.each([{}, { partition: () => 'p' }])(
  'a task has retries of its own, and leaves those of other groups (%o)',
  async (options) => {
    const { queen, clock } = await start();
    const audit = queen.queue('t').group('audit');
    void audit.consume(() => {});
    await clock.advance();
    const before = (await queen.admin.getQueue('t')).options;
    const flow = task('t', { ...options, retries: 5, backoff: '1m', run: (n) => n.length });
    void queen.work(flow);
    const job = await queen.submit(flow, null);
    await clock.advance(90_000);
    expect(await job.status()).toMatchObject({ attempts: 2 });
    await clock.advance(300_000);
    expect(await job.status()).toMatchObject({ state: 'failed', attempts: 6 });
    expect((await queen.admin.getQueue('t')).options).toEqual({ ...before, durableSteps: true });
  },
);

test('pauseOnFailure holds the partition of a job whose step has failed', async () => {
  const { queen, clock } = await start();
  await queen.queue('t').config({ pauseOnFailure: true }).create();
  const run = (text, { step }) => step.run('read', () => text.length);
  const flow = task('t', { partition: () => 'p', retries: 0, run });
  const jobs = [await queen.submit(flow, null), await queen.submit(flow, 'ab')];
  void queen.work(flow);
  await clock.advance(60_000);
  expect(await Promise.all(jobs.map(stateOf))).toEqual(['failed', 'waiting']);
  await queen.admin.call('POST /api/v1/consumer-groups/:group/queues/:queue/retry', {
    params: { group: 'tasks', queue: 't' },
  });
  expect(await jobs[1].result()).toBe(2);
});

test.each([false, true])(
  'a schedule and a timer for a task submit jobs (encrypted: %s)',
  async (encryptionEnabled) => {
    const { queen, clock } = await start({ env: { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) } });
    await queen.queue('t').config({ encryptionEnabled }).create();
    const seen: string[] = [];
    void queen.work(task('t', { run: sleeper(seen) }));
    await clock.advance();
    await queen.schedules.put('s', { queue: 't', payload: { name: 's' }, every: '1h' });
    await queen.schedules.run('s');
    for (const [name, delay] of Object.entries({ now: '0s', later: '1m' }))
      await queen.timer('t').key(name).delay(delay).payload({ name }).schedule();
    await clock.advance(61_000);
    expect(seen.filter((it) => it.startsWith('/')).toSorted()).toEqual(['/later', '/now', '/s']);
    expect(await queen.countJobs({ queue: 't' })).toMatchObject({ completed: 3 });
  },
);

test('at cluster version 8 the definition is in the options of the queue', async () => {
  const { queen } = await start({ env: { QUEEN_RAFT_MAX_CLUSTER_VERSION: 8 } });
  const flow = task('t', { retries: 1, run: echo });
  void queen.work(flow);
  expect(await queen.run(flow, 1)).toBe(1);
  expect((await queen.admin.getQueue('t')).options).toMatchObject({ retryLimit: 1 });
});

test('a task that has just become ordered refuses a call into its own partition', async () => {
  const { queen, clock } = await start();
  const old = queen.work(task('flow', { run: (_, { step }) => step.sleep('nap', '1h') }));
  await queen.submit(task('flow'));
  await clock.advance(10);
  await old.close();
  const contract = task('flow', { partition: () => 'p' });
  void queen.work(contract.implement((_, { step }) => step.call('own', contract)));
  await clock.advance(10);
  const job = await queen.submit(contract);
  await clock.advance(1000);
  expect(await job.status()).toMatchObject({ state: 'failed' });
});
