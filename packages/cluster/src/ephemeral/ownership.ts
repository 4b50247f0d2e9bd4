// This node's view of partition ownership: the versioned list of owners that the leader publishes,
// and how long it stays valid (ADR 0017). An expired view has no owners until the leader confirms
// one again, so an isolated node stops accepting messages before others take over.

import type { Clock } from '@queen-ts/base';
import { ownerOf } from '@queen-ts/ephemeral';
import { splitTenantKey } from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';
import type { Scheduler } from '../node/scheduler.ts';

/** A cluster's owners at one time. It holds only plain values, because it is sent to peers. */
export interface OwnerView {
  readonly term: number;
  /** Counts the changes within one term. */
  readonly version: number;
  /** The owners, by ascending id. */
  readonly members: readonly NodeId[];
  /** For each owner, its epoch (process start) if it holds messages, else ''. */
  readonly holdings: readonly string[];
  /** Former owners that went silent while holding messages, with their epoch. They may return. */
  readonly missing: readonly (readonly [member: NodeId, epoch: string])[];
  /** Other members that may still hand messages over, such as former owners. */
  readonly leaving?: readonly NodeId[];
}

/** Names one partition. */
export interface PartitionPlace {
  /** The queue's `tenantKey`. */
  readonly queue: string;
  readonly partition: string;
}

/** Dependencies of {@link Ownership}. */
export interface OwnershipParts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** A member that is silent this long (µs) loses its partitions. */
  readonly memberTtlUs: number;
  /** Whether this node knows a leader. */
  readonly hasLeader: () => boolean;
}

/** A confirmed view stays valid for this fraction of the member TTL. */
const HOLD_PART = 0.75;

/** Requests wait for the renewal of an expired view for this fraction of the member TTL. */
const RENEWAL_PART = 0.5;

/** This node's view of who owns each ephemeral partition, and until when. */
export class Ownership {
  /** Listeners for a change of owners. They get the previous owners, which may be none. */
  readonly onChange: ((before: readonly NodeId[]) => void)[] = [];
  /** Listeners for every newer view, and for the renewal of an expired one. They get the same, and are called first. */
  readonly onView: ((before: readonly NodeId[]) => void)[] = [];
  readonly #parts: OwnershipParts;
  #view: OwnerView = { term: 0, version: 0, members: [], holdings: [], missing: [] };
  /** See {@link learn}. */
  #confirmedUs = -Infinity;
  #renewal: Promise<void> | undefined;
  #endRenewal: () => void = () => {};

  constructor(parts: OwnershipParts) {
    this.#parts = parts;
  }

  /** The newest view, even if it has expired. */
  get view(): OwnerView {
    return this.#view;
  }

  /** The current owners; empty when the view has expired. */
  get members(): readonly NodeId[] {
    const { clock, memberTtlUs } = this.#parts;
    const isHeld = clock.monotonicUs() - this.#confirmedUs <= memberTtlUs * HOLD_PART;
    return isHeld ? this.#view.members : [];
  }

  /** The members that may hold messages by the newest view, even if it has expired. */
  get holders(): readonly NodeId[] {
    return [...this.#view.members, ...(this.#view.leaving ?? [])];
  }

  /**
   * Returns a promise that a request must await while the view has expired and a leader can renew it. Parsing a
   * large body can outlast the view, so a request that was refused at once would fail at each attempt.
   */
  renewal(): Promise<void> | undefined {
    if (this.members.length > 0 || !this.#parts.hasLeader()) return undefined;
    const { scheduler, memberTtlUs } = this.#parts;
    return (this.#renewal ??= new Promise((resolve) => {
      const cancel = scheduler.after(memberTtlUs * RENEWAL_PART, () => this.#endRenewal());
      this.#endRenewal = () => {
        cancel();
        this.#renewal = undefined;
        resolve();
      };
    }));
  }

  /** The owner of a partition; undefined when none is known. */
  ownerOf({ queue, partition }: PartitionPlace, members = this.members): NodeId | undefined {
    if (members.length <= 1) return members[0];
    const { tenant, name } = splitTenantKey(queue);
    return ownerOf(members, { tenant, queue: name, partition });
  }

  /**
   * Adopts a view unless this node knows a newer one. A view alone does not extend its validity,
   * because the request that carried it may have been delayed for any time.
   *
   * @param confirmedUs when the leader provably had a quorum and had heard from this node, in this
   * node's monotonic microseconds. Validity counts from that time.
   */
  learn(view: OwnerView, confirmedUs = -Infinity): void {
    const age = view.term - this.#view.term || view.version - this.#view.version;
    const isConfirmed = confirmedUs > this.#confirmedUs;
    if (age <= 0 && !isConfirmed) return;
    const before = this.members;
    if (age > 0) this.#view = view;
    if (isConfirmed) this.#confirmedUs = confirmedUs;
    const isChanged = this.members.join() !== before.join();
    if (age > 0 || isChanged) for (const listener of this.onView) listener(before);
    if (!isChanged) return;
    for (const listener of this.onChange) listener(before);
    if (before.length === 0) this.#endRenewal();
  }
}
