// Pops and acks of many partitions: one effect for the common case, and the general code for the rest. The general
// code alone tells what the results must be.

import { EFFECT, EntryHeadReader } from '@queen-ts/protocol';
import { describe, expect, test, vi } from 'vitest';
import { NUMBER_END } from '../../state/numbers.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';
import { Completions } from '../groups/completions.ts';
import { FirstDeliveries } from '../pop/first-deliveries.ts';

const PARTITIONS = 6;

/** Two appends of one message to each partition. */
function filled({ hasIds = true, limits = {} } = {}) {
  const driver = new EngineDriver(limits);
  for (const round of [0, 1]) {
    driver.push(
      Array.from({ length: PARTITIONS }, (_, i) => ({
        queue: 'q',
        partition: `p${i}`,
        ...(hasIds && { id: `m${round}` }),
      })),
    );
  }
  return driver;
}

const popAll = (driver, fields = {}) =>
  driver.pop({ queue: 'q', batch: 100, partitions: 0, leaseSeconds: 10, ...fields });

const itemsOf = ({ messages, lease }) =>
  messages.map(({ partitionNumber, id }) => ({ partition: partitionNumber, id, lease }));

/** The cursor effects of the newest entry, each as its kind and its number of cursors. */
function cursorEffects(driver) {
  const reader = new EntryHeadReader(driver.entries.at(-1).head);
  return Array.from({ length: reader.effectCount }, () => reader.next())
    .filter(({ kind }) => kind !== EFFECT.GROUP_PUT)
    .map(({ kind, partitions }) => [kind, partitions?.length ?? 1]);
}

describe.each([true, false])('with client ids: %s', (hasIds) => {
  test('a pop and its ack are one effect each', () => {
    const driver = filled({ hasIds });
    const popped = popAll(driver);
    expect(cursorEffects(driver)).toEqual([[EFFECT.CURSORS_LEASE, PARTITIONS]]);
    expect(driver.ack(itemsOf(popped)).every(({ ok, released }) => ok && released)).toBe(true);
    expect(cursorEffects(driver)).toEqual([[EFFECT.CURSORS_COMPLETE, PARTITIONS]]);
    expect(driver.ack(itemsOf(popped)).every(({ ok, noop }) => ok && noop)).toBe(true);
    expect(driver.engine.counters().liveLeases).toBe(0);
  });

  const changes = {
    'a failure': (items) => items.with(3, { ...items[3], status: 'failed' }),
    'a missing item': (items) => items.toSpliced(3, 1),
    'another order': (items) => items.with(2, items[3]).with(3, items[2]),
    'an unknown id': (items) => items.with(3, { ...items[3], id: 'other' }),
    'an id twice': (items) => items.with(3, items[2]),
    'another lease': (items) => items.with(3, { ...items[3], lease: [9, 9, 9, 9] }),
    'a later failure of a completed item': (items) => [...items, { ...items[2], status: 'failed' }],
  };

  test.each(Object.keys(changes))('%s takes only its partition out of the loop', (name) => {
    const [general, batched] = [true, false].map((isGeneral) => {
      const driver = filled({ hasIds });
      const spies = isGeneral
        ? [vi.spyOn(FirstDeliveries.prototype, 'claim'), vi.spyOn(Completions.prototype, 'accepts')]
        : [];
      for (const spy of spies) spy.mockReturnValue(false);
      const verdicts = driver.ack(changes[name](itemsOf(popAll(driver))));
      const effects = cursorEffects(driver);
      driver.wait(11);
      const again = popAll(driver, { autoAck: true }).messages;
      for (const spy of spies) spy.mockRestore();
      return { effects, verdicts, again, driver };
    });
    expect(batched.effects[0]).toEqual([EFFECT.CURSORS_COMPLETE, PARTITIONS - 1]);
    expect(general.effects.every(([kind]) => kind === EFFECT.CURSOR_PUT)).toBe(true);
    expect(batched.verdicts).toEqual(general.verdicts);
    expect(batched.again).toEqual(general.again);
    const [expected, rows] = [general, batched].map(({ driver }) =>
      dump(driver.engine).filter((row) => row.startsWith('  cursor ')),
    );
    expect(rows).toHaveLength(PARTITIONS);
    expect(rows).toEqual(expected);
  });
});

test('the scattered items of a partition are decided together when its number exceeds 32 bits', () => {
  const [short, wide] = [1, NUMBER_END].map((numberMin) => {
    const driver = filled({ limits: { numberMin } });
    const items = itemsOf(popAll(driver));
    const verdicts = driver.ack([...items, { ...items[2], status: 'failed' }]);
    return { partition: items[2].partition, verdicts, effects: cursorEffects(driver) };
  });
  expect(wide.partition).toBeGreaterThanOrEqual(2 ** 32);
  expect(wide.effects[0]).toEqual([EFFECT.CURSORS_COMPLETE, PARTITIONS - 1]);
  expect(wide.verdicts).toEqual(short.verdicts);
});

test('a pop that commits on delivery is one effect', () => {
  const driver = filled();
  expect(popAll(driver, { autoAck: true }).messages).toHaveLength(2 * PARTITIONS);
  expect(cursorEffects(driver)).toEqual([[EFFECT.CURSORS_COMPLETE, PARTITIONS]]);
  expect(popAll(driver).reason).toBe('empty');
});

test('an ack of client ids reads no stored block', () => {
  const driver = filled();
  const items = itemsOf(popAll(driver));
  const read = vi.spyOn(driver.payloads, 'payload');
  driver.checksRows = false;
  expect(driver.ack(items).every(({ ok }) => ok)).toBe(true);
  expect(read).not.toHaveBeenCalled();
});

test('an ack whose steps end inside the loop refuses the rest, which can be sent again', () => {
  const driver = filled({ limits: { ackStepCostBytes: 1, ackStepsMax: 2 } });
  const items = itemsOf(popAll(driver));
  const errors = driver.ack(items).map(({ error }) => error);
  expect(errors).toEqual(items.map((_, i) => (i < 4 ? undefined : 'too much')));
  expect(driver.ack(items.slice(4, 8)).every(({ ok }) => ok)).toBe(true);
});

test('the partitions of a lease expire together, except those that were acked or extended', () => {
  const driver = filled();
  const first = popAll(driver, { partitions: 4 });
  const second = popAll(driver);
  driver.ack(itemsOf(first).slice(0, 2));
  expect(driver.extend(second.lease, 60).renewed).toBe(2);
  expect(driver.engine.counters().liveLeases).toBe(5);
  driver.wait(11);
  driver.engine.advanceTo(driver.nowUs);
  expect(driver.engine.counters().liveLeases).toBe(2);
  const again = popAll(driver);
  expect(again.partitions).toEqual(first.partitions.slice(1));
  expect(again.messages.every(({ attempt }) => attempt === 2)).toBe(true);
});

test('the limit on timers counts the partitions of a lease', () => {
  const driver = filled({ limits: { timersFiredMax: 3 } });
  popAll(driver, { partitions: 3 });
  popAll(driver, { partitions: 3 });
  const seen = new Set();
  for (let isDue = true; isDue; seen.add(driver.engine.counters().liveLeases)) {
    isDue = driver.engine.advanceTo(driver.nowUs + 11_000_000);
  }
  expect([...seen].slice(-2)).toEqual([3, 0]);
});
