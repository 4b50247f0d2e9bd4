// Parents that meet: in one partition, in one group, or at a child that they share.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test, vi } from 'vitest';
import { completed, readDependencies } from '../../../index.ts';
import { describePartition } from '../../../inspect/explain/wait.ts';
import { EngineDriver, jobsCommand } from '../../../testing.ts';
import { setPool } from '../../../testing/pool-fixtures.ts';
import { budgetBytes } from '../../quotas/holders.ts';
import { Jobs } from '../records/state.ts';

const AT = { queue: 'q', group: 'g' };

test('a parent fails with its child without a pop, after a parent behind it has resumed', () => {
  const { submit, pop, waitFor, complete, fail, planDue, statesOf } = start();
  submit({ id: 'first', partition: 'p' }, { id: 'second', partition: 'p' });
  // Both are in one batch, so the second can end a step before the first.
  waitFor('second', pop('p'), { id: 'good' });
  waitFor('first', pop('p'), { id: 'bad' });
  complete('good');
  planDue();
  fail('bad');
  planDue();
  expect(statesOf('first', 'second')).toEqual(['failed', 'waiting']);
  expect(pop('p').messages).toMatchObject([{ data: 'second', step: 1 }]);
});

test('explain names the children of a parent that no claim has met yet', () => {
  const { driver, submit, pop, waitFor } = start();
  submit({ id: 'first', partition: 'p' }, { id: 'second', partition: 'p' });
  waitFor('second', pop('p'), { id: 'child' });
  const [first] = pop('p').messages;
  driver.ack([{ ...first, partition: first.partitionNumber }], 'g');
  const view = driver.replica.view(driver.nowUs);
  const queue = view.queueNamed('q');
  const reader = { queue, name: 'g', group: queue.groupByName('g') };
  const row = view.state.partitions.numbers.get(first.partitionNumber);
  expect(describePartition(view, reader, row)).toMatchObject({ reason: 'children', ready: 0 });
});

test('a job that depends on a shared sibling is cancelled with both parents, and does not fail', () => {
  const { submit, pop, waitFor, cancel, planDue, statesOf } = start();
  submit({ id: 'other' }, { id: 'owner' });
  waitFor('owner', pop('owner'), { id: 'shared' }, { id: 'sibling', dependsOn: ['shared'] });
  waitFor('other', pop('other'), { id: 'shared' });
  // The background work for `other` comes first.
  cancel('other');
  cancel('owner');
  planDue();
  expect(statesOf('shared', 'sibling')).toEqual(['cancelled', 'cancelled']);
});

test('shared children are cancelled newest first, in whatever order the last parent has named them', () => {
  const { submit, pop, waitFor, cancel, planDue, statesOf } = start();
  submit({ id: 'other' }, { id: 'owner' });
  waitFor('owner', pop('owner'), { id: 'older' }, { id: 'newer', dependsOn: ['older'] });
  waitFor('other', pop('other'), { id: 'newer' }, { id: 'older' });
  cancel('owner');
  planDue();
  expect(statesOf('older', 'newer')).toEqual(['waiting', 'waiting']);
  cancel('other');
  planDue();
  expect(statesOf('older', 'newer')).toEqual(['cancelled', 'cancelled']);
});

test('a small cancellation does not wait for a large one', () => {
  const { submit, pop, waitFor, cancel, planCycle, statesOf } = start();
  const ids = Array.from({ length: 1000 }, (_, i) => `c${i}`);
  submit({ id: 'large' }, { id: 'small' });
  waitFor('large', pop('large'), ...ids.map((id) => ({ id })));
  waitFor('small', pop('small'), { id: 'only' });
  cancel('large');
  cancel('small');
  planCycle();
  expect(statesOf('only', 'c999', 'c0')).toEqual(['cancelled', 'cancelled', 'waiting']);
});

test('a shared child goes on with the siblings that it depends on, and they end with its last parent', () => {
  const { submit, pop, waitFor, cancel, planDue, statesOf } = start();
  submit({ id: 'other' }, { id: 'owner' });
  const chain = [{ id: 'a' }, { id: 'b', dependsOn: ['a'] }, { id: 'shared', dependsOn: ['b'] }];
  waitFor('owner', pop('owner'), ...chain, { id: 'own', dependsOn: ['a'] });
  waitFor('other', pop('other'), { id: 'shared' });
  cancel('owner');
  planDue();
  expect(statesOf('a', 'b', 'shared', 'other', 'own').join()).toBe(
    'waiting,waiting,waiting,waiting,cancelled',
  );
  cancel('other');
  planDue();
  expect(statesOf('a', 'b', 'shared')).toEqual(['cancelled', 'cancelled', 'cancelled']);
});

test.each(['retried', 'cancelled'])(
  'a shared child goes on for a failed parent, until that is %s',
  (end) => {
    const { submit, pop, waitFor, fail, cancel, retry, planDue, statesOf } = start();
    submit({ id: 'other' }, { id: 'owner' });
    waitFor('owner', pop('owner'), { id: 'shared' });
    waitFor('other', pop('other'), { id: 'shared' }, { id: 'bad' });
    fail('bad');
    planDue();
    cancel('owner');
    planDue();
    expect(statesOf('other', 'shared')).toEqual(['failed', 'waiting']);
    if (end === 'retried') return expect(retry('other').retried).toBe(true);
    cancel('other');
    planDue();
    expect(statesOf('shared')).toEqual(['cancelled']);
  },
);

test('a failed child that another parent may retry keeps its own children', () => {
  const { submit, pop, waitFor, fail, cancel, retry, planDue, statesOf } = start();
  submit({ id: 'other' }, { id: 'owner' });
  waitFor('owner', pop('owner'), { id: 'shared' });
  waitFor('other', pop('other'), { id: 'shared' });
  waitFor('shared', pop('shared'), { id: 'bad' }, { id: 'slow' });
  fail('bad');
  planDue();
  cancel('owner');
  planDue();
  expect(statesOf('owner', 'other', 'shared', 'slow').join()).toBe('failed,failed,failed,waiting');
  expect(retry('other').retried).toBe(true);
});

test('a shared child goes on however many jobs depend on it', () => {
  const { submit, pop, waitFor, cancel, planDue, statesOf } = start();
  submit({ id: 'owner' });
  waitFor('owner', pop('owner'), { id: 'shared' });
  submit(...named('d', 300, { dependsOn: ['shared'] }), { id: 'other' });
  waitFor('other', pop('other'), { id: 'shared' });
  cancel('owner');
  planDue();
  expect(statesOf('shared', 'other')).toEqual(['waiting', 'waiting']);
});

test('the pipelines of one partition are delivered a few times each, whatever the batch is', () => {
  const { driver, submit, waitFor, planDue } = start();
  submit(...named('p', 40, { partition: 'p' }), ...named('plain', 100, { partition: 'p' }));
  const sizes = [];
  for (let popped; (popped = driver.pop({ ...AT, batch: 1000 })).messages.length > 0; planDue()) {
    const { messages } = popped;
    const at = messages.findIndex(({ data, step }) => /^p\d/.test(data) && !step);
    sizes.push(messages.length);
    for (const it of at < 0 ? messages : messages.slice(0, at))
      driver.ack([{ ...it, partition: it.partitionNumber }], 'g');
    if (at >= 0) waitFor(messages[at].data, popped);
  }
  expect(sizes.reduce((a, b) => a + b)).toBeLessThanOrEqual(140 + 3 * 40 + 100);
  // The batches grow again behind the last pipeline.
  expect(sizes.length).toBeLessThanOrEqual(2 * 40 + 7);
});

test.each([false, true])(
  'a parent that goes on comes before new ones (in a pool: %s)',
  (isInPool) => {
    const { driver, submit, waitFor, planDue } = start();
    if (isInPool) setPool(driver);
    submit(...named('p', 50).map(({ id }) => ({ id, partition: `tenant/${id}` })));
    const order = Array.from({ length: 100 }, () => {
      const popped = driver.pop({ ...AT, batch: 1 });
      const [it] = popped.messages;
      // The last pipelines never end.
      if (!it.step || it.data === 'p2') waitFor(it.data, popped);
      else driver.ack([{ ...it, partition: it.partitionNumber }], 'g');
      planDue();
      return it.data;
    });
    expect(order.slice(0, 5)).toEqual(['p0', 'p0', 'p1', 'p1', 'p2']);
    expect(order).toContain('p6');
  },
);

test('a retry with dependents reads a long list of dependencies only a few times', () => {
  const { driver, submit, fail, retry, planDue } = start();
  submit({ id: 'root' }, { id: 'other' });
  const middle = named('m', 300, { dependsOn: ['root'] });
  submit(...middle, { id: 'last', dependsOn: [...middle.map(({ id }) => id), 'other'] });
  fail('root');
  fail('other');
  planDue();
  const parse = vi.spyOn(JSON, 'parse');
  retry('root', true);
  planDue();
  const reads = parse.mock.calls.filter(([text]) => text.includes('"m299"') && text.length > 3000);
  parse.mockRestore();
  expect(driver.replica.state.feature(Jobs).lists.counts[0]).toBe(301);
  expect(reads.length).toBeLessThan(5);
});

test('a retry with dependents asks the budget for the jobs that it opens @slow', () => {
  const { driver, submit, fail, retry, planDue } = start({ stateBytesMax: 200_000 });
  submit({ id: 'root' });
  fail('root');
  for (let i = 0; submit(...named(`d${i}-`, 10, { dependsOn: ['root'] })).kind === 'jobs';) i += 1;
  retry('root', true);
  planDue();
  expect(budgetBytes(driver.replica.state)).toBeLessThan(1.06 * 200_000);
});

test('cancellations ask the budget for what they store for each group', () => {
  const { driver, submit, cancel, planDue } = start({ stateBytesMax: 50_000 });
  for (let i = 0; i < 40; i += 1) driver.pop({ queue: 'q', group: `g${i}` });
  let count = 0;
  while (submit({ id: `j${count}`, group: undefined }).kind === 'jobs') count += 1;
  while (count > 0) cancel(`j${--count}`);
  planDue();
  expect(budgetBytes(driver.replica.state)).toBeLessThan(1.1 * 50_000);
});

test('a backlog that fills the budget goes on after its first pipelines have failed, and those can be retried @slow', () => {
  const limits = { stateBytesMax: 2_000_000, jobPages: { jobsMax: 32, waitUs: 1_000_000 } };
  const { driver, submit, pop, waitFor, retry, planDue, statesOf } = start(limits);
  driver.checksRows = false;
  for (let i = 0; submit(...named(`p${i}-`, 20)).kind === 'jobs';) i += 1;
  const pass = (seconds: number) => [driver.wait(seconds), planDue()];
  const runChildren = (lastStatus: string) => {
    const { messages } = driver.pop({ queue: 'c', group: 'g', batch: 100 });
    const acks = messages.map((it) => ({ ...it, partition: it.partitionNumber }));
    driver.ack([...acks.slice(0, -1), { ...acks.at(-1), status: lastStatus }], 'g');
    for (const seconds of [100, 3, 3]) pass(seconds);
  };
  for (const { id } of named('p0-', 8)) {
    waitFor(id, pop(id), ...named(`${id}-c`, 50, { queue: 'c', partition: 'c' }));
    runChildren('dlq');
  }
  for (let day = 0; day < 6; day += 1) for (const seconds of [86_400, 2]) pass(seconds);
  expect(
    driver.plan({ kind: 'removeJobs', queue: 'c', state: 'completed', olderThanUs: 0 }).removed,
  ).toBe(0);
  expect(driver.replica.state.feature(Jobs).archive.pages.count).toBeGreaterThanOrEqual(8);
  expect(retry('p0-0').retried).toBe(true);
  planDue();
  runChildren('completed');
  expect(pop('p0-0').messages).toMatchObject([{ step: 1 }]);
  const { jobs } = completed(readDependencies(driver.replica.view(0), 'p0-0', undefined, 1));
  expect(jobs).toHaveLength(50);
  for (let day = 0; day < 10; day += 1) pass(86_400);
  expect(statesOf('p0-1', 'p0-1-c0')).toEqual([undefined, undefined]);
});

function named(prefix: string, length: number, fields = {}) {
  return Array.from({ length }, (_, i) => ({ id: `${prefix}${i}`, ...fields }));
}

/** A job's id is also its payload, and by default its partition. */
function start(limits = {}) {
  const driver = new EngineDriver(limits);
  const jobs = driver.replica.state.feature(Jobs);
  const commandOf = (items) =>
    jobsCommand(
      items.map((it) => ({ ...AT, partition: it.id, payload: it.id, ...it })),
      driver.mintId(items.length),
    );
  const pop = (partition: string) => driver.pop({ ...AT, partition, batch: 10 });
  return {
    driver,
    pop,
    retry: (id: string, dependents = false) => driver.plan({ kind: 'retryJob', id, dependents }),
    submit: (...items) => driver.plan(commandOf(items)),
    waitFor: (id: string, { lease }, ...children): void => {
      const step = { id, continues: false, leaseId: lease };
      expect(driver.plan({ ...commandOf(children), step }).kind).toBe('jobs');
    },
    complete: (id: string) =>
      driver.plan({
        kind: 'changeJob',
        id,
        action: 'complete',
        result: '1',
        leaseId: pop(id).lease,
      }),
    fail: (partition: string): void => {
      const [{ partitionNumber, id, lease }] = pop(partition).messages;
      driver.ack([{ partition: partitionNumber, id, lease, status: 'dlq' }], 'g');
    },
    cancel: (id: string) => driver.plan({ kind: 'changeJob', id, action: 'cancel' }),
    planCycle: () => driver.cycle(() => driver.engine.planDue()),
    planDue: (): void => {
      while (driver.engine.nextDeadlineUs() <= driver.nowUs + 10)
        driver.cycle(() => driver.engine.planDue());
    },
    statesOf: (...ids: string[]) =>
      ids.map((id) => jobs.stateOf(jobs.serialOf(DEFAULT_TENANT, id))),
  };
}
