// Tests the reads of queues, groups and messages for a group in pop mode.

import { CONSUMPTION, DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { countPartition } from '../../inspect/listings/counts.ts';
import { readGroup } from '../../inspect/listings/groups.ts';
import { readQueueDepth } from '../../inspect/listings/queue-depth.ts';
import { partitionStatus, statusAt } from '../../inspect/messages/message-status.ts';
import { readTotals } from '../../inspect/totals/queries.ts';
import { completed, EngineView } from '../../state/view.ts';
import type { EngineDriver } from '../../testing.ts';
import { GROUP } from '../../testing/deliveries.ts';
import { setMode, settle, settleOne, take, withShared } from '../../testing/pop-mode.ts';
import { readGroupMode, readInFlight } from './queries.ts';

const PARTITION = 1;

function shown(driver: EngineDriver): object {
  const { state } = driver.engine;
  const view = new EngineView(state, driver.nowUs);
  const filter = { group: GROUP, limit: 10, offset: 0 };
  const { pending, processing, ready } = completed(readQueueDepth(view, 'q', filter))!;
  const status = completed(partitionStatus(view, PARTITION));
  const counts = countPartition(view, state.tenants.queuesOf(DEFAULT_TENANT).get('q')!, 1);
  const [own] = completed(readGroup(view, { group: GROUP, limit: 1 }));
  const { inFlight } = completed(readGroupMode(view, { queue: 'q', group: GROUP }))!;
  return {
    inFlight: [inFlight.leased, inFlight.waiting, inFlight.holes, inFlight.latestDeadlineUs > 0],
    isLeased: own?.cursors[0]?.isLeased,
    depth: [pending, processing, ready],
    counts: [counts.pending, counts.processing],
    lag: own?.cursors[0]?.lag,
    statuses: Array.from({ length: 6 }, (_, offset) => statusAt(status, offset)[2]).join(''),
  };
}

function listed(driver: EngineDriver): unknown {
  const view = new EngineView(driver.engine.state, driver.nowUs);
  const all = { partition: undefined, state: undefined, after: undefined, limit: 10 };
  const found = completed(readInFlight(view, { queue: 'q', group: GROUP, ...all }));
  return found?.items.map(({ state }) => state);
}

test('settled messages count nowhere, and a lease counts for its message alone', () => {
  const driver = withShared(6);
  const { messages } = take(driver, 4);
  expect(settleOne(driver, messages[2]!)).toBe('ok');
  settle(driver, [{ receipt: messages[1]!.receipt, status: 'retry', delayMs: 0 }]);
  // 0 and 3 are leased, 1 is back, 2 is settled, 4 and 5 are fresh: the third letter of each status.
  expect(shown(driver)).toEqual({
    depth: [5, 2, 3],
    counts: [5, 2],
    lag: 5,
    statuses: 'onmonn',
    inFlight: [2, 1, 1, true],
    isLeased: true,
  });
});

test('what a time in pop mode has settled stays settled in order', () => {
  const driver = withShared(6);
  const { messages } = take(driver, 4);
  settle(driver, [messages[1]!, messages[2]!]);
  setMode(driver, { mode: CONSUMPTION.ORDERED, inFlight: 'force' });
  expect(shown(driver)).toMatchObject({
    depth: [4, 0, 4],
    lag: 4,
    statuses: 'nmmnnn',
    inFlight: [0, 0, 2, false],
    isLeased: false,
  });
  expect(listed(driver)).toEqual([]);
  expect(take(driver, 10).messages).toMatchObject([{ offset: 0 }]);
  expect(shown(driver)).toMatchObject({
    depth: [4, 1, 0],
    counts: [4, 1],
    inFlight: [1, 0, 2, true],
    isLeased: true,
  });
});

test('a message that waits behind its window is not ready', () => {
  const driver = withShared(2, { invisibleMs: 1000, expiryBackoffMs: [5000] });
  const [message] = take(driver, 1).messages;
  expect(listed(driver)).toEqual(['leased']);
  driver.wait(1);
  take(driver, 1);
  expect(listed(driver)).toEqual(['waiting', 'leased']);
  expect(shown(driver)).toMatchObject({ depth: [2, 1, 0], inFlight: [1, 1, 0, true] });
  expect(settleOne(driver, message!)).toBe('receipt_expired');
  driver.wait(5);
  expect(listed(driver)).toEqual(['ready', 'waiting']);
});

test('a window that ran out counts as over before any entry notices it', () => {
  const driver = withShared(2, { invisibleMs: 1000 });
  take(driver, 1);
  driver.wait(2);
  expect(shown(driver)).toMatchObject({ counts: [2, 0], isLeased: false });
});

test('a lease stops counting at its deadline, although its timer is rounded up to 1 ms', () => {
  const driver = withShared(1);
  driver.nowUs += 300;
  take(driver, 1);
  const deadlineUs = driver.engine.state.nowUs + 60_000_000;
  driver.nowUs = deadlineUs - 2000;
  driver.cycle(() => driver.engine.advanceTo(driver.nowUs));
  const inFlightAt = (nowUs: number) =>
    completed(readTotals(driver.engine.view(nowUs)))[0]!.groups[0]!.inFlight;
  expect([inFlightAt(deadlineUs - 1), inFlightAt(deadlineUs)]).toEqual([1, 0]);
});
