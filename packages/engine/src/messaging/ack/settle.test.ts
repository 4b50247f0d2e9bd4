import { describe, expect, test } from 'vitest';
import { EngineDriver } from '../../testing.ts';
import { data, dead, GROUP, item, withMessages } from '../../testing/deliveries.ts';

describe('retry', () => {
  test('redelivers from the first unacked message and charges nothing', () => {
    const { driver, pop } = withMessages(3, { retryLimit: 0 });
    for (let i = 0; i < 5; i += 1) {
      const popped = pop();
      const responses = driver.ack([item(popped, 0, 'retry')], GROUP);
      expect(responses).toMatchObject([{ ok: true, released: true, dlq: false }]);
    }
    expect(data(pop())).toEqual([0, 1, 2]);
    expect(dead(driver)).toBe(0);
  });

  test('keeps the completed prefix, not what completed above it', () => {
    const { driver, pop } = withMessages(4);
    const popped = pop();
    const items = [item(popped, 0), item(popped, 1), item(popped, 2, 'retry'), item(popped, 3)];
    expect(driver.ack(items, GROUP).every((response) => response.ok)).toBe(true);
    expect(data(pop())).toEqual([2, 3]);
  });

  test('counts the attempt of a batch that starts at the same message', () => {
    const { driver, pop } = withMessages(2);
    const popped = pop();
    driver.ack([item(popped, 0, 'retry')], GROUP);
    expect(pop().messages.map((message) => message.attempt)).toEqual([2, 2]);
  });

  test('in the middle of a batch starts the redelivery elsewhere, at attempt 1', () => {
    const { driver, pop } = withMessages(2);
    const popped = pop();
    driver.ack([item(popped, 0), item(popped, 1, 'retry')], GROUP);
    expect(pop().messages).toMatchObject([{ data: 1, attempt: 1 }]);
  });
});

describe('failed', () => {
  test('redelivers three times by default and files the fourth', () => {
    const { driver, pop } = withMessages(2);
    for (let i = 1; i <= 3; i += 1) {
      const popped = pop();
      expect(popped.messages[0]).toMatchObject({ data: 0, attempt: i });
      expect(driver.ack([item(popped, 0, 'failed')], GROUP)).toMatchObject([
        { ok: true, released: true, dlq: false },
      ]);
    }
    const last = pop();
    expect(driver.ack([item(last, 0, 'failed', 'boom')], GROUP)).toMatchObject([
      { ok: true, released: true, dlq: true },
    ]);
    expect(dead(driver)).toBe(1);
    expect(data(pop())).toEqual([1]);
  });

  test('charges once a call, however many items failed', () => {
    const { driver, pop } = withMessages(3, { retryLimit: 1 });
    const first = pop();
    driver.ack(
      [0, 1, 2].map((i) => item(first, i, 'failed')),
      GROUP,
    );
    const second = pop();
    expect(data(second)).toEqual([0, 1, 2]);
    expect(dead(driver)).toBe(0);
    driver.ack([item(second, 0, 'failed')], GROUP);
    expect(dead(driver)).toBe(1);
  });

  test('is not charged by a lease that ran out', () => {
    const { driver, pop } = withMessages(1, { retryLimit: 1, leaseTime: 10 });
    for (let i = 0; i < 3; i += 1) {
      pop();
      driver.wait(11);
    }
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(dead(driver)).toBe(0);
  });

  test('redelivers what completed above it', () => {
    const { driver, pop } = withMessages(3);
    const popped = pop();
    driver.ack([item(popped, 0), item(popped, 1, 'failed'), item(popped, 2)], GROUP);
    expect(data(pop())).toEqual([1, 2]);
  });

  test('forgets the charges when a batch completes, by acks or on delivery', () => {
    const { driver, pop } = withMessages(1, { retryLimit: 1 });
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    driver.ack([item(pop(), 0)], GROUP);
    driver.push({ queue: 'q', id: 'next' });
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(dead(driver)).toBe(0);
    driver.pop({ queue: 'q', group: GROUP, autoAck: true });
    driver.push({ queue: 'q', id: 'last' });
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(dead(driver)).toBe(0);
  });

  test('starts anew behind a filed message, and behind a dropped one', () => {
    for (const deadLetterQueue of [true, false]) {
      const options = { retryLimit: 1, deadLetterQueue, dlqAfterMaxRetries: false };
      const { driver, pop } = withMessages(2, options);
      for (let i = 0; i < 3; i += 1) driver.ack([item(pop(), 0, 'failed')], GROUP);
      expect(data(pop())).toEqual([1]);
      expect(dead(driver)).toBe(deadLetterQueue ? 1 : 0);
    }
  });

  test('starts anew behind a partial ack, and stays charged through a retry', () => {
    const { driver, pop } = withMessages(2, { retryLimit: 1 });
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    const second = pop();
    driver.ack([item(second, 0)], GROUP);
    driver.ack([item(second, 1, 'retry')], GROUP);
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    driver.ack([item(pop(), 0, 'retry')], GROUP);
    expect(dead(driver)).toBe(0);
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(driver.deadLetters()).toMatchObject([{ offset: 1, retryCount: 1 }]);
  });

  test('drops the message when dead letters are off', () => {
    const { driver, pop } = withMessages(2, {
      retryLimit: 0,
      deadLetterQueue: false,
      dlqAfterMaxRetries: false,
    });
    const responses = driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(responses).toMatchObject([{ ok: true, released: true, dlq: false }]);
    expect(dead(driver)).toBe(0);
    expect(data(pop())).toEqual([1]);
  });

  test('files when either of the two options asks for it', () => {
    for (const option of ['deadLetterQueue', 'dlqAfterMaxRetries'] as const) {
      const { driver, pop } = withMessages(1, {
        retryLimit: 0,
        deadLetterQueue: false,
        dlqAfterMaxRetries: false,
        [option]: true,
      });
      driver.ack([item(pop(), 0, 'failed')], GROUP);
      expect(dead(driver), option).toBe(1);
    }
  });

  test('treats a negative limit as 0', () => {
    const { driver, pop } = withMessages(1, { retryLimit: -5 });
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(dead(driver)).toBe(1);
  });

  test('settles above a filed head: failed, completed and what lies below a completed one', () => {
    const { driver, pop } = withMessages(6, { retryLimit: 0 });
    const popped = pop();
    const items = [
      item(popped, 1, 'failed'),
      item(popped, 2),
      item(popped, 3, 'failed'),
      // 4 is not named, but lies below a completed one.
      item(popped, 5),
    ];
    const responses = driver.ack(items, GROUP);
    expect(responses.map((response) => [response.dlq, response.released])).toEqual([
      [true, true],
      [false, true],
      [true, true],
      [false, true],
    ]);
    expect(dead(driver)).toBe(2);
    expect(pop().messages).toEqual([]);
  });

  test('settling above stops at a retry', () => {
    const { driver, pop } = withMessages(4, { retryLimit: 0 });
    const popped = pop();
    driver.ack(
      [item(popped, 0, 'failed'), item(popped, 1), item(popped, 2, 'retry'), item(popped, 3)],
      GROUP,
    );
    expect(data(pop())).toEqual([2, 3]);
  });

  test('settling above stops at the first unnamed message past the last completed one', () => {
    const { driver, pop } = withMessages(4, { retryLimit: 0 });
    const popped = pop();
    driver.ack([item(popped, 0, 'failed'), item(popped, 1)], GROUP);
    expect(data(pop())).toEqual([2, 3]);
  });
});

describe('dlq', () => {
  test('files the head at once, past any budget, and settles above it', () => {
    const { driver, pop } = withMessages(3);
    const popped = pop();
    const responses = driver.ack([item(popped, 0, 'dlq'), item(popped, 1), item(popped, 2)], GROUP);
    expect(responses.map((response) => response.dlq)).toEqual([true, false, false]);
    expect(dead(driver)).toBe(1);
    expect(pop().messages).toEqual([]);
  });

  test('files although dead letters are off', () => {
    const { driver, pop } = withMessages(1, { deadLetterQueue: false, dlqAfterMaxRetries: false });
    expect(driver.ack([item(pop(), 0, 'dlq')], GROUP)).toMatchObject([{ dlq: true }]);
    expect(dead(driver)).toBe(1);
  });

  test('followed by a failed with budget left stops there and counts that failure', () => {
    const { driver, pop } = withMessages(3, { retryLimit: 1 });
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    const popped = pop();
    driver.configure('q', { retryLimit: 2 });
    const responses = driver.ack([item(popped, 0, 'dlq'), item(popped, 1, 'failed')], GROUP);
    // Every failed or dlq item of a target that filed something says so.
    expect(responses.map((response) => response.dlq)).toEqual([true, true]);
    expect(dead(driver)).toBe(1);
    // It has failed once: one more is allowed, the next files.
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(dead(driver)).toBe(1);
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(dead(driver)).toBe(2);
  });

  test('beats failed, and failed beats retry, at the same offset', () => {
    const { driver, pop } = withMessages(2, { retryLimit: 5 });
    const first = pop();
    driver.ack([item(first, 0, 'retry'), item(first, 0, 'failed'), item(first, 0, 'dlq')], GROUP);
    expect(dead(driver)).toBe(1);
    const second = pop();
    expect(data(second)).toEqual([1]);
    driver.ack([item(second, 0, 'retry'), item(second, 0, 'failed')], GROUP);
    driver.configure('q', { retryLimit: 1 });
    driver.ack([item(pop(), 0, 'failed')], GROUP);
    expect(dead(driver)).toBe(2);
  });

  test('and any other signal beats a completed at the same offset', () => {
    for (const status of ['retry', 'failed', 'dlq'] as const) {
      const { driver, pop } = withMessages(2);
      const popped = pop();
      driver.ack([item(popped, 0), item(popped, 0, status)], GROUP);
      expect(data(pop()), status).toEqual(status === 'dlq' ? [1] : [0, 1]);
    }
  });

  test('of a conflated delivery retires what it superseded', () => {
    const driver = new EngineDriver();
    driver.push([
      { queue: 'q', id: 'a' },
      { queue: 'q', id: 'b' },
    ]);
    const pop = { queue: 'q', group: GROUP, conflation: true };
    driver.ack([item(driver.pop(pop), 0, 'dlq')], GROUP);
    expect(driver.pop(pop).messages).toEqual([]);
    expect(dead(driver)).toBe(1);
  });
});

describe('a conflated delivery whose id also belongs to a message that it superseded', () => {
  function deliver() {
    const driver = new EngineDriver();
    driver.configure('q', { dedupWindowSeconds: 0 });
    for (const [n, id] of ['same', 'other', 'same'].entries())
      driver.push([{ queue: 'q', id, data: n }]);
    const pop = () => driver.pop({ queue: 'q', group: GROUP, conflation: true });
    return { driver, pop, popped: pop() };
  }

  test('is completed by its ack', () => {
    const { driver, pop, popped } = deliver();
    expect(driver.ack([item(popped, 0)], GROUP)).toMatchObject([{ ok: true, released: true }]);
    driver.push([{ queue: 'q', data: 3 }]);
    expect(data(pop())).toEqual([3]);
  });

  test.each([1, 2])('is the only dead letter of an ack with %i items for it', (length) => {
    const { driver, pop, popped } = deliver();
    driver.ack(
      Array.from({ length }, () => item(popped, 0, 'dlq')),
      GROUP,
    );
    expect(driver.engine.listDeadLetters({ limit: 3 }).deadLetters).toMatchObject([{ offset: 2 }]);
    expect(pop().messages).toEqual([]);
  });
});
