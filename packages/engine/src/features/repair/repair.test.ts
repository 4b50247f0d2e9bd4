// Repair and purge in the engine, for both modes of a group.

import { nextStep } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { DeliveryNotes } from '../../messaging/delivery-notes/state.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { setMode, settle } from '../../testing/pop-mode.ts';

const AT = { queue: 'q', group: 'g' };
const ALL = { ...AT, batch: 100, partitions: 0 };

function start({ isPopMode = false, limits = {} } = {}) {
  const driver = new EngineDriver(limits);
  driver.configure('q', { backoffMs: [600_000], retryLimit: 5, leaseTime: 600 });
  driver.push(['a', 'b', 'c'].map((id) => ({ queue: 'q', partition: 'p', id })));
  if (isPopMode) setMode(driver, { options: { backoffMs: [600_000] } });
  return driver;
}

function ack(driver, { receipt, partitionNumber: partition, id, lease }, status, error) {
  if (receipt) return settle(driver, [{ receipt, status, error }]);
  return driver.ack([{ partition, id, lease, status, error }], 'g');
}

const repair = (driver, action, fields = {}) =>
  driver.plan({ kind: 'repair', ...AT, partition: 'p', action, error: 'by hand', ...fields });
const ids = (driver, fields = ALL) =>
  driver
    .pop(fields)
    .messages.map(({ id }) => id)
    .join('');

/** Runs all steps, calling `between` after each but the last. */
function purge(driver, fields = {}, between = () => {}) {
  let command = {
    kind: 'purgeQueue',
    queue: 'q',
    withDeadLetters: false,
    isDryRun: false,
    ...fields,
  };
  for (let steps = 1; ; steps += 1) {
    const outcome = driver.plan(command);
    command = nextStep(command, outcome);
    if (command === undefined) return { ...outcome, steps };
    between();
  }
}

describe.each([
  ['an ordered group', false],
  ['a group in pop mode', true],
])('%s', (_, isPopMode) => {
  function startFailed() {
    const driver = start({ isPopMode });
    ack(driver, driver.pop({ ...AT, batch: 1 }).messages[0], 'failed', 'no such customer');
    return driver;
  }

  test.each([
    ['retry', 'abc', []],
    ['skip', 'bc', []],
    ['dlq', 'bc', [{ id: 'a', retryCount: 1, error: 'by hand (last error: no such customer)' }]],
  ])('%s ends the backoff of the head', (action, left, letters) => {
    const driver = startFailed();
    driver.signals();
    expect(repair(driver, action)).toMatchObject({ result: 'done', offset: 0, isRevoked: false });
    expect(driver.signals()).not.toEqual([]);
    expect(ids(driver)).toBe(left);
    expect(driver.deadLetters()).toMatchObject(letters);
  });

  test.each(['retry', 'skip', 'dlq'])('%s takes the head from a stuck worker', (action) => {
    const driver = start({ isPopMode });
    const [held] = driver.pop({ ...AT, batch: 1 }).messages;
    expect(repair(driver, action).isRevoked).toBe(true);
    expect(ids(driver)).toBe(action === 'retry' ? 'abc' : 'bc');
    ack(driver, held, 'dlq');
    expect(driver.deadLetters()).toHaveLength(action === 'dlq' ? 1 : 0);
  });

  test('a message that was never delivered can be skipped, until none is left', () => {
    const driver = start({ isPopMode });
    driver.plan({ kind: 'setPause', ...AT, pause: {} });
    const offsets = ['retry', 'skip', 'dlq', 'skip'].map((it) => repair(driver, it).offset);
    expect(offsets).toEqual([0, 0, 1, 2]);
    expect(repair(driver, 'skip').result).toBe('nothingPending');
  });

  test('a repair that expects another head changes nothing', () => {
    const driver = startFailed();
    repair(driver, 'skip', { offset: 0 });
    const entries = driver.entries.length;
    expect(repair(driver, 'skip', { offset: 0 })).toMatchObject({ result: 'headMoved', offset: 1 });
    expect(driver.entries).toHaveLength(entries);
  });

  test('the head is past what a purge removed, and its backoff holds nothing back', () => {
    const driver = startFailed();
    expect(purge(driver).messages).toBe(3);
    driver.push(['d', 'e'].map((id) => ({ queue: 'q', partition: 'p', id })));
    expect(repair(driver, 'dlq').offset).toBe(3);
    expect(ids(driver)).toBe('e');
  });

  test('after a purge, the next message is delivered at once', () => {
    const driver = startFailed();
    purge(driver);
    driver.push({ queue: 'q', partition: 'p', id: 'd' });
    expect(ids(driver)).toBe('d');
  });

  test('a purged message that a worker fails is not delivered again', () => {
    const driver = start({ isPopMode });
    const [held] = driver.pop({ ...AT, batch: 1 }).messages;
    purge(driver);
    ack(driver, held, 'failed');
    driver.push({ queue: 'q', partition: 'p', id: 'd' });
    expect(ids(driver)).toBe('d');
  });
});

test('the head of a conflating group is the message that it was given', () => {
  const driver = start();
  driver.pop({ ...AT, conflation: true });
  driver.push({ queue: 'q', partition: 'p', id: 'd' });
  expect(repair(driver, 'dlq').offset).toBe(2);
  expect(ids(driver)).toBe('d');
});

test('a repair names what is missing', () => {
  const driver = start();
  const results = [{ queue: 'x' }, {}].map((it) => repair(driver, 'skip', it).result);
  driver.pop(AT);
  results.push(repair(driver, 'skip', { partition: 'x' }).result);
  expect(results).toEqual(['noQueue', 'noGroup', 'noPartition']);
});

test('a purge works in steps, and keeps options, groups, ids and what is pushed meanwhile', () => {
  const driver = start({ limits: { stepRowsMax: 4 } });
  driver.push(Array.from({ length: 10 }, (_, i) => ({ queue: 'q', partition: `p${i}` })));
  driver.pop({ ...AT, partition: 'p9', autoAck: true });
  const pushLate = () => void driver.push({ queue: 'q', partition: 'p8', id: `${driver.nowUs}` });
  expect(purge(driver, {}, pushLate)).toMatchObject({ messages: 13, steps: 3 });
  const { options, groups, retainedMessages } = driver.replica.state.queues.get(1);
  expect([options.retryLimit, groups.length, retainedMessages]).toEqual([5, 1, 2]);
  expect(driver.pop(ALL).messages.map(({ offset }) => offset)).toEqual([1, 2]);
  expect(driver.push({ queue: 'q', partition: 'p', id: 'a' })[0].status).toBe('duplicate');
});

test('a purge keeps dead letters unless told otherwise, and a dry run only counts', () => {
  const driver = start({ limits: { stepRowsMax: 1 } });
  driver.pop(AT);
  for (const _ of 'ab') repair(driver, 'dlq');
  const entries = driver.entries.length;
  const asked = { withDeadLetters: true, isDryRun: true };
  expect(purge(driver, asked)).toMatchObject({ messages: 3, deadLetters: 2, deadLettersKept: 0 });
  expect(driver.entries).toHaveLength(entries);
  expect(purge(driver)).toMatchObject({ messages: 3, deadLetters: 0, deadLettersKept: 2 });
  expect(driver.deadLetters().map(({ id }) => id)).toEqual(['a', 'b']);
  expect(purge(driver, { withDeadLetters: true })).toMatchObject({ deadLetters: 2, steps: 2 });
});

test('a purge does not go on in a new queue of the same name', () => {
  const driver = start({ limits: { stepRowsMax: 1 } });
  driver.push({ queue: 'q', partition: 'second' });
  const outcome = purge(driver, {}, () => {
    driver.deleteQueue('q');
    driver.push(['x', 'y'].map((id) => ({ queue: 'q', partition: id, id })));
  });
  expect(outcome).toMatchObject({ found: true, messages: 3 });
  expect(ids(driver)).toBe('xy');
});

test.each([
  ['a seek back', { kind: 'seek', target: { kind: 'instant', atUs: 0 } }],
  ['the deletion of its cursors', { kind: 'deleteGroup', withRegistration: false }],
])('%s forgets every skip of a group', (_, fields) => {
  const driver = start();
  driver.checksRows = false;
  driver.push(Array.from({ length: 1100 }, () => ({ queue: 'q', partition: 'p' })));
  driver.pop({ ...AT, batch: 1, autoAck: true });
  for (let i = 0; i < 1100; i += 1) repair(driver, 'skip');
  const notes = () => driver.engine.view(driver.nowUs).state.feature(DeliveryNotes).table.count;
  expect(notes()).toBe(1100);
  for (let command = { ...AT, ...fields }; command;)
    command = nextStep(command, driver.plan(command));
  expect(notes()).toBe(0);
});
