// Moves messages to the new owners of their partitions. After a failed transfer the messages return
// to the local store and are retried for a while; then they are dropped.

import type { Clock } from '@queen-ts/base';
import type { Shipment } from '@queen-ts/ephemeral';
import type { NodeId } from '@queen-ts/raft';
import type { Scheduler } from '../node/scheduler.ts';
import type { PushKeys } from './calls.ts';
import type { EphemeralCounters } from './counters.ts';
import type { EphemeralPeers } from './ephemeral-peers.ts';
import type { LocalQueues } from './local-queues.ts';
import type { Ownership, PartitionPlace } from './ownership.ts';

/** The approximate size of one request, in payload bytes and in partitions. */
const REQUEST_BYTES = 1024 * 1024;
const REQUEST_PARTITIONS_MAX = 1000;

/** A partition up to this size goes in one request. Its newest messages are shipped first, so a pop must not see a part. */
const WHOLE_PARTITION_BYTES = 64 * 1024 * 1024;

/** Partitions checked per turn of the event loop. */
const PARTITIONS_A_TURN = 500;

/** The timeout of a transfer for each {@link REQUEST_BYTES}, and the delay before a retry, in microseconds. */
const RESPONSE_US = 5_000_000;
const RETRY_US = 250_000;

/** Once transfers have failed for this long (µs), their messages are dropped. An expired view restarts the count. */
const GIVE_UP_US = 30_000_000;

/** Dependencies of a {@link Mover}. */
export interface MoverParts {
  readonly self: NodeId;
  readonly local: LocalQueues;
  readonly ownership: Ownership;
  readonly peers: Pick<EphemeralPeers, 'at'>;
  readonly counters: EphemeralCounters;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** The keys that a member gets when it takes partitions over. */
  readonly pushKeys: () => Iterable<PushKeys>;
  /** Called with the number of messages that no owner took. */
  readonly onDropped: (messageCount: number) => void;
}

/** Moves messages to their partition's new owner, and drops them if retries fail. */
export class Mover {
  readonly #parts: MoverParts;
  #run: Promise<void> | undefined;
  /** The owners at the last pass that knew any. */
  #owners: readonly NodeId[] = [];
  #isAsked = false;
  #isStopped = false;
  /** The latest deadline of any transfer, in monotonic microseconds. */
  #deadlineUs = Infinity;
  /** When the current run of failures began, in monotonic microseconds. */
  #failingSinceUs: number | undefined;

  constructor(parts: MoverParts) {
    this.#parts = parts;
  }

  /**
   * Moves the messages that other members own; resolves when none are left, or after {@link stop}.
   */
  move(): Promise<void> {
    if (this.#isStopped) return this.ended;
    this.#isAsked = true;
    return (this.#run ??= this.#moveAll());
  }

  /** Whether messages may be in transit. They are then in no store, and return on failure. */
  get isMoving(): boolean {
    return this.#run !== undefined;
  }

  /** Settles when the current move has ended. */
  get ended(): Promise<void> {
    return this.#run ?? Promise.resolve();
  }

  /** Sets the latest deadline of all later transfers, in monotonic microseconds. */
  endBy(deadlineUs: number): void {
    this.#deadlineUs = deadlineUs;
  }

  /** Starts no more transfers; resolves when messages in transit have arrived or returned. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.ended;
  }

  async #moveAll(): Promise<void> {
    try {
      while (this.#isAsked && !this.#isStopped) {
        this.#isAsked = false;
        const [isDone] = await Promise.all([
          this.#pass(),
          ...this.#newOwners().map((id) => this.#sendKeys(id)),
        ]);
        if (isDone) continue;
        this.#isAsked = true;
        await this.#pause(RETRY_US);
      }
    } finally {
      // This runs together with the last check of `#isAsked`, so that no call of `move` falls between them.
      this.#run = undefined;
    }
  }

  /** The members that have gained partitions of this one since the last call. */
  #newOwners(): readonly NodeId[] {
    const { self, ownership } = this.#parts;
    const [before, { members }] = [this.#owners, ownership];
    if (members.length > 0) this.#owners = members;
    if (!before.includes(self)) return [];
    return members.includes(self) ? members.filter((id) => !before.includes(id)) : members;
  }

  async #sendKeys(owner: NodeId): Promise<void> {
    const { peers, clock, pushKeys } = this.#parts;
    try {
      for (const keys of pushKeys()) {
        const deadlineUs = Math.min(clock.monotonicUs() + RESPONSE_US, this.#deadlineUs);
        await peers.at(owner, { op: 'adoptKeys', keys }, { deadlineUs });
      }
    } catch {
      // An owner that does not respond loses its partitions, and keys do not outlast a failure.
    }
  }

  /** Visits every partition once. Returns false when a transfer must be retried. */
  async #pass(): Promise<boolean> {
    const loads = new Map<NodeId, Shipment[]>();
    // A failed transfer returns its messages to the store, so the pass skips that owner instead of sending them again at once.
    const failed = new Set<NodeId>();
    let visited = 0;
    for (const place of this.#places()) {
      visited += 1;
      if (visited % PARTITIONS_A_TURN === 0) await this.#pause(0);
      if (this.#isStopped) break;
      const owner = this.#parts.ownership.ownerOf(place);
      if (owner === undefined || owner === this.#parts.self || failed.has(owner)) continue;
      const load = loads.get(owner) ?? [];
      loads.set(owner, load);
      if (!(await this.#load(place, owner, load))) failed.add(owner);
    }
    for (const [owner, load] of loads) if (!(await this.#send(owner, load))) failed.add(owner);
    if (failed.size === 0) this.#failingSinceUs = undefined;
    return failed.size === 0;
  }

  /** Drains a partition into `load`, and sends the load whenever it fills a request. */
  async #load(place: PartitionPlace, owner: NodeId, load: Shipment[]): Promise<boolean> {
    const { local } = this.#parts;
    for (;;) {
      const options = { nowMs: local.nowMs, bytesMax: REQUEST_BYTES };
      const shipment = local.store.ship(place, options);
      if (shipment !== undefined) load.push(shipment);
      const bytes = bytesOf(load);
      const isFull =
        shipment === undefined
          ? bytes >= REQUEST_BYTES / 2 || load.length >= REQUEST_PARTITIONS_MAX
          : bytes >= WHOLE_PARTITION_BYTES;
      // After a failure the messages are back in the store, and the next pass retries them.
      if (isFull && !(await this.#send(owner, load))) return false;
      if (shipment === undefined) return true;
    }
  }

  /** Sends a load and empties it. Returns false when its messages went back into the store. */
  async #send(owner: NodeId, load: Shipment[]): Promise<boolean> {
    const { peers, clock, counters, local, onDropped } = this.#parts;
    const shipments = load.splice(0);
    if (shipments.length === 0) return true;
    const messageCount = shipments.reduce((sum, { agesMs }) => sum + agesMs.length, 0);
    const nowUs = clock.monotonicUs();
    try {
      const call = { op: 'adopt', shipments } as const;
      const deadlineUs = Math.min(
        nowUs + RESPONSE_US * Math.max(1, bytesOf(shipments) / REQUEST_BYTES),
        this.#deadlineUs,
      );
      const lost = await peers.at<number>(owner, call, { deadlineUs });
      counters.movedTotal += messageCount - lost;
      this.#failingSinceUs = undefined;
      if (lost > 0) onDropped(lost);
      return true;
    } catch {
      this.#failingSinceUs ??= nowUs;
      if (nowUs - this.#failingSinceUs >= GIVE_UP_US) {
        onDropped(messageCount);
        return true;
      }
      // `adopt` prepends, and each shipment is older than the one before, so order is preserved.
      let lost = 0;
      for (const shipment of shipments) lost += local.adopt(shipment);
      if (lost > 0) onDropped(lost);
      return false;
    }
  }

  *#places(): Generator<PartitionPlace> {
    for (const { name: queue, contents } of this.#parts.local.store.queues.values()) {
      for (const partition of contents.partitions.keys()) yield { queue, partition };
    }
  }

  #pause(delayUs: number): Promise<void> {
    const { scheduler } = this.#parts;
    return new Promise((resolve) => {
      if (delayUs === 0) scheduler.defer(resolve);
      else scheduler.after(delayUs, resolve);
    });
  }
}

function bytesOf(shipments: readonly Shipment[]): number {
  return shipments.reduce((sum, { body }) => sum + body.length, 0);
}
