// The named profiles, which `--profile` chooses from. Each turns a seed into the settings of a run.

import { flowLimits } from '../flows/limits.ts';
import { LOG_LIMITS_DEFAULT } from '@queen-ts/cluster';
import { CLUSTER_VERSION_MIN, DEFAULT_TENANT } from '@queen-ts/protocol';
import { STORE_LIMITS_DEFAULT } from '@queen-ts/storage';
import { SCALED_BROKER_LIMITS, SCALED_ENGINE_LIMITS } from '../neighbours/scale.ts';
import { ephemeralSettings } from '../ephemeral/settings.ts';
import { Dice } from './dice.ts';
import { featuresOf } from './features.ts';
import type { Features } from './features.ts';
import { withAge } from './old-age.ts';
import { MEMBER_FAULT_KINDS, themedProfile } from './profile.ts';
import type { Profile } from './profile.ts';
import { powerCutsAfterSnapshots, withRareFaults } from './rare-faults.ts';
import { withSegments } from './segments.ts';

const AGE_STREAM = 72;
const STORE_STREAM = 73;
const NEIGHBOURS_STREAM = 74;
const UPGRADE_STREAM = 75;

const MIXED_SAFETY_US_MIN = 6_000_000;

/** Every profile. `current` is the default. */
export const PROFILES = {
  conversion,
  current,
  degraded,
  entities,
  ephemeral,
  flows,
  impatient,
  neighbours,
  plainSites,
  recorded,
  restores,
  routes,
  sites,
  upgrade,
} as const;
export type ProfileName = keyof typeof PROFILES;

/** The product as it ships. */
function current(seed: number): Profile {
  return withFewFlows(withFewPopEntries(withRareFaults(usual(seed), seed), seed), seed);
}

/** In every third seed the sharers meet their shares of `POP_MAX_ENTRIES`, unless other groups need it. */
function withFewPopEntries(profile: Profile, seed: number): Profile {
  const { features, engineLimits } = profile;
  if (!features.popMode || features.mixed || seed % 3 !== 0) return profile;
  return { ...profile, engineLimits: { ...engineLimits, handoutsMax: 8 } };
}

/** In every second seed with a pool, its flows have no memory beyond one for each group. */
function withFewFlows(profile: Profile, seed: number): Profile {
  if (!profile.features.pool || seed % 2 === 0) return profile;
  const poolRows = { bytesMax: 0, flowsMin: 1 };
  return { ...profile, engineLimits: { ...profile.engineLimits, poolRows } };
}

function usual(seed: number, always: Features = {}): Profile {
  const profile = withAge(themedProfile(seed), new Dice(seed, AGE_STREAM));
  const features = { ...featuresOf(seed, profile.engineLimits), ...always };
  // Retention's timer also runs the compaction.
  const passes = {
    ...profile.engineLimits.passes!,
    ...((features.compaction || features.mixed) && { retentionIntervalUs: 100_000 }),
  };
  const engineLimits = { ...profile.engineLimits, passes };
  // The mixed workload needs time for its retention, and pauses between the faults to get anywhere.
  const times = features.mixed && {
    safetyUs: Math.max(profile.safetyUs, MIXED_SAFETY_US_MIN),
    faultEveryUs: Math.max(profile.faultEveryUs, MIXED_SAFETY_US_MIN / 12),
  };
  return withSegments(
    { ...profile, features, engineLimits, ...times },
    new Dice(seed, STORE_STREAM),
  );
}

/** One member has a lasting fault before the random ones begin. Raft has its default timing. */
function degraded(seed: number): Profile {
  const profile = usual(seed);
  const kind = (['killed', 'paused', 'slowDisk', 'hungDisk'] as const)[seed % 4]!;
  return {
    ...profile,
    nodes: Math.max(3, profile.nodes),
    electionMs: 1000,
    heartbeatMs: 100,
    foundsInPeace: true,
    closesConnections: true,
    lastingFault: { kind, isOnLeader: seed % 16 < 12 },
  };
}

/** Members are started from older copies of their disks, between faults that damage no disk. */
function restores(seed: number): Profile {
  const profile = usual(seed, { mixed: false });
  const electionMs = 10 * profile.heartbeatMs;
  const electionUs = electionMs * 1000;
  const { latencyUs, jitterUs } = profile.network;
  return {
    ...profile,
    nodes: seed % 4 === 0 ? 5 : 3,
    spares: 0,
    electionMs,
    foundsInPeace: true,
    closesConnections: seed % 2 === 1,
    restoresDisks: true,
    features: {},
    workload: { ...profile.workload, clients: 2, readers: 1, thinkUs: electionUs / 4 },
    // A transport delivers nothing of a process after a message of its successor.
    network: {
      ...profile.network,
      latencyUs: Math.min(latencyUs, electionUs / 100),
      jitterUs: Math.min(jitterUs, electionUs / 100),
      stragglerRate: 0,
    },
    disk: { syncUs: electionUs / 200, jitterUs: electionUs / 200, crashRate: 0.002 },
    store: { ...profile.store, startAtUs: 0, damageEveryUs: undefined },
    faultWeights: [
      ['crash', 2],
      ['crashLeader', 1],
      ['powerCut', 1],
      ['isolate', 2],
      ['ring', 1],
      ['transfer', 1],
    ],
    faultEveryUs: 4 * electionUs,
    safetyUs: 60 * electionUs,
    restartUsMax: electionUs / 2,
  };
}

/** Links, narrowed callers and watchers take the place of the other optional clients. */
function entities(seed: number): Profile {
  const profile = usual(seed);
  return {
    ...profile,
    features: { entities: true },
    workload: { ...profile.workload, clients: 1, readers: 0 },
    safetyUs: 3 * profile.safetyUs,
    faultEveryUs: 2 * profile.faultEveryUs,
    foundsInPeace: true,
    store: { ...profile.store, startAtUs: 0 },
  };
}

/** Flows take the place of the other clients. */
function flows(seed: number): Profile {
  const profile = usual(seed, { mixed: true });
  return {
    ...profile,
    features: { mixed: true, flows: true },
    engineLimits: { ...profile.engineLimits, ...flowLimits(seed) },
    workload: { ...profile.workload, clients: 1, readers: 0 },
    faultEveryUs: 2 * profile.faultEveryUs,
    foundsInPeace: true,
  };
}

/** Complete members hand their ephemeral messages over while they are restarted. */
function ephemeral(seed: number): Profile {
  return { ...usual(seed), ephemeral: ephemeralSettings(seed) };
}

/** Routes are created in quick succession. In other profiles, few runs get as far as the filtered group. */
function routes(seed: number): Profile {
  const profile = entities(seed);
  return {
    ...profile,
    features: { timers: true, routes: true },
    routePauseUs: profile.safetyUs / 20,
  };
}

/** A noisy user beside a quiet one, on a good network. In half of the seeds, leaders change and nodes crash. */
function neighbours(seed: number): Profile {
  const profile = usual(seed);
  const dice = new Dice(seed, NEIGHBOURS_STREAM);
  const noisyTenant = dice.pick([DEFAULT_TENANT, DEFAULT_TENANT, 'noisy']);
  const safetyUs = 3_000_000;
  return {
    ...profile,
    neighbours: {
      noisyTenant,
      quietTenant: dice.pick(['quiet', noisyTenant]),
      noisyClients: dice.pick([2, 4, 4, 64]),
      // None of the seeds in which release 0.5.0 fails has them.
      hasPools: seed % 6 === 2,
    },
    nodes: 3,
    spares: 0,
    electionMs: 500,
    heartbeatMs: 100,
    features: {},
    workload: { ...profile.workload, clients: 0, readers: 0, queues: 0 },
    network: { ...profile.network, latencyUs: 500, jitterUs: 500, dropRate: 0, stragglerRate: 0 },
    disk: { syncUs: 4000, jitterUs: 1000, crashRate: 0 },
    limits: SCALED_BROKER_LIMITS,
    engineLimits: {
      ...SCALED_ENGINE_LIMITS,
      ...(dice.chance(0.25) && { partitionsMax: 100 }),
    },
    logLimits: LOG_LIMITS_DEFAULT,
    store: {
      limits: { ...STORE_LIMITS_DEFAULT, moveBytes: 1024 * 1024 },
      startAtUs: 0,
      packetCrashRate: 0,
      damageEveryUs: undefined,
    },
    foundsInPeace: true,
    safetyUs,
    faultEveryUs: dice.pick([safetyUs / 3, 100 * safetyUs]),
    faultWeights: [
      ['crash', 1],
      ['crashLeader', 1],
      ['transfer', 2],
    ],
    restartUsMax: 200_000,
  };
}

/** A source and its standby. Neither loses a disk or changes its members, and the source keeps the log for its mirrors. */
function sites(seed: number): Profile {
  const profile = usual(seed);
  const { holdUs, holdBytesMax } = LOG_LIMITS_DEFAULT;
  const limits = { ...profile.store.limits, eraseWithinUs: STORE_LIMITS_DEFAULT.eraseWithinUs };
  const omitted: readonly string[] = [...MEMBER_FAULT_KINDS, 'wipe', 'bitFlip', 'wallJump'];
  const change = (['switch', 'siteLost', 'linkLost'] as const)[seed % 3]!;
  return {
    ...profile,
    sites: { change, nodes: [3, 3, 3, 5, 1][seed % 5]! },
    nodes: 3,
    spares: 0,
    foundsInPeace: true,
    safetyUs: 6_000_000,
    faultEveryUs: Math.max(500_000, profile.faultEveryUs),
    faultWeights: [
      ['crash', 1],
      ...profile.faultWeights.filter(([kind]) => !omitted.includes(kind)),
    ],
    workload: { ...profile.workload, clients: 1, thinkUs: 100_000 },
    logLimits: { ...profile.logLimits, holdUs, holdBytesMax },
    store: { ...profile.store, limits, startAtUs: 0, damageEveryUs: undefined },
  };
}

/** Two sites without optional clients, as some regression seeds had them. */
function plainSites(seed: number): Profile {
  return { ...sites(seed), features: {} };
}

/** The members are upgraded from the last release. */
function upgrade(seed: number): Profile {
  const profile = usual(seed, { mixed: true });
  const { nodes, spares, safetyUs } = profile;
  const dice = new Dice(seed, UPGRADE_STREAM);
  const atUs = Array.from({ length: nodes + spares }, () =>
    Math.floor((safetyUs * dice.between(300, 700)) / 1000),
  );
  return {
    ...profile,
    upgrade: { from: CLUSTER_VERSION_MIN, atUs },
    store: { ...profile.store, startAtUs: 0 },
  };
}

/** A leader steps down even if all disks have stalled. Some regression seeds failed under this rule. */
function impatient(seed: number): Profile {
  return { ...usual(seed), sharedStallTimeouts: 0 };
}

/** The messages stay in the log's records for most of the run, also in snapshots, and are then converted to segments. */
function conversion(seed: number): Profile {
  const always = { topics: true, mixed: false };
  const profile =
    seed % 5 === 2 ? powerCutsAfterSnapshots(usual(seed, always)) : usual(seed, always);
  return { ...profile, store: { ...profile.store, startAtUs: 0.75 * profile.safetyUs } };
}

/** The settings under which the oldest regression seeds failed: only high seeds have optional clients. */
function recorded(seed: number): Profile {
  const themed = { ...themedProfile(seed), sharedStallTimeouts: 0 };
  const profile = withSegments(themed, new Dice(seed, STORE_STREAM));
  if (seed < 1_000_000) return profile;
  const features = featuresOf(seed, profile.engineLimits);
  return {
    ...withAge(profile, new Dice(seed, AGE_STREAM)),
    features: { ...features, compaction: false, mixed: false, awkwardNames: seed % 77 >= 53 },
  };
}
