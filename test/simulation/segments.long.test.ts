// Simulated clusters whose nodes run the real message store.

import { expect, it } from 'vitest';
import { hasTopics, runSeed } from './run-seed.ts';
import { profileOf } from './world/profile.ts';

/** Consecutive seeds with a store. They have pop mode, timers, topics and a conversion between them. */
const SEEDS = Array.from({ length: 16 }, (_, i) => 3_000_024 + i);

it('clusters violate nothing while most reads come from segments', async () => {
  const runs: ReadonlyMap<string, number>[] = [];
  for (const seed of SEEDS) {
    const { violation, faults } = await runSeed({ seed });
    expect(violation, `seed ${seed}`).toBeUndefined();
    runs.push(faults);
  }
  const total = (kind: string): number => runs.reduce((sum, run) => sum + (run.get(kind) ?? 0), 0);
  expect(total('readFromSegment')).toBeGreaterThan(2 * total('readBesideSegments'));
  for (const kind of ['prefixDropped', 'segmentsInstalled', 'crashAtDisk', 'diskFull'])
    expect(total(kind), kind).toBeGreaterThan(0);
});

it('a seed with segments plays the same history twice', async () => {
  const seed = SEEDS[1]!;
  const [first, second] = [await runSeed({ seed }), await runSeed({ seed, isTraced: true })];
  expect(first.faults.get('readFromSegment')).toBeGreaterThan(0);
  expect([second.fingerprint, second.faults]).toEqual([first.fingerprint, first.faults]);
});

it('a compacted topic keeps the newest record of each key', async () => {
  let reads = 0;
  for (const seed of [...SEEDS.filter(hasTopics), 3_000_042, 3_000_067]) {
    const usual = profileOf(seed);
    const limits = { ...usual.limits, retentionIntervalUs: 100_000 };
    const { violation, faults } = await runSeed({
      seed,
      profile: { ...usual, limits, compacts: true },
    });
    expect(violation, `seed ${seed}`).toBeUndefined();
    reads += faults.get('readCompacted') ?? 0;
  }
  expect(reads).toBeGreaterThan(0);
});
