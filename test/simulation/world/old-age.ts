// Lets a run start where a real cluster is only after years: with high counters, and at a late date.

import { EPOCH_US } from '../nodes/node-clock.ts';
import type { Dice } from './dice.ts';
import type { LogProfile } from './profile.ts';

/** The first crosses 2^31 at once. The second leaves room for one run before the end of the counters. */
export const HIGH_NUMBERS = [2 ** 31 - 1, 2 ** 32 - 2 ** 24 - 100_000] as const;

/** Counters that start here exceed 32 bits after two numbers. */
export const LAST_SHORT_NUMBERS = 2 ** 32 - 2 ** 24 - 2;

/** The dates at which seconds pass 2^31 and 2^32, milliseconds 2^42, and microseconds 2^52. */
export const LATE_DATES_US = [2 ** 31 * 1e6, 2 ** 32 * 1e6, 2 ** 42 * 1e3, 2 ** 52] as const;

/** A profile whose counters start at `numberMin`, and whose clocks pass `dateUs` in the middle of the faults. */
export function aged<P extends LogProfile>(profile: P, numberMin: number, dateUs: number): P {
  const lateUs = dateUs - EPOCH_US - Math.floor(profile.safetyUs / 2);
  return { ...profile, lateUs, engineLimits: { ...profile.engineLimits, numberMin } };
}

/** Ages a third of the profiles. */
export function withAge<P extends LogProfile>(profile: P, dice: Dice): P {
  if (!dice.chance(1 / 3)) return profile;
  return aged(profile, dice.pick(HIGH_NUMBERS), dice.pick(LATE_DATES_US));
}
