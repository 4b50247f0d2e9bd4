// Who owns which partition, as this node knows it: the members that the leader has published, with a version,
// and for how long that holds (ADR 0017). After that nobody is known to own anything until the leader is
// heard again, so a node that was cut off takes nothing any more when others have taken over.

import type { Clock } from '@queen-ts/base';
import { ownerOf } from '@queen-ts/ephemeral';
import { splitTenantKey } from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';

/** The owners of one cluster at one time. Plain values: it travels between members. */
export interface OwnerView {
  readonly term: number;
  /** Counts the changes of one leader. */
  readonly version: number;
  /** By ascending id. */
  readonly members: readonly NodeId[];
  /** For each of them, the start of the node that holds messages there; '' when there are none. */
  readonly holdings: readonly string[];
  /** Silent members that are none of them any more but held messages, with their start: they may come back. */
  readonly missing: readonly (readonly [member: NodeId, epoch: string])[];
}

/** Names one partition. */
export interface PartitionPlace {
  /** The queue's `tenantKey`. */
  readonly queue: string;
  readonly partition: string;
}

/** Parts of the ownership. */
export interface OwnershipParts {
  readonly clock: Clock;
  /** A member that was silent for so long owns nothing, in microseconds. */
  readonly memberTtlUs: number;
}

/** A view holds for this part of the time after which a silent member is taken out of it. */
const HOLD_PART = 0.75;

/** This node's view of who owns each ephemeral partition, and until when. */
export class Ownership {
  /** Called with the owners so far when there are others, also when nobody was known to be one. */
  readonly onChange: ((before: readonly NodeId[]) => void)[] = [];
  readonly #parts: OwnershipParts;
  #view: OwnerView = { term: 0, version: 0, members: [], holdings: [], missing: [] };
  /** See {@link learn}. */
  #confirmedUs = -Infinity;

  constructor(parts: OwnershipParts) {
    this.#parts = parts;
  }

  /** The newest view, also when it does not hold any more. */
  get view(): OwnerView {
    return this.#view;
  }

  /** Who owns something now; nobody when no leader was heard for too long. */
  get members(): readonly NodeId[] {
    const { clock, memberTtlUs } = this.#parts;
    const isHeld = clock.monotonicUs() - this.#confirmedUs <= memberTtlUs * HOLD_PART;
    return isHeld ? this.#view.members : [];
  }

  /** The owner of a partition; undefined when none is known. */
  ownerOf({ queue, partition }: PartitionPlace): NodeId | undefined {
    const { members } = this;
    if (members.length <= 1) return members[0];
    const { tenant, name } = splitTenantKey(queue);
    return ownerOf(members, { tenant, queue: name, partition });
  }

  /**
   * Takes over a view unless this node knows a newer one. By itself that lets nothing hold for longer: a
   * request may have been on its way for any time.
   * @param confirmedUs when the leader had a quorum and had heard this node, in monotonic microseconds of this
   * node, as far as an answer of this node proves it. From then on views hold.
   */
  learn(view: OwnerView, confirmedUs = -Infinity): void {
    const age = view.term - this.#view.term || view.version - this.#view.version;
    const isConfirmed = confirmedUs > this.#confirmedUs;
    if (age <= 0 && !isConfirmed) return;
    const before = this.members;
    if (age > 0) this.#view = view;
    if (isConfirmed) this.#confirmedUs = confirmedUs;
    if (this.members.join() === before.join()) return;
    for (const listener of this.onChange) listener(before);
  }
}
