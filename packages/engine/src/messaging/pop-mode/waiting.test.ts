// Tests that messages in a backoff neither stop other messages nor add to the work of a request.

import { describe, expect, test, vi } from 'vitest';
import { CONSUMPTION } from '@queen-ts/protocol';
import { readExplanation } from '../../inspect/explain/explain.ts';
import { completed } from '../../state/view.ts';
import type { EngineDriver } from '../../testing.ts';
import { pushMany, setMode, settle, settleOne, take, withShared } from '../../testing/pop-mode.ts';
import { readInFlight } from './queries.ts';

const HOUR = { backoffMs: [3_600_000] };
const AT = { queue: 'q', group: 'g' };

/** Fails messages until no pop gets any, and returns their number. */
function failAll(driver: EngineDriver, fields: Parameters<typeof take>[2] = {}): number {
  for (let count = 0; ;) {
    const { messages } = take(driver, 1000, fields);
    if (messages.length === 0) return count;
    const items = messages.map(({ receipt }) => ({ receipt, status: 'failed' as const }));
    settle(driver, items, fields.group);
    count += messages.length;
  }
}

function withWaiting(count: number, options: Parameters<typeof withShared>[1] = {}): EngineDriver {
  const driver = withShared(0, { ...HOUR, ...options });
  driver.checksRows = false;
  for (let left = count; left > 0; left -= 10_000) pushMany(driver, Math.min(left, 10_000));
  expect(failAll(driver, { shared: { worker: 1 } })).toBe(count);
  return driver;
}

const offsets = ({ messages }: ReturnType<typeof take>): number[] =>
  messages.map(({ offset }) => offset);

const explain = (driver: EngineDriver, partition = 'Default'): unknown =>
  completed(readExplanation(driver.engine.view(driver.nowUs), { ...AT, partition }));

function list(driver: EngineDriver, offset = -1): ReturnType<typeof completed> {
  const after = { partition: driver.engine.state.partitions.number.get(1), offset };
  const filter = { ...AT, partition: undefined, state: undefined, limit: 1, after };
  return completed(readInFlight(driver.engine.view(driver.nowUs), filter));
}

/** How often an action reads the offset or the deadline of a hand-out. */
function rowsRead(driver: EngineDriver, action: () => void): number {
  const { offset, visibleUs } = driver.engine.state.handouts;
  const spies = [vi.spyOn(offset, 'get'), vi.spyOn(visibleUs, 'get')];
  action();
  const count = spies[0]!.mock.calls.length + spies[1]!.mock.calls.length;
  for (const spy of spies) spy.mockRestore();
  return count;
}

describe('messages in a backoff', () => {
  test('10,000 of them do not stop a new message', () => {
    const driver = withWaiting(10_000);
    pushMany(driver, 1);
    expect(explain(driver)).toMatchObject({ reason: 'ready', cap: undefined });
    expect(offsets(take(driver, 10))).toEqual([10_000]);
  });

  test('100,000 of them add no work to pops, acks and reads @slow', { timeout: 60_000 }, () => {
    const driver = withWaiting(100_000, { shareWorkers: 2 });
    const pop = (worker: number): ReturnType<typeof take> =>
      take(driver, 1, { shared: { worker } });
    pushMany(driver, 3);
    const read = rowsRead(driver, () => {
      const [first, second] = [pop(1), pop(2)];
      expect(pop(3).reason).toBe('share_limit');
      expect(explain(driver)).toMatchObject({
        receipts: { leased: 2, waiting: 100_000, ready: 0 },
      });
      expect(settleOne(driver, first.messages[0]!)).toBe('ok');
      expect(list(driver, 100_000)).toMatchObject({
        counts: { leased: 1, waiting: 100_000 },
        items: [{ offset: 100_001 }],
      });
      settle(driver, [{ receipt: second.messages[0]!.receipt, status: 'retry' }]);
      expect([pop(1), pop(1), pop(1)].map(offsets)).toEqual([[100_001], [100_002], []]);
    });
    expect(read).toBeLessThan(1000);
  });

  test('a redelivery is found behind them while an earlier one keeps returning', () => {
    const driver = withShared(1, HOUR);
    driver.checksRows = false;
    let { messages } = take(driver, 1);
    for (let i = 0; i < 2; i += 1) pushMany(driver, 10_000);
    failAll(driver);
    pushMany(driver, 1);
    messages = [...messages, ...take(driver, 1).messages];
    settle(
      driver,
      messages.map(({ receipt }) => ({ receipt, status: 'retry' })),
    );
    expect(offsets(take(driver, 2))).toEqual([0, 20_001]);
  });

  test('pops of one message take turns between many redeliveries and new messages', () => {
    const driver = withWaiting(12_000);
    driver.wait(3600);
    pushMany(driver, 100);
    const taken = Array.from({ length: 100 }, () => offsets(take(driver, 1))).flat();
    const fresh = taken.filter((offset) => offset >= 12_000).length;
    expect([taken.length, fresh > 30, fresh < 70]).toEqual([100, true, true]);
  });

  test('a member whose timers are behind counts those that are due as ready', () => {
    const driver = withWaiting(5000);
    const view = driver.engine.view(driver.nowUs + 3_601_000_000);
    expect(completed(readExplanation(view, { ...AT, partition: 'Default' }))).toMatchObject({
      receipts: { leased: 0, waiting: 0, ready: 5000 },
    });
  });

  test('an ordered group that inherits them reads only its batch', () => {
    const driver = withWaiting(2000);
    setMode(driver, { mode: CONSUMPTION.ORDERED, inFlight: 'force' });
    const read = rowsRead(driver, () => expect(offsets(take(driver, 2))).toEqual([0, 1]));
    expect(read).toBeLessThan(100);
  });

  test('an ordered group drops those that retention removed in steps', () => {
    // A step drops 1,024, and a pop takes two steps.
    const driver = withWaiting(6000);
    setMode(driver, { mode: CONSUMPTION.ORDERED, inFlight: 'force' });
    driver.configure('q', { retentionEnabled: true, retentionSeconds: 30 });
    driver.wait(31);
    pushMany(driver, 1);
    driver.cycle(() => driver.engine.planRetention(100));
    let popped = take(driver, 1);
    expect(driver.engine.counters().handouts).toBeGreaterThan(3000);
    while (popped.isCut && popped.messages.length === 0) popped = take(driver, 1);
    expect(offsets(popped)).toEqual([6000]);
    expect(driver.engine.counters().handouts).toBeLessThan(1000);
  });
});

describe('the caps of pop mode', () => {
  test('a partition leaves room for other partitions, and a group for other groups', () => {
    const driver = withShared(2000, HOUR, { handoutsMax: 1600 });
    expect(failAll(driver)).toBe(844);
    const cap = { name: 'POP_MAX_ENTRIES', scope: 'partition', limit: 844 };
    expect(explain(driver)).toMatchObject({ reason: 'backoff', cap });
    expect(list(driver)).toMatchObject({ capped: { partitions: 1, partition: 'Default', cap } });
    for (let i = 0; i < 8; i += 1) pushMany(driver, 500, `p${i}`);
    expect(failAll(driver)).toBe(1125 - 844);
    expect(explain(driver, 'p7')).toMatchObject({ cap: { scope: 'group', limit: 1125 } });
    setMode(driver, { group: 'other' });
    expect(take(driver, 1, { group: 'other' }).messages).toHaveLength(1);
  });

  test('the groups of a queue leave room for other queues', () => {
    const driver = withShared(200, HOUR, { handoutsMax: 160 });
    for (let i = 0; i < 12; i += 1) {
      setMode(driver, { group: `g${i}`, options: HOUR });
      failAll(driver, { group: `g${i}` });
    }
    expect(explain(driver)).toMatchObject({ cap: { scope: 'queue', limit: 150 } });
    expect(list(driver)).toMatchObject({ capped: { cap: { scope: 'queue' } } });
    driver.push({ queue: 'other' });
    setMode(driver, { queue: 'other' });
    expect(take(driver, 1, { queue: 'other' }).messages).toHaveLength(1);
  });

  test('a partition at its share is woken when others settle, and not before', () => {
    const driver = withShared(0, HOUR, { handoutsMax: 160 });
    pushMany(driver, 40, 'other');
    const { messages } = take(driver, 40);
    pushMany(driver, 200);
    expect(failAll(driver)).toBe(55);
    const group = driver.engine.state.groups.values().next().value!;
    const { walkFrom } = group;
    driver.cycle(() => driver.engine.planSweep());
    expect(group.walkFrom).toBe(walkFrom);
    settle(driver, messages);
    driver.cycle(() => driver.engine.planSweep());
    expect(failAll(driver)).toBe(30);
  });

  test('the sweep is due while a group waits for room, also without any hand-out', () => {
    const driver = withShared(3, {}, { handoutsMax: 3 });
    const { messages } = take(driver, 3);
    setMode(driver, { group: 'other' });
    expect(take(driver, 1, { group: 'other' }).reason).toBe('node_cap');
    settle(driver, messages);
    expect(driver.cycle(() => driver.engine.needsSweep())).toBe(true);
    driver.cycle(() => driver.engine.planSweep());
    expect(driver.cycle(() => driver.engine.needsSweep())).toBe(false);
    expect(offsets(take(driver, 1, { group: 'other' }))).toEqual([0]);
  });

  test('explain names maxInFlight and a maxUnsettled that was set, if they hold a message', () => {
    const driver = withShared(2, { ...HOUR, maxInFlight: 2, maxUnsettled: 2 });
    const { messages } = take(driver, 2);
    expect(explain(driver)).toMatchObject({ cap: undefined });
    expect(list(driver)).toMatchObject({ capped: undefined });
    pushMany(driver, 1);
    expect(explain(driver)).toMatchObject({ cap: { name: 'maxInFlight', limit: 2 } });
    settle(driver, [{ receipt: messages[0]!.receipt, status: 'failed' }]);
    expect(explain(driver)).toMatchObject({ cap: { name: 'maxUnsettled', limit: 2 } });
    setMode(driver, { options: { maxUnsettled: null } });
    expect(offsets(take(driver, 2))).toEqual([2]);
  });
});
