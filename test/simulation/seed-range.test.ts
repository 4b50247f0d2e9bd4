// Simulated clusters under faults, for fixed seeds. `npm run sim` searches fresh ones.

import { caseCount, isLongSuite } from '@queen-ts/base/testing';
import { Engine } from '@queen-ts/engine';
import { commandKinds, QUEUE_OPTION_NAMES } from '@queen-ts/protocol';
import { expect, it, onTestFinished } from 'vitest';
import { MIXED_EVENTS } from './mixed/scene.ts';
import { replaceMethod } from './mutants/mutant.ts';
import { runSeeds } from './runner/run-seeds.ts';
import {
  CONVERSION_SEED,
  DAMAGED_LEADER_SEED,
  FLOW_SEEDS,
  GROUP_MOVES_SEED,
  JOB_SEEDS,
  MUTANT_SEEDS,
  POOL_MEMORY_SEED,
  RANGES,
  RESTORE_SEEDS,
  seedRange,
  SHORT_SEEDS,
  SITE_SEEDS,
  UPGRADE_SEEDS,
} from './seeds.ts';
import { PROFILES } from './world/profiles.ts';

/** The long suite adds a range of consecutive seeds. */
const range = (full: number): number[] => seedRange(isLongSuite() ? caseCount(full) : 0);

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
  ...(isLongSuite()
    ? ['diskFull', 'kafkaCommitFenced', 'readAwaitsRepair', 'readCompacted', ...MIXED_EVENTS]
    : []),
];

/** Returns the kinds of commands that no leader has planned since, and the queue options that none has set. */
function watchUnused(): Set<string> {
  const unused = new Set<string>([...commandKinds(), ...QUEUE_OPTION_NAMES]);
  const restore = replaceMethod(Engine.prototype, 'plan', (plan) => {
    return function (this: Engine, command, request) {
      const outcome = plan.call(this, command, request);
      if (outcome.kind !== 'refused') unused.delete(command.kind);
      if (command.kind === 'transaction' && outcome.kind === 'transaction')
        for (const { kind } of command.riders ?? []) unused.delete(kind);
      if (command.kind === 'configure' && outcome.kind === 'configure')
        for (const name of Object.keys(command.options)) unused.delete(name);
      return outcome;
    };
  });
  onTestFinished(restore);
  return unused;
}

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
    const seeds = [...SHORT_SEEDS, ...range(RANGES.current)];
    if (isLongSuite())
      seeds.push(
        GROUP_MOVES_SEED,
        POOL_MEMORY_SEED,
        DAMAGED_LEADER_SEED,
        ...JOB_SEEDS,
        ...MUTANT_SEEDS,
      );
    const unused = watchUnused();
    const total = await runSeeds(seeds);
    if (isLongSuite()) {
      const ofFlows = await runSeeds([...FLOW_SEEDS, ...range(RANGES.flows)], 'flows');
      expect(ofFlows('flowSuspended') * ofFlows('flowCompensated')).toBeGreaterThan(0);
    }
    if (isLongSuite()) expect([...unused], 'commands and options without a generator').toEqual([]);
    expect(total('committed')).toBeGreaterThan(seeds.length);
    if (isLongSuite())
      expect(total('readFromSegment')).toBeGreaterThan(2 * total('readBesideSegments'));
    expect(EXPECTED.filter((name) => total(name) === 0)).toEqual([]);
  },
);

it('clusters convert their records to segments under faults', async () => {
  const total = await runSeeds([CONVERSION_SEED, ...range(RANGES.conversion)], 'conversion');
  const expected = ['storeStartedLate', 'snapshotInstalled', 'readFromSegment', 'prefixDropped'];
  expect(expected.filter((name) => total(name) === 0)).toEqual([]);
});

it(
  'clusters are upgraded from the last release under faults @slow',
  { timeout: 3_600_000 },
  async () => {
    const total = await runSeeds([...UPGRADE_SEEDS, ...range(RANGES.upgrade)], 'upgrade');
    const expected = ['upgradedUnderFaults', 'matchCopied', 'jobCompleted'];
    expect(expected.filter((name) => total(name) === 0)).toEqual([]);
  },
);

it('clusters make progress beside a killed, paused or slow member @slow', async () => {
  const seeds = Array.from({ length: 16 }, (_, i) => i + 1);
  const total = await runSeeds(seeds, 'degraded');
  expect(total('lastingFaultSurvived')).toBe(seeds.length);
});

it('members that are started from older disks cost no committed entry @slow', async () => {
  const total = await runSeeds([...RESTORE_SEEDS, ...range(RANGES.restores)], 'restores');
  const expected = ['diskRestored', 'leaderLostAfterRestore', 'snapshotInstalled'];
  expect(expected.filter((name) => total(name) === 0)).toEqual([]);
});

it('reading queues and a filtered group violate nothing @slow', async () => {
  const total = await runSeeds([1, 2, 3, 4, 20_267, ...range(20)], 'routes');
  expect(total('filteredGroupCreated')).toBeGreaterThan(0);
});

it('messages that fail after the ack of a later one become dead letters @slow', async () => {
  const total = await runSeeds([642, 942, 2842]);
  expect(total('overtakenFiled')).toBeGreaterThan(0);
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

it('a standby takes over, and its readers continue or are told @slow', async () => {
  const total = await runSeeds(SITE_SEEDS, 'plainSites');
  const readers = ['feed', 'watch', 'kafka'].flatMap((it) => [`${it}Continued`, `${it}WentBack`]);
  const expected = [
    'siteSwitched',
    'sitePromoted',
    'promotionRepeated',
    'writeLostWithSite',
    'mirrorBeyondFork',
  ];
  expect([...expected, ...readers].filter((name) => total(name) === 0)).toEqual([]);
});

it(
  'a standby takes over from a source with features in use @slow',
  { timeout: 3_600_000 },
  async () => {
    // In seed 20,334, one operator lifts the fence that the other has just raised.
    // In seed 20,336, jobs call children.
    const total = await runSeeds([2, 3, 5, 7, 11, 20_334, 20_336, ...range(RANGES.sites)], 'sites');
    const expected = [
      'siteSwitched',
      'sitePromoted',
      'matchCopied',
      'kafkaBatchRepeated',
      'guardPassed',
    ];
    expect(expected.filter((name) => total(name) === 0)).toEqual([]);
  },
);
