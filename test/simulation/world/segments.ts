// The message store in a simulation: segments so small, and moves so early, that most reads come from them.

import { STORE_LIMITS_DEFAULT } from '@queen-ts/storage';
import type { StoreLimits } from '@queen-ts/storage';
import type { Dice } from './dice.ts';
import type { LogProfile, Profile } from './profile.ts';

/** The message store of a run, and its faults. */
export interface StoreProfile {
  readonly limits: StoreLimits;
  /** Replaces the poll interval of all nodes but the first, which then moves entries to segments long before them. */
  readonly othersPollUs?: number;
  /** No store starts before this time. Each then converts the records before its log's start, as after an upgrade. */
  readonly startAtUs: number;
  /** Chance that the sender of a snapshot dies at a packet of its segments, and the same for the receiver. */
  readonly packetCrashRate: number;
  /** Mean time between two damaged segments; undefined if none is damaged. */
  readonly damageEveryUs: number | undefined;
}

/** Gives every node a message store. */
export function withSegments(profile: LogProfile, dice: Dice): Profile {
  const hasDamage = dice.chance(0.4);
  const limits = {
    ...STORE_LIMITS_DEFAULT,
    moveBytes: dice.pick([300, 2_000, 8_000]),
    moveAgeUs: 20_000,
    pageBytes: dice.pick([32, 256, 4096]),
    directoryRows: dice.pick([2, 16]),
    mergeCount: dice.pick([4, 8]),
    cacheBytes: dice.pick([20_000, 4_000_000]),
    pollUs: dice.pick([20_000, 50_000, 100_000]),
    surveyUs: 200_000,
    dropUs: 50_000,
    eraseWithinUs: dice.pick([1_000_000, STORE_LIMITS_DEFAULT.eraseWithinUs]),
    // The scrub finds the damage that no client reads.
    ...(hasDamage && { scrubUs: 2_000_000 }),
  };
  const store = {
    limits,
    startAtUs: dice.chance(0.15) ? profile.safetyUs / 2 : 0,
    packetCrashRate: dice.pick([0, 0.02, 0.08]),
    damageEveryUs: hasDamage ? profile.safetyUs / dice.pick([4, 16]) : undefined,
  };
  // Routes then have the store's thread list their history, and wait for it.
  const gathers = dice.chance(0.7) && { limits: { ...limits, gatherBytesMin: 1 } };
  return { ...profile, store: { ...store, ...gathers } };
}
