// Tests the last errors and worker names that `explain` shows: their content, limits and removal.

import { CONSUMPTION, nextStep } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { readExplanation } from '../../inspect/explain/explain.ts';
import { completed } from '../../state/view.ts';
import { ackCommand, dump, EngineDriver, popCommand, pushCommand, setMode } from '../../testing.ts';
import { GROUP, item, restoredFrom, withMessages } from '../../testing/deliveries.ts';

const ADA = { worker: 7, workerName: 'ada' };
const ERROR = 'fetch failed: ECONNREFUSED\n--- stack ---\n    at charge (billing.js:3:9)';

const notes = (engine) =>
  [dump(engine)]
    .flat()
    .join('\n')
    .match(/^note .*/gm) ?? [];
const explain = (driver, engine = driver.engine) =>
  completed(
    readExplanation(engine.view(driver.nowUs), { queue: 'q', group: GROUP, partition: 'Default' }),
  );

/** The first of two messages has failed once, and `ada` has it again. */
function retried() {
  const { driver, pop } = withMessages(2, { leaseTime: 60 });
  driver.ack([item(pop(), 0, 'failed', ERROR)], GROUP);
  const popped = driver.pop({ queue: 'q', group: GROUP, shared: ADA });
  return { driver, popped };
}

/** Fails one message in each of `count` partitions of a tenant. */
function failMany(driver, tenant, count) {
  const access = { tenant };
  const { hashKey } = driver;
  const items = Array.from({ length: count }, (_, i) => ({
    queue: 'q',
    partition: `${i}`,
    id: 'm',
  }));
  driver.plan({ ...pushCommand(items, { idBase: driver.mintId(count), hashKey }), access });
  const pop = popCommand({ queue: 'q', partitions: count, shared: ADA }, driver.mintId());
  const acks = driver.plan({ ...pop, access }).claims.map(({ partitionNumber: partition }) => {
    return { partition, id: 'm', status: 'failed', error: 'é'.repeat(4000) } as const;
  });
  return driver.plan({ ...ackCommand(acks, { hashKey }), access });
}

test.each([CONSUMPTION.ORDERED, CONSUMPTION.POP])('the age stops with the lease (%s)', (mode) => {
  const { driver } = withMessages(1, { leaseTime: 60 });
  setMode(driver, { queue: 'q', group: GROUP, mode });
  driver.pop({ queue: 'q', group: GROUP, shared: ADA });
  driver.wait(500);
  expect(explain(driver)).toMatchObject({ holder: { ageSeconds: 60 } });
});

test('a retried message has its error, worker and lease age, also after a checkpoint', () => {
  const { driver, popped } = retried();
  driver.wait(30);
  driver.extend(popped.lease, 60);
  driver.wait(12);
  expect(explain(driver)).toMatchObject({
    holder: { worker: 'ada', ageSeconds: 42 },
    failures: {
      lastError: 'fetch failed: ECONNREFUSED',
      lastErrorStack: '    at charge (billing.js:3:9)',
    },
  });
  expect(explain(driver, restoredFrom(driver))).toEqual(explain(driver));
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
});

test('pop mode shows the worker and the age of its receipt', () => {
  const { driver } = withMessages(1, { leaseTime: 60 });
  setMode(driver, { queue: 'q', group: GROUP, mode: CONSUMPTION.POP });
  driver.pop({ queue: 'q', group: GROUP, shared: ADA });
  driver.wait(5);
  expect(explain(driver)).toMatchObject({ holder: { worker: 'ada', ageSeconds: 5 } });
});

test.each([
  ['is completed', (driver, popped) => driver.ack([item(popped, 0)], GROUP)],
  ['becomes a dead letter', (driver, popped) => driver.ack([item(popped, 0, 'dlq')], GROUP)],
  [
    'loses its group',
    (driver) =>
      driver.plan({ kind: 'deleteGroup', queue: 'q', group: GROUP, deleteMetadata: true }),
  ],
  ['is left for eight days', (driver) => driver.wait(8 * 86_400)],
])('an error goes when its message %s', (_, end) => {
  const { driver, popped } = retried();
  end(driver, popped);
  driver.wait(3 * 3600);
  driver.cycle(() => driver.engine.planDue());
  expect(notes(driver.engine)).toEqual([]);
});

test('a name stays for as long as its lease is renewed', () => {
  const { driver, popped } = retried();
  for (let hour = 0; hour < 5; hour += 1) {
    driver.extend(popped.lease, 3700);
    driver.wait(3600);
    driver.cycle(() => driver.engine.planDue());
  }
  expect(explain(driver)).toMatchObject({ holder: { worker: 'ada', ageSeconds: 5 * 3600 } });
});

test('a tenant fills only its own share, its acks go on, and its deletion leaves nothing', () => {
  const driver = new EngineDriver({ stateBytesMax: 64 * 10_000 });
  expect(new Set(failMany(driver, 'acme', 50).errors)).toEqual(new Set([0]));
  failMany(driver, 'globex', 1);
  const owners = () =>
    notes(driver.engine).map((line) => /"(\w+)\\u0000(.)/.exec(line).slice(1).join());
  expect(owners()).toEqual([...Array(4).fill('acme,e'), 'acme,w', 'globex,e', 'globex,w']);
  for (let step = { kind: 'deleteTenant', tenant: 'acme' }; step !== undefined;) {
    step = nextStep(step, driver.plan(step));
  }
  expect(owners()).toEqual(['globex,e', 'globex,w']);
});
