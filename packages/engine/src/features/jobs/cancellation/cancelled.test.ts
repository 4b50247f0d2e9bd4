// A cancelled job never runs, however late, and does not change which other message is delivered.

import { nextStep } from '@queen-ts/protocol';
import type { Command, Outcome } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { completed, readTotals } from '../../../index.ts';
import { StateBudget } from '../../../state/state-budget.ts';
import { popCommand } from '../../../testing/commands.ts';
import { restoredFrom } from '../../../testing/deliveries.ts';
import { EngineDriver } from '../../../testing/driver.ts';
import { dump } from '../../../testing/dump.ts';
import { jobsCommand } from '../../../testing/jobs.ts';
import { SIDE, splitSideKey } from '../records/keys.ts';
import { Jobs } from '../records/state.ts';

const AT = { queue: 'q', group: 'g' };

describe.each([
  ['records', 0],
  ['tombstones', 2],
])('behind 3,000 %s', (_, seconds) => {
  test('conflation delivers the newest message that is left', () => {
    const { driver, cancel, pass } = start({ partitionsScannedMax: 1000 });
    for (const data of ['old', 'new']) driver.push({ queue: 'q', id: data, data });
    cancel(3000, (i) => (i % 2 === 0 ? 'g' : null));
    pass(seconds);
    expect(driver.pop({ ...AT, conflation: true })).toMatchObject({ messages: [{ data: 'new' }] });
  });
});

test('the repair of a conflating group takes the message that a pop would deliver', () => {
  const { driver, cancel, pop } = start();
  driver.configure('q');
  pop({ conflation: true });
  for (const data of ['old', 'new']) driver.push({ queue: 'q', id: data, data });
  cancel(2, () => 'g');
  driver.plan({ kind: 'repair', ...AT, partition: 'Default', action: 'dlq', error: '' });
  expect(driver.deadLetters()).toMatchObject([{ data: 'new' }]);
});

test('adjacent cancelled jobs leave one row, which goes with their messages', () => {
  const { driver, cancel, pass, pop } = start();
  const { state } = driver.replica;
  const { lists, side } = state.feature(Jobs);
  cancel(500, () => 'g');
  for (const seconds of [2, 200_000]) pass(seconds);
  expect([lists.tenants.size, side.count, pop()]).toEqual([0, 1, []]);
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.replica));
  driver.plan({ kind: 'purgeQueue', queue: 'q' });
  pass(86_401);
  expect([state.feature(StateBudget).usedBytes, state.jobCount]).toEqual([0, 0]);
});

test('every replay of a job is delivered until the job is cancelled, and none afterwards', () => {
  const { driver, pass, pop } = start({ stepRowsMax: 10 });
  const fail = (group: string) => {
    const { messages } = driver.pop({ ...AT, group });
    expect(messages).toHaveLength(1);
    const [{ partitionNumber: partition, id, lease }] = messages;
    driver.ack([{ partition, id, lease, status: 'dlq' }], group);
  };
  const replay = (group: string) => {
    const id = driver.deadLetters().find((it) => it.group === group).deadLetterId;
    driver.plan({ kind: 'replayDeadLetter', id, messageId: driver.mintId() });
  };
  driver.plan(jobsCommand([{ id: 'j', group: null }], driver.mintId()));
  fail('a');
  for (let i = 0; i < 100; i += 1) {
    fail('b');
    replay('b');
  }
  replay('a');
  const { side } = driver.replica.state.feature(Jobs);
  const countPlaces = () =>
    [...side.rows()].filter(({ key }) =>
      [SIDE.FORMER, SIDE.CANCELLATION, SIDE.TOMBSTONE].includes(splitSideKey(key)[1]),
    ).length;
  const counts = [countPlaces()];
  driver.plan({ kind: 'changeJob', id: 'j', action: 'cancel' });
  counts.push(countPlaces());
  expect(pop()).toEqual([]);
  driver.cycle(() => driver.engine.planDue());
  counts.push(countPlaces());
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.replica));
  expect(pop({ group: 'halfway' })).toEqual([]);
  pass(1);
  expect(pop({ group: 'afterwards' })).toEqual([]);
  pass(0);
  // An entry replaces at most ten rows of former places.
  expect([...counts, side.count]).toEqual([101, 102, 94, 1]);
});

describe.each([false, true])('a deletion of a group, withRegistration %s', (withRegistration) => {
  const first = { kind: 'deleteGroup', ...AT, withRegistration };
  const startGroup = () => {
    const started = start({ stepRowsMax: 1 });
    for (const partition of ['Default', 'b', 'c'])
      started.driver.push({ queue: 'q', partition, id: 'm' });
    started.pop();
    started.cancel(1, () => 'g');
    return started;
  };

  test('leaves a cancelled job out of the totals if it stops halfway', () => {
    const { driver, pass } = startGroup();
    expect(nextStep(first, driver.plan(first))).toBeDefined();
    pass(6);
    const [{ groups }] = completed(readTotals(driver.engine.view(driver.nowUs)));
    expect(groups).toMatchObject([{ group: 'g', pending: 3 }]);
  });

  test('ends although the leader works between its steps', () => {
    const { driver, pass } = startGroup();
    let step = first;
    for (let i = 0; i < 10 && step !== undefined; i += 1) {
      step = nextStep(step, driver.plan(step));
      pass(1);
    }
    expect(step).toBeUndefined();
  });
});

function start(limits = {}) {
  const driver = new EngineDriver(limits);
  const { engine } = driver;
  driver.checksRows = false;
  const cancel = (count: number, groupOf: (i: number) => string | null) =>
    driver.cycle(() => {
      for (let from = 0; from < count; from += 100) {
        const items = Array.from({ length: Math.min(100, count - from) }, (_, i) => ({
          id: `j${from + i}`,
          group: groupOf(from + i),
          ttlSeconds: 1,
        }));
        driver.plan(jobsCommand(items, driver.mintId(items.length)));
        for (const { id } of items) driver.plan({ kind: 'changeJob', id, action: 'cancel' });
      }
    });
  const pass = (seconds: number) => {
    driver.wait(seconds);
    while (engine.nextDeadlineUs() <= driver.nowUs) driver.cycle(() => engine.planDue());
  };
  const pop = (options = {}) => {
    const { isCut, messages } = driver.pop({ ...AT, ...options });
    return isCut ? pop(options) : messages.map(({ data }) => data);
  };
  return { driver, cancel, pass, pop };
}

test('a job that is cancelled while its tenant is being deleted does not run', () => {
  const driver = new EngineDriver({ stepRowsMax: 1 });
  const access = { tenant: 't' };
  const submit = (...ids: string[]) =>
    driver.plan({
      ...jobsCommand(
        ids.map((id) => ({ id })),
        driver.mintId(ids.length),
      ),
      access,
    });
  submit('a', 'b', 'c', 'd', 'e', 'f', 'g', 'h');
  let isSubmitted = false;
  for (let step: Command | undefined = { kind: 'deleteTenant', tenant: 't' }; step;) {
    const outcome: Outcome = driver.plan(step);
    step = nextStep(step, outcome);
    if (isSubmitted || outcome.kind !== 'deleteTenant' || outcome.queuesDeleted === 0) continue;
    isSubmitted = submit('z').kind === 'jobs';
    driver.plan({ kind: 'changeJob', id: 'z', action: 'cancel', access });
  }
  const pop = popCommand({ queue: 'q', group: 'g' }, driver.mintId());
  expect([isSubmitted, driver.plan({ ...pop, access }).messageCount]).toEqual([true, 0]);
});
