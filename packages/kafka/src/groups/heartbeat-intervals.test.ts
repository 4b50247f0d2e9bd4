// Members that start spread over one interval, and wait as long as they are told.

import { expect, test } from 'vitest';
import { HeartbeatIntervals } from './heartbeat-intervals.ts';

test.each([
  { members: 200, moments: 200, shortestMs: 5000 },
  { members: 1000, moments: 50, shortestMs: 4905 },
])('$members members send at $moments moments', ({ members, moments, shortestMs }) => {
  const intervals = new HeartbeatIntervals();
  let times = Array.from({ length: members }, (_, i) => (i * 5000) / members);
  const waits = [];
  for (let round = 0; round < 4; round += 1) {
    times = times.map((nowMs) => {
      waits.push(intervals.next(nowMs, 5000));
      return nowMs + waits.at(-1);
    });
  }
  expect(new Set(times).size).toBe(moments);
  expect([Math.min(...waits), Math.max(...waits)]).toEqual([shortestMs, 5000]);
  expect(intervals.next(60_050, 5000)).toBe(5000);
});
