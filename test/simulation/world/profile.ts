// What a seed's world is like. Each seed draws its own mixture of sizes, limits, speeds and faults
// (swarm testing): runs where something never happens find what runs with everything never reach.

import { BROKER_LIMITS_DEFAULT, LOG_LIMITS_DEFAULT } from '@queen-ts/cluster';
import type { BrokerLimits, LogLimits } from '@queen-ts/cluster';
import { ENGINE_LIMITS_DEFAULT, PASS_LIMITS_DEFAULT } from '@queen-ts/engine';
import type { EngineLimits } from '@queen-ts/engine';
import type { Features } from './features.ts';
import type { StoreProfile } from './segments.ts';
import { withSmallLimits } from './small-limits.ts';
import type { EphemeralSettings } from '../ephemeral/settings.ts';
import { Dice } from './dice.ts';

/** What the operator can do to the members. */
export const MEMBER_FAULT_KINDS = [
  'addMember',
  'promote',
  'demote',
  'removeMember',
  'removeLeader',
  'transfer',
  'overlappingChanges',
  'wrongChange',
] as const;
export type MemberFaultKind = (typeof MEMBER_FAULT_KINDS)[number];

/** What the nemesis can do. */
export const FAULT_KINDS = [
  'isolate',
  'deafen',
  'mute',
  'split',
  'bridge',
  'ring',
  'crash',
  'crashLeader',
  'crashTransfer',
  'powerCut',
  'pause',
  'pauseAndCut',
  'slowDisk',
  'writeError',
  'diskFull',
  'bitFlip',
  'checkpointFlip',
  'wipe',
  'wallJump',
  ...MEMBER_FAULT_KINDS,
] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

/** How messages travel. */
export interface NetworkProfile {
  readonly latencyUs: number;
  readonly jitterUs: number;
  readonly dropRate: number;
  readonly duplicateRate: number;
  /** Share of messages that take up to `stragglerUs` longer, and so overtake each other. */
  readonly stragglerRate: number;
  readonly stragglerUs: number;
}

/** How disks behave. */
export interface DiskProfile {
  readonly syncUs: number;
  readonly jitterUs: number;
  /** Chance that a process dies during a write, and right after it, before it learns of its end. */
  readonly crashRate: number;
}

/** What clients do. */
export interface WorkloadProfile {
  readonly clients: number;
  /** Clients on top of these that only look for messages, each time at any node. */
  readonly readers: number;
  /** Mean pause between two requests of one client. */
  readonly thinkUs: number;
  /** How often clients push and pop, in relation to each other. */
  readonly pushWeight: number;
  readonly popWeight: number;
  /** How long requests may take, in election timeouts. */
  readonly patience: readonly number[];
  /** Share of requests that are handled although their client gave up before a node read them. */
  readonly lateRate: number;
  /** Share of pops that wait for messages. */
  readonly waitRate: number;
  /** Share of requests that go to any node instead of the one that answered last. */
  readonly strayRate: number;
  readonly queues: number;
  readonly partitions: number;
  /** Share of requests about a queue that is deleted now and then. */
  readonly scratchRate: number;
  /** Share of acks that come with a push, as a transaction. */
  readonly transactionRate: number;
  /** Share of pops that ask for one partition. */
  readonly pinnedRate: number;
  readonly groups: number;
  readonly pushItemsMax: number;
  readonly popBatchMax: number;
  readonly payloadBytesMax: number;
  /** Share of pushes with ids of the client's, and of those that repeat an old one. */
  readonly ownIdRate: number;
  readonly repeatRate: number;
  readonly leaseSecondsMax: number;
  /** Share of claims that are never acked. */
  readonly abandonRate: number;
}

/** A noisy user beside a quiet one. In the same tenant, they have separate queues. */
export interface NeighboursProfile {
  readonly noisyTenant: string;
  readonly quietTenant: string;
  /** The requests that the noisy user has open at once. */
  readonly noisyClients: number;
  /** Whether the noisy user has pools and priorities. */
  readonly hasPools: boolean;
}

/** Everything that a run depends on besides its luck. */
export interface Profile {
  /** How many found the cluster. */
  readonly nodes: number;
  /** How many more may join it. */
  readonly spares: number;
  readonly electionMs: number;
  readonly heartbeatMs: number;
  /** See `BrokerOptions`. */
  readonly sharedStallTimeouts?: number;
  /** The longest pause before a route is created. Default: a third of the time with faults. */
  readonly routePauseUs?: number;
  readonly network: NetworkProfile;
  readonly disk: DiskProfile;
  readonly workload: WorkloadProfile;
  readonly limits: BrokerLimits;
  readonly engineLimits: EngineLimits;
  readonly logLimits: LogLimits;
  readonly store: StoreProfile;
  readonly features: Features;
  /** Drift of the nodes' clocks, at most, in parts per million; skew of their wall clocks. */
  readonly driftPpm: number;
  readonly skewUs: number;
  /** All wall clocks are this much later than usual. */
  readonly lateUs?: number;
  /** Whether the faults wait until the cluster has been founded. */
  readonly foundsInPeace: boolean;
  /** Whether the peers of a process that ends are told so. */
  readonly closesConnections?: boolean;
  /** Whether members are started from older copies of their disks. */
  readonly restoresDisks?: boolean;
  readonly lastingFault?: {
    readonly kind: 'killed' | 'paused' | 'slowDisk' | 'hungDisk';
    readonly isOnLeader: boolean;
  };
  /** How a standby takes over, and how many nodes it has. */
  readonly sites?: { readonly change: 'switch' | 'siteLost' | 'linkLost'; readonly nodes: number };
  /** The cluster version of the first release, and by node the time at which it restarts with the newest. */
  readonly upgrade?: { readonly from: number; readonly atUs: readonly number[] };
  readonly neighbours?: NeighboursProfile;
  /** If present, the run has only ephemeral queues, and no other field applies. */
  readonly ephemeral?: EphemeralSettings;
  readonly safetyUs: number;
  /** Mean time between faults. */
  readonly faultEveryUs: number;
  readonly faultWeights: readonly (readonly [FaultKind, number])[];
  /** Chance that a process dies right after it has sent a vote, or asked for one. */
  readonly voteCrashRate?: number;
  /** Longest time until a stopped node is started again. */
  readonly restartUsMax: number;
}

/** A profile that has no message store yet. */
export type LogProfile = Omit<Profile, 'store'>;

const PROFILE_STREAM = 1;
const LIMITS_STREAM = 71;

/** The settings of a seed that all named profiles share. */
export function themedProfile(seed: number): LogProfile {
  const dice = new Dice(seed, PROFILE_STREAM);
  const profile = withSmallLimits(anyProfile(dice), new Dice(seed, LIMITS_STREAM));
  // What needs several unlikely things at once gets seeds of its own.
  const theme = dice.weighted([
    ['any', 7],
    ['elections', 1],
    ['readers', 1],
    ['clocks', 1],
    ['members', 2],
  ] as const);
  switch (theme) {
    case 'clocks':
      return withClocks(profile);
    case 'members':
      return withMembers(profile, dice);
    case 'elections':
      return withElections(profile);
    case 'readers':
      return withReaders(profile);
    default:
      return profile;
  }
}

function anyProfile(dice: Dice): LogProfile {
  const heartbeatMs = dice.pick([50, 100, 100]);
  const electionMs = heartbeatMs * dice.pick([2, 2, 3, 5, 10]);
  const latencyUs = dice.pick([100, 300, 1_000, 5_000]);
  return {
    nodes: dice.chance(0.3) ? 5 : 3,
    spares: dice.pick([0, 1, 1, 2]),
    electionMs,
    heartbeatMs,
    network: {
      latencyUs,
      jitterUs: dice.pick([0, latencyUs, 4 * latencyUs]),
      dropRate: dice.pick([0, 0, 0.01, 0.05, 0.15]),
      duplicateRate: dice.pick([0, 0.02, 0.1]),
      stragglerRate: dice.pick([0, 0.02, 0.1, 0.3]),
      stragglerUs: dice.pick([20_000, 2 * electionMs * 1000, 5 * electionMs * 1000]),
    },
    disk: {
      syncUs: dice.pick([50, 300, 2_000, 10_000]),
      jitterUs: dice.pick([50, 1_000, 20_000]),
      crashRate: dice.pick([0, 0, 0.005, 0.03]),
    },
    features: {},
    workload: workloadOf(dice),
    ...limitsOf(dice),
    logLimits: logLimitsOf(dice),
    driftPpm: dice.pick([0, 100, 10_000]),
    skewUs: dice.pick([0, 50_000]),
    foundsInPeace: !dice.chance(0.1),
    safetyUs: electionMs * 1000 * dice.between(8, 20),
    faultEveryUs: electionMs * 1000 * dice.pick([0.5, 1, 2, 4]),
    faultWeights: faultWeightsOf(dice),
    restartUsMax: electionMs * 1000 * dice.pick([0.02, 0.3, 2]),
  };
}

/** Elections all the time, votes that arrive late, voters that die as they vote and are back at once. */
function withElections(profile: LogProfile): LogProfile {
  const { heartbeatMs, network, disk } = profile;
  const electionMs = 2 * heartbeatMs;
  return {
    ...profile,
    electionMs,
    network: { ...network, stragglerRate: 0.3, stragglerUs: 4 * electionMs * 1000 },
    disk: { ...disk, crashRate: 0.05 },
    faultWeights: [
      ['crashLeader', 2],
      ['powerCut', 1],
      ['isolate', 1],
    ],
    faultEveryUs: electionMs * 1000,
    safetyUs: 40 * electionMs * 1000,
    restartUsMax: 3_000,
  };
}

/** Many look for messages, also at leaders that slept while another took over. */
function withReaders(profile: LogProfile): LogProfile {
  const { heartbeatMs, workload, network } = profile;
  const electionMs = 5 * heartbeatMs;
  return {
    ...profile,
    electionMs,
    network: { ...network, dropRate: 0 },
    workload: {
      ...workload,
      clients: 2,
      readers: 4,
      thinkUs: 30_000,
      pushWeight: 4,
      popWeight: 1,
      patience: [0.2],
      lateRate: 0,
      strayRate: 0,
      queues: 1,
      // So many that a reader rarely finds one that the sleeper knew of: a claim would say nothing.
      partitions: 100,
      scratchRate: 0,
      pinnedRate: 1,
    },
    faultWeights: [['pauseAndCut', 1]],
    faultEveryUs: 5 * electionMs * 1000,
    safetyUs: 20 * electionMs * 1000,
  };
}

/** Wall clocks jump and leaders change, but nobody has to start anew and forget the time. */
function withClocks(profile: LogProfile): LogProfile {
  const { electionMs, workload, disk } = profile;
  return {
    ...profile,
    foundsInPeace: true,
    disk: { ...disk, crashRate: 0 },
    workload: { ...workload, popWeight: 6, leaseSecondsMax: 3, partitions: 2, abandonRate: 0.6 },
    faultWeights: [
      ['wallJump', 2],
      ['isolate', 1],
      ['pauseAndCut', 1],
    ],
    faultEveryUs: electionMs * 1000,
    safetyUs: Math.max(5_000_000, profile.safetyUs),
  };
}

/** Members come and go, while leaders fall and links break. */
function withMembers(profile: LogProfile, dice: Dice): LogProfile {
  const { electionMs } = profile;
  return {
    ...profile,
    spares: dice.between(1, 2),
    faultWeights: [
      ['addMember', 2],
      ['promote', 4],
      ['demote', 2],
      ['removeMember', 1],
      ['removeLeader', 0.5],
      ['transfer', dice.pick([0, 1])],
      ['overlappingChanges', 1],
      ['wrongChange', 0.5],
      ['isolate', dice.pick([0, 1])],
      ['split', dice.pick([0, 1])],
      ['crash', dice.pick([0, 1])],
      ['crashLeader', 1],
      ['crashTransfer', dice.pick([0, 2])],
      ['wipe', dice.pick([0, 0.5])],
    ],
    faultEveryUs: electionMs * 1000 * dice.pick([0.2, 0.5]),
    safetyUs: 20 * electionMs * 1000,
  };
}

function workloadOf(dice: Dice): WorkloadProfile {
  return {
    clients: dice.between(1, 6),
    readers: dice.pick([0, 0, 1]),
    thinkUs: dice.pick([10_000, 40_000, 100_000]),
    pushWeight: dice.pick([1, 4]),
    popWeight: dice.pick([1, 3, 6]),
    patience: dice.pick([[0.5, 1, 4], [0.2, 0.5], [3]]),
    lateRate: dice.pick([0, 0.5, 1]),
    waitRate: dice.pick([0, 0.3, 0.8]),
    strayRate: dice.pick([0, 0.05, 0.3]),
    queues: dice.between(1, 2),
    partitions: dice.pick([1, 3, 10]),
    scratchRate: dice.pick([0, 0, 0.1]),
    transactionRate: dice.pick([0, 0.3]),
    pinnedRate: dice.pick([0.1, 0.3, 0.9]),
    groups: dice.between(1, 2),
    pushItemsMax: dice.pick([1, 3, 8]),
    popBatchMax: dice.pick([1, 4, 20]),
    payloadBytesMax: dice.pick([0, 50, 400]),
    ownIdRate: dice.pick([0.3, 0.7, 1]),
    repeatRate: dice.pick([0, 0.2, 0.5]),
    leaseSecondsMax: dice.between(1, 3),
    abandonRate: dice.pick([0, 0.1, 0.4]),
  };
}

function limitsOf(dice: Dice): Pick<LogProfile, 'limits' | 'engineLimits'> {
  const { retentionIntervalUs, ...limits } = {
    ...BROKER_LIMITS_DEFAULT,
    queuedCommandsMax: dice.pick([2, 64, 16_384]),
    queuedBytesMax: dice.pick([500, 1_000_000]),
    cycleCommandsMax: dice.pick([1, 3, 4096]),
    cycleBytesMax: dice.pick([1, 400, 1024 * 1024]),
    entriesInFlightMax: dice.pick([1, 2, 8]),
    // What is simulated is small: as many entries as may be are in flight.
    pipelinedBytesMin: 0,
    appendBytesMax: dice.pick([1, 300, 1024 * 1024]),
    appendInFlightBytesMax: dice.pick([1, 1_000, 8 * 1024 * 1024]),
    retentionIntervalUs: dice.pick([200_000, 5_000_000]),
    parkedPopsMax: dice.pick([1, 3, 100_000]),
    checkpointLogBytesMin: dice.pick([1, 500, 1_500, 10_000]),
  };
  const passes = { ...PASS_LIMITS_DEFAULT, retentionIntervalUs };
  return { limits, engineLimits: { ...ENGINE_LIMITS_DEFAULT, passes } };
}

/** Mostly the log is cut as soon as it may be, so that whoever was away needs a snapshot. */
function logLimitsOf(dice: Dice): LogLimits {
  if (dice.chance(0.25)) return LOG_LIMITS_DEFAULT;
  const start = {
    holdUs: dice.pick([0, 200_000]),
    holdBytesMax: dice.pick([1, 2_000]),
    trailBytesMin: dice.pick([0, 1_000]),
    startMoveUs: dice.pick([5_000, 50_000]),
  };
  // Unused draws. Without them, every fixed seed would get other faults.
  for (const bound of [2, 2, 3, 2]) dice.below(bound);
  return {
    ...LOG_LIMITS_DEFAULT,
    ...start,
    settleUs: 300_000,
    coverBytesMin: 1,
    pieceUs: 100_000,
    finishUs: 200_000,
    retryUs: 20_000,
    giveUpUs: 1_000_000,
    receiveIdleUs: 2_000_000,
    receiveCallsMax: dice.pick([1, 8]),
  };
}

/** Some kinds are left out, the others get weights of their own. */
function faultWeightsOf(dice: Dice): readonly (readonly [FaultKind, number])[] {
  const weights = FAULT_KINDS.map((kind) => {
    const weight = dice.chance(0.5) ? 0 : dice.pick([1, 1, 4]);
    const isRare = kind === 'wipe' || kind === 'bitFlip';
    return [kind, isRare ? weight / 4 : weight] as const;
  });
  return weights.some(([, weight]) => weight > 0) ? weights : [['crash', 1]];
}
