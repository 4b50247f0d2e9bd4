// Parents that meet: in one partition, in one group, or at a child that they share.

import { encodeUtf8 } from '@queen-ts/base';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test, vi } from 'vitest';
import { describePartition } from '../../../inspect/explain/wait.ts';
import { EngineDriver, jobsCommand } from '../../../testing.ts';
import { callsCommand } from '../../../testing/jobs.ts';
import { setPool } from '../../../testing/pool-fixtures.ts';
import { budgetBytes } from '../../quotas/holders.ts';
import { Jobs } from '../records/state.ts';

const AT = { queue: 'q', group: 'g' };

test('explain names the children of a parent that no claim has met yet', () => {
  const { driver, submit, pop, call } = start();
  submit({ id: 'first', partition: 'p' }, { id: 'second', partition: 'p' });
  call('second', pop('p'), { id: 'child' });
  const [first] = pop('p').messages;
  driver.ack([{ ...first, partition: first.partitionNumber }], 'g');
  const view = driver.replica.view(driver.nowUs);
  const queue = view.queueNamed('q');
  const reader = { queue, name: 'g', group: queue.groupByName('g') };
  const row = view.state.partitions.numbers.get(first.partitionNumber);
  expect(describePartition(view, reader, row)).toMatchObject({ reason: 'children', ready: 0 });
});

test('a shared child outlasts both parents, and the sibling that depends on it is cancelled', () => {
  const { submit, pop, call, cancel, planDue, statesOf } = start();
  submit({ id: 'other' }, { id: 'owner' });
  call('owner', pop('owner'), { id: 'shared' }, { id: 'sibling', dependsOn: ['shared'] });
  call('other', pop('other'), { id: 'shared' });
  // The background work for `other` comes first.
  cancel('other');
  cancel('owner');
  planDue();
  expect(statesOf('shared', 'sibling')).toEqual(['waiting', 'cancelled']);
});

test('a small cancellation does not wait for a large one', () => {
  const { submit, pop, call, cancel, planCycle, statesOf } = start({ stepRowsMax: 16 });
  const ids = Array.from({ length: 100 }, (_, i) => `c${i}`);
  submit({ id: 'large' }, { id: 'small' });
  call('large', pop('large'), ...ids.map((id) => ({ id })));
  call('small', pop('small'), { id: 'only' });
  cancel('large');
  cancel('small');
  planCycle();
  expect(statesOf('only', 'c99', 'c0')).toEqual(['cancelled', 'cancelled', 'waiting']);
});

test('a shared child goes on with the siblings that it depends on', () => {
  const { submit, pop, call, cancel, planDue, statesOf } = start();
  submit({ id: 'other' }, { id: 'owner' });
  const chain = [{ id: 'a' }, { id: 'b', dependsOn: ['a'] }, { id: 'shared', dependsOn: ['b'] }];
  call('owner', pop('owner'), ...chain, { id: 'own', dependsOn: ['a'] });
  call('other', pop('other'), { id: 'shared' });
  cancel('owner');
  planDue();
  expect(statesOf('a', 'b', 'shared', 'other', 'own').join()).toBe(
    'waiting,waiting,waiting,waiting,cancelled',
  );
});

test('a shared child goes on for a failed parent that can be retried', () => {
  const { submit, pop, call, fail, cancel, retry, planDue, statesOf } = start();
  submit({ id: 'other' }, { id: 'owner' });
  call('owner', pop('owner'), { id: 'shared' });
  call('other', pop('other'), { id: 'shared' }, { id: 'bad' });
  fail('bad');
  planDue();
  fail('other');
  cancel('owner');
  planDue();
  expect(statesOf('other', 'shared')).toEqual(['failed', 'waiting']);
  expect(retry('other').retried).toBe(true);
});

test('a shared child goes on however many jobs depend on it', () => {
  const { submit, pop, call, cancel, planDue, statesOf } = start();
  submit({ id: 'owner' });
  call('owner', pop('owner'), { id: 'shared' });
  submit(...named('d', 300, { dependsOn: ['shared'] }), { id: 'other' });
  call('other', pop('other'), { id: 'shared' });
  cancel('owner');
  planDue();
  expect(statesOf('shared', 'other')).toEqual(['waiting', 'waiting']);
});

test('the suspended jobs of one partition are delivered a few times each, whatever the batch is', () => {
  const { driver, submit, nap, planDue } = start();
  submit(...named('p', 40, { partition: 'p' }), ...named('plain', 100, { partition: 'p' }));
  const sizes = [];
  for (let popped; (popped = driver.pop({ ...AT, batch: 1000 })).messages.length > 0; planDue()) {
    const { messages } = popped;
    const at = messages.findIndex(({ data, step }) => /^p\d/.test(data) && !step);
    sizes.push(messages.length);
    for (const it of at < 0 ? messages : messages.slice(0, at))
      driver.ack([{ ...it, partition: it.partitionNumber }], 'g');
    if (at >= 0) nap(messages[at].data, popped);
  }
  expect(sizes.reduce((a, b) => a + b)).toBeLessThanOrEqual(140 + 3 * 40 + 100);
  // The batches grow again behind the last job that has waited.
  expect(sizes.length).toBeLessThanOrEqual(2 * 40 + 7);
});

test.each([false, true])(
  'a parent that goes on comes before new ones (in a pool: %s)',
  (isInPool) => {
    const { driver, submit, nap, planDue } = start();
    if (isInPool) setPool(driver);
    submit(...named('p', 50).map(({ id }) => ({ id, partition: `tenant/${id}` })));
    const order = Array.from({ length: 100 }, () => {
      const popped = driver.pop({ ...AT, batch: 1 });
      const [it] = popped.messages;
      // This job never ends.
      if (!it.step || it.data === 'p2') nap(it.data, popped);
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

function named(prefix: string, length: number, fields = {}) {
  return Array.from({ length }, (_, i) => ({ id: `${prefix}${i}`, ...fields }));
}

/** A job's id is also its payload, and by default its partition. */
test.each([0, 1])(
  'a child may not wait behind a job that has called its parent by key, through %i others',
  (between) => {
    const { driver, submit, pop, call } = start();
    const ids = ['a', 'b', 'c'].slice(0, 2 + between);
    submit(...ids.map((id) => ({ id, key: id })));
    for (let i = 1; i < ids.length; i += 1)
      call(ids[i], pop(ids[i]), { id: `alias-${i}`, key: ids[i - 1] });
    const holder = { id: 'a', leaseId: pop('a').lease };
    const outcome = driver.plan(callsCommand(driver, holder, [{ ...AT, partition: ids.at(-1) }]));
    expect(outcome).toMatchObject({ kind: 'refused', message: expect.stringMatching(/never run/) });
  },
);

function start(limits = {}) {
  const driver = new EngineDriver(limits);
  const jobs = driver.replica.state.feature(Jobs);
  const itemOf = (it) => ({ ...AT, partition: it.id, payload: it.id, ...it });
  const pop = (partition: string) => driver.pop({ ...AT, partition, batch: 10 });
  return {
    driver,
    pop,
    retry: (id: string, dependents = false) => driver.plan({ kind: 'retryJob', id, dependents }),
    submit: (...items) => driver.plan(jobsCommand(items.map(itemOf), driver.mintId(items.length))),
    call: (id: string, { lease }, ...children): void => {
      const outcome = driver.plan(
        callsCommand(driver, { id, leaseId: lease }, children.map(itemOf)),
      );
      expect(outcome.written).toMatchObject({ status: 'suspended' });
    },
    /** Suspends a job for a millisecond. */
    nap: (id: string, { lease }): void => {
      const from = jobs.find(DEFAULT_TENANT, id).history?.length ?? 0;
      const entries = [{ kind: 'step', json: encodeUtf8('{"kind":"sleep"}'), delayMs: 1 }];
      const writes = [{ id, leaseId: lease, from, entries, suspends: true }];
      expect(driver.plan({ kind: 'jobHistories', writes }).suspended).toEqual([0]);
      driver.wait(0.002);
    },
    fail: (partition: string): void => {
      const [{ partitionNumber, id, lease }] = pop(partition).messages;
      driver.ack([{ partition: partitionNumber, id, lease, status: 'dlq' }], 'g');
    },
    cancel: (id: string) => driver.plan({ kind: 'changeJob', id, action: 'cancel', force: true }),
    planCycle: () => driver.cycle(() => driver.engine.planDue()),
    planDue: (): void => {
      while (driver.engine.nextDeadlineUs() <= driver.nowUs + 10)
        driver.cycle(() => driver.engine.planDue());
    },
    statesOf: (...ids: string[]) =>
      ids.map((id) => jobs.stateOf(jobs.serialOf(DEFAULT_TENANT, id))),
  };
}
