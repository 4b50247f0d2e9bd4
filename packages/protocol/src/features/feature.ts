// What a feature declares in this package: the traits of its commands, and its stored records.

import type { StoredRecord } from '../records/stored-record.ts';

export interface Kinded {
  readonly kind: string;
}

/**
 * The leader's queues, in planning order: `settle` for commands that end leases or free space, `pop`, and
 * `store` for the rest. Each has its own limit, so none starves another.
 */
export type Priority = 'settle' | 'pop' | 'store';

/** A constant, or a function of the command. */
export type Trait<C, T> = T | ((command: C) => T);

/** What the cluster must know about command `C`, whose outcome is `O` unless it is refused. */
export interface CommandTraits<C extends Kinded, O extends Kinded> {
  readonly outcome: Pick<O, 'kind'>;
  readonly priority: Priority;
  /** Whether it stores users' data. Such a command is refused while a disk is full. */
  readonly growsDisk: Trait<C, boolean>;
  /**
   * The lowest cluster version at which every member can read the command and what it writes. Default
   * `CLUSTER_VERSION_MIN`. Take a higher one from `CAPABILITY_VERSIONS`.
   */
  readonly clusterVersion?: Trait<C, number>;
  /**
   * The queues that it names; each needs a grant. Absent for a cluster-wide command, which is refused to
   * tenants and to tokens with grants.
   */
  readonly namedQueues?: (command: C) => readonly string[];
  /** Lets a key or client token send it. Its planner checks their grants, because only the state names the partition. */
  readonly checksOwnGrants?: true;
  /** Bytes of users' data that it holds while queued; they count against the priority's limit. Default 0. */
  readonly payloadBytes?: Trait<C, number>;
  /** Whether it counts against the limit of multi-step commands. Default false. */
  readonly mayBeLong?: Trait<C, boolean>;
  /**
   * The command for the next step, or undefined when it is complete. The outcome of an incomplete step
   * must have a defined `next`, or it is remembered as the result of the request.
   */
  readonly nextStep?: (command: C, outcome: O) => C | undefined;
}

/** The traits of a feature's command. Its outcome is stored, so that a retry gets the same one. */
export interface FeatureCommandTraits<C extends Kinded, O extends Kinded> extends CommandTraits<
  C,
  O
> {
  readonly kind: C['kind'];
  readonly outcome: StoredRecord<O>;
}

/** One entry of the list in `features.ts`. Declare it with `satisfies`, which keeps the exact types. */
export interface ProtocolFeature {
  /** One {@link FeatureCommandTraits} for each command. */
  readonly commands: readonly { readonly kind: string; readonly outcome: StoredRecord<Kinded> }[];
  /** What the feature writes to log entries and checkpoints. */
  readonly effects: readonly StoredRecord<Kinded>[];
}
