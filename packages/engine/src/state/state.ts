// The whole state of an engine. Planning reads it; only the functions that apply effects and
// `readiness.ts` change it. What `readiness.ts` keeps (rings, wheels, signals) is derived and never
// in the digest.

import { Turns } from '@queen-ts/base';
import type { Effect, Id128, ReceiptKey } from '@queen-ts/protocol';
import { Calendar } from '@queen-ts/protocol';
import { BlockIndex } from '../tables/block-index.ts';
import type { BlockCacheSizes } from '../tables/block-index.ts';
import type { DedupMemory } from '../tables/dedup-index.ts';
import { ReadyRing } from '../tables/ready-ring.ts';
import { RecentRequests } from '../tables/recent-requests.ts';
import { TimingWheel } from '../tables/timing-wheel.ts';
import { Cursors } from './cursors.ts';
import { DeadLetterExpiry } from './dead-letter-expiry.ts';
import { DeadLetters } from './dead-letters.ts';
import { Digest } from './digest.ts';
import type { EntryPayloads } from './entry-payloads.ts';
import type { BytesKind, FrozenEffects, LiveRange } from './feature-types.ts';
import { FlowControls } from './flow-controls.ts';
import { Handouts } from './handouts.ts';
import { LabelIndex } from './label-index.ts';
import { Lanes } from './lanes.ts';
import { OpenBlocks } from './open-blocks.ts';
import { Partitions } from './partitions.ts';
import type { GroupState, QueueState } from './queue-state.ts';
import { RememberedIds } from './remembered-ids.ts';
import { Signals } from './signals.ts';
import { Skips } from './skips/skips.ts';
import { StateBudget } from './state-budget.ts';
import { Tenants } from './tenancy/tenants.ts';
import { FailedMessages } from './totals/failed-messages.ts';
import { Totals } from './totals/totals.ts';
import type { Feeds } from './routing/feeds.ts';

/**
 * How long request outcomes are remembered, and their memory limit. A client's idempotency key is
 * never evicted early: at `clientRequestBytesMax`, further keys are refused instead.
 */
const MINTED_REQUESTS = { windowUs: 60_000_000, bytesMax: 32 * 1024 * 1024 };
const CLIENT_REQUESTS = { windowUs: 600_000_000, bytesMax: Infinity };

/** What a cluster fixes once, in its first command entry. */
export interface ClusterIdentity {
  readonly clusterId: Id128;
  /** Key of the transaction-id hash: four words. */
  readonly hashKey: Uint32Array;
}

/** Which kinds of requests are paused. */
export interface Maintenance {
  readonly pushPaused: boolean;
  readonly popPaused: boolean;
  readonly ephemeralPaused: boolean;
}

/** Node-local options, which affect no entry, response or digest. */
export interface StateOptions {
  /** Seeds the hash tables. */
  readonly tableSeed: number;
  readonly blockCache: BlockCacheSizes;
  /** Bounds the memory of transaction ids. */
  readonly dedupMemory: DedupMemory;
}

/** How the core reaches the features while it applies entries and writes checkpoints. */
export interface FeatureHooks {
  /** Whether a feature handles this effect. */
  handles(effect: Effect): boolean;
  /** Applies an effect of a feature. */
  apply(state: State, effect: Effect): void;
  /** The payload ranges that an effect of entry `entryIndex` keeps on disk. */
  livePayload(state: State, effect: Effect, entryIndex: number): readonly LiveRange[];
  /** The bytes that all features store for a tenant. */
  bytesOf(state: State, tenant: string, kind: BytesKind): number;
  /** The number of messages that features hold for a queue. */
  countMessages(state: State, queue: QueueState): number;
  /** Whether a feature keeps an idle partition from being cleaned up. */
  keepsPartition(state: State, partition: number): boolean;
  /** Tells the features that a partition is being removed. */
  partitionRemoved(state: State, partition: number): void;
  /** Tells the features that a queue is being deleted. */
  queueDeleted(state: State, queue: QueueState): void;
  /** The lowest offset that a Kafka group has committed in a lane; Infinity when none has. */
  lowestCommit(state: State, queue: QueueState, lane: number): number;
  /** Tells the features that an entry is complete, with its outcomes. */
  entryEnded(state: State): void;
  /** Adds the features that are in use to the state's digest. */
  updateDigest(state: State): void;
  /** The state of each feature, for a checkpoint. */
  freeze(state: State): readonly FrozenEffects[];
  /** The state of all features as lines of text. */
  dump(state: State): string[];
}

/** The state of one engine. */
export class State {
  identity: ClusterIdentity | undefined = undefined;
  /** Formats up to this version may be written. It never decreases. */
  clusterVersion = 1;
  /** Converts between log time and the dates that clients see. */
  calendar: Calendar = Calendar.UNCORRECTED;
  maintenance: Maintenance = { pushPaused: false, popPaused: false, ephemeralPaused: false };
  /** Keys of receipts, newest first; none before the first group is in pop mode. */
  receiptKeys: readonly ReceiptKey[] = [];
  /** Time of the newest entry. */
  nowUs = 0;
  /** Index of the entry that is planned or applied, or was last. */
  entryIndex = 0;
  /** Index of the newest complete entry that had effects. */
  closedIndex = 0;
  /** Time of the entry at {@link closedIndex}. A cycle without effects advances only `nowUs`. */
  closedUs = 0;
  /** The entry's payload while it is planned or applied: apply reads appended keys from it. */
  readonly payload: EntryPayloads;

  readonly tenants = new Tenants();
  readonly queues = new Map<number, QueueState>();
  readonly labels = new LabelIndex();
  readonly groups = new Map<number, GroupState>();
  readonly partitions: Partitions;
  readonly cursors: Cursors;
  readonly handouts: Handouts;
  readonly blocks: BlockIndex;
  readonly lanes: Lanes;
  readonly openBlocks: OpenBlocks;
  readonly dedup: RememberedIds;
  readonly flow = new FlowControls();
  readonly deadLetters = new DeadLetters();
  readonly deadLetterExpiry = new DeadLetterExpiry(this.deadLetters);
  /** Remembered outcomes, by node-generated request id and by client idempotency key. */
  readonly mintedRequests = new RecentRequests(MINTED_REQUESTS);
  readonly clientRequests = new RecentRequests(CLIENT_REQUESTS);
  readonly digest = new Digest();
  /** Must be told before a partition or one of its cursors changes. Derived. */
  readonly totals: Totals = new Totals(this);
  readonly failedMessages: FailedMessages;
  readonly skips: Skips;

  /**
   * Increments whenever stored payloads are released. While it is unchanged, there is nothing new
   * to purge from the log.
   */
  releases = 0;
  /** How many of them were records of timers, jobs or Kafka transactions. */
  recordReleases = 0;
  /** Bytes of the blocks and timer records that were released since this state was loaded; not replicated. */
  releasedBytes = 0;
  /** The partitions that open Kafka transactions may create; not replicated. */
  reservedPartitions = 0;
  /** The sum of the queues' `jobCount`. Derived. */
  jobCount = 0;
  /** Whether any tenant has a pool. Derived. */
  hasPools = false;

  /** Numbers to give out next. */
  nextQueue = 1;
  nextGroup = 1;
  /** How often a group was created or changed here. A deleted filtered group comes back with its old number. Derived. */
  groupPuts = 0;
  nextPartition = 1;
  nextDeadLetter = 1;

  /** Deleted queues whose partitions are not all removed, oldest first. */
  readonly deletedQueues: QueueState[] = [];
  /** The same queues, in the order in which they lose partitions. Derived. */
  readonly deletedTurns = new Turns<QueueState>(({ tenant }) => tenant);

  /** Ends of leases by lease row, and the number of cursors that hold those leases. */
  readonly leaseEnds = new TimingWheel();
  timedLeases = 0;
  /** Ends of delays and windows by partition row. */
  readonly deferralEnds = new TimingWheel();
  /** Ends of backoffs by cursor row. */
  readonly backoffEnds = new TimingWheel();
  /**
   * Cursor rows whose lease on a single message has expired: the sweep may have to dead-letter or
   * drop it.
   */
  readonly expiredSolos = new ReadyRing();
  /** This node's `EngineLimits.handoutsMax`, which both plans and reads need. */
  handoutsMax = Infinity;
  /** Timers for visibility timeouts and redelivery delays, by hand-out row. */
  readonly handoutEnds = new TimingWheel();
  /**
   * Hand-outs that have used up their deliveries or lost their message, and groups that wait to
   * change their mode.
   */
  readonly spent = new ReadyRing();
  readonly draining = new Set<GroupState>();
  readonly signals = new Signals();
  /** Scratch for one 128-bit value. */
  readonly words = new Uint32Array(4);
  /** Whether signals are recorded. True on the leader, which drains them. */
  isSignalling = false;
  /** Told of each append to a partition row, and of its removal, while clients watch. It must not change the state. */
  onPartitionChange: ((row: number) => void) | undefined = undefined;

  /** Undefined unless this node's feed has been read recently. */
  feeds: Feeds<unknown> | undefined = undefined;

  /** Seeds the hashes of all client-chosen names and ids. */
  readonly tableSeed: number;

  readonly features: FeatureHooks;
  readonly #featureStates = new Map<unknown, unknown>();

  constructor(
    payload: EntryPayloads,
    features: FeatureHooks,
    { tableSeed, blockCache, dedupMemory }: StateOptions,
  ) {
    this.payload = payload;
    this.tableSeed = tableSeed;
    this.dedup = new RememberedIds(dedupMemory);
    this.partitions = new Partitions(tableSeed);
    this.blocks = new BlockIndex(payload, this.partitions, blockCache);
    this.lanes = new Lanes(payload, blockCache);
    this.openBlocks = new OpenBlocks(payload, this.blocks, () => this.identity?.hashKey);
    this.cursors = new Cursors(tableSeed, this.partitions.packed);
    this.handouts = new Handouts(tableSeed);
    this.failedMessages = new FailedMessages(this.deadLetters, this.tableSeed);
    this.skips = new Skips(this.partitions, this.feature(StateBudget), (row, isReservation) =>
      this.totals.beforeSkip(row, isReservation),
    );
    this.features = features;
  }

  /** The one instance of a feature's state class. It is created on first use. */
  feature<T>(StateClass: new (state: State) => T): T {
    let instance = this.#featureStates.get(StateClass) as T | undefined;
    if (instance === undefined) {
      instance = new StateClass(this);
      this.#featureStates.set(StateClass, instance);
    }
    return instance;
  }

  /** The live queue of a partition, in any tenant. For an id from a request use `Scope.queueOf`. */
  queueOf(partitionRow: number): QueueState | undefined {
    const queue = this.queues.get(this.partitions.queue.get(partitionRow));
    return queue === undefined || queue.isDeleted ? undefined : queue;
  }

  /** Marks such a record as no longer needed, so that it can be purged from the log. */
  releaseRecord(bytes: number): void {
    this.releases += 1;
    this.recordReleases += 1;
    this.releasedBytes += bytes;
  }
}
