// Acks that arrive after the ack of a later message has completed theirs.

import { expect, test } from 'vitest';
import { ackCommand } from '../../testing/commands.ts';
import { dump } from '../../testing.ts';
import { bare, data, GROUP, item, restoredFrom, withMessages } from '../../testing/deliveries.ts';

function start(count = 3, options = {}) {
  const { driver, pop } = withMessages(count, options);
  const popped = pop();
  const ack = (i, status?) => driver.ack([item(popped, i, status, 'boom')], GROUP)[0];
  return { driver, pop, popped, ack, letters: () => driver.engine.state.deadLetters.count };
}

test.each(['failed', 'retry', 'dlq'])(
  '%s files one dead letter, also if it is repeated',
  (status) => {
    const { ack, pop, letters } = start();
    ack(2);
    expect([ack(0, status), letters()]).toMatchObject([{ ok: true, dlq: true }, 1]);
    expect([ack(0, status), letters()]).toMatchObject([{ ok: true }, 1]);
    expect(data(pop())).toEqual([]);
  },
);

test('the lease goes on for the rest of its batch', () => {
  const { ack, letters } = start();
  ack(1);
  expect(ack(0, 'failed')).toMatchObject({ ok: true, dlq: true, released: false });
  expect([ack(2), letters()]).toMatchObject([{ ok: true, released: true }, 1]);
});

test('later leases do not make the failure too late', () => {
  const { driver, pop, popped, ack, letters } = start();
  ack(2, 'dlq');
  driver.push({ queue: 'q', data: 3 });
  driver.ack([item(pop(), 0)], GROUP);
  driver.wait(3600);
  expect(ack(0, 'failed')).toMatchObject({ ok: true, dlq: true });
  expect(driver.ack([bare(popped, 1, 'failed')], GROUP)).toMatchObject([{ ok: true, dlq: true }]);
  expect(letters()).toBe(3);
});

test('a message that an ack has named stays completed, and its failure is refused', () => {
  const { ack, letters } = start();
  ack(0);
  ack(2);
  expect(ack(1)).toMatchObject({ ok: true, noop: true });
  expect([0, 1, 2].map((i) => ack(i, 'failed').ok)).toEqual([false, false, false]);
  expect(letters()).toBe(0);
});

test('a lease that expired cannot fail what its successor has passed', () => {
  const { driver, pop, ack, letters } = start(2, { leaseTime: 1 });
  driver.wait(2);
  driver.ack([item(pop(), 1)], GROUP);
  expect([ack(0, 'failed').ok, letters()]).toEqual([false, 0]);
});

test.each([
  ['a new leader', (driver) => driver.replica],
  ['a restarted node', restoredFrom],
])('%s files a late failure, but not that of a message that was named', (_, successorOf) => {
  const { driver, popped, ack } = start(4);
  ack(3);
  ack(1);
  // From here on only the successor changes.
  driver.compareRows();
  const engine = successorOf(driver);
  const items = [0, 1].map((i) => item(popped, i, 'failed'));
  engine.openCycle({
    index: driver.entries.length + 1,
    nowUs: driver.nowUs + 1,
    payloadSizeHint: 64,
  });
  engine.plan(ackCommand(items, { group: GROUP, hashKey: driver.hashKey }));
  const { count, offset } = engine.state.deadLetters;
  expect([count, count && offset.get(1)]).toEqual([1, 0]);
});

test('a large batch that is acked in any order loses no failure', () => {
  const { driver, pop } = withMessages(10_000);
  const popped = driver.pop({ queue: 'q', group: GROUP, batch: 10_000 });
  const odd = Array.from({ length: 5000 }, (_, i) => item(popped, 2 * i + 1));
  driver.ack(odd, GROUP);
  for (const i of [0, 9998])
    expect(driver.ack([item(popped, i, 'failed')], GROUP)).toMatchObject([{ dlq: true }]);
  expect(data(pop())).toEqual([]);
});

const rowsOf = (driver) => dump(driver.engine).filter((line) => line.includes('overtook'));

test('acks in order write nothing, and a row goes when its messages are named or its queue is deleted', () => {
  const { driver, ack } = start(6);
  const writes = (i) => (ack(i), Buffer.from(driver.entries.at(-1).head).includes('overtaken'));
  expect([0, 1, 3, 2].map(writes)).toEqual([false, false, true, true]);
  expect(rowsOf(driver)).toEqual([]);
  ack(5);
  expect(rowsOf(driver)).toHaveLength(1);
  driver.deleteQueue('q');
  expect(rowsOf(driver)).toEqual([]);
});
