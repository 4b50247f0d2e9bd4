import { expect, it } from 'vitest';
import { passes } from '../figure.ts';
import { CALM, HUNDREDS, sdkGoalText, SINGLES, wantedFigures } from './loads.ts';
import type { PeerRates } from './peer.ts';

function rates(ackedPerSecond: number, pushP50Ms = 1): PeerRates {
  return {
    pushedPerSecond: ackedPerSecond,
    ackedPerSecond,
    pushP50Ms,
    pushP99Ms: 2 * pushP50Ms,
    cpuSecondsPerMillion: 10,
    clientCores: 0.5,
  };
}

it('compares ours with those that were measured', () => {
  const results = new Map([
    [
      'queen',
      new Map([
        [HUNDREDS, rates(50_000)],
        [SINGLES, rates(11_000)],
        [CALM, rates(500, 0.9)],
      ]),
    ],
    [
      'rabbitmq',
      new Map([
        [HUNDREDS, rates(25_000)],
        [SINGLES, rates(10_000)],
      ]),
    ],
    // It failed on the way.
    ['bullmq', new Map()],
  ]);
  const figures = wantedFigures(results).map((it) => [it.name, it.measured, passes(it)]);
  expect(figures).toEqual([
    ['queen ÷ rabbitmq, batch 1', 1.1, false],
    ['queen ÷ rabbitmq, batch 100', 2, true],
    ['queen, push p50 at 500 msg/s, one by one', 0.9, true],
  ]);
});

it('compares the SDK with one request a message, and with Redis only as a goal', () => {
  const results = new Map([
    ['queen', new Map([[SINGLES, rates(10_000)]])],
    ['sdk', new Map([[SINGLES, rates(24_000)]])],
    ['redis', new Map([[SINGLES, rates(30_000)]])],
  ]);
  const figures = wantedFigures(results).map((it) => [it.name, it.measured, passes(it)]);
  expect(figures).toEqual([['sdk ÷ queen, batch 1', 2.4, false]]);
  expect(sdkGoalText(results)).toBe('sdk ÷ redis, batch 1: 0.80 (goal: above 1)');
});

it('compares the latency of three nodes', () => {
  const results = new Map([
    ['queen-3', new Map([[CALM, { ...rates(500, 3), pushP99Ms: 12 }]])],
    ['rabbitmq-3', new Map([[CALM, rates(500, 4)]])],
  ]);
  expect(wantedFigures(results).map((it) => [it.measured, passes(it)])).toEqual([
    [0.75, true],
    [1.5, false],
  ]);
});

it('wants nothing of a broker that was not measured', () => {
  expect(wantedFigures(new Map([['redis', new Map([[HUNDREDS, rates(1)]])]]))).toEqual([]);
});
