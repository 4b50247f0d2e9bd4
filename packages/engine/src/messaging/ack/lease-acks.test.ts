// Acks by lease: the same state as an ack of every message, and what only they can say.

import { ACK_ERROR, EXCEPTION_STATUS } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { ackCommand } from '../../testing/commands.ts';
import { data, GROUP, item, withMessages } from '../../testing/deliveries.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';

const exception = (popped, i, status, more = {}) => ({
  partition: popped.messages[i].partitionNumber,
  offset: status === 'release' ? undefined : popped.messages[i].offset,
  status: EXCEPTION_STATUS[status],
  ...more,
});

const command = (popped, lease = {}, acceptsLate = false) => ({
  kind: 'ackLeases',
  leases: [{ leaseId: popped.lease, except: [], ...lease }],
  acceptsLate,
});

const ackLease = (driver, ...args) => driver.plan(command(...args)).leases[0];

/** One message in each of `count` partitions, under one lease. */
function withPartitions(count, driver = new EngineDriver()) {
  driver.configure('q', { leaseTime: 1 });
  driver.push(
    Array.from({ length: count }, (_, i) => ({ queue: 'q', partition: `p${i}`, data: i })),
  );
  const pop = () => driver.pop({ queue: 'q', group: GROUP, partitions: 0 });
  return { driver, pop, popped: pop() };
}

describe.each([0, 1])('with a retry limit of %i', (retryLimit) => {
  const statuses = ['completed', 'failed', 'retry', 'dlq', 'pending'];
  const patterns = statuses.flatMap((a) => statuses.flatMap((b) => statuses.map((c) => [a, b, c])));

  test('every mix of exceptions leaves the state that an ack of each message leaves @slow', () => {
    for (const mix of patterns) {
      const pattern = ['completed', ...mix, 'completed'].slice(mix[0] === mix[1] ? 1 : 0);
      const [byLease, byMessage] = [0, 1].map(() => withMessages(pattern.length, { retryLimit }));
      const end = pattern.includes('pending') ? pattern.indexOf('pending') : pattern.length;
      const popped = byLease.pop();
      const except = pattern
        .slice(0, end + 1)
        .flatMap((it, i) =>
          it === 'completed' ? [] : exception(popped, i, it, { error: `e${i}` }),
        );
      expect(ackLease(byLease.driver, popped, { except }).rejected).toEqual([]);
      const twin = byMessage.pop();
      const items = pattern
        .slice(0, end)
        .map((it, i) => item(twin, i, it, it === 'completed' ? undefined : `e${i}`));
      byMessage.driver.ack(items, GROUP);
      expect(dump(byLease.driver.engine), pattern.join()).toEqual(dump(byMessage.driver.engine));
    }
  });
});

test('completes every partition of the lease, and a repeat changes nothing', () => {
  const { driver, pop, popped } = withPartitions(3);
  driver.push({ queue: 'q', partition: 'p0', data: 'next' });
  expect(ackLease(driver, popped)).toEqual({ completed: 3, rejected: [] });
  const next = pop();
  expect(data(next)).toEqual(['next']);
  expect(ackLease(driver, popped).completed).toBe(0);
  expect(ackLease(driver, next).completed).toBe(1);
});

test('`only` and `pending` keep the other partitions leased, and `release` takes the attempt back', () => {
  const { driver, pop, popped } = withPartitions(4);
  const only = Uint32Array.of(popped.messages[0].partitionNumber);
  expect(ackLease(driver, popped, { only }).completed).toBe(1);
  const except = [exception(popped, 1, 'pending'), exception(popped, 2, 'release')];
  expect(ackLease(driver, popped, { except })).toEqual({ completed: 1, rejected: [] });
  expect(pop().messages).toMatchObject([{ data: 2, attempt: 1 }]);
  expect(driver.extend(popped.lease, 5).renewed).toBe(1);
});

test('an exception outside the lease is rejected, and leaves its partition as it is', () => {
  const { driver, popped } = withPartitions(2);
  const except = [
    exception(popped, 0, 'failed', { offset: 99 }),
    exception(popped, 1, 'failed', { partition: 999 }),
  ];
  expect(ackLease(driver, popped, { except })).toEqual({
    completed: 1,
    rejected: [
      { partition: except[0].partition, error: ACK_ERROR.UNRESOLVABLE },
      { partition: 999, error: ACK_ERROR.INVALID_LEASE },
    ],
  });
  expect(driver.extend(popped.lease, 5).renewed).toBe(1);
});

test('a lease that has ended counts only when asked for, and not where another pop has taken over', () => {
  const { driver, popped } = withPartitions(3);
  driver.wait(2);
  expect(ackLease(driver, popped).completed).toBe(0);
  const taken = driver.pop({ queue: 'q', group: GROUP });
  expect(ackLease(driver, popped, {}, true).completed).toBe(2);
  expect(ackLease(driver, taken).completed).toBe(1);
});

test('in a conflating group a failure brings the newest message back, and a completion passes all', () => {
  const { driver } = withMessages(3);
  const pop = () => driver.pop({ queue: 'q', group: GROUP, conflation: true });
  const first = pop();
  ackLease(driver, first, { except: [exception(first, 0, 'failed')] });
  const second = pop();
  expect(data(second)).toEqual([2]);
  expect(ackLease(driver, second).completed).toBe(1);
  expect(data(pop())).toEqual([]);
});

test('a large request takes several steps, and its last outcome counts them all', () => {
  const driver = new EngineDriver({ ackStepCostBytes: 8192 });
  const { pop, popped } = withPartitions(50, driver);
  const except = popped.messages.slice(0, 20).map((_, i) => exception(popped, i, 'retry'));
  const first = command(popped, { except });
  first.leases.push({ leaseId: [1, 2, 3, 4], except: [] });
  let outcome = driver.plan(first);
  let steps = 1;
  for (; outcome.next !== undefined; steps += 1) outcome = driver.plan({ ...first, from: outcome });
  expect(steps).toBeGreaterThan(3);
  expect(outcome).toMatchObject({
    leases: [{ completed: 30 }, { completed: 0 }],
    queues: [{ acked: 30, failed: 20 }],
  });
  expect(data(pop())).toHaveLength(20);
});

describe.each([true, false])('a group begins to conflate (in the same entry: %s)', (isOneEntry) => {
  test.each(['pending', 'failed', 'dlq'])('an earlier lease takes %s for any message', (status) => {
    const [byLease, byMessage] = [0, 1].map(() => {
      const driver = new EngineDriver();
      driver.push([0, 1, 2].map((it) => ({ queue: 'q', partition: 'p', data: it })));
      const pops = () =>
        [undefined, true].map((conflation) =>
          driver.pop({ queue: 'q', partition: 'p', group: GROUP, batch: 3, conflation }),
        );
      return { driver, popped: (isOneEntry ? driver.cycle(pops) : pops())[0] };
    });
    const { popped } = byLease;
    const except = [exception(popped, 1, status), exception(popped, 2, 'pending')];
    expect(ackLease(byLease.driver, popped, { except }).rejected).toEqual([]);
    const items = [item(popped, 0), { ...item(popped, 1), status }];
    byMessage.driver.ack(status === 'pending' ? items.slice(0, 1) : items, GROUP);
    expect(dump(byLease.driver.engine)).toEqual(dump(byMessage.driver.engine));
  });
});

test('a conflated lease takes no exception for a message that it did not deliver', () => {
  const { driver } = withMessages(3);
  const popped = driver.pop({ queue: 'q', group: GROUP, conflation: true });
  const except = [exception(popped, 0, 'dlq', { offset: 1 })];
  expect(ackLease(driver, popped, { except }).rejected).toHaveLength(1);
});

test('a late ack of messages that retention has removed is the same in both forms', () => {
  const [byLease, byMessage] = [true, false].map((isByLease) => {
    const { driver, pop } = withMessages(2, { maxWaitTimeSeconds: 10 });
    const popped = pop();
    driver.wait(3600);
    driver.cycle(() => driver.engine.planRetention(9));
    const items = [item(popped, 0), item(popped, 1)];
    const plain = ackCommand(items, { hashKey: driver.hashKey, group: GROUP });
    driver.plan({ ...(isByLease ? command(popped) : plain), acceptsLate: true });
    return dump(driver.engine);
  });
  expect(byMessage).toEqual(byLease);
});
