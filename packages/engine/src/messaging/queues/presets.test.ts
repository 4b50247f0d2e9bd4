// Presets, and the options that they turn on, in both group modes.

import { describe, expect, test } from 'vitest';
import { dump, EngineDriver } from '../../testing.ts';
import { data, dead, GROUP, item, pushEach, restoredFrom } from '../../testing/deliveries.ts';
import { setMode, settle } from '../../testing/pop-mode.ts';

const HOUR_S = 3600;

test('named options win over a preset, now and when it changes', () => {
  const driver = new EngineDriver();
  const configure = (options) => driver.configure('q', options).options;
  const plain = configure({ backoffMs: [7] });
  expect(configure({ preset: 'jobs', retryLimit: 3 })).toMatchObject({
    preset: 'jobs',
    retryLimit: 3,
    backoffMs: [7],
    retentionEnabled: true,
  });
  expect(configure({ preset: 'events' })).toMatchObject({
    retryLimit: 3,
    retentionEnabled: false,
    pauseOnFailure: true,
  });
  expect(configure({ retryLimit: null }).retryLimit).toBe(160);
  expect(configure({ preset: null })).toStrictEqual(plain);
});

test('a preset does not turn on a retentionSeconds that was off', () => {
  const driver = new EngineDriver();
  driver.configure('q', { retentionSeconds: 5 });
  expect(driver.configure('q', { preset: 'jobs' }).options.retentionEnabled).toBe(false);
});

test('a queue that a push creates has the default preset', () => {
  const driver = new EngineDriver({ defaultPreset: 'events' });
  pushEach(driver, 1);
  expect(driver.configure('q', {}).options.preset).toBe('events');
});

test('the default preset may be live', () => {
  const driver = new EngineDriver({ defaultPreset: 'live' });
  expect(driver.configure('q', {}).options.preset).toBe('live');
});

describe.each(['ordered', 'pop'])('in %s mode', (mode) => {
  function start(options, count = 2, limits = {}) {
    const driver = new EngineDriver(limits);
    driver.configure('q', { leaseTime: 1, ...options });
    if (mode === 'pop') setMode(driver, { queue: 'q' });
    pushEach(driver, count);
    const pop = () => driver.pop({ queue: 'q', group: GROUP });
    const ack = (popped, status) =>
      mode === 'pop'
        ? settle(
            driver,
            popped.messages.map(({ receipt }) => ({ receipt, status })),
          )
        : driver.ack(
            popped.messages.map((_, i) => item(popped, i, status)),
            GROUP,
          );
    const isPaused = () => dump(driver.engine).join().includes('"by":"pauseOnFailure"');
    /** Pops every `stepS` seconds until a message is given up or its partition is paused. Returns the hours. */
    const run = (stepS, handle) => {
      let seconds = 0;
      for (; dead(driver) === 0 && seconds < 40 * HOUR_S; seconds += stepS) {
        const popped = pop();
        if (popped.messages.length > 0) handle(popped);
        else if (isPaused()) break;
        driver.wait(stepS);
        driver.cycle(() => driver.engine.planSweep());
      }
      return seconds / HOUR_S;
    };
    const command = (fields) => driver.plan({ queue: 'q', group: GROUP, ...fields });
    return { driver, pop, ack, run, isPaused, command };
  }

  test.each(['jobs', 'events'])('%s retries for about a day', (preset) => {
    const { driver, ack, run, isPaused } = start({ preset }, 1);
    const hours = run(300, (popped) => ack(popped, 'failed'));
    expect(hours).toBeGreaterThan(20);
    expect(hours).toBeLessThan(27);
    expect([dead(driver), isPaused()]).toEqual(preset === 'jobs' ? [1, false] : [0, true]);
  });

  test.each(['jobs', 'events'])(
    '%s finds a crashing message, but outlasts an hour of crashes',
    (preset) => {
      const { driver, ack, run, isPaused } = start({ preset });
      const done: unknown[] = [];
      const hours = run(30, (popped) => {
        if (data(popped).includes(1)) return;
        done.push(...data(popped));
        ack(popped, 'completed');
      });
      expect(hours).toBeGreaterThan(1);
      expect(hours).toBeLessThan(3);
      expect(done).toEqual([0]);
      expect([dead(driver), isPaused()]).toEqual(preset === 'jobs' ? [1, false] : [0, true]);
      expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
    },
  );

  test.each([
    [{ kind: 'pausePartition', partition: 'Default', pause: undefined }, [0]],
    [{ kind: 'retryGroup' }, [0]],
    [{ kind: 'repair', partition: 'Default', action: 'retry' }, [0]],
    [{ kind: 'repair', partition: 'Default', action: 'skip' }, []],
    [{ kind: 'seek', target: { kind: 'end' } }, []],
    [{ kind: 'purgeQueue' }, []],
  ])('%j ends the pause, and another failure starts it again', (fields, delivered) => {
    const { driver, pop, ack, isPaused, command } = start({ preset: 'events', retryLimit: 0 }, 1);
    ack(pop(), 'failed');
    expect([isPaused(), data(pop())]).toEqual([true, []]);
    command(fields);
    const popped = pop();
    expect([isPaused(), data(popped)]).toEqual([false, delivered]);
    if (delivered.length > 0) ack(popped, 'failed');
    expect([isPaused(), dead(driver)]).toEqual([delivered.length > 0, 0]);
  });

  test('without memory for the pause, the message is retried', () => {
    const { driver, pop, ack, isPaused } = start({ preset: 'events', retryLimit: 0 }, 1, {
      stateBytesMax: 0,
    });
    ack(pop(), 'failed');
    expect([isPaused(), data(pop())]).toEqual([false, []]);
    driver.wait(600);
    expect([dead(driver), data(pop())]).toEqual([0, [0]]);
  });

  test('a dlq ack still makes a dead letter', () => {
    const { driver, pop, ack, isPaused } = start({ preset: 'events' }, 1);
    ack(pop(), 'dlq');
    expect([dead(driver), isPaused()]).toEqual([1, false]);
  });
});
