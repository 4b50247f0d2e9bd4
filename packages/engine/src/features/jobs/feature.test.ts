// Jobs in large numbers, and the records of release 0.4.0.

import { DEFAULT_TENANT, nextStep } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { completed } from '../../state/view.ts';
import { StateBudget } from '../../state/state-budget.ts';
import { ackCommand } from '../../testing/commands.ts';
import { restoredFrom } from '../../testing/deliveries.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';
import { jobsCommand, putJobRow } from '../../testing/jobs.ts';
import { kvUsageOf } from '../kv/usage.ts';
import { readJob, readJobCounts } from './queries/read.ts';
import { Jobs } from './records/state.ts';

function start(limits = {}, version?: number) {
  const driver = new EngineDriver(limits, version);
  const { engine, replica } = driver;
  driver.checksRows = false;
  const submit = (count: number, itemOf: (i: number) => object = () => ({})) =>
    driver.plan(
      jobsCommand(
        Array.from({ length: count }, (_, i) => itemOf(i)),
        driver.mintId(count),
      ),
    );
  const step = () => driver.cycle(() => engine.planDue());
  const finish = () => {
    while (engine.nextDeadlineUs() <= driver.nowUs) step();
  };
  const counts = () => completed(readJobCounts(replica.view(0), undefined));
  const job = (id: string) => completed(readJob(replica.view(0), id)).job;
  return { driver, engine, submit, step, finish, counts, job };
}

test('large removals go on in later cycles and in a checkpoint, each with its own cause', () => {
  const { driver, engine, submit, finish, counts } = start({ stepRowsMax: 10 });
  submit(100);
  driver.plan({ kind: 'seek', queue: 'q', group: 'g', target: { kind: 'end' } });
  submit(50);
  driver.plan({ kind: 'purgeQueue', queue: 'q' });
  submit(1);
  expect(counts()).toMatchObject({ removed: 10, waiting: 141 });
  expect(dump(restoredFrom(driver))).toEqual(dump(engine));
  finish();
  expect(counts()).toMatchObject({ removed: 100, purged: 50, waiting: 1 });
});

test.each([
  ['chain', (i) => i - 1],
  ['fan-out', () => 0],
])('a %s fails in bounded steps, and then expires without a trace', (_, parentOf) => {
  const { driver, engine, submit, step, finish, counts } = start({ stepRowsMax: 10 });
  submit(100, (i) => ({
    id: `j${i}`,
    key: `k${i}`,
    transactionId: `t${i}`,
    delayMs: 1e6,
    dependsOn: i ? [`j${parentOf(i)}`] : [],
  }));
  driver.plan({ kind: 'changeJob', id: 'j0', action: 'cancel' });
  step();
  expect(counts().failed).toBeLessThanOrEqual(10);
  finish();
  expect(counts().failed).toBe(99);
  for (const days of [8, 1]) {
    driver.wait(days * 86_400);
    finish();
  }
  expect([engine.state.feature(StateBudget).usedBytes, engine.state.jobCount]).toEqual([0, 0]);
});

test('a running job takes at most 300 bytes with its indexes', () => {
  const { driver, engine, submit } = start();
  submit(500, (i) => ({ queue: 'reports', group: 'render', partition: `user-${i}` }));
  driver.pop({ queue: 'reports', group: 'render', batch: 500, partitions: 0 });
  expect(engine.state.feature(StateBudget).usedBytes / 500).toBeLessThanOrEqual(300);
});

test('records from before the upgrade end rightly', () => {
  const { driver, engine, finish, job } = start({}, 5);
  const ids = ['purged', 'waiting', 'dead', 'acked', 'cancelled', 'leased'];
  for (const id of ids) {
    driver.push({ queue: 'q', partition: id, id: `queen-job:${id}` });
    putJobRow(driver, id, id === 'cancelled' ? { state: id } : {});
    if (id === 'purged') driver.plan({ kind: 'purgeQueue', queue: 'q' });
  }
  const pop = (partition: string) =>
    driver
      .pop({ queue: 'q', partition })
      .messages.map((it) => ({ ...it, partition: it.partitionNumber }));
  driver.ack([{ ...pop('dead')[0], status: 'dlq' }, ...pop('acked')]);
  const ack = ackCommand(pop('leased'), driver);
  driver.cycle(() => engine.planClusterVersion(7));
  expect(job('waiting').state).toBe('waiting');
  driver.plan({ ...ack, reports: [{ id: 'leased', result: '1' }] });
  finish();
  expect(ids.map((id) => job(id).state)).toEqual([
    'purged',
    'waiting',
    'failed',
    'removed',
    'cancelled',
    'completed',
  ]);
  expect(pop('cancelled')).toEqual([]);
  driver.plan({
    kind: 'replayDeadLetter',
    id: driver.deadLetters()[0].deadLetterId,
    messageId: driver.mintId(),
  });
  driver.ack([...pop('dead'), ...pop('waiting')]);
  expect([job('dead').state, job('waiting').state]).toEqual(['completed', 'completed']);
});

test('a plain row in the namespace of jobs can be read and deleted, but not written', () => {
  const { driver, engine, finish } = start({}, 5);
  const plan = (op: string, key: string) =>
    driver.plan({
      kind: 'kv',
      ops: [
        {
          op,
          ns: 'queen-jobs',
          key,
          required: false,
          ...(op === 'put' && { value: '1', ttlSeconds: 9 }),
        },
      ],
    });
  putJobRow(driver, 'plain', { state: 'no record' });
  putJobRow(driver, 'record');
  driver.cycle(() => engine.planClusterVersion(7));
  expect(plan('delete', 'record').code).toBe('kv_bad_request');
  finish();
  expect(plan('put', 'plain').code).toBe('kv_bad_request');
  expect(plan('get', 'record').results[0].rows).toEqual([]);
  expect(plan('get', 'plain').results[0].rows[0].value).toContain('no record');
  plan('delete', 'plain');
  expect(plan('get', 'plain').results[0].rows).toEqual([]);
});

test('a record that began as a KV row counts as any job, and leaves nothing behind', () => {
  const { driver, engine, finish } = start({}, 5);
  const bytes = () => kvUsageOf(engine.state, DEFAULT_TENANT).bytes;
  putJobRow(driver, 'a');
  driver.cycle(() => engine.planClusterVersion(7));
  finish();
  expect(bytes()).toBe(
    engine.state.feature(Jobs).lists.tallyOf({ tenant: DEFAULT_TENANT, queue: 'q' }).bytes,
  );
  expect(dump(restoredFrom(driver))).toEqual(dump(engine));
  driver.wait(601);
  finish();
  expect(bytes()).toBe(0);
});

test.each([undefined, 'data.to'])(
  'copies from before the upgrade belong to their jobs: by %s',
  (partitionBy) => {
    const { driver, engine, finish, job } = start({}, 5);
    driver.configure('q', {});
    const route = { from: [{ queue: 'q' }], partitionBy };
    driver.plan({
      kind: 'configure',
      queue: 'r',
      mode: 'merge',
      options: {},
      queueId: driver.mintId(),
      route,
    });
    for (const id of ['done', 'open', 'unwanted']) {
      driver.push({ queue: 'q', partition: id, id: `queen-job:${id}`, data: { to: `to-${id}` } });
      putJobRow(driver, id, id === 'done' ? { state: 'completed', result: 1 } : {});
    }
    driver.cycle(() => engine.planRoutes());
    const copyOf = (id: string) => ({ queue: 'r', partition: partitionBy ? `to-${id}` : id });
    const run = (id: string) => driver.pop({ ...copyOf(id), autoAck: true }).messages.length;
    expect(run('done')).toBe(1);
    driver.cycle(() => engine.planClusterVersion(7));
    finish();
    driver.plan({ kind: 'changeJob', id: 'unwanted', action: 'cancel' });
    expect([run('open'), run('unwanted'), job('open').state]).toEqual([1, 0, 'completed']);
    const counts = { messages: 1, deadLetters: 0, timers: 0, streamKeys: 0, traces: 0 };
    let step = { kind: 'erase', ...copyOf('done'), counts, inLanes: [], inTraces: [] };
    while (step !== undefined) step = nextStep(step, driver.plan(step));
    expect(job('done')).toMatchObject({ state: 'erased', result: undefined });
  },
);

test('a record forgets its copies in deleted queues', () => {
  const { driver, engine, finish, submit } = start();
  submit(1, () => ({ id: 'j' }));
  const counts = [1, 2, 3].map(() => {
    const route = { from: [{ queue: 'q' }], start: 'all' };
    driver.plan({
      kind: 'configure',
      queue: 'r',
      mode: 'merge',
      options: {},
      queueId: driver.mintId(),
      route,
    });
    driver.cycle(() => engine.planRoutes());
    const { places } = engine.state.feature(Jobs).find(DEFAULT_TENANT, 'j');
    driver.plan({ kind: 'deleteQueue', queue: 'r' });
    finish();
    return places.length;
  });
  expect(counts).toEqual([2, 2, 2]);
});
