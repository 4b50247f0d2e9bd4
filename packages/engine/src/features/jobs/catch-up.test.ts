// Requests that come while the records of a removal are still being swept.

import { nextStep } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';
import { jobsCommand } from '../../testing/jobs.ts';
import { Jobs } from './records/state.ts';

const AT = { queue: 'q', group: 'g' };
const TENANT = '00000000-0000-0000-0000-000000000001';

/** Forty jobs with keys, of which a command ends two by itself. */
function start() {
  const driver = new EngineDriver({ stepRowsMax: 2 });
  driver.checksRows = false;
  const plan = (command) => {
    let outcome;
    for (let step = command; step !== undefined; step = nextStep(step, outcome))
      outcome = driver.plan(step);
    return outcome;
  };
  const submit = (...items) =>
    plan(
      jobsCommand(
        items.map((it) => ({ ...AT, ...it })),
        driver.mintId(items.length),
      ),
    );
  const jobs = driver.engine.state.feature(Jobs);
  const ends = [];
  const stateOf = (id: string) => jobs.find(TENANT, id)?.state;
  const finish = () => {
    while (driver.engine.nextDeadlineUs() <= driver.nowUs)
      driver.cycle(() => driver.engine.planDue());
    expect(dump(driver.replica)).toEqual(dump(driver.engine));
  };
  driver.configure('q', {});
  driver.pop(AT);
  submit(...Array.from({ length: 40 }, (_, i) => ({ id: `j${i}`, key: `k${i}` })));
  jobs.onEnded = (serial) => ends.push(`${jobs.get(serial).id} ${jobs.get(serial).state}`);
  return { driver, plan, submit, stateOf, finish, ends };
}

const toEnd = { kind: 'seek', ...AT, target: { kind: 'end' } };

describe.each([
  ['a purge', { kind: 'purgeQueue', queue: 'q' }, 'purged'],
  ['a seek', toEnd, 'removed'],
  ['the deletion of the queue', { kind: 'deleteQueue', queue: 'q' }, 'removed'],
  ['the deletion of the group', { kind: 'deleteGroup', ...AT, withRegistration: true }, 'removed'],
])('after %s', (_, command, end) => {
  test('a key gets a new job', () => {
    const { plan, submit, stateOf, finish } = start();
    plan(command);
    expect(stateOf('j39')).toBe('waiting');
    expect(submit({ id: 'new', key: 'k39' }).found).toEqual([]);
    finish();
    expect([stateOf('j39'), stateOf('new')]).toEqual([end, 'waiting']);
  });

  test('so does the key of a job that depends on such a job through another', () => {
    const { plan, submit, stateOf, finish } = start();
    submit(
      { id: 'b', queue: 'x', dependsOn: ['j39'] },
      { id: 'c', queue: 'x', key: 'k', dependsOn: ['b'] },
    );
    plan(command);
    expect(submit({ id: 'new', queue: 'x', key: 'k' }).found).toEqual([]);
    finish();
    expect([stateOf('c'), stateOf('new')]).toEqual(['failed', 'waiting']);
  });

  test('a cancellation finds the job ended', () => {
    const { plan } = start();
    plan(command);
    expect(plan({ kind: 'changeJob', id: 'j39', action: 'cancel' }).state).toBe(end);
  });
});

test('a job that was skipped, brought back and acked ends only once, as completed', () => {
  const { driver, plan, finish, ends } = start();
  plan(toEnd);
  plan({ kind: 'seek', ...AT, target: { kind: 'instant', atUs: 1 } });
  const { messages } = driver.pop({ ...AT, batch: 40 });
  driver.ack([{ ...messages[39], partition: messages[39].partitionNumber }], 'g');
  driver.wait(400);
  finish();
  const late = ends.filter((it) => Number(it.slice(1).split(' ')[0]) >= 2);
  expect(late).toEqual(
    expect.arrayContaining(Array.from({ length: 38 }, (_, i) => `j${i + 2} completed`)),
  );
  expect(late).toHaveLength(38);
});
