// Covers what the HTTP tests of timers cannot see: entries, checkpoints, purging, step sizes and
// node limits.

import { encodeUtf8, FAMILY } from '@queen-ts/base';
import { EFFECT, EntryHeadReader, nextStep, SEALING, singleEffects } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { EngineRestorer } from '../../engine-restorer.ts';
import { liveRanges } from '../../testing/live-ranges.ts';
import { dump, EngineDriver } from '../../testing.ts';
import { releasesOf } from '../../store/retained.ts';
import { Timers } from './state.ts';

const schedule = (timerKey, fields = {}) => ({
  op: 'schedule',
  queue: 'q',
  timerKey,
  partition: 'p',
  delayUs: 5_000_000,
  txn: undefined,
  headers: new Uint8Array(0),
  payload: encodeUtf8(JSON.stringify(timerKey)),
  sealing: SEALING.NONE,
  ...fields,
});
const cancel = (timerKey) => ({ op: 'cancel', queue: 'q', timerKey, txn: undefined });
const many = (count) => Array.from({ length: count }, (_, i) => schedule(`k${i}`));

function write(driver, operations, access?) {
  const idBase = driver.mintId(operations.length);
  return driver.plan({ kind: 'timers', operations, idBase, producerSub: 'me', access });
}

const pending = ({ engine }) => engine.state.feature(Timers).table.count;
const fire = (driver) => driver.cycle(() => driver.engine.planDue());

function kindsOf({ head }) {
  return Array.from(singleEffects(new EntryHeadReader(head)), ({ kind }) => kind);
}

test('each entry fires a bounded number of timers, and removes exactly those', () => {
  const driver = new EngineDriver();
  write(driver, many(300));
  expect(driver.engine.nextDeadlineUs()).toBe(driver.nowUs + 5_000_000);
  driver.wait(5);
  for (const count of [256, 44]) {
    fire(driver);
    const kinds = kindsOf(driver.entries.at(-1));
    const countOf = (kind) => kinds.filter((it) => it === kind).length;
    expect([countOf(EFFECT.APPEND), countOf('timerDelete')]).toEqual([count, count]);
  }
  expect(driver.engine.nextDeadlineUs()).toBe(Infinity);
});

test('a checkpoint holds the timers as they were, and its engine fires them', () => {
  const driver = new EngineDriver();
  write(driver, many(600), { tenant: 'acme' });
  write(driver, [schedule('a'), schedule('b', { queue: 'other' })]);
  const before = dump(driver.engine);
  const frozen = driver.engine.freeze();
  write(driver, [cancel('a')]);
  const restorer = new EngineRestorer({ payloads: driver.payloads, limits: driver.limits });
  for (const piece of frozen.pieces()) restorer.accept(piece);
  frozen.release();
  const restored = restorer.finish();
  expect(dump(restored)).toEqual(before);

  const last = driver.entries.at(-1)!;
  restored.apply(last);
  driver.wait(5);
  fire(driver);
  const { nowUs } = driver;
  restored.openCycle({ index: last.index + 1, nowUs, dateUs: nowUs, payloadSizeHint: 0 });
  restored.planDue();
  expect(restored.closeCycle()).toEqual({ ...driver.entries.at(-1), index: undefined });
});

test('a record stays on disk until its timer is replaced, cancelled or fired', () => {
  const driver = new EngineDriver({ queuesMax: 1 });
  write(driver, [schedule('a'), schedule('b'), schedule('c')]);
  const entry = driver.entries.at(-1)!;
  const { state } = driver.replica;
  const look = () => [liveRanges(state, entry).length, state.releases];
  expect(look()).toEqual([3, 0]);
  write(driver, [schedule('a', { delayUs: 1e9 }), cancel('b')]);
  expect(look()).toEqual([1, 2]);

  driver.push({ queue: 'takes the only place' });
  driver.wait(5);
  fire(driver);
  expect(dump(driver.replica).join()).toMatch(
    /"attempts":1,"lastError":"queue_limit [0-9a-f]{30}"/,
  );
  expect([look(), liveRanges(state, driver.entries.at(-1)!)]).toEqual([[1, 2], []]);
  driver.deleteQueue('takes the only place');
  driver.wait(1);
  fire(driver);
  expect(look()).toEqual([0, 3]);
});

test('a full disk and the switch hold timers back, also those without a delay', () => {
  const driver = new EngineDriver();
  driver.plan({ kind: 'setSwitches', timersFire: false });
  write(driver, [schedule('a', { delayUs: 0 })]);
  expect([pending(driver), driver.engine.nextDeadlineUs()]).toEqual([1, Infinity]);
  driver.plan({ kind: 'setSwitches', timersFire: true, timersSchedule: false });
  expect(write(driver, [schedule('b')]).code).toBe('timers_disabled');
  expect(write(driver, [cancel('b')]).kind).toBe('timers');
  driver.isDiskFull = true;
  fire(driver);
  expect(pending(driver)).toBe(1);
  driver.isDiskFull = false;
  driver.wait(1);
  fire(driver);
  expect(pending(driver)).toBe(0);
});

test('at the memory budget new timers are refused, and reschedules and cancels go on', () => {
  const driver = new EngineDriver({ stateBytesMax: 1000 });
  const large = { payload: encodeUtf8(JSON.stringify('x'.repeat(5000))) };
  let count = 0;
  while (write(driver, [schedule(`k${count}`, large)]).code !== 'state_full') count += 1;
  expect([count > 20, pending(driver)]).toEqual([true, count]);
  expect(write(driver, [schedule('k0'), cancel('k1')]).kind).toBe('timers');
});

test('the names of queues that do not exist yet are limited', () => {
  const driver = new EngineDriver({ queuesMax: 2 });
  write(driver, [schedule('k', { queue: 'a' }), schedule('k', { queue: 'b' })]);
  expect(write(driver, [schedule('k')]).message).toContain('QUEEN_MAX_QUEUES');
  expect(write(driver, [schedule('more', { queue: 'a' })]).kind).toBe('timers');
});

test('a tenant loses its timers in bounded steps', () => {
  const driver = new EngineDriver({ stepRowsMax: 10 });
  write(driver, many(25), { tenant: 'acme' });
  write(driver, many(1), { tenant: 'acme2' });
  const left: number[] = [];
  for (
    let command = { kind: 'deleteTenant', tenant: 'acme' };
    command !== undefined;
    left.push(pending(driver))
  ) {
    command = nextStep(command, driver.plan(command));
  }
  expect(left).toEqual([16, 6, 1]);
});

test("the message store hears of timers' releases in steps of about a 64th, and of no others", () => {
  const driver = new EngineDriver();
  const releases = () => releasesOf(driver.engine.state)(FAMILY.TIMERS);
  const cancelSome = (from, to) =>
    write(
      driver,
      many(to)
        .slice(from)
        .map((it) => cancel(it.timerKey)),
    );
  write(driver, many(600));
  driver.push({ queue: 'other' });
  driver.deleteQueue('other');
  cancelSome(0, 7);
  expect(releases()).toBe(0);
  cancelSome(7, 8);
  expect(releases()).toBe(8);
  cancelSome(8, 599);
  expect(releases()).toBe(599);
});
