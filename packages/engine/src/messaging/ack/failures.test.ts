import { EntryHeadReader } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { dump, EngineDriver } from '../../testing.ts';
import {
  bare,
  data,
  dead,
  GROUP,
  item,
  pushEach,
  restoredFrom,
  withMessages,
} from '../../testing/deliveries.ts';

/** Acks a whole batch: the messages with these payloads fail, the others complete. */
function failing(popped, ...payloads) {
  return popped.messages.map((it, i) =>
    item(popped, i, payloads.includes(it.data) ? 'failed' : 'completed'),
  );
}
const letters = (driver) => driver.deadLetters().map((it) => it.data);

describe('retryLimit counts the failures of one message', () => {
  const ways = {
    'one ack': (driver, items) => driver.ack(items, GROUP),
    'an ack for each message': (driver, items) => items.forEach((it) => driver.ack([it], GROUP)),
    'a transaction': (driver, items) => driver.transact({ acks: { [GROUP]: items } }),
  };

  test.each(Object.keys(ways))('with %s', (way) => {
    const driver = new EngineDriver();
    driver.configure('q', { retryLimit: 1 });
    pushEach(driver, 6);
    for (let payload = 0; payload < 6; payload += 1) {
      const popped = driver.pop({ queue: 'q', group: GROUP });
      ways[way](driver, failing(popped, payload).slice(0, payload === 0 ? 1 : 2));
    }
    expect(dead(driver)).toBe(0);
  });

  test('a batch that keeps failing as a whole is given up as a whole', () => {
    const driver = new EngineDriver();
    pushEach(driver, 3);
    for (let i = 0; i < 4; i += 1) {
      expect(dead(driver)).toBe(0);
      driver.ack(failing(driver.pop({ queue: 'q', group: GROUP }), 0, 1, 2), GROUP);
    }
    expect(letters(driver)).toEqual([0, 1, 2]);
  });

  test('the count of a message that retention removed is not passed on', () => {
    const driver = new EngineDriver();
    const pop = () => driver.pop({ queue: 'q', group: GROUP });
    driver.configure('q', { retryLimit: 1, maxWaitTimeSeconds: 10 });
    pushEach(driver, 1);
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    driver.wait(11);
    driver.push({ queue: 'q', data: 1 });
    driver.cycle(() => driver.engine.planRetention(10));
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(dead(driver)).toBe(0);
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(letters(driver)).toEqual([1]);
  });

  test('a message that fails for the first time is not given up with one that is exhausted', () => {
    const { driver, pop } = withMessages(5, { retryLimit: 1 });
    driver.ack(failing(pop(), 0, 4), GROUP);
    driver.ack(failing(pop(), 0, 2, 4), GROUP);
    expect(letters(driver)).toEqual([0]);
    expect(data(pop())).toEqual([2, 3, 4]);
  });

  test('messages that always fail together are given up together, but not later arrivals', () => {
    const { driver, pop } = withMessages(3, { retryLimit: 1 });
    driver.ack(failing(pop(), 0, 2), GROUP);
    driver.push({ queue: 'q', data: 3 });
    driver.ack(failing(pop(), 0, 2, 3), GROUP);
    expect(letters(driver)).toEqual([0, 2]);
  });

  test('failures of different messages do not add up when the cursor stands still', () => {
    const { driver, pop } = withMessages(4, { retryLimit: 1 });
    for (const position of [3, 1, 2]) driver.ack([item(pop(), position, 'failed')], GROUP);
    expect(dead(driver)).toBe(0);
  });

  test('in a conflating group a newer message starts anew', () => {
    const { driver } = withMessages(1, { retryLimit: 1 });
    const pop = () => driver.pop({ queue: 'q', group: GROUP, conflation: true });
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    driver.push({ queue: 'q', data: 1 });
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(dead(driver)).toBe(0);
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(letters(driver)).toEqual([1]);
  });

  test('a count from cluster version 1, which names no messages, goes on', () => {
    const driver = new EngineDriver();
    const fail = () =>
      driver.ack([item(driver.pop({ queue: 'q', group: GROUP }), 0, 'failed')], GROUP);
    pushEach(driver, 1);
    fail();
    fail();
    const reader = new EntryHeadReader(driver.entries.at(-1).head);
    const effects = Array.from({ length: reader.effectCount }, () => reader.next());
    driver.applyEffects([
      { ...effects.find((it) => it.retries !== undefined), retries: undefined },
    ]);
    fail();
    fail();
    expect(driver.deadLetters()).toMatchObject([{ retryCount: 3 }]);
  });
});

describe('backoffMs', () => {
  test.each([
    { queue: 'q' },
    { queue: 'q', partition: 'Default' },
    { namespace: 'n' },
    { queue: 'q', conflation: true },
  ])('holds the partition after each failure, the last wait repeating: %o', (scope) => {
    const { driver } = withMessages(1, { backoffMs: [1000, 3000], namespace: 'n' });
    const pop = () => driver.pop({ ...scope, group: GROUP });
    for (const seconds of [1, 3, 3]) {
      driver.ack([item(pop(), 0, 'failed')], GROUP);
      driver.wait(seconds - 0.01);
      expect(pop().reason).toBe('delayed');
      driver.signals();
      driver.wait(0.01);
      driver.engine.advanceTo(driver.nowUs);
      expect(driver.signals()).toEqual([{ queue: 'q', group: GROUP, partition: 'Default' }]);
    }
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect([dead(driver), pop().reason]).toEqual([1, 'empty']);
  });

  test('holds neither other partitions nor other groups, and does not follow a retry', () => {
    const { driver, pop } = withMessages(1, { backoffMs: [60_000] });
    driver.ack([item(pop(), 0, 'retry')], GROUP);
    driver.transact({ acks: { [GROUP]: [item(pop(), 0, 'failed')] } });
    driver.push([
      { queue: 'q', data: 1 },
      { queue: 'q', partition: 'other' },
    ]);
    expect(driver.pop({ queue: 'q', group: GROUP, partitions: 0 }).partitions).toEqual(['other']);
    expect(data(driver.pop({ queue: 'q', partition: 'Default' }))).toEqual([0, 1]);
  });

  test('ends when the message is completed without a lease', () => {
    const { driver, pop } = withMessages(2, { backoffMs: [60_000] });
    const popped = pop();
    driver.ack([item(popped, 0, 'failed')], GROUP);
    driver.ack([bare(popped, 0)], GROUP);
    expect(data(pop())).toEqual([1]);
    expect(driver.engine.state.cursors.retries.count).toBe(0);
  });

  test('survives a checkpoint with its timer', () => {
    const { driver, pop } = withMessages(1, { backoffMs: [20] });
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    const restored = restoredFrom(driver);
    expect(dump(restored)).toEqual(dump(driver.engine));
    expect(restored.nextTimerUs()).toBeLessThanOrEqual(driver.nowUs + 20_000);
  });
});
