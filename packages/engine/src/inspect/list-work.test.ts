// A filtered list does work for its page, and none for the rows that cannot match.

import { encodeUtf8 } from '@queen-ts/base';
import { MISSED_POLICIES, SEALING } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { EngineRestorer } from '../engine-restorer.ts';
import { readSchedules } from '../features/schedules/queries.ts';
import { readTraceNames } from '../features/traces/queries.ts';
import { readDeadLetters } from '../messaging/dead-letters/list.ts';
import { completed, EngineView } from '../state/view.ts';
import type { Read } from '../state/view.ts';
import { EngineDriver, jobsCommand } from '../testing.ts';
import { pushMany, settle, take, withShared } from '../testing/pop-mode.ts';
import { callsCommand } from '../testing/jobs.ts';
import { readQueues } from './listings/list-queues.ts';
import { readMessages } from './messages/message-list.ts';
import { MESSAGE_STATUSES } from './messages/message-status.ts';
import { readTotals } from './totals/queries.ts';

const MANY = 1000;
const EVERY_MESSAGE = {
  queue: 'q',
  partition: '',
  namespace: '',
  task: '',
  status: undefined,
  fromUs: 0,
  toUsExclusive: Infinity,
  limit: 10_000,
  offset: 0,
};

/** Ends a slice at every step. */
class SteppingView extends EngineView {
  override spend(): boolean {
    return true;
  }
}

function inFewSteps<T>(driver: EngineDriver, read: (view: EngineView) => Read<T>): T {
  const slices = read(new SteppingView(driver.engine.state, driver.nowUs));
  for (let steps = 0; steps < MANY / 10; steps += 1) {
    const slice = slices.next();
    if (slice.done === true) return slice.value;
  }
  throw new Error('the read takes too many steps');
}

function newDriver(): EngineDriver {
  const driver = new EngineDriver();
  driver.checksRows = false;
  return driver;
}

function fileDeadLetters(driver: EngineDriver, queue: string, count: number): void {
  driver.push(Array.from({ length: count }, (_, i) => ({ queue, partition: `p${i}` })));
  const { lease, messages } = driver.pop({ queue, batch: count, partitions: count });
  driver.ack(
    messages.map((it) => ({ partition: it.partitionNumber, id: it.id, lease, status: 'dlq' })),
  );
}

test("dead letters are listed without a look at another queue's", () => {
  const driver = newDriver();
  fileDeadLetters(driver, 'q', 2);
  fileDeadLetters(driver, 'large', MANY);
  const page = inFewSteps(driver, (view) => readDeadLetters(view, { queue: 'q', limit: 5 }));
  expect(page.deadLetters.map(({ queue }) => queue)).toEqual(['q', 'q']);
});

test.each([
  ['many partitions', (i) => `p${i}`],
  ['one partition', () => 'p0'],
])('a listing of queues does not walk the dead letters of %s', (_, partitionOf) => {
  const driver = newDriver();
  const settleAll = (count, status) => {
    driver.push(
      Array.from({ length: count }, (_, i) => ({ queue: 'q', partition: partitionOf(i) })),
    );
    const { lease, messages } = driver.pop({ queue: 'q', batch: count, partitions: count });
    driver.ack(messages.map((it) => ({ partition: it.partitionNumber, id: it.id, lease, status })));
  };
  settleAll(MANY, 'dlq');
  driver.list();
  settleAll(2, 'completed');
  settleAll(1, 'dlq');
  expect(inFewSteps(driver, (view) => readQueues(view, {}))).toMatchObject([
    { messages: { total: MANY + 3, completed: 2, deadLetter: MANY + 1 } },
  ]);
});

test.each([1, 2, 3, 4, 5, 6])(
  'a list of dead letters goes on if one is removed after %i steps',
  (steps) => {
    const driver = newDriver();
    for (const queue of ['a', 'b', 'a', 'b']) fileDeadLetters(driver, queue, 2);
    const all = completed(readDeadLetters(driver.engine.view(0), { limit: 10 })).deadLetters;
    const read = readDeadLetters(new SteppingView(driver.engine.state, 0), { limit: 10 });
    for (let i = 0; i < steps + 2; i += 1) read.next();
    const { id, partitionNumber: partition, transactionId } = all[steps]!;
    driver.plan({ kind: 'deleteDeadLetters', partition, transactionId });
    expect(driver.deadLetters()).toHaveLength(7);
    expect(completed(read).deadLetters.map((it) => it.id)).toEqual(
      all.map((it) => it.id).filter((it) => it !== id),
    );
  },
);

test('messages are listed without a look at those that are older or have another status', () => {
  const driver = withShared(0, { backoffMs: [3_600_000] });
  driver.checksRows = false;
  for (let i = 0; i < MANY; i += 1) pushMany(driver, 1);
  // The first is a dead letter, the second is in a backoff, the third is leased, and the last is not delivered.
  const { messages } = take(driver, MANY - 1);
  const statuses = ['dlq', 'failed', undefined] as const;
  settle(
    driver,
    messages.flatMap(({ receipt }, i) =>
      i === 2 ? [] : { receipt, status: statuses[i] ?? 'completed' },
    ),
  );
  const all = completed(readMessages(driver.engine.view(driver.nowUs), EVERY_MESSAGE)).messages;
  expect(all).toHaveLength(MANY);
  for (const status of [undefined, ...MESSAGE_STATUSES]) {
    const filter = { ...EVERY_MESSAGE, status, limit: 3, fromUs: driver.nowUs - 3_600_000_000 };
    const page = inFewSteps(driver, (view) => readMessages(view, filter)).messages;
    const expected = all.filter((it) => (status ?? it.status) === it.status).slice(0, 3);
    expect(
      page.map(({ offset }) => offset),
      status,
    ).toEqual(expected.map(({ offset }) => offset));
    expect(page.length, status).toBeGreaterThan(0);
  }
});

test("a queue's schedules, paused ones too, are listed without a look at the others", () => {
  const driver = newDriver();
  const put = (name: string, queue: string): unknown => {
    const [headers, payload, fingerprint] = [encodeUtf8(''), encodeUtf8('1'), encodeUtf8('')];
    const timing = { cron: '', timezone: '', everyMs: 1e9, missed: MISSED_POLICIES[0] } as const;
    const definition = { ...timing, queue, partition: 'p', headers, payload, fingerprint };
    return driver.plan({ kind: 'schedule', op: 'put', name, definition, sealing: SEALING.WAIVED });
  };
  for (let i = 0; i < MANY / 5; i += 1) put(`a${i}`, 'large');
  for (const name of ['b1', 'b2', 'b3', 'b4', 'b5', 'c']) put(name, 'q');
  driver.plan({ kind: 'schedule', op: 'pause', name: 'b2' });
  driver.plan({ kind: 'schedule', op: 'delete', name: 'b3' });
  put('b4', 'large');
  const names = (prefix: string, after: string): string[] =>
    inFewSteps(driver, (view) =>
      readSchedules(view, { queue: 'q', prefix, after, limit: 9 }),
    ).schedules.map(({ name }) => name);
  expect(names('', '')).toEqual(['b1', 'b2', 'b5', 'c']);
  expect(names('b', 'b1')).toEqual(['b2', 'b5']);
});

test('the number of trace names is kept, across expiry and a checkpoint', () => {
  const driver = newDriver();
  driver.push(['a', 'b'].map((queue) => ({ queue })));
  const trace = (name: string, retentionSeconds: number, partition: number): unknown => {
    const event = { transactionId: 't', names: [name], eventType: 'e', data: '1', traceId: 'id' };
    return driver.plan({ kind: 'trace', partition, event, retentionSeconds });
  };
  for (let i = 0; i < MANY / 5; i += 1) trace(`n${i}`, 600, 1);
  trace('n0', 1, 2);
  trace('short', 1, 2);
  const page = { limit: 1, offset: 0 };
  const firstPage = (): unknown => inFewSteps(driver, (view) => readTraceNames(view, page));
  expect(firstPage()).toMatchObject({ rows: [{ name: 'n0', events: 2 }], total: MANY / 5 + 1 });

  const frozen = driver.replica.freeze();
  const restorer = new EngineRestorer({ payloads: driver.payloads, limits: driver.limits });
  for (const piece of frozen.pieces()) restorer.accept(piece);
  frozen.release();
  expect(completed(readTraceNames(restorer.finish().view(0), page))).toEqual(firstPage());

  driver.wait(10);
  driver.cycle(() => driver.engine.planDue());
  expect(firstPage()).toMatchObject({ rows: [{ name: 'n0', events: 1 }], total: MANY / 5 });
});

test('the totals look at a partition that only waits once, until it is leased again', () => {
  const driver = newDriver();
  const count = 5 * MANY;
  driver.configure('q', { backoffMs: [3_600_000] });
  driver.push(Array.from({ length: count }, (_, i) => ({ queue: 'q', partition: `p${i}` })));
  for (let left = count; left > 0;) {
    const { lease, messages } = driver.pop({ queue: 'q', batch: MANY, partitions: MANY });
    driver.ack(
      messages.map((it) => ({ partition: it.partitionNumber, id: it.id, lease, status: 'failed' })),
    );
    left -= messages.length;
  }
  const totals = () => completed(readTotals(new EngineView(driver.engine.state, driver.nowUs)));
  expect(totals()).toMatchObject([{ pending: count, inFlight: 0 }]);
  expect(inFewSteps(driver, readTotals)).toMatchObject([{ pending: count, inFlight: 0 }]);
  driver.wait(3601);
  driver.pop({ queue: 'q', batch: 7, partitions: 7 });
  expect(totals()).toMatchObject([{ pending: count, inFlight: 7 }]);
});

test('the totals look at a waiting parent once, until its partition changes @slow', () => {
  const driver = newDriver();
  const ids = Array.from({ length: 5 * MANY }, (_, i) => `p${i}`);
  for (const id of ids) {
    const item = { queue: 'q', group: 'g', id, partition: id, payload: 1 };
    driver.plan(jobsCommand([item], driver.mintId()));
    const { lease } = driver.pop({ queue: 'q', group: 'g', partition: id, batch: 1 });
    const child = { queue: 'c', id: `child-${id}`, payload: 1 };
    driver.plan(callsCommand(driver, { id, leaseId: lease }, [child]));
  }
  driver.wait(100);
  const read = (view) => readTotals(view, { queue: 'q' });
  const totals = () => completed(read(new EngineView(driver.engine.state, driver.nowUs)));
  const withLag = (seconds) => [{ groups: [{ lagWithoutParentsSeconds: seconds }] }];
  expect(totals()).toMatchObject(withLag(0));
  expect(inFewSteps(driver, read)).toMatchObject(withLag(0));
  driver.plan({ kind: 'changeJob', id: `child-${ids.at(-1)}`, action: 'cancel' });
  while (driver.engine.nextDeadlineUs() <= driver.nowUs + 10)
    driver.cycle(() => driver.engine.planDue());
  // The lag of a task counts from its wake-up.
  driver.wait(100);
  expect(totals()).toMatchObject(withLag(expect.closeTo(100, -1)));
});
