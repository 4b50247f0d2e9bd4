// `maxDeliveries` in both group modes.

import { describe, expect, test } from 'vitest';
import { EngineDriver } from '../../testing.ts';
import { data, dead, GROUP, item, withMessages } from '../../testing/deliveries.ts';
import { pushMany, setMode, settle } from '../../testing/pop-mode.ts';

const sweep = (driver) => driver.cycle(() => driver.engine.planSweep());
const letters = (driver) => driver.deadLetters().map((it) => it.data);

describe.each(['ordered', 'pop'])('in %s mode', (mode) => {
  function limited(maxDeliveries) {
    const driver = new EngineDriver();
    const limit = (queue, max) => {
      driver.configure(queue, {
        leaseTime: 1,
        namespace: 'n',
        retryLimit: 9,
        ...(mode === 'ordered' && { maxDeliveries: max }),
      });
      if (mode === 'pop')
        setMode(driver, { queue, options: { maxDeliveries: max, backoffMs: [] } });
    };
    limit('q', maxDeliveries);
    const ack = (popped, status = 'completed') => {
      if (mode === 'pop')
        settle(
          driver,
          popped.messages.map(({ receipt }) => ({ receipt, status })),
        );
      else
        driver.ack(
          popped.messages.map((_, i) => item(popped, i, status)),
          GROUP,
        );
    };
    const pop = (fields = { queue: 'q' }) => driver.pop({ group: GROUP, ...fields });
    const expire = () => {
      driver.wait(1);
      sweep(driver);
    };
    /** A worker that dies of the payload `poison`; returns what it completed, and its deaths. */
    const work = (poison, fields) => {
      const done = [];
      let deaths = 0;
      for (
        let popped = pop(fields);
        popped.messages.length > 0 && deaths < 50;
        popped = pop(fields)
      ) {
        if (data(popped).includes(poison)) {
          deaths += 1;
          expire();
        } else {
          ack(popped);
          done.push(...data(popped));
        }
      }
      return { done, deaths };
    };
    return { driver, limit, ack, pop, expire, work };
  }

  test.each([
    [0, 1],
    [0, 4],
    [3, 1],
    [3, 2],
    [3, 4],
    [5, 4],
  ])('only message %i, which kills its worker, is given up at a limit of %i', (poison, max) => {
    const { driver, work } = limited(max, mode === 'pop' ? 1 : 2);
    pushMany(driver, 6);
    const { done, deaths } = work(poison);
    expect(letters(driver)).toEqual([poison]);
    expect(done).toEqual([0, 1, 2, 3, 4, 5].filter((it) => it !== poison));
    expect(deaths).toBe(mode === 'pop' || max === 1 ? max + 1 : max);
    expect(driver.deadLetters()[0].error).toMatch(/^Delivered too often without an ack/);
  });

  test.each([
    { queue: 'q', partitions: 0 },
    { namespace: 'n', partitions: 0 },
  ])(
    'single messages of other partitions in the same response are neighbours too: %o',
    (fields) => {
      const { driver, limit, work } = limited(2);
      limit('r', 2);
      for (const name of ['a', 'b', 'c']) driver.push({ queue: 'q', partition: name, data: name });
      driver.push({ queue: 'r', data: 'd' });
      expect(work('b', fields).done).toEqual(expect.arrayContaining(['a', 'c']));
      expect(letters(driver)).toEqual(['b']);
    },
  );

  test.each([
    { queue: 'q', partitions: 0 },
    { namespace: 'n', partitions: 0 },
  ])('busy partitions do not keep a message from its last delivery: %o', (fields) => {
    const { driver, limit, pop, ack, expire } = limited(1);
    limit('r', 1);
    pushMany(driver, 2);
    pop(fields);
    const seen = [];
    for (let round = 0; round < 6; round += 1) {
      driver.push([
        { queue: 'r', data: 'busy' },
        { queue: 'q', partition: 'busy', data: 'busy' },
      ]);
      if (round === 0) expire();
      const popped = pop(fields);
      if (data(popped).some((it) => it !== 'busy')) seen.push(data(popped));
      ack(popped);
    }
    expect(seen).toEqual([[0], [1]]);
  });

  test('no partition overtakes one whose message must be alone', () => {
    const { driver, pop, ack, expire } = limited(1);
    driver.push({ queue: 'q', partition: 'before', data: 'first' });
    ack(pop());
    pushMany(driver, 2);
    pop();
    expect(data(pop())).toEqual([]);
    driver.push({ queue: 'q', partition: 'before', data: 'before' });
    expire();
    driver.push({ queue: 'q', partition: 'after', data: 'after' });
    const next = () => data(pop({ queue: 'q', partitions: 0 }));
    expect([next(), next()]).toEqual([['before'], [0]]);
  });

  test('a neighbour keeps its retries', () => {
    const { driver, pop, ack, expire } = limited(3);
    pushMany(driver, 2);
    let popped = pop();
    for (; popped.messages.length > 1; popped = pop()) expire();
    ack(popped, 'failed');
    expect(dead(driver)).toBe(0);
    expect(data(pop())[0]).toBe(0);
  });

  test('failures count, in a batch too', () => {
    const { driver, pop, ack } = limited(2);
    pushMany(driver, 2);
    ack(pop(), 'failed');
    expect(dead(driver)).toBe(0);
    ack(pop(), 'failed');
    expect(letters(driver)).toEqual([0, 1]);
  });

  test('a retry and an undelivered response do not count', () => {
    const { driver, pop, ack, expire } = limited(2);
    pushMany(driver, 1);
    pop();
    expire();
    for (let i = 0; i < 3; i += 1) {
      ack(pop(), 'retry');
      driver.release(pop().lease);
      expire();
    }
    expect([dead(driver), data(pop())]).toEqual([0, [0]]);
    expire();
    expect(letters(driver)).toEqual([0]);
  });

  test('a limit that is lowered under a running batch does not give the batch up', () => {
    const { driver, limit, pop, expire } = limited(9);
    pushMany(driver, 3);
    pop();
    limit('q', 1);
    expire();
    expect([dead(driver), data(pop())]).toEqual([0, [0]]);
  });
});

describe('in an ordered group', () => {
  test('the pop that finds the last lease expired files the message and delivers the next', () => {
    const { driver } = withMessages(2, { maxDeliveries: 1, leaseTime: 1 });
    const pop = () => driver.pop({ queue: 'q', partition: 'Default', group: GROUP, batch: 1 });
    pop();
    driver.wait(1);
    expect(pop().messages).toMatchObject([{ data: 1, attempt: 1 }]);
    expect(letters(driver)).toEqual([0]);
  });

  test('a conflated message counts its own deliveries, and takes the older ones with it', () => {
    const { driver } = withMessages(1, { maxDeliveries: 2, leaseTime: 1 });
    const seen = [];
    for (let i = 0; i < 4; i += 1) {
      seen.push(...data(driver.pop({ queue: 'q', group: GROUP, conflation: true })));
      if (i === 0) driver.push({ queue: 'q', data: 1 });
      driver.wait(1);
    }
    expect([seen, letters(driver)]).toEqual([[0, 1, 1], [1]]);
  });

  test('without dead letters the message is dropped', () => {
    const off = { deadLetterQueue: false, dlqAfterMaxRetries: false };
    const { driver, pop } = withMessages(1, { maxDeliveries: 1, leaseTime: 1, ...off });
    pop();
    driver.wait(1);
    expect([pop().reason, dead(driver)]).toEqual(['empty', 0]);
  });

  test('on a full disk the message is delivered again instead', () => {
    const { driver, pop } = withMessages(1, { maxDeliveries: 1, leaseTime: 1 });
    pop();
    driver.isDiskFull = true;
    driver.wait(1);
    sweep(driver);
    expect([data(pop()), dead(driver)]).toEqual([[0], 0]);
    driver.isDiskFull = false;
    driver.wait(1);
    sweep(driver);
    expect(dead(driver)).toBe(1);
  });
});
