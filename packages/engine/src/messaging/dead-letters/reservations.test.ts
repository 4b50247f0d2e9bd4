// Checks redrives to the failed group against a model: every group gets exactly its own messages.

import { CONSUMPTION } from '@queen-ts/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { EngineRestorer } from '../../engine-restorer.ts';
import { readTotals } from '../../inspect/totals/queries.ts';
import { completed } from '../../state/view.ts';
import { checkTotals, dump, EngineDriver } from '../../testing.ts';
import { setMode, settle } from '../../testing/pop-mode.ts';
import { Reservations } from './reservations.ts';

const queue = 'q';

function redrive(driver, letters = driver.deadLetters()) {
  const replays = letters.map(({ deadLetterId: id }) => ({
    kind: 'replayDeadLetter',
    id,
    messageId: driver.mintId(),
  }));
  return driver.plan({ kind: 'redrive', queue, replays, searched: { after: 0, before: 1e6 } });
}

/** Pops once and settles all with `status`. Returns the payloads. */
function consume(driver, group, status = 'completed', fields = {}) {
  const { messages } = driver.pop({ queue, group, batch: 3, ...fields });
  if (messages.length === 0 || fields.autoAck) return messages.map(({ data }) => data);
  if (messages[0].receipt === undefined) {
    const items = messages.map(({ partitionNumber: partition, id, lease }) => ({
      partition,
      id,
      lease,
      status,
    }));
    driver.ack(items, group);
  } else {
    const items = messages.map(({ receipt }) => ({ receipt, status }));
    settle(driver, items, group);
  }
  return messages.map(({ data }) => data);
}

function drain(driver, group, fields) {
  const all = [];
  for (let got; (got = consume(driver, group, 'completed', fields)).length > 0;) all.push(...got);
  return all;
}

function restored(driver) {
  const frozen = driver.engine.freeze();
  const restorer = new EngineRestorer({ payloads: driver.payloads, limits: driver.limits });
  for (const piece of frozen.pieces()) restorer.accept(piece);
  frozen.release();
  return restorer.finish();
}

const reserved = (engine) => String(dump(engine)).match(/reserves \[\d+, \d+\)/g) ?? [];

/** Group a has failed message 0 and gets its copy at offset 1; message 1 follows. */
function withCopy() {
  const driver = new EngineDriver();
  driver.push({ queue, data: 0 });
  consume(driver, 'a', 'dlq');
  expect(redrive(driver)).toMatchObject({ moved: 1 });
  driver.push({ queue, data: 1 });
  return driver;
}

test('every group gets each message once, and its own copies @slow', async () => {
  const group = fc.constantFrom('a', 'b', 'c');
  const step = fc.oneof(
    fc.tuple(fc.constantFrom('push', 'redrive')),
    fc.tuple(fc.constantFrom('completed', 'dlq', 'dlq', 'auto', 'abandon', 'switch'), group),
  );
  const run = (steps) => {
    const driver = new EngineDriver();
    driver.configure(queue, { leaseTime: 1 });
    const groups = { a: [], b: [], c: [], late: [] };
    const due = { a: [], b: [], c: [], late: [] };
    const isPop = {};
    for (const [i, [action, name]] of steps.entries()) {
      if (action === 'push') {
        driver.push({ queue, data: i });
        for (const list of Object.values(due)) list.push(i);
      } else if (action === 'redrive') {
        for (const letter of driver.deadLetters()) due[letter.group].push(letter.data);
        redrive(driver);
      } else if (action === 'switch') {
        isPop[name] = !isPop[name];
        const mode = isPop[name] ? CONSUMPTION.POP : CONSUMPTION.ORDERED;
        setMode(driver, { group: name, mode, inFlight: 'force' });
      } else if (action === 'abandon') {
        driver.pop({ queue, group: name, batch: 2 });
        driver.wait(2);
      } else {
        const fields = { autoAck: action === 'auto' };
        groups[name].push(...consume(driver, name, action, fields));
      }
      checkTotals(driver.engine, driver.engine.nowUs);
    }
    expect(dump(restored(driver))).toEqual(dump(driver.engine));
    for (const [name, got] of Object.entries(groups)) {
      const sorted = (list) => list.toSorted((x, y) => x - y);
      expect(sorted([...got, ...drain(driver, name)]), name).toEqual(sorted(due[name]));
    }
  };
  await fc.assert(fc.property(fc.array(step, { minLength: 15, maxLength: 40 }), run), {
    numRuns: 25,
  });
});

test.each([
  ['ordered', false],
  ['ordered', true],
  ['pop', false],
])(
  'a group in %s mode has nothing pending after its last own message (autoAck: %s)',
  (mode, autoAck) => {
    const driver = new EngineDriver();
    driver.push({ queue, data: 0 });
    if (mode === 'pop') setMode(driver, { group: 'slow' });
    consume(driver, 'a', 'dlq');
    redrive(driver);
    expect(consume(driver, 'slow', 'completed', { autoAck })).toEqual([0]);
    const [{ groups }] = completed(readTotals(driver.engine.view(driver.engine.nowUs)));
    const pending = Object.fromEntries(groups.map((it) => [it.group, it.pending]));
    expect(pending).toEqual({ a: 1, slow: 0 });
  },
);

test.each(['ordered', 'pop'])(
  'copies do not count for a slow or later group in %s mode',
  (mode) => {
    const driver = new EngineDriver();
    driver.push({ queue, partition: 'first', data: 'x' });
    drain(driver, 'a');
    if (mode === 'pop') setMode(driver, { group: 'slow' });
    drain(driver, 'slow');
    driver.push({ queue, data: 0 });
    driver.pop({ queue, group: 'slow' });
    // The copies alternate with plain messages, so each is a run of its own.
    for (let data = 1; data <= 40; data += 1) {
      consume(driver, 'a', 'dlq', { batch: 1 });
      redrive(driver);
      drain(driver, 'a');
      driver.push({ queue, data });
    }
    const { messages } = driver.pop({ queue, group: 'late', batch: 1 });
    expect(messages).toMatchObject([{ data: 'x' }]);
    for (const engine of [driver.engine, restored(driver)]) {
      checkTotals(engine, driver.engine.nowUs);
      const [{ groups, pending }] = completed(readTotals(engine.view(driver.engine.nowUs)));
      expect(Object.fromEntries(groups.map((it) => [it.group, it.pending]))).toEqual({
        a: 1,
        slow: 41,
        late: 42,
      });
      expect(pending).toBe(42);
    }
  },
);

function pendingByGroup(driver) {
  checkTotals(driver.engine, driver.engine.nowUs);
  const [{ groups }] = completed(readTotals(driver.engine.view(driver.engine.nowUs)));
  return Object.fromEntries(groups.map((it) => [it.group, it.pending]));
}

test('a copy does not count for a group that a seek has put in front of it', () => {
  const driver = new EngineDriver();
  driver.push({ queue, data: 0 });
  drain(driver, 'b');
  consume(driver, 'a', 'dlq');
  driver.wait(5);
  const atUs = driver.nowUs;
  redrive(driver);
  driver.plan({ kind: 'seek', queue, group: 'b', target: { kind: 'instant', atUs }, from: 0 });
  expect(pendingByGroup(driver)).toEqual({ a: 1, b: 0 });
});

test('a copy for queue mode does not count for a group that has yet to read its partition', () => {
  const driver = new EngineDriver();
  driver.push({ queue, partition: 'first', data: 'x' });
  drain(driver, 'b');
  drain(driver, undefined);
  driver.push({ queue, data: 0 });
  consume(driver, undefined, 'dlq');
  redrive(driver);
  expect(pendingByGroup(driver)).toMatchObject({ b: 1 });
});

test('a replay for a deleted group must say who gets it', () => {
  const driver = new EngineDriver();
  driver.push({ queue, data: 0 });
  consume(driver, 'a', 'dlq');
  driver.plan({ kind: 'deleteGroup', queue, group: 'a', withRegistration: true, from: 0 });
  expect(redrive(driver)).toMatchObject({ message: expect.stringContaining('onlyFailedGroup') });
});

test('a pop of one partition and a conflating group pass the copy too', () => {
  const driver = withCopy();
  expect(drain(driver, 'pinned', { partition: 'Default' })).toEqual([0, 1]);
  expect(drain(driver, 'newest', { conflation: true })).toEqual([1]);
  expect(consume(driver, 'a', 'dlq')).toEqual([0, 1]);
  redrive(driver);
  expect(drain(driver, 'newest')).toEqual([]);
  expect(drain(driver, 'late', { conflation: true }).at(-1)).toBe(1);
});

test('consecutive copies of one group are one row, which goes with the queue', () => {
  const driver = withCopy();
  consume(driver, 'a', 'dlq');
  redrive(driver);
  expect(reserved(driver.engine)).toEqual(['reserves [1, 2)', 'reserves [3, 5)']);
  driver.deleteQueue(queue);
  driver.cycle(() => driver.engine.planHousekeeping(10));
  expect(reserved(driver.engine)).toEqual([]);
});

test('an idle group does not keep the copy from retention, and the failed group does', () => {
  const driver = new EngineDriver();
  driver.configure(queue, { retentionEnabled: true, completedRetentionSeconds: 1 });
  driver.push({ queue, data: 0 });
  consume(driver, 'idle');
  consume(driver, 'a', 'dlq');
  redrive(driver);
  driver.wait(5);
  driver.cycle(() => driver.engine.planRetention(10));
  expect(reserved(driver.engine)).toHaveLength(1);
  expect(drain(driver, 'a')).toEqual([0]);
  driver.cycle(() => driver.engine.planRetention(10));
  expect(reserved(driver.engine)).toEqual([]);
});

test('at the memory budget the dead letter is kept', () => {
  const driver = new EngineDriver({ stateBytesMax: 1 });
  driver.push({ queue, data: 0 });
  consume(driver, 'a', 'dlq');
  expect(redrive(driver)).toMatchObject({ kind: 'refused', code: 'state_full' });
  expect(driver.deadLetters()).toHaveLength(1);
});

test.each(['repair', 'pop'])('a %s of a conflating group takes its own newest message', (how) => {
  const driver = new EngineDriver();
  driver.pop({ queue, group: 'newest', conflation: true });
  for (const data of ['old', 'new']) {
    driver.push({ queue, id: data, data });
    consume(driver, 'other', 'dlq');
    redrive(driver, driver.deadLetters().slice(0, 1));
  }
  const place = { queue, group: 'newest', partition: 'Default' };
  if (how === 'pop') consume(driver, 'newest', 'dlq');
  else driver.plan({ kind: 'repair', ...place, action: 'dlq', error: 'by hand' });
  expect(driver.deadLetters().at(-1)).toMatchObject({ group: 'newest', id: 'new', offset: 2 });
  expect(drain(driver, 'newest')).toEqual([]);
});

test('a conflating group gets its newest message behind any number of copies for others', () => {
  const driver = new EngineDriver();
  driver.checksRows = false;
  const failBoth = () => {
    for (const group of ['a', 'b']) {
      consume(driver, group, 'dlq');
      redrive(driver);
    }
  };
  const repair = (group) =>
    driver.plan({ kind: 'repair', queue, group, partition: 'Default', action: 'dlq', error: '' });
  driver.configure(queue);
  driver.pop({ queue, group: 'repaired', conflation: true });
  driver.push({ queue, data: 'old' });
  failBoth();
  driver.push({ queue, data: 'new' });
  for (let i = 0; i < 150; i += 1) failBoth();
  expect(driver.engine.state.feature(Reservations).table.count).toBeGreaterThan(300);
  expect(drain(driver, 'newest', { conflation: true })).toEqual(['new']);
  repair('repaired');
  expect(driver.deadLetters()).toMatchObject([{ group: 'repaired', data: 'new' }]);
});
