// A member that gains partitions accepts no push to them until their former owners have handed them over. A new message
// would otherwise overtake those in transit, and the retry of a push would be stored again.

import type { Clock } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import type { NodeId } from '@queen-ts/raft';
import type { Scheduler } from '../node/scheduler.ts';
import type { EphemeralPeers } from './ephemeral-peers.ts';
import type { Ownership, PartitionPlace } from './ownership.ts';

/** A push, and the call `hasMoved`, wait for this fraction of the member TTL. */
export const MOVE_WAIT_PART = 0.5;

/** Dependencies of {@link IncomingMoves}. */
export interface IncomingMovesParts {
  readonly self: NodeId;
  readonly ownership: Ownership;
  readonly peers: Pick<EphemeralPeers, 'at'>;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly settings: () => { readonly clusterVersion: number };
  /** A former owner that is silent this long (µs) is no longer awaited. */
  readonly memberTtlUs: number;
}

/** Tracks the handovers that this member waits for. */
export class IncomingMoves {
  readonly #parts: IncomingMovesParts;
  /** The end of each handover, with the owners from before it. */
  readonly #pending = new Map<Promise<unknown>, readonly NodeId[]>();

  constructor(parts: IncomingMovesParts) {
    this.#parts = parts;
    parts.ownership.onChange.push((before) => this.#ownersChanged(before));
  }

  /** Undefined unless the partition may be in transit. Rejects with `owner_moved` if that takes long. */
  waitFor(place: PartitionPlace): Promise<void> | undefined {
    const { self, ownership, scheduler, memberTtlUs } = this.#parts;
    if (this.#pending.size === 0) return undefined;
    for (const [end, before] of this.#pending) {
      if (ownership.ownerOf(place, before) === self) continue;
      return endsWithin(scheduler, memberTtlUs * MOVE_WAIT_PART, end).then((hasEnded) => {
        const message = 'the partition is moving to another node; nothing was changed, try again';
        if (!hasEnded) throw new BrokerError('owner_moved', message);
      });
    }
    return undefined;
  }

  #ownersChanged(before: readonly NodeId[]): void {
    const { self, ownership, settings } = this.#parts;
    const { members, view } = ownership;
    if (!members.includes(self)) return;
    // A member that was an owner already gains partitions only from those that leave.
    const others = before.includes(self) ? [] : members.filter((id) => id !== self);
    const senders = [...others, ...(view.leaving ?? [])];
    if (senders.length === 0 || settings().clusterVersion < SINCE_VERSION.ephemeralHandover) return;
    const end = Promise.all(senders.map((id) => this.#awaitMove(id))).then(() => {
      this.#pending.delete(end);
    });
    this.#pending.set(end, before);
  }

  async #awaitMove(member: NodeId): Promise<void> {
    const { peers, clock, memberTtlUs } = this.#parts;
    for (let hasMoved = false; !hasMoved;) {
      const deadlineUs = clock.monotonicUs() + memberTtlUs;
      // A member that does not respond has either finished and stopped, or failed.
      hasMoved = await peers
        .at<boolean>(member, { op: 'hasMoved' }, { deadlineUs })
        .catch(() => true);
    }
  }
}

/** Resolves with true when `work` has settled, or with false after `waitUs`. */
export function endsWithin(
  scheduler: Scheduler,
  waitUs: number,
  work: Promise<unknown>,
): Promise<boolean> {
  return new Promise((resolve) => {
    const cancel = scheduler.after(waitUs, () => resolve(false));
    const end = (): void => {
      cancel();
      resolve(true);
    };
    work.then(end, end);
  });
}
