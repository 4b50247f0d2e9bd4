// The simulator checks itself: equal seeds give equal histories, and extreme names and numbers reach the nodes.

import { describe, expect, it } from 'vitest';
import { replaceMethod } from './mutants/mutant.ts';
import { runSeed } from './run-seed.ts';
import { describeFailure } from './runner/failure.ts';
import { runTask } from './runner/worker.ts';
import { aged, HIGH_NUMBERS, LAST_SHORT_NUMBERS, LATE_DATES_US } from './world/old-age.ts';
import { PROFILES } from './world/profiles.ts';
import { Trace } from './world/trace.ts';

describe('the simulator', () => {
  it('plays the same history for the same seed, bit for bit', async () => {
    for (const seed of [274, 1118, 1207]) {
      const [first, second] = [await runSeed({ seed }), await runSeed({ seed, isTraced: true })];
      expect(first.faults.get('readFromSegment')).toBeGreaterThan(0);
      expect(second.fingerprint).toBe(first.fingerprint);
      expect(second.events).toEqual(first.events);
      expect(second.faults).toEqual(first.faults);
      expect(second.committedCount).toBe(first.committedCount);
    }
  });

  it('plays different histories for different seeds', async () => {
    const runs = [await runSeed({ seed: 1 }), await runSeed({ seed: 2 })];
    expect(runs[0]?.fingerprint).not.toBe(runs[1]?.fingerprint);
  });

  it('shows a failing seed with its last events and the command that replays it', async () => {
    const report = await runTask({ seed: 1, mutant: 'ack-before-fsync' });
    const text = describeFailure(report);
    expect(report.isReproduced).toBe(true);
    expect(text).toContain('seed 1 violates: I1');
    expect(text).toContain('npm run sim -- --seed 1 --mutant ack-before-fsync');
    expect(text).toMatch(/\d+\.\d{6}s {2}1->\d append/);
  });
});

it.each([12, 110, 221, 222])('seed %i violates nothing with awkward names', async (seed) => {
  // A trace keeps only its last lines.
  let hasNul = false;
  const restore = replaceMethod(Trace.prototype, 'add', () => (text) => {
    hasNul ||= text().includes('\0');
  });
  const { violation } = await runSeed({ seed }).finally(restore);
  expect(violation).toBeUndefined();
  expect(hasNul).toBe(true);
});

it('finishes the mixed workload when routes leave a backlog and a pop brings one message', async () => {
  // Which length of the run leaves a large history changes with the engine.
  let copied = 0;
  for (let safetyUs = 10e6; safetyUs <= 16e6 && copied <= 200; safetyUs += 5e5) {
    const profile = { ...PROFILES.current(212), safetyUs };
    const { violation, faults } = await runSeed({ seed: 212, profile });
    expect(violation).toBeUndefined();
    copied = faults.get('historyCopied') ?? 0;
  }
  expect(copied).toBeGreaterThan(200);
});

// These seeds have pop mode, timers, a stream, KV, topics, Kafka and acks by lease between them.
it.for(
  [124, 167, 219, 221].flatMap((seed, i) =>
    [...HIGH_NUMBERS, LAST_SHORT_NUMBERS].map(
      (number) => [seed, number, LATE_DATES_US[i]!] as const,
    ),
  ),
)(
  'seed %d violates nothing with counters from %d on, around the time %d',
  async ([seed, numberMin, dateUs]) => {
    const result = await runSeed({
      seed,
      profile: aged(PROFILES.current(seed), numberMin, dateUs),
    });
    expect(result.violation).toBeUndefined();
    expect(result.acknowledgedCount).toBeGreaterThan(0);
  },
);
