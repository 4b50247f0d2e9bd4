// What a seed decides about a run of the profile `ephemeral`.

import { Dice } from '../world/dice.ts';

const SETTINGS_STREAM = 90;

/** What a run counts, besides the faults that other profiles have too. */
export type EphemeralEvent =
  | 'gracefulStop'
  | 'overlappingStop'
  | 'stall'
  | 'linkCut'
  | 'leaderTransfer'
  | 'requestLost'
  | 'responseLost'
  | 'requestDelayed'
  | 'transferSent'
  | 'transferUnconfirmed'
  | 'pushRepeated';

/** The settings of one run. Times are in microseconds. */
export interface EphemeralSettings {
  readonly nodes: number;
  readonly latencyUs: number;
  /** How long stops and faults go on. */
  readonly faultsUs: number;
  /** The longest pause between two stops, and between a stop and the restart. */
  readonly stopEveryUs: number;
  readonly downUs: number;
  /** The longest pause between two stalls, cuts or leader changes; undefined for none of them. */
  readonly faultEveryUs: number | undefined;
  /** Whether a stall can outlast the member TTL, after which neither order nor keys are promised. */
  readonly hasLongStalls: boolean;
  /** The probability that an ephemeral call is delayed or lost. It is higher for the calls of a handover. */
  readonly callFaultChance: number;
  /** The longest pause of a producer, and of a consumer of each group. */
  readonly pushEveryUs: number;
  readonly popEveryUs: Readonly<Record<'acking' | 'final', number>>;
  /** Whether some messages are so large that a partition needs several shipments. */
  readonly hasLargeMessages: boolean;
}

export function ephemeralSettings(seed: number): EphemeralSettings {
  const dice = new Dice(seed, SETTINGS_STREAM);
  const nodes = dice.pick([3, 3, 3, 5]);
  const popEveryUs = (): number => dice.pick([100_000, 1_000_000, 4_000_000]);
  return {
    nodes,
    latencyUs: dice.pick([100, 1000, 10_000]),
    faultsUs: 20_000_000,
    stopEveryUs: dice.pick([300_000, 2_000_000, 5_000_000]),
    downUs: dice.pick([10_000, 1_000_000, 5_000_000]),
    faultEveryUs: dice.chance(0.25) ? undefined : dice.pick([1_000_000, 4_000_000]),
    hasLongStalls: seed % 8 === 7,
    callFaultChance: dice.pick([0, 0.02, 0.1, 0.1]),
    pushEveryUs: dice.pick([200_000, 600_000, 10_000_000]),
    popEveryUs: { acking: popEveryUs(), final: popEveryUs() },
    hasLargeMessages: dice.chance(0.1),
  };
}
