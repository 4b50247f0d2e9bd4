// Tests settling messages by receipt.

import { CONSUMPTION } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import type { EngineDriver } from '../../testing.ts';
import { ackCommand } from '../../testing/commands.ts';
import {
  pushMany,
  setMode,
  settle,
  settleCommand,
  settleOne,
  take,
  withShared,
} from '../../testing/pop-mode.ts';

const next = (driver: EngineDriver): number => driver.engine.state.cursors.next.get(1);
const sweep = (driver: EngineDriver): boolean => driver.cycle(() => driver.engine.planSweep());

const seekBack = (driver: EngineDriver): void => {
  const target = { kind: 'instant', atUs: 0 } as const;
  const place = { queue: 'q', partition: 'Default', group: 'g' };
  driver.admin({ kind: 'seek', ...place, target }, 'seek');
};

describe('settling by receipts', () => {
  test('acks in any order move the cursor over what is settled', () => {
    const driver = withShared(3);
    const { messages } = take(driver, 3);
    expect([2, 1].map((i) => settleOne(driver, messages[i]!))).toEqual(['ok', 'ok']);
    expect(next(driver)).toBe(0);
    expect(settleOne(driver, messages[0]!)).toBe('ok');
    expect([next(driver), driver.engine.counters().handouts]).toEqual([3, 0]);
  });

  test('every second one of a thousand: only the others come back @slow', () => {
    const driver = withShared(1000);
    driver.checksRows = false;
    const { messages } = take(driver, 1000);
    settle(
      driver,
      messages.filter(({ offset }) => offset % 2 === 1),
    );
    expect(driver.engine.counters().handouts).toBe(500);
    driver.wait(60);
    expect(take(driver, 1000).messages.every(({ offset }) => offset % 2 === 0)).toBe(true);
  });

  test.each([
    ['completed', 'completed', 'already_settled', 'already_settled'],
    ['completed', 'failed', 'already_settled', 'none'],
    ['completed', 'dlq', 'already_settled', 'none'],
    ['failed', 'failed', 'already_released', 'already_released'],
    ['retry', 'failed', 'already_released', 'already_released'],
    ['failed', 'completed', 'already_released', 'none'],
  ] as const)('%s, then %s', (first, second, code, result) => {
    const driver = withShared(1);
    const [message] = take(driver, 1).messages;
    const { receipt } = message!;
    const [, repeat] = settle(driver, [
      { receipt, status: first },
      { receipt, status: second },
    ]);
    expect(repeat).toMatchObject({ code, result });
    const waits = driver.engine.state.handouts.first(1);
    if (waits !== 0) expect(driver.engine.state.handouts.failures.get(waits)).toBeLessThan(2);
  });

  test('one request takes several steps, each an entry, and is judged as if it were one', () => {
    const limits = { ackStepCostBytes: 5000, deadLetterBytesMax: 1 };
    const driver = withShared(6, {}, limits);
    const [a, b, c, d, ...rest] = take(driver, 6).messages;
    const before = driver.entries.length;
    const rejected = settle(driver, [
      { receipt: a!.receipt },
      { receipt: b!.receipt, status: 'dlq' },
      { receipt: c!.receipt },
      { receipt: a!.receipt },
      { receipt: d!.receipt, status: 'dlq' },
      ...rest,
    ]);
    const ok = 'ok';
    const codes = rejected.map(({ code }) => code);
    expect(codes).toEqual([ok, ok, ok, 'already_settled', 'too_much', ok, ok]);
    expect(driver.entries.length - before).toBeGreaterThan(1);
    expect(driver.engine.counters()).toMatchObject({ deadLetters: 1, handouts: 1 });
  });

  test('a transaction takes as many receipts as fit into one step, or none', () => {
    const driver = withShared(3, {}, { ackCostBytesMax: 4096 });
    const { messages } = take(driver, 3);
    const commit = (count: number) =>
      driver.cycle(() =>
        driver.engine.plan({
          kind: 'transaction',
          transactionId: driver.mintId(),
          acks: [],
          push: undefined,
          settles: [settleCommand(messages.slice(0, count))],
        }),
      );
    expect(commit(3)).toMatchObject({ kind: 'rolledBack', reason: 'rejected_ack' });
    expect(driver.engine.counters().handouts).toBe(3);
    expect(commit(2)).toMatchObject({ kind: 'transaction' });
    expect(driver.engine.counters().handouts).toBe(1);
  });

  test('many groups and many required receipts are matched in linear time @slow', () => {
    const driver = withShared(4000, { maxInFlight: 4000 });
    const { messages } = take(driver, 4000);
    const { hashKey } = driver;
    const items = [{ partition: 1, id: 'x' }];
    const outcome = driver.plan({
      kind: 'transaction',
      transactionId: driver.mintId(),
      acks: Array.from({ length: 10_000 }, (_, i) =>
        ackCommand(items, { group: i === 0 ? 'g' : `g${i}`, hashKey }),
      ),
      push: undefined,
      requiredReceipts: Float64Array.from(messages.flatMap(({ receipt }) => [...receipt!])),
    });
    expect(outcome).toMatchObject({ kind: 'rolledBack', reason: 'rejected_ack' });
  });

  test('a receipt ends exactly when its window does', () => {
    const driver = withShared(2, { invisibleMs: 1000 });
    const { messages } = take(driver, 2);
    // A cycle takes a millisecond.
    driver.wait(0.998);
    expect(settleOne(driver, messages[0]!)).toBe('ok');
    expect(settleOne(driver, messages[1]!)).toBe('receipt_expired');
    expect(take(driver, 2).messages).toMatchObject([{ offset: 1, attempt: 2 }]);
  });

  test('lateAck accepts an expired receipt as long as nobody else has the message', () => {
    const driver = withShared(2, { lateAck: 'accept', expiryBackoffMs: [5000] });
    const { messages } = take(driver, 2);
    driver.wait(61);
    expect(take(driver, 2).messages).toEqual([]);
    expect(settle(driver, [messages[0]!])).toMatchObject([{ code: 'ok', isLate: true }]);
    driver.wait(5);
    expect(take(driver, 2).messages).toMatchObject([{ offset: 1 }]);
    expect(settleOne(driver, messages[1]!)).toBe('receipt_stale_attempt');
  });

  test('failures wait longer each time, and end as a dead letter', () => {
    const driver = withShared(1, { backoffMs: [1000, 5000], retryLimit: 3 });
    for (const waitMs of [1000, 5000, 5000]) {
      const [message] = take(driver, 1).messages;
      const [response] = settle(driver, [{ ...message!, status: 'failed', error: 'no' }]);
      expect(response).toMatchObject({ result: 'retry_scheduled' });
      expect(response!.visibleUs - driver.nowUs).toBe(waitMs * 1000);
      driver.wait(waitMs / 1000 - 0.01);
      expect(take(driver, 1).messages).toEqual([]);
      driver.wait(0.01);
    }
    const [message] = take(driver, 1).messages;
    const response = settle(driver, [{ ...message!, status: 'failed', error: 'no more' }]);
    expect(response).toMatchObject([{ result: 'dead_lettered', failures: 4 }]);
    expect(driver.deadLetters()).toMatchObject([{ error: 'no more', retryCount: 4 }]);
    expect(settle(driver, [message!])).toMatchObject([
      { code: 'already_settled', result: 'none', exit: 'dead_lettered' },
    ]);
  });

  test('delayMs wins once over the list', () => {
    const driver = withShared(1, { backoffMs: [1000] });
    const [message] = take(driver, 1).messages;
    settle(driver, [{ ...message!, status: 'failed', delayMs: 0 }]);
    expect(take(driver, 1).messages).toMatchObject([{ attempt: 2, failures: 1 }]);
  });

  test('a message that nobody answers ends after maxDeliveries, without a further pop', () => {
    const driver = withShared(1, { maxDeliveries: 3, invisibleMs: 1000 });
    for (const attempt of [1, 2, 3]) {
      expect(take(driver, 1).messages).toMatchObject([{ attempt }]);
      driver.wait(1);
      if (attempt < 3) sweep(driver);
      expect(driver.deadLetters()).toEqual([]);
    }
    sweep(driver);
    expect(driver.deadLetters()).toMatchObject([{ retryCount: 0 }]);
    expect(take(driver, 1).reason).toBe('empty');
  });

  test('a pop in the same moment does not get it once more', () => {
    const driver = withShared(2, { maxDeliveries: 1, invisibleMs: 1000 });
    take(driver, 1);
    driver.wait(1);
    expect(take(driver, 2).messages).toMatchObject([{ offset: 1, attempt: 1 }]);
    sweep(driver);
    expect(driver.deadLetters()).toHaveLength(1);
  });

  test.each([
    ['many', 2500, ''],
    ['large', 400, 'x'.repeat(20_000)],
  ])('%s messages that end together: no entry takes them all', (_, count, text) => {
    const options = { maxDeliveries: 1, maxInFlight: 20_000, maxUnsettled: 20_000 };
    const driver = withShared(0, options);
    driver.checksRows = false;
    driver.configure('q', { deadLetterQueue: true });
    driver.push(Array.from({ length: count }, () => ({ queue: 'q', data: text })));
    driver.cycle(() => {
      for (let i = 0; i < count; i += 1) take(driver, 1);
    });
    driver.wait(60);
    const before = driver.entries.length;
    for (let cycles = 0; driver.engine.counters().handouts > 0 && cycles < 100; cycles += 1) {
      driver.cycle(() => {
        for (let pop = 0; pop < 3; pop += 1) expect(take(driver, 10).messages).toEqual([]);
        driver.engine.planSweep();
        expect(driver.engine.cycleCostBytes).toBeLessThan(16 * 1024 * 1024);
      });
    }
    const entries = driver.entries.slice(before);
    expect(entries.length).toBeGreaterThan(1);
    for (const { payload } of entries) expect(payload.length).toBeLessThan(5 * 1024 * 1024);
    expect(driver.engine.counters()).toMatchObject({ deadLetters: count, handouts: 0 });
  });

  test.each([
    ['on', 1, 'dead_lettered:max_deliveries'],
    ['off', 0, 'dropped:max_deliveries'],
  ] as const)(
    'while a disk is full, dead letters %s: nothing is filed',
    (deadLetter, left, end) => {
      const options = { maxDeliveries: 1, backoffMs: [1000, 5000], deadLetter, retryLimit: 0 };
      const driver = withShared(1, options);
      const change = { 'mode:ordered:pop:refuse': 1 };
      const counts = () => Object.fromEntries(driver.engine.state.groups.get(1)!.counts);
      driver.isDiskFull = true;
      take(driver, 1);
      driver.wait(60);
      expect(sweep(driver)).toBe(true);
      expect(driver.engine.counters()).toMatchObject({ deadLetters: 0, handouts: left });
      if (left === 0) {
        expect(counts()).toEqual({ ...change, delivered: 1, expired: 1, [end]: 1 });
        return;
      }
      driver.wait(4);
      expect(take(driver, 1).messages).toEqual([]);
      driver.wait(1);
      const again = take(driver, 1);
      const { receipt } = again.messages[0]!;
      expect(settle(driver, [{ receipt, status: 'failed' }])).toMatchObject([
        { code: 'ok', result: 'retry_scheduled', failures: 1 },
      ]);
      driver.isDiskFull = false;
      driver.wait(5);
      take(driver, 1);
      driver.wait(60);
      sweep(driver);
      expect(driver.engine.counters()).toMatchObject({ deadLetters: 1, handouts: 0 });
      expect(counts()).toEqual({
        ...change,
        delivered: 1,
        redelivered: 2,
        expired: 2,
        dead_letter_put_off: 2,
        [end]: 1,
      });
    },
  );

  test('what is given back untried never ends as a dead letter', () => {
    const driver = withShared(1, { maxDeliveries: 3 });
    for (let attempt = 1; attempt <= 50; attempt += 1) {
      const [message] = take(driver, 1).messages;
      expect(message).toMatchObject({ attempt });
      expect(settleOne(driver, message!, 'retry')).toBe('ok');
    }
    expect(driver.engine.state.handouts.charged.get(1)).toBe(0);
    expect(driver.deadLetters()).toEqual([]);
  });

  test.each([undefined, ''])(
    'a failure with the error %j keeps what the one before it said',
    (error) => {
      const driver = withShared(1, { backoffMs: [], retryLimit: 1 });
      settle(driver, [{ ...take(driver, 1).messages[0]!, status: 'failed', error: 'no stock' }]);
      const [again] = take(driver, 1).messages;
      const { receipt } = again!;
      const last = { receipt, status: 'failed', ...(error !== undefined && { error }) } as const;
      expect(settle(driver, [last])).toMatchObject([{ result: 'dead_lettered' }]);
      expect(driver.deadLetters()).toMatchObject([{ error: 'no stock' }]);
    },
  );

  test('a long error is cut between characters', () => {
    const driver = withShared(1);
    const { receipt } = take(driver, 1).messages[0]!;
    settle(driver, [{ receipt, status: 'failed', error: `a${'€'.repeat(200)}` }]);
    const { handouts } = driver.engine.state;
    expect(handouts.fields(handouts.first(1)).error).toBe(`a${'€'.repeat(85)}`);
  });

  test('a rejected message is filed at once; without dead letters it is dropped and said to be', () => {
    const driver = withShared(2);
    const [message] = take(driver, 1).messages;
    expect(settle(driver, [{ ...message!, status: 'dlq' }])).toMatchObject([
      { result: 'dead_lettered' },
    ]);
    const dropping = withShared(1, { deadLetter: 'off', retryLimit: 0 });
    const [other] = take(dropping, 1).messages;
    expect(settle(dropping, [{ ...other!, status: 'failed' }])).toMatchObject([
      { result: 'dropped' },
    ]);
    expect(dropping.deadLetters()).toEqual([]);
    expect(settle(dropping, [other!])).toMatchObject([{ result: 'none', exit: 'dropped' }]);
  });

  test('a receipt of another group, epoch or partition is refused by name', () => {
    const driver = withShared(2);
    const { messages } = take(driver, 2);
    const [message] = messages;
    expect(settle(driver, [message!], 'other')[0]?.code).toBe('receipt_wrong_group');
    expect(settle(driver, [message!], 'g')[0]?.code).toBe('ok');
    const target = { kind: 'end' } as const;
    driver.admin({ kind: 'seek', queue: 'q', partition: undefined, group: 'g', target }, 'seek');
    expect(settleOne(driver, messages[1]!)).toBe('receipt_revoked');
    driver.deleteQueue('q');
    expect(settleOne(driver, messages[1]!)).toBe('partition_gone');
  });

  test('a seek back delivers acked messages again, from the first attempt on', () => {
    const driver = withShared(3);
    const { messages } = take(driver, 3);
    settleOne(driver, messages[0]!);
    seekBack(driver);
    expect(take(driver, 3).messages).toMatchObject(
      [0, 1, 2].map((offset) => ({ offset, attempt: 1 })),
    );
    expect(settleOne(driver, messages[1]!)).toBe('receipt_revoked');
  });

  test.each<[how: string, again: (driver: EngineDriver) => void]>([
    ['a seek', seekBack],
    [
      'a seek in order',
      (driver) => {
        setMode(driver, { mode: CONSUMPTION.ORDERED });
        seekBack(driver);
        setMode(driver);
      },
    ],
    [
      'the deletion of its group',
      (driver) => {
        const command = { kind: 'deleteGroup', queue: 'q', group: 'g' } as const;
        driver.admin({ ...command, withRegistration: false }, 'deleteGroup');
        setMode(driver);
      },
    ],
  ])('a dead letter that %s delivers again is acked like any message', (_how, again) => {
    const driver = withShared(1);
    settleOne(driver, take(driver, 1).messages[0]!, 'dlq');
    again(driver);
    const { receipt } = take(driver, 1).messages[0]!;
    expect(settle(driver, [{ receipt }, { receipt }])).toMatchObject([
      { code: 'ok', result: 'acked' },
      { code: 'already_settled', result: 'already_settled', exit: undefined },
    ]);
  });

  test('a deleted group revokes its receipts, also where its row stays', () => {
    const driver = withShared(3);
    const { messages } = take(driver, 3);
    settleOne(driver, messages[0]!, 'dlq');
    const command = { kind: 'deleteGroup', queue: 'q', group: 'g' } as const;
    driver.admin({ ...command, withRegistration: true }, 'deleteGroup');
    expect(settleOne(driver, messages[1]!)).toBe('receipt_revoked');
    expect(driver.pop({ queue: 'q', group: 'g' }).messages[0]?.receipt).toBeUndefined();
  });

  test('retention takes leased messages; their acks are told', () => {
    const driver = withShared(3);
    driver.configure('q', { retentionEnabled: true, retentionSeconds: 30 });
    driver.wait(20);
    pushMany(driver, 2);
    const { messages } = take(driver, 4);
    driver.wait(15);
    driver.cycle(() => driver.engine.planRetention(100));
    expect(settle(driver, [messages[0]!])).toMatchObject([
      { code: 'message_gone', result: 'none' },
    ]);
    driver.wait(45);
    expect(take(driver, 9).messages).toMatchObject([
      { offset: 3, attempt: 2 },
      { offset: 4, attempt: 1 },
    ]);
    expect(settleOne(driver, messages[1]!)).toBe('message_gone');
    sweep(driver);
    expect(next(driver)).toBe(3);
  });

  test('retention may end between settled messages: what is left of them stays settled', () => {
    const driver = withShared(0);
    driver.configure('q', { retentionEnabled: true, retentionSeconds: 30 });
    for (let i = 0; i < 5; i += 1) {
      pushMany(driver, 1);
      driver.wait(5);
    }
    const { messages } = take(driver, 5);
    for (const i of [1, 2, 3]) settleOne(driver, messages[i]!);
    driver.wait(17);
    driver.cycle(() => driver.engine.planRetention(100));
    sweep(driver);
    expect(next(driver)).toBe(4);
    expect(settleOne(driver, messages[2]!)).toBe('already_settled');
    expect(settleOne(driver, messages[4]!)).toBe('ok');
  });

  test('a message that is not settled keeps those behind it from completedRetentionSeconds', () => {
    const driver = withShared(0);
    driver.configure('q', { retentionEnabled: true, completedRetentionSeconds: 5 });
    for (let i = 0; i < 3; i += 1) pushMany(driver, 1);
    const { messages } = take(driver, 3);
    const retained = (): number => {
      driver.cycle(() => driver.engine.planRetention(100));
      const { tail, logStart } = driver.engine.state.partitions;
      return tail.get(1) - logStart.get(1);
    };
    for (const i of [1, 2]) settleOne(driver, messages[i]!);
    driver.wait(10);
    expect(retained()).toBe(3);
    settleOne(driver, messages[0]!);
    expect(retained()).toBe(0);
  });

  test('what retention removed makes room for others without a pop of its group', () => {
    const driver = withShared(2500, { maxInFlight: 2500 }, { handoutsMax: 4740 });
    driver.checksRows = false;
    driver.configure('q', { retentionEnabled: true, retentionSeconds: 30 });
    const { messages } = take(driver, 2500);
    expect(messages).toHaveLength(2500);
    for (let i = 0; i < 12; i += 1) {
      setMode(driver, { group: `filler${i}`, options: { maxInFlight: 2500 } });
      take(driver, 2500, { group: `filler${i}` });
    }
    setMode(driver, { group: 'other' });
    driver.wait(31);
    pushMany(driver, 1);
    expect(take(driver, 1, { group: 'other' }).reason).toBe('node_cap');
    driver.cycle(() => driver.engine.planRetention(100));
    while (!sweep(driver)) expect(driver.engine.counters().handouts).toBeGreaterThan(0);
    expect(driver.engine.counters().handouts).toBe(0);
    expect(settleOne(driver, messages[0]!)).toBe('message_gone');
    expect(take(driver, 1, { group: 'other' }).messages).toMatchObject([{ offset: 2500 }]);
  });

  test('a lower maxDeliveries is judged at the next end of a delivery', () => {
    const driver = withShared(2, { expiryBackoffMs: [60_000], backoffMs: [120_000] });
    const { messages } = take(driver, 2);
    settleOne(driver, messages[0]!, 'failed');
    driver.wait(61);
    sweep(driver);
    setMode(driver, { options: { maxDeliveries: 1 } });
    driver.wait(60);
    sweep(driver);
    expect(driver.deadLetters()).toEqual([]);
    const again = [take(driver, 1), take(driver, 1)].flatMap((it) => it.messages);
    expect(again.map(({ attempt }) => attempt)).toEqual([2, 2]);
    driver.wait(61);
    sweep(driver);
    expect(driver.deadLetters()).toHaveLength(2);
  });

  test('after 1000 deliveries giving back counts, and ends the message at the limit @slow', () => {
    const driver = withShared(1, { maxDeliveries: 2 });
    const results = Array.from({ length: 1002 }, () => {
      const [message] = take(driver, 1).messages;
      return settle(driver, [{ receipt: message?.receipt, status: 'retry' }])[0]!.result;
    });
    expect(results.slice(-2)).toEqual(['released', 'dead_lettered']);
    expect(driver.deadLetters()).toHaveLength(1);
  });
});
