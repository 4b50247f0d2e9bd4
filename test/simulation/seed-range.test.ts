// Simulated clusters under faults, for fixed seeds. `npm run sim` searches fresh ones.

import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import { expect, it } from 'vitest';
import { testSeed } from '../support/seeds.ts';
import { runSeeds } from './runner/run-seeds.ts';
import { PROFILES } from './world/profiles.ts';

/** Short runs that have every feature between them. */
const SHORT_SEEDS = [11, 124, 149, 167, 219, 221, 222];

/** The long suite adds a range of consecutive seeds. */
const range = (full: number): number[] =>
  Array.from({ length: isLongSuite() ? caseCount(full) : 0 }, (_, i) => testSeed() + i);

/** What must have happened, because a cluster that does nothing violates nothing either. */
const EXPECTED = [
  'readFromSegment',
  'prefixDropped',
  'segmentsInstalled',
  'catchUpKeptOwn',
  'catchUpResumed',
  'segmentRepaired',
  'repairReadFromPeer',
  'crashAtDisk',
  'guardPassed',
  'kafkaBatchRepeated',
  'kafkaRebalance',
  'kafkaTransactionCommitted',
  'acks by lease count committed completions',
  ...(isLongSuite() ? ['diskFull', 'kafkaCommitFenced', 'readAwaitsRepair', 'readCompacted'] : []),
];

it('has every feature in its short seeds', () => {
  const all = SHORT_SEEDS.map((seed) => PROFILES.current(seed).features);
  expect(Object.keys(all[0]!).filter((name) => !all.some((features) => features[name]))).toEqual(
    [],
  );
});

it(
  'clusters violate nothing while they catch up, repair and read from segments',
  { timeout: 3_600_000 },
  async () => {
    const seeds = [...SHORT_SEEDS, ...range(500)];
    const total = await runSeeds(seeds);
    expect(total('committed')).toBeGreaterThan(seeds.length);
    if (isLongSuite())
      expect(total('readFromSegment')).toBeGreaterThan(2 * total('readBesideSegments'));
    expect(EXPECTED.filter((name) => total(name) === 0)).toEqual([]);
  },
);

it('clusters that are held at version 3 violate nothing, and use only the archive', async () => {
  const total = await runSeeds([221, ...range(50)], 'legacy');
  expect(total('archivePurged')).toBeGreaterThan(0);
  expect(total('snapshotInstalled')).toBeGreaterThan(0);
  expect(total('readFromSegment') + total('prefixDropped')).toBe(0);
});

it('clusters make progress beside a killed, paused or slow member @slow', async () => {
  const seeds = Array.from({ length: 16 }, (_, i) => i + 1);
  const total = await runSeeds(seeds, 'degraded');
  expect(total('lastingFaultSurvived')).toBe(seeds.length);
});

it('reading queues and a filtered group violate nothing @slow', async () => {
  const total = await runSeeds([1, 2, 3, 4, ...range(20)], 'routes');
  expect(total('filteredGroupCreated')).toBeGreaterThan(0);
});

it('links, grants and watchers violate nothing on any member', async () => {
  const total = await runSeeds([211, ...range(2)], 'entities');
  const expected = [
    'linkStored',
    'linkRepeated',
    'linkSourceGone',
    'grantUsed',
    'grantDenied',
    'watchDelivered',
    'watchRemoved',
    'watchReset',
  ];
  expect(expected.filter((name) => total(name) === 0)).toEqual([]);
});
