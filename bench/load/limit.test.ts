import { expect, it } from 'vitest';
import { limitOf } from './limit.ts';
import { isGeneratorBound } from './report-text.ts';

const IDLE = { run: 0.2, wait: 0.01 };

type Given = Partial<
  Record<
    'rate' | 'producers' | 'partitions' | 'busiestThread' | 'replicationMs' | 'writeMs' | 'p50',
    number
  > &
    Record<'core' | 'log', typeof IDLE> & { errors: Record<string, number> }
>;

it.each<[Given, string]>([
  [{ rate: 1000 }, 'none below --rate. The busiest is the core thread of a'],
  [{ rate: 2000, log: { run: 0.9, wait: 0 } }, 'the log thread of b, which runs 90 %'],
  [{ log: { run: 0.4, wait: 0.5 } }, 'the cores: the log thread of b waits for one 50 %'],
  [
    { core: { run: 0.7, wait: 0.02 }, log: { run: 0.66, wait: 0.22 } },
    'the log thread of b, which runs 66 %',
  ],
  [
    { core: { run: 0.9, wait: 0 }, log: { run: 0.5, wait: 0.45 } },
    'the core thread of a, which runs 90 %',
  ],
  [{ busiestThread: 0.95 }, 'the generator'],
  [{ busiestThread: 0.85 }, 'the generator: raise --processes'],
  [{ replicationMs: 30 }, 'the link from the leader to the followers, at 80 Mbit/s'],
  [{ replicationMs: 30, writeMs: 14 }, 'the log writes of b'],
  [{ p50: 60 }, 'the way from the generator'],
  [
    { p50: 60, errors: { 'push 429 overloaded': 150, 'push 429 queue_full': 100 } },
    'refusals: 20 % of the pushes got a 429',
  ],
  [
    { log: { run: 0.9, wait: 0 }, errors: { 'push 429': 250 } },
    'retried. The busiest is the log thread of b',
  ],
  [
    { p50: 60, errors: { 'push 429 overloaded': 1, 'pop 429 overloaded': 500 } },
    'the way from the generator',
  ],
  [{ rate: 1000, errors: { 'push 429 overloaded': 250 } }, 'none below --rate'],
  [{ rate: 2000, p50: 60 }, 'the way from the generator'],
  [{ rate: 2000, p50: 5000, partitions: 2 }, 'to the leader and back: a push waits 15.0 ms'],
  [{ rate: 2000, p50: 5000, producers: 1, replicationMs: 9 }, 'the link from the leader'],
])('names the limit of %j', (given, text) => {
  const { rate = 0, core = IDLE, log = IDLE, busiestThread = 0.3, errors = {} } = given;
  const { replicationMs = 3, writeMs = 1, p50 = 6, producers = 6, partitions = 100 } = given;
  const leader = { megabytesPerSecond: 10, replicationMs, pushMs: 5 };
  const members = [
    { url: 'a', threads: { core }, writeMs: 1, leader, cores: 1, writing: 0 },
    { url: 'b', threads: { core: IDLE, log }, writeMs, leader: undefined, cores: 1, writing: 0 },
  ];
  const result = {
    options: { rate, producers, partitions, batch: 10 },
    pushedPerSecond: 1000,
    generator: { cores: 1, busiestThread },
    latencies: { push: { p50, count: 1000 } },
    errors,
  };
  expect(limitOf(result, members)).toContain(text);
});

it.each([
  [0.84, false],
  [0.85, true],
])('warns of a generator that is busy for %d of the time: %s', (busiestThread, isBound) => {
  expect(isGeneratorBound({ generator: { cores: 1, busiestThread } })).toBe(isBound);
});
