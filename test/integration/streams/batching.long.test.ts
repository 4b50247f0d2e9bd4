// The windows of a stream equal those of a plain model that sees one message at a time, whatever the
// size of the batches, and also when a limit makes the runner commit them in parts.

import { caseCount } from '@queen-ts/base/testing';
import { Stream } from '@queen-ts/client';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { createTestFollower } from '@queen-ts/server/testing';

const START_MS = Date.parse('2030-01-07T00:00:00Z');
const YEAR_MS = 365 * 86_400_000;
const MAX_FUTURE_MS = 3_600_000;

const KINDS = [
  { method: 'windowTumbling', options: { seconds: 4 }, sizeMs: 4000, slideMs: 4000 },
  { method: 'windowSliding', options: { size: 6, slide: 2 }, sizeMs: 6000, slideMs: 2000 },
  { method: 'windowCron', options: { every: 'second' }, sizeMs: 1000, slideMs: 1000 },
  { method: 'windowSession', options: { gap: 2 }, gapMs: 2000 },
];

const CASE = fc.record({
  gracePeriod: fc.constantFrom(0, 1, 5),
  byEventTime: fc.option(
    fc.record({
      allowedLateness: fc.constantFrom(0, 3),
      onLate: fc.constantFrom('drop', 'include'),
    }),
    { nil: undefined, freq: 4 },
  ),
  batchSize: fc.constantFrom(1, 2, 3, 7, 200),
  /** Large results exceed the body limit when a few windows close together. */
  padding: fc.constantFrom(0, 0, 1200),
  events: fc.array(
    fc.record({
      key: fc.constantFrom('a', 'b', 'c', 'filtered'),
      pauseMs: fc.constantFrom(0, 0, 500, 1000, 3000),
      skewMs: fc.constantFrom(0, 0, -1, -1000, -2000, -4000, -9000, 2000, YEAR_MS),
    }),
    { minLength: 8, maxLength: 24 },
  ),
});

/** Results as `[key, start, end, ids]` in the order of closing, and the number of late events. */
function model(kind, { gracePeriod, byEventTime }, events) {
  const results = [];
  let open = [];
  let clockMs = -Infinity;
  let lateCount = 0;
  const isDue = ({ end }) => end + gracePeriod * 1000 <= clockMs;
  const emit = (window) => {
    open = open.filter((other) => other !== window);
    results.push([window.key, window.start, window.end, window.ids]);
  };
  const keepsLate = byEventTime?.onLate === 'include';
  const addToFixed = ({ id, key }, timeMs) => {
    const last = timeMs - (timeMs % kind.slideMs);
    let isLate = false;
    for (let start = last; start + kind.sizeMs > timeMs; start -= kind.slideMs) {
      const own = { key, start, end: start + kind.sizeMs, ids: [id] };
      const same = open.find((it) => it.key === key && it.start === start);
      isLate ||= isDue(own);
      if (same) same.ids.push(id);
      else if (keepsLate || !isDue(own)) open.push(own);
    }
    return isLate;
  };
  const addToSession = ({ id, key }, timeMs, isFuture) => {
    const own = { key, start: timeMs, end: timeMs + kind.gapMs, ids: [id] };
    const old = open.find((it) => it.key === key);
    if (old && own.start <= old.end && old.start <= own.end) {
      [old.start, old.end] = [Math.min(old.start, own.start), Math.max(old.end, own.end)];
      old.ids.push(id);
      return false;
    }
    if (isDue(own) && !keepsLate) return true;
    open.push(own);
    if (isFuture) emit(own);
    else if (old) emit(old.start < own.start ? old : own);
    return isDue(own);
  };
  const addTo = kind.gapMs === undefined ? addToFixed : addToSession;
  for (const event of events) {
    const timeMs = byEventTime ? event.at : event.pushedMs;
    const isFuture = timeMs > event.pushedMs + MAX_FUTURE_MS;
    const isCounted = event.key !== 'filtered';
    if (isCounted && addTo(event, timeMs, isFuture)) lateCount += 1;
    if (!byEventTime) clockMs = timeMs;
    else if (isCounted && !isFuture) {
      clockMs = Math.max(clockMs, timeMs - byEventTime.allowedLateness * 1000);
    }
    const due = open.filter(isDue).toSorted((a, b) => a.end - b.end || a.key.localeCompare(b.key));
    for (const window of due) emit(window);
  }
  return { results, lateCount };
}

test.each(KINDS)(
  '$method does not depend on batching',
  async (kind) => {
    const env = { QUEEN_MAX_BODY_BYTES: '4096' };
    await using broker = await createTestFollower({ now: START_MS, env });
    const { client: queen, clock } = broker;
    let caseNumber = 0;
    const property = fc.property(CASE, async (given) => {
      const { gracePeriod, byEventTime, batchSize, padding, events } = given;
      const name = `case-${(caseNumber += 1)}`;
      for (const [id, { key, pauseMs, skewMs }] of events.entries()) {
        if (pauseMs > 0) await clock.advance(pauseMs);
        await queen.queue(name).push({ data: { id, key, at: clock.now() + skewMs } });
      }
      const time = byEventTime && { ...byEventTime, eventTime: ({ data }) => data.at };
      const errors = [];
      const keyed = Stream.from(queen.queue(name))
        .filter(({ data }) => data.key !== 'filtered')
        .keyBy(({ data }) => data.key);
      const running = await keyed[kind.method]({
        ...kind.options,
        gracePeriod,
        idleFlushMs: 0,
        ...time,
      })
        .reduce((ids, { id }) => ids.add(id), new Set())
        .map((ids, { key, windowStart, windowEnd }) => ({
          window: [key, windowStart, windowEnd, [...ids]],
          padding: 'x'.repeat(padding),
        }))
        .to(`${name}-out`)
        .run({ queryId: name, batchSize, onError: (error) => errors.push(error) });
      const isDone = () => expect(running.metrics().messagesTotal).toBe(events.length);
      await vi.waitFor(isDone, { timeout: 20_000, interval: 1 });
      await running.stop();
      const popAll = (queue) => queen.queue(queue).batch(1000).wait(false).pop();
      const stored = (await popAll(name)).map(({ data, createdAt }) => ({
        ...data,
        pushedMs: Date.parse(createdAt),
      }));
      expect(errors.filter(({ code }) => code !== 'future_event_time')).toEqual([]);
      expect({
        results: (await popAll(`${name}-out`)).map(({ data }) => data.window),
        lateCount: running.metrics().lateEventsTotal,
      }).toEqual(model(kind, given, stored));
    });
    await fc.assert(property, {
      seed: 35,
      numRuns: caseCount(200),
      endOnFailure: true,
    });
  },
  120_000,
);
