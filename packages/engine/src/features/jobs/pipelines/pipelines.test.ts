// Two parents whose background work meets: in one partition, or at a child that they share.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { EngineDriver, jobsCommand } from '../../../testing.ts';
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

/** A job's id is also its payload, and by default its partition. */
function start() {
  const driver = new EngineDriver();
  const jobs = driver.replica.state.feature(Jobs);
  const commandOf = (items) =>
    jobsCommand(
      items.map((it) => ({ ...AT, partition: it.id, payload: it.id, ...it })),
      driver.mintId(items.length),
    );
  const pop = (partition: string) => driver.pop({ ...AT, partition, batch: 10 });
  return {
    pop,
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
