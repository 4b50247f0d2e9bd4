// Fetch on a node that lags or has no room. The engine is real; the test plays the node around it.

import { completed } from '@queen-ts/engine';
import { EngineDriver } from '@queen-ts/engine/testing';
import { BrokerError, Calendar, NO_OPENER } from '@queen-ts/protocol';
import { expect, test, vi } from 'vitest';
import { recordsOf } from '../testing/batches.ts';
import { FETCH_ROUTE } from './fetch.ts';

/** A topic of one lane with `count` records of a kilobyte. */
function topicWith(count) {
  const driver = new EngineDriver();
  driver.configure('t', { kafkaPartitions: 1 });
  if (count > 0) fill(driver, count);
  return driver;
}

const fill = (driver, length) =>
  driver.push(Array.from({ length }, () => ({ queue: 't', data: 'x'.repeat(1000) })));

function contextOf(node, leader = node) {
  const read = async (query, { from }) =>
    completed(query((from === 'leader' ? leader : node).engine.view(0)));
  return {
    broker: { read, payloads: leader.payloads, calendar: Calendar.UNCORRECTED },
    encryption: { opener: NO_OPENER },
    connection: { signal: { aborted: false } },
    port: {
      clock: { monotonicUs: () => 0 },
      settings: { fetchBytesMax: 2 ** 26 },
      counters: { fetchedRecords: 0 },
      paced: completed,
    },
    options: () => ({}),
    reserveNow: () => true,
  };
}

async function fetchFrom(context, fetchOffset) {
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 2 ** 26 }];
  const limits = { minBytes: 1, maxBytes: 2 ** 26, maxWaitMs: 10_000 };
  const request = { ...limits, topics: [{ topic: 't', partitions }] };
  const { responses } = await FETCH_ROUTE.handle(request, context);
  return recordsOf(Buffer.concat(responses[0].partitions[0].records)).map((it) => it.offset);
}

test('a member that lacks the topic or the offset catches up instead of reporting an error', async () => {
  for (const lagging of [new EngineDriver(), topicWith(1)]) {
    expect(await fetchFrom(contextOf(lagging, topicWith(3)), 2)).toEqual([2]);
  }
});

test('a response ends where the memory budget does', async () => {
  const context = { ...contextOf(topicWith(20)), reserveNow: (bytes) => bytes <= 8192 };
  expect(await fetchFrom(context, 5)).toEqual([5, 6, 7, 8, 9, 10]);
});

test('without memory for its first record, a Fetch waits for that much only', async () => {
  let room = 0;
  const reserve = vi.fn(async (bytes) => void (room = bytes));
  const context = { ...contextOf(topicWith(20)), reserve, reserveNow: (bytes) => bytes <= room };
  expect(await fetchFrom(context, 0)).toEqual([0, 1, 2]);
  expect(reserve.mock.calls).toEqual([[4096]]);
});

test('a Fetch whose lanes cannot be watched looks again after a pause', async () => {
  const driver = topicWith(0);
  const context = contextOf(driver);
  const after = vi.fn((_, task) => void (fill(driver, 1), task()));
  context.port.scheduler = { after };
  context.broker.waitForAppends = () => Promise.reject(new BrokerError('overloaded', 'too many'));
  expect(await fetchFrom(context, 0)).toEqual([0]);
  expect(after).toHaveBeenCalledExactlyOnceWith(250_000, expect.any(Function));
});
