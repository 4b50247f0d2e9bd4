// Some bugs show only after a rare sequence of faults. Five seeds in thirteen aim at one such sequence each, so that a
// short range of seeds has them all.

import { LOG_LIMITS_DEFAULT } from '@queen-ts/cluster';
import type { Profile } from './profile.ts';

/** The profile of a seed, changed if the seed has an aim. */
export function withRareFaults(profile: Profile, seed: number): Profile {
  const aim = AIMS[seed % 13];
  if (aim === undefined) return profile;
  const store = { ...profile.store, startAtUs: 0, damageEveryUs: undefined };
  return aim({ ...profile, store, foundsInPeace: true, electionMs: 3 * profile.heartbeatMs }, seed);
}

const AIMS: Partial<Record<number, (profile: Profile, seed: number) => Profile>> = {
  4: damagedSegments,
  5: splitVotes,
  8: deposedReads,
  9: lostDisks,
  10: snapshotLeaders,
};

/** Segments are damaged often, and the scrub finds that soon, so that many repairs meet a bad page of messages. */
function damagedSegments(profile: Profile, seed: number): Profile {
  const limits = { ...profile.store.limits, scrubUs: 200_000, pageBytes: 4096, directoryRows: 16 };
  // Repairs then meet members that have the entries in their logs only.
  const lateMoves = seed % 2 === 1 && { othersPollUs: profile.safetyUs / 2 };
  return {
    ...profile,
    disk: { ...profile.disk, crashRate: 0 },
    store: { ...profile.store, limits, ...lateMoves, damageEveryUs: profile.safetyUs / 60 },
    faultWeights: [['transfer', 1]],
  };
}

/** Messages are so slow that candidates meet in one term, and voters restart at once after their vote. */
function splitVotes(profile: Profile): Profile {
  const electionUs = profile.electionMs * 1000;
  return {
    ...profile,
    network: {
      ...profile.network,
      latencyUs: electionUs / 15,
      jitterUs: electionUs / 5,
      dropRate: 0,
    },
    disk: { ...profile.disk, crashRate: 0 },
    voteCrashRate: 0.4,
    faultWeights: [['crashLeader', 1]],
    faultEveryUs: electionUs,
    safetyUs: 60 * electionUs,
    restartUsMax: 1000,
  };
}

/** Readers gather at a paused leader, which wakes up deposed and cut off. No write may wait there, or reads would wait for it. */
function deposedReads(profile: Profile): Profile {
  const electionUs = profile.electionMs * 1000;
  const readers = { clients: 1, readers: 12, thinkUs: 30_000, patience: [1], waitRate: 0 };
  return {
    ...profile,
    network: { ...profile.network, dropRate: 0, stragglerRate: 0 },
    disk: { ...profile.disk, crashRate: 0 },
    workload: {
      ...profile.workload,
      ...readers,
      partitions: 100,
      pinnedRate: 1,
      queues: 1,
      scratchRate: 0,
      lateRate: 0,
      strayRate: 0,
    },
    features: {},
    faultWeights: [['pauseAndCut', 1]],
    faultEveryUs: 5 * electionUs,
    safetyUs: 25 * electionUs,
  };
}

/** A disk is lost, or corrupted while nodes restart often and replay their whole log. */
function lostDisks(profile: Profile, seed: number): Profile {
  const common = {
    spares: 0,
    faultEveryUs: 2000 * profile.electionMs,
    safetyUs: 20_000 * profile.electionMs,
  };
  const wholeLog = {
    limits: { ...profile.limits, checkpointLogBytesMin: 1_000_000 },
    logLimits: LOG_LIMITS_DEFAULT,
  };
  // Without a snapshot or a new leader, the leader keeps what it knew about the lost disk's log.
  const sameLeader = seed % 4 === 0 && { ...wholeLog, disk: { ...profile.disk, crashRate: 0 } };
  if (seed % 2 === 0) return { ...profile, ...common, ...sameLeader, faultWeights: [['wipe', 1]] };
  return {
    ...profile,
    ...common,
    ...wholeLog,
    faultWeights: [
      ['bitFlip', 1],
      ['powerCut', 1],
    ],
  };
}

/** Members fall behind a short log, install snapshots, and lead without a restart while clients repeat old pushes. */
function snapshotLeaders(profile: Profile): Profile {
  const electionUs = profile.electionMs * 1000;
  const short = {
    holdUs: 0,
    holdBytesMax: 1,
    trailBytesMin: 0,
    startMoveUs: 5000,
    coverBytesMin: 1,
  };
  const quick = { pieceUs: 100_000, finishUs: 200_000, retryUs: 20_000, giveUpUs: 1_000_000 };
  return {
    ...profile,
    network: { ...profile.network, dropRate: 0 },
    disk: { ...profile.disk, crashRate: 0 },
    workload: {
      ...profile.workload,
      clients: 2,
      thinkUs: 40_000,
      pushWeight: 4,
      ownIdRate: 1,
      repeatRate: 0.85,
    },
    limits: { ...profile.limits, checkpointLogBytesMin: 500 },
    logLimits: { ...profile.logLimits, ...short, ...quick },
    faultWeights: [
      ['isolate', 1],
      ['transfer', 2],
    ],
    faultEveryUs: 2 * electionUs,
    safetyUs: 30 * electionUs,
  };
}

/** Members install snapshots, and then all lose power. */
export function powerCutsAfterSnapshots(profile: Profile): Profile {
  const calm = { ...profile, foundsInPeace: true, electionMs: 3 * profile.heartbeatMs };
  return {
    ...snapshotLeaders(calm),
    faultWeights: [
      ['isolate', 2],
      ['powerCut', 1],
    ],
  };
}
