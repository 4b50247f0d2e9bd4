// All planted bugs by name.

import { EPHEMERAL_MUTANTS } from '../ephemeral/mutants.ts';
import { BATCH_MUTANTS } from './batch-mutants.ts';
import { BROKER_MUTANTS } from './broker-mutants.ts';
import { DISK_MUTANTS } from './disk-mutants.ts';
import { KAFKA_MUTANTS } from './kafka-mutants.ts';
import { LANE_MUTANTS } from './lane-mutants.ts';
import { MIXED_MUTANTS } from './mixed-mutants.ts';
import type { Mutant } from './mutant.ts';
import { RAFT_MUTANTS } from './raft-mutants.ts';
import { RECOVERY_MUTANTS } from './recovery-mutants.ts';
import { SITE_MUTANTS } from './site-mutants.ts';
import { STORE_MUTANTS } from './store-mutants.ts';

/** Every mutant. */
export const MUTANTS: readonly Mutant[] = [
  ...DISK_MUTANTS,
  ...RAFT_MUTANTS,
  ...BROKER_MUTANTS,
  ...BATCH_MUTANTS,
  ...KAFKA_MUTANTS,
  ...LANE_MUTANTS,
  ...STORE_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...MIXED_MUTANTS,
  ...SITE_MUTANTS,
  ...EPHEMERAL_MUTANTS,
];

/** The mutant of a name; throws when there is none. */
export function mutantOf(name: string): Mutant {
  const mutant = MUTANTS.find((other) => other.name === name);
  if (mutant !== undefined) return mutant;
  throw new Error(`no mutant ${name}; there are ${MUTANTS.map((other) => other.name).join(', ')}`);
}
