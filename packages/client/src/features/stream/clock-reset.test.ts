// Windows and gates after the cluster's clock was reset. Times are seconds, and the clock was 1,000 ahead.

import { expect, test } from 'vitest';
import { compute } from './batch.ts';
import { slidingWindowGate, tokenBucketGate } from './gates.ts';
import { foldingReducer } from './reducers.ts';
import { sessionWindow, tumblingWindow } from './windows.ts';

const eventTime = ({ data }) => data * 1000;

/** One partition. A message is its push time, or that and its event time. Returns the closed windows. */
function partition(window, closedMax = 100) {
  const pipeline = { before: [], after: [], window, reducer: foldingReducer((n) => n + 1, 0) };
  const source = { partition: 'p', partitionId: 'p' };
  const state = { source, rows: new Map(), changes: new Map(), writtenAtMs: 0, report() {} };
  let offset = 0;
  return async (messages, now = 0) => {
    const inputs = messages.map((it) => {
      const [pushed, data = pushed] = [it].flat();
      const message = { data, offset: offset++, createdAt: new Date(pushed * 1000).toISOString() };
      const items = [{ message, value: data, context: { ...source, key: 'k' } }];
      return { message, items, timeMs: data * 1000 };
    });
    const closed = [];
    const times = { nowMs: now * 1000, brokerMs: now * 1000 };
    for (let isDue = true; isDue || inputs.length > 0;) {
      const { results, doneCount, windows } = await compute(pipeline, inputs, {
        state,
        closedMax,
        ...times,
      });
      closed.push(...results.map(({ context, value }) => [context.windowStart / 1000, value]));
      inputs.splice(0, doneCount);
      isDue = windows.nextDueMs <= windows.clockMs;
      Object.assign(times, { nowMs: windows.clockMs, brokerMs: windows.clockMs });
    }
    return closed;
  };
}

test.each([
  ['event time', tumblingWindow({ seconds: 10, eventTime })],
  ['any event time', tumblingWindow({ seconds: 10, eventTime, maxFuture: Infinity })],
  ['sessions of event time', sessionWindow({ gap: 5, eventTime })],
  ['push time', tumblingWindow({ seconds: 10 })],
  ['sessions of push time', sessionWindow({ gap: 5 })],
])('windows of %s count the messages before and after a reset', async (_, window) => {
  for (const closedMax of [1, 100]) {
    const feed = partition(window, closedMax);
    expect(await feed([1000, 1001, 10, 11, 12, 30])).toEqual([
      [1000, 2],
      [10, 3],
    ]);
  }
});

test('a backlog that got the date of the reset keeps its event times', async () => {
  const feed = partition(tumblingWindow({ seconds: 10, eventTime }));
  expect(await feed([1000, [10, 1010], [10, 1011], 11, 12, 30])).toEqual([
    [1000, 1],
    [1010, 2],
    [10, 2],
  ]);
});

test('a reset leaves the watermark of producers whose clocks were right', async () => {
  const feed = partition(tumblingWindow({ seconds: 10, eventTime }));
  expect(await feed([[1010, 10], [11, 5], [12, 6], 13, 30])).toEqual([[10, 2]]);
});

test('a flush closes the windows of the wrong dates', async () => {
  const feed = partition(tumblingWindow({ seconds: 10 }));
  expect([await feed([1000]), await feed([], 999), await feed([], 10)]).toEqual([
    [],
    [],
    [[1000, 1]],
  ]);
});

test.each([
  ['tokenBucketGate', tokenBucketGate({ capacity: 1, refillPerSec: 0.1 })],
  ['slidingWindowGate', slidingWindowGate({ limit: 1, windowSec: 10 })],
])('%s goes on after a reset', (_, gate) => {
  const state = {};
  const verdicts = [1000, 999, 10, 11, 21].map((at) => gate(1, { state, streamTimeMs: at * 1000 }));
  expect(verdicts).toEqual([true, false, true, false, true]);
});
