// The interface that an engine feature implements. A feature keeps its state in a class of its own,
// which every hook reaches through `state.feature(TheClass)`.

import type { Command, CommandOf, Effect, EffectOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import type { BackgroundWork } from './background/work.ts';
import type {
  FrozenEffects,
  LiveRange,
  Removal,
  RemovalStep,
  RiderDecision,
} from './feature-types.ts';
import type { PlanContext } from './plan-context.ts';
import type { QueueState } from './queue-state.ts';
import type { State } from './state.ts';

/** What the engine does with one kind of effect. */
export interface EffectHandler<E> {
  /**
   * Changes the state: on the leader while it plans, on replicas, and when a checkpoint is loaded. So it
   * takes times and log indexes from the effect, and reads no payload. On the leader it gets the object
   * that was emitted: the planner must copy bytes that belong to a request.
   */
  readonly apply: (state: State, effect: E) => void;
  /**
   * The parts of the payload of entry `entryIndex` that this effect wrote and the state still
   * refers to; everything else is purged from disk. Null when the effect has no payload. A released
   * range must never become live again, and the `apply` that releases one must increment
   * `state.releases`.
   */
  readonly livePayload:
    ((state: State, effect: E, entryIndex: number) => readonly LiveRange[]) | null;
}

/** Messages that a feature holds for a queue, outside its partitions. */
export interface QueueMessages {
  readonly count: (state: State, queue: QueueState) => number;
  /** Plans one bounded step. The queue's own messages go when it is done. */
  readonly remove: (context: PlanContext, queue: QueueState, removal: Removal) => RemovalStep;
}

/** How a feature's data is counted and removed. Every hook is required, and null says that it has nothing to do. */
export interface FeatureData {
  /** A tenant's bytes in the state memory budget, and its other bytes. Both must be O(1). */
  readonly stateBytes: ((state: State, tenant: string) => number | undefined) | null;
  readonly otherBytes: ((state: State, tenant: string) => number | undefined) | null;
  /** Removes a bounded part of a tenant's data, and returns whether none is left. */
  readonly removeTenant: ((context: PlanContext, tenant: string) => boolean) | null;
  /** What a purge or a deletion of a queue removes first. */
  readonly messages: QueueMessages | null;
  /** Called on every node when a queue is deleted. It must do little: leave large removals to background work. */
  readonly queueDeleted: ((state: State, queue: QueueState) => void) | null;
  /** Called on every node when a partition is removed. `partition` is the wire number. */
  readonly partitionRemoved: ((state: State, partition: number) => void) | null;
}

/** One entry of the list in `features.ts`. */
export interface EngineFeature {
  /** A planner for each command: it validates, then changes the state through `context.emit` only. */
  readonly commands: {
    readonly [K in Command['kind']]?: (
      context: PlanContext,
      command: CommandOf<K>,
    ) => OutcomeFor<K> | Refused;
  };
  /** For each command that a transaction can carry: decides it, and leaves its effects to `commit`. */
  readonly riders?: {
    readonly [K in Command['kind']]?: (
      context: PlanContext,
      command: CommandOf<K>,
      transaction?: CommandOf<'transaction'>,
    ) => RiderDecision<OutcomeFor<K>>;
  };
  readonly effects: { readonly [K in Effect['kind']]?: EffectHandler<EffectOf<K>> };
  /**
   * Returns the effects that rebuild the feature's state. There must be none while the feature is
   * unused, so that older nodes can read the checkpoint.
   */
  readonly checkpoint: (state: State) => FrozenEffects;
  /** The whole state as lines of text, by which tests compare replicas and restored checkpoints. */
  readonly dump: (state: State) => Iterable<string>;
  /**
   * An integer that sums up the state, such as a row count, for the digest after each entry. Must be 0
   * while the feature is unused, so that the digest equals that of older nodes.
   */
  readonly digest?: (state: State) => number;
  /** What the leader does at a given time, whether or not a request waits. */
  readonly background?: readonly BackgroundWork[];
  /** Null only if the feature stores nothing for a tenant, queue or partition. */
  readonly data: FeatureData | null;
  /** Whether its background work can create queues. A tenant's deletion then removes its data before the queues, not after. */
  readonly createsQueues?: true;
  /** Whether the cleanup of idle partitions must skip this partition. */
  readonly keepsPartition?: (state: State, partition: number) => boolean;
  /** The lowest offset that a group has committed in a lane, or Infinity. `completedRetentionSeconds` waits for it. */
  readonly lowestCommit?: (state: State, queue: QueueState, lane: number) => number;
  /** Called on every node when an entry is complete, after its outcomes were remembered. */
  readonly entryEnded?: (state: State) => void;
}
