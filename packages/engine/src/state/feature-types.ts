// The values that features exchange with the core. They refer to neither the state nor the planner.

import type { Effect, KvPrecondition, Outcome, Refused, RolledBack } from '@queen-ts/protocol';
import type { GrowthPart } from './state-budget.ts';
import type { Cost } from './work.ts';

/** Bytes [from, toExclusive) of an entry's payload. */
export interface LiveRange {
  readonly from: number;
  readonly toExclusive: number;
}

/**
 * The effects that rebuild a feature's state as it was at one moment. They are read later, while the
 * engine goes on, so they must not change with the state. An array will do.
 */
export interface FrozenEffects extends Iterable<Effect> {
  readonly length: number;
  /** Called once when the checkpoint is written or abandoned: for tables that must be thawed. */
  release?(): void;
}

/** A partition of the caller, by name. */
export interface PartitionAddress {
  readonly queue: string;
  readonly partition: string;
}

/** A rider that will succeed. */
export interface PreparedRider<O = Outcome> {
  readonly kind: 'prepared';
  /** The bytes that the rider adds to the state memory budget; negative when it frees memory. */
  readonly growthBytes: number;
  /** Who holds those bytes. Without it, they cannot come from the reserve. */
  readonly growthParts?: () => readonly GrowthPart[];
  /** The cost of committing the rider. */
  readonly cost: Cost;
  /** The partitions that committing creates if they do not exist. */
  readonly partitions?: readonly PartitionAddress[];
  /** Emits its effects, in the same cycle. It cannot fail. */
  commit(): O;
}

/** Why a rider rolls the transaction back. */
export interface RiderFailure extends Pick<RolledBack, 'reason' | 'message'> {
  readonly kind: 'failed';
  readonly precondition?: KvPrecondition;
}

/** The decision about one rider. A refusal is returned as an error response. */
export type RiderDecision<O = Outcome> = PreparedRider<O> | RiderFailure | Refused;

/** The storage that a push needs, not counting its duplicates. */
export interface Demand {
  /** Distinct names of the queues that get a message. */
  readonly queues: Iterable<string>;
  /** Size of the new blocks and partitions; 0 when every item is a duplicate. */
  readonly bytes: number;
  /** Whether all of it is tombstones that remove keys. */
  readonly isRemoval?: boolean;
}

/** A purge or a deletion of a queue, as a feature sees it. */
export interface Removal {
  /** A purge keeps the messages from this time on. It is undefined for a deletion. */
  readonly beforeUs: number | undefined;
  readonly isFirstStep: boolean;
}

/** The number of messages that one step removed, and whether none is left. */
export interface RemovalStep {
  readonly removed: number;
  readonly isDone: boolean;
}

/** Bytes in the state memory budget, or elsewhere in memory or on disk. Both count against a tenant's quota. */
export type BytesKind = 'stateBytes' | 'otherBytes';
