// A cluster whose counters are near 2^31, near 2^32 or at their end, at a late date.

import { describe, expect, test } from 'vitest';
import { applyEffect } from './messaging/apply-effect.ts';
import { readCursor } from './messaging/groups/cursor-row.ts';
import { NUMBER_END, numbersUsed } from './state/numbers.ts';
import { popCommand } from './testing/commands.ts';
import { restoredFrom } from './testing/deliveries.ts';
import { EngineDriver } from './testing/driver.ts';
import { dump } from './testing/dump.ts';
import { setMode, settle } from './testing/pop-mode.ts';

const PLACE = { queue: 'q', group: 'g' };
const ackOf = ({ partitionNumber, id, lease }, status) => ({
  partition: partitionNumber,
  id,
  lease,
  status,
});
const statesOf = ({ engine, replica }: EngineDriver) => [engine.state, replica.state];
const position = (driver: EngineDriver, fields = {}) =>
  driver.plan({
    kind: 'transaction',
    transactionId: driver.mintId(),
    acks: [],
    push: undefined,
    riders: [
      {
        kind: 'positions',
        positions: [{ ...PLACE, partition: 'a', offset: 0, subscriptionMode: 'all', ...fields }],
      },
    ],
  });

describe('an old cluster', () => {
  test.each([
    [2 ** 31 - 2, 2 ** 31],
    [NUMBER_END - 4, 2 ** 32],
  ])('numbers from %d on work and survive a checkpoint, around second %d', (numberMin, second) => {
    const driver = new EngineDriver({ numberMin });
    driver.nowUs = (second - 1) * 1e6;
    for (const queue of ['a', 'b', 'c', 'd']) {
      expect(
        driver.push([
          { queue, id: queue },
          { queue, id: 'kept' },
        ]),
      ).toMatchObject([{ offset: 0 }, { offset: 1 }]);
      expect(driver.push({ queue, id: queue })).toMatchObject([{ status: 'duplicate' }]);
      driver.pop({ queue, batch: 1, leaseSeconds: 2 });
      driver.wait(3);
      const [message] = driver.pop({ queue, batch: 1 }).messages;
      expect(driver.ack([ackOf(message!, 'dlq')])).toMatchObject([{ ok: true, dlq: true }]);
    }
    expect(driver.deadLetters().map(({ id }) => id)).toEqual(['a', 'b', 'c', 'd']);
    expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
    expect(driver.plan({ kind: 'purgeDeadLetters', queue: 'd', group: undefined }).deleted).toBe(1);
  });
});

test.each([2 ** 31, 2 ** 32])('offsets pass %d', (offset) => {
  const driver = new EngineDriver();
  driver.configure('q');
  position(driver);
  for (const { partitions, cursors } of statesOf(driver)) {
    for (const column of [partitions.tail, partitions.logStart, cursors.next])
      column.set(1, offset - 2);
  }
  const items = ['w', 'x', 'y', 'z'].map((id) => ({ queue: 'q', partition: 'a', id }));
  for (const item of items) driver.push(item);
  const offsets = [-2, -1, 0, 1].map((distance) => offset + distance);
  expect(driver.push(items).map((it) => it.offset)).toEqual(offsets);
  setMode(driver, { queue: 'q', group: 'shared' });
  expect(
    driver.pop({ queue: 'q', group: 'shared', batch: 4 }).messages.map((it) => it.offset),
  ).toEqual(offsets);
  const { messages } = driver.pop({ ...PLACE, batch: 4 });
  driver.ack(
    messages.map((it) => ackOf(it, 'dlq')),
    'g',
  );
  expect(driver.deadLetters().map((it) => it.offset)).toEqual(offsets);
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
});

test.each(['ordered', 'pop'] as const)(
  'the count of deliveries stays at its maximum in %s mode',
  (mode) => {
    const driver = new EngineDriver();
    driver.push({ queue: 'q' });
    if (mode === 'pop') setMode(driver, PLACE);
    driver.pop(PLACE);
    for (const state of statesOf(driver)) {
      if (mode === 'pop') state.handouts.attempt.set(1, 2 ** 32 - 1);
      else applyEffect(state, { ...readCursor(state, 1), attemptCount: 2 ** 32 - 1 });
    }
    driver.wait(3600);
    expect(driver.pop(PLACE).messages).toMatchObject([{ attempt: 2 ** 32 - 1 }]);
  },
);

// Below cluster version 5 no counter continues in its wide range, which is the short way to spend them all.
describe('with spent counters', () => {
  const REFUSAL = { message: expect.stringContaining('no number left') };

  /** Takes the last number of each counter, and leaves the message `y` pending. */
  function spent(options = {}) {
    const driver = new EngineDriver({ numberMin: NUMBER_END - 1 }, 4);
    driver.configure('q', options);
    driver.push(['x', 'y'].map((id) => ({ queue: 'q', partition: 'a', id })));
    const pop = () => driver.pop({ ...PLACE, batch: 1 }).messages[0]!;
    driver.ack([ackOf(pop(), 'dlq')], 'g');
    return { driver, pop };
  }

  test('nothing new is created, and what exists goes on', () => {
    const { driver } = spent();
    const push = ['a', 'b'].map((partition) => ({ queue: 'q', partition }));
    const entryCount = driver.entries.length;
    for (const outcome of [
      driver.configure('other'),
      driver.plan(popCommand({ queue: 'q', group: 'other' }, driver.mintId())),
      driver.transact({ push }),
      position(driver, { partition: 'b' }),
      position(driver, { group: 'other' }),
      driver.plan({
        kind: 'repair',
        ...PLACE,
        partition: 'a',
        action: 'dlq',
        error: '',
        offset: undefined,
      }),
    ])
      expect(outcome).toMatchObject(REFUSAL);
    expect(driver.entries).toHaveLength(entryCount);
    expect(driver.push(push)).toMatchObject([{ status: 'queued' }, { error: 'state_full' }]);
    expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
  });

  test('raising the version makes room', () => {
    const { driver, pop } = spent();
    driver.cycle(() => driver.engine.planClusterVersion(7));
    expect(Math.max(...Object.values(numbersUsed(driver.engine.state)))).toBeLessThan(0.01);
    driver.push({ queue: 'other' });
    expect(driver.pop({ queue: 'other' }).messages).toMatchObject([{ partitionNumber: 2 ** 43 }]);
    expect(driver.ack([ackOf(pop(), 'dlq')], 'g')).toMatchObject([{ dlq: true }]);
    expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
  });

  test('a transaction that passes the end is stored whole', () => {
    const driver = new EngineDriver({ numberMin: NUMBER_END - 1 }, 4);
    expect(driver.transact({ push: [{ queue: 'a' }, { queue: 'b' }] }).kind).toBe('transaction');
    expect(driver.engine.state.partitions.count).toBe(2);
  });

  test('a message that cannot become a dead letter stays', () => {
    const { driver, pop } = spent({ maxDeliveries: 1 });
    const acks = [ackOf(pop(), 'dlq')];
    expect(driver.transact({ acks: { g: acks } })).toMatchObject(REFUSAL);
    expect(driver.ack(acks, 'g')).toMatchObject([{ ok: false }]);
    for (let i = 0; i < 3; i += 1) {
      expect(pop().id).toBe('y');
      driver.wait(3600);
    }
    setMode(driver, { ...PLACE, inFlight: 'force' });
    settle(driver, [{ receipt: pop().receipt, status: 'dlq' }]);
    driver.wait(3600);
    expect(pop().id).toBe('y');
    expect(driver.deadLetters()).toHaveLength(1);
  });
});
