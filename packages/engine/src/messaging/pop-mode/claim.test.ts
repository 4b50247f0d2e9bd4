// Tests which worker gets which message when workers share a partition.

import { describe, expect, test } from 'vitest';
import { EngineDriver } from '../../testing.ts';
import type { PoppedMessage } from '../../testing.ts';
import { data } from '../../testing/deliveries.ts';
import { pushMany, setMode, settle, settleOne, take, withShared } from '../../testing/pop-mode.ts';

const offsets = (popped: ReturnType<typeof take>): number[] =>
  popped.messages.map(({ offset }) => offset);
/** Pops until nothing comes any more. */
const takeAll = (
  driver: EngineDriver,
  fields: Parameters<typeof take>[2] = {},
): PoppedMessage[] => {
  const all: PoppedMessage[] = [];
  for (;;) {
    const { messages } = take(driver, 20_000, fields);
    if (messages.length === 0) return all;
    all.push(...messages);
  }
};
const attempts = (popped: ReturnType<typeof take>): number[] =>
  popped.messages.map(({ attempt }) => attempt);

describe('claims in pop mode', () => {
  test('two workers share a partition', () => {
    const driver = withShared(10);
    const [a, b] = [take(driver, 5), take(driver, 5)];
    expect([offsets(a), offsets(b)]).toEqual([
      [0, 1, 2, 3, 4],
      [5, 6, 7, 8, 9],
    ]);
    expect([...attempts(a), ...attempts(b)]).toEqual(Array<number>(10).fill(1));
    expect(take(driver, 5).reason).toBe('leased');
  });

  test('a pop of many partitions writes its lease once', () => {
    const driver = new EngineDriver();
    driver.push(Array.from({ length: 100 }, (_, i) => ({ queue: 'q', partition: `p${i}` })));
    setMode(driver);
    expect(take(driver, 100, { partitions: 100 }).messages).toHaveLength(100);
    expect(driver.entries.at(-1)!.head.length).toBeLessThan(100 * 10);
  });

  test('what is not acked in its window comes back with the next attempt', () => {
    const driver = withShared(2);
    const first = take(driver, 2);
    expect(settleOne(driver, first.messages[1]!)).toBe('ok');
    driver.wait(59);
    expect(take(driver, 2).messages).toEqual([]);
    driver.wait(1);
    const again = take(driver, 2);
    expect([offsets(again), attempts(again)]).toEqual([[0], [2]]);
    expect(settleOne(driver, first.messages[0]!)).toBe('receipt_stale_attempt');
    expect(settleOne(driver, again.messages[0]!)).toBe('ok');
    expect(settleOne(driver, first.messages[0]!)).toBe('already_settled');
  });

  test('half of a batch is for messages that come back, half for fresh ones', () => {
    const driver = withShared(500, { invisibleMs: 1000 });
    take(driver, 500);
    pushMany(driver, 500);
    driver.wait(1);
    const popped = take(driver, 10);
    expect(attempts(popped)).toEqual([2, 2, 2, 2, 2, 1, 1, 1, 1, 1]);
    expect(offsets(popped)).toEqual([0, 1, 2, 3, 4, 500, 501, 502, 503, 504]);
  });

  test('no more are in flight than maxInFlight, and an ack makes room', () => {
    const driver = withShared(9, { maxInFlight: 2 });
    const first = take(driver, 5);
    expect(offsets(first)).toEqual([0, 1]);
    expect(take(driver, 5).reason).toBe('inflight_cap');
    expect(take(driver, 5).reason).toBe('inflight_cap');
    driver.signals();
    settleOne(driver, first.messages[1]!);
    expect(driver.signals()).toMatchObject([{ group: 'g' }]);
    expect(offsets(take(driver, 5))).toEqual([2]);
    driver.wait(60);
    expect(offsets(take(driver, 5))).toEqual([0, 3]);
  });

  test.each([
    ['a failure that waits', {}, true],
    ['a window that ran out and waits', { invisibleMs: 1000, expiryBackoffMs: [3_600_000] }, false],
  ])('%s makes room for a fresh message', (_, options, isFailed) => {
    const driver = withShared(3, { maxInFlight: 1, backoffMs: [3_600_000], ...options });
    const first = take(driver, 1).messages[0]!;
    expect(take(driver, 1).reason).toBe('inflight_cap');
    if (isFailed) settleOne(driver, first, 'failed');
    else driver.wait(1);
    expect(offsets(take(driver, 1))).toEqual([1]);
  });

  test('a lower maxInFlight takes nothing back, and holds as soon as there are fewer', () => {
    const driver = withShared(9);
    const { messages } = take(driver, 5);
    setMode(driver, { options: { maxInFlight: 2 } });
    for (const i of [0, 1, 2]) {
      expect(take(driver, 9).reason).toBe('inflight_cap');
      expect(settleOne(driver, messages[i]!)).toBe('ok');
    }
    expect(take(driver, 9).reason).toBe('inflight_cap');
    expect(settleOne(driver, messages[3]!)).toBe('ok');
    expect(offsets(take(driver, 9))).toEqual([5]);
  });

  test('one pop takes 4,096 messages at most, and the next one goes on', () => {
    const driver = withShared(0, { maxInFlight: 20_000, maxUnsettled: 20_000 });
    driver.checksRows = false;
    pushMany(driver, 5000);
    pushMany(driver, 10, 'other');
    const counts = [1, 2].map(() => take(driver, 10_000, { partitions: 0 }).messages.length);
    expect(counts).toEqual([4096, 914]);
  });

  test('at maxUnsettled only what comes back is delivered, other partitions go on', () => {
    const driver = withShared(9, { maxInFlight: 3, maxUnsettled: 3, backoffMs: [3_600_000] });
    const first = take(driver, 3);
    settle(
      driver,
      first.messages.map(({ receipt }) => ({ receipt, status: 'failed' })),
    );
    expect(take(driver, 3).reason).toBe('unsettled_cap');
    pushMany(driver, 1, 'other');
    expect(take(driver, 3).partitions).toEqual(['other']);
    driver.wait(3600);
    expect(attempts(take(driver, 3, { partition: 'Default' }))).toEqual([2, 2, 2]);
  });

  test('a partition gets its share of the limit of the node, and goes on when there is room', () => {
    const driver = withShared(9, {}, { handoutsMax: 6 });
    const first = take(driver, 9);
    expect(offsets(first)).toEqual([0, 1, 2, 3]);
    expect(take(driver, 9).reason).toBe('node_cap');
    expect(settleOne(driver, first.messages[3]!)).toBe('ok');
    driver.cycle(() => driver.engine.planSweep());
    expect(offsets(take(driver, 9))).toEqual([4]);
  });

  test('a group that has nothing is told of the limit of the node each time', () => {
    const driver = withShared(3, {}, { handoutsMax: 3 });
    expect(offsets(take(driver, 3))).toEqual([0, 1, 2]);
    driver.push({ queue: 'other' });
    setMode(driver, { queue: 'other' });
    const reasons = [1, 2].map(() => take(driver, 1, { queue: 'other' }).reason);
    expect(reasons).toEqual(['node_cap', 'node_cap']);
  });

  test('shareWorkers limits who may hold messages of a partition', () => {
    const driver = withShared(9, { shareWorkers: 1 });
    const as = (worker: number) => take(driver, 1, { shared: { worker } });
    const first = as(7);
    expect(as(8).reason).toBe('share_limit');
    expect(offsets(as(7))).toEqual([1]);
    driver.wait(60);
    expect(attempts(as(8))).toEqual([2]);
    expect(settleOne(driver, first.messages[0]!)).toBe('receipt_stale_attempt');
  });

  test('a repeat of a named pop gets what is left of the first', () => {
    const driver = withShared(9);
    const shared = { attemptId: [5, 6, 7, 8] } as const;
    const first = take(driver, 5, { shared });
    expect(take(driver, 5, { shared }).messages).toMatchObject(
      first.messages.map(({ receipt, visibleUs }) => ({ receipt, visibleUs })),
    );
    settleOne(driver, first.messages[0]!);
    settleOne(driver, first.messages[2]!);
    expect(offsets(take(driver, 5, { shared }))).toEqual([1, 3, 4]);
    driver.wait(60);
    const later = take(driver, 5, { shared });
    expect(attempts(later)).toEqual([2, 2, 2, 1, 1]);
  });

  test('a named pop goes back when its client left, but not from a repeat that has it now', () => {
    const driver = withShared(2);
    const shared = { attemptId: [5, 6, 7, 8] } as const;
    const left = take(driver, 2, { shared });
    expect(driver.release(left.lease)).toBe(2);
    const first = take(driver, 2, { shared });
    expect([offsets(first), attempts(first)]).toEqual([
      [0, 1],
      [2, 2],
    ]);
    const repeat = take(driver, 2, { shared });
    expect(driver.release(first.lease)).toBe(0);
    expect(settleOne(driver, repeat.messages[0]!)).toBe('ok');
    expect(driver.release(repeat.lease)).toBe(1);
    expect(settleOne(driver, repeat.messages[1]!)).toBe('already_released');
    expect(offsets(take(driver, 2))).toEqual([1]);
  });

  test('commit on delivery settles at once, also under the name of a pop that leased', () => {
    const driver = withShared(3);
    const shared = { attemptId: [5, 6, 7, 8] } as const;
    expect(offsets(take(driver, 1, { shared }))).toEqual([0]);
    expect(offsets(take(driver, 1, { shared, autoAck: true }))).toEqual([1]);
    expect(offsets(take(driver, 1, { shared }))).toEqual([0]);
  });

  test('commit on delivery settles at once', () => {
    const driver = withShared(5);
    const held = take(driver, 1);
    const committed = take(driver, 2, { autoAck: true });
    expect(committed.messages).toMatchObject([
      { offset: 1, receipt: undefined },
      { offset: 2, receipt: undefined },
    ]);
    expect(settleOne(driver, held.messages[0]!)).toBe('ok');
    driver.wait(60);
    expect(offsets(take(driver, 5))).toEqual([3, 4]);
  });

  test('a claim that nobody received goes back at once, and does not count', () => {
    const driver = withShared(2, { maxDeliveries: 1 });
    const lost = take(driver, 2);
    expect(driver.release(lost.lease)).toBe(2);
    const again = take(driver, 2);
    expect([offsets(again), attempts(again)]).toEqual([
      [0, 1],
      [2, 2],
    ]);
    expect(driver.deadLetters()).toEqual([]);
  });

  test('an ordered group of the same queue sees nothing of it', () => {
    const driver = withShared(4);
    take(driver, 2);
    const ordered = driver.pop({ queue: 'q', group: 'ordered', batch: 3 });
    expect(data(ordered)).toEqual([0, 1, 2]);
    expect(driver.pop({ queue: 'q', group: 'ordered' }).reason).toBe('leased');
    expect(offsets(take(driver, 9))).toEqual([2, 3]);
  });

  test('an ack without a receipt is refused', () => {
    const driver = withShared(1);
    const { messages, lease } = take(driver, 1);
    const [message] = messages;
    const item = { partition: message!.partitionNumber, id: message!.id };
    expect(driver.ack([item], 'g')[0]?.error).toBe('receipt required');
    expect(driver.ack([{ ...item, lease }], 'g')[0]?.error).toBe('no receipt');
  });

  test('wrong parameters matter to pop mode only', () => {
    const driver = withShared(1);
    const shared = { problem: 'invisibleMs must be a number' };
    expect(() => take(driver, 1, { shared })).toThrow(/invisibleMs/);
    expect(driver.pop({ queue: 'q', group: 'ordered', shared }).messages).toHaveLength(1);
  });

  test.each([{}, { partition: 'Default' }])(
    'a wrong request is refused whether or not there is something to take: %o',
    (scope) => {
      const driver = withShared(0, { shareWorkers: 1 });
      const unnamed = (): unknown => take(driver, 1, scope);
      expect(unnamed).toThrow(/workerId is missing/);
      pushMany(driver, 1);
      expect(unnamed).toThrow(/workerId is missing/);
      take(driver, 1, { ...scope, shared: { worker: 7 } });
      expect(unnamed).toThrow(/workerId is missing/);
      const shared = { worker: 7, problem: 'invisibleMs must be a number' };
      expect(() => take(driver, 1, { ...scope, shared })).toThrow(/invisibleMs/);
    },
  );

  test('paused pops deliver nothing, acks go on', () => {
    const driver = withShared(2);
    const { messages } = take(driver, 1);
    driver.admin({ kind: 'maintenance', requests: 'pop', paused: true }, 'maintenance');
    expect(take(driver, 1).reason).toBe('paused');
    expect(settleOne(driver, messages[0]!)).toBe('ok');
  });

  test('a window of the queue holds fresh messages back, not those that return', () => {
    const driver = withShared(2);
    settle(driver, [
      { receipt: take(driver, 1).messages[0]!.receipt, status: 'retry', delayMs: 0 },
    ]);
    driver.configure('q', { windowBuffer: 10 });
    pushMany(driver, 1);
    expect(offsets(take(driver, 9))).toEqual([0]);
    driver.wait(11);
    expect(offsets(take(driver, 9))).toEqual([1, 2]);
  });

  test('many windows that end at once: each message comes back once @slow', () => {
    const driver = withShared(0, { maxInFlight: 10_000, expiryBackoffMs: [0] });
    driver.checksRows = false;
    const partitions = ['a', 'b', 'c', 'd'];
    for (const partition of partitions) pushMany(driver, 5000, partition);
    const all = { partitions: partitions.length };
    expect(takeAll(driver, all)).toHaveLength(20_000);
    driver.wait(60);
    // A cycle notices a part of them.
    const again = Array.from({ length: 12 }, () => take(driver, 20_000, all).messages).flat();
    expect(again).toHaveLength(20_000);
    expect(new Set(again.map(({ id }) => String(id))).size).toBe(20_000);
    expect(again.every(({ attempt }) => attempt === 2)).toBe(true);
  });

  test.each([{}, { partition: 'Default' }])(
    'a message that comes back behind many leased ones is found, scope %o',
    (scope) => {
      const driver = withShared(0, { maxInFlight: 20_000, maxUnsettled: 20_000 });
      driver.checksRows = false;
      pushMany(driver, 17_000);
      const messages = takeAll(driver);
      settle(driver, [
        { receipt: messages[0]!.receipt, status: 'retry', delayMs: 0 },
        { receipt: messages[16_999]!.receipt, status: 'retry', delayMs: 0 },
      ]);
      expect(offsets(take(driver, 1, scope))).toEqual([0]);
      expect(offsets(take(driver, 1, scope))).toEqual([16_999]);
      expect(take(driver, 1, scope)).toMatchObject({ reason: 'leased', isCut: false });
    },
  );

  test('a new mode does not change what an unknown option was', () => {
    const driver = withShared(3, { maxInFlight: 2 });
    setMode(driver, { options: { maxUnsettled: 5 } });
    expect(driver.engine.state.groups.values().next().value?.popOptions).toMatchObject({
      maxInFlight: 2,
      maxUnsettled: 5,
    });
  });
});
