// The receiving side of the handover. A member accepts no push to a partition that it has gained until the possible former owners
// have finished. A new message would otherwise overtake those in transit, a repeated push would be stored again, and a group
// that this member does not know would miss the message.

import { BrokerError } from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';
import type { GroupsPage } from '../calls.ts';
import type { PartitionPlace } from '../ownership.ts';
import { HAND_OVER_US, MoveWaiters, pauseAfter } from './parts.ts';
import type { HandoverParts } from './parts.ts';

/** What this member still needs from another. */
interface Need {
  /** The consumer groups of all queues, before the answer to `hasMoved`. */
  needsGroups: boolean;
}

/** Waits for the members from which this one gains partitions. */
export class Incoming {
  readonly #parts: HandoverParts;
  readonly #needs = new Map<NodeId, Need>();
  readonly #pushes: MoveWaiters;
  /** All owners since the wait began. A partition that this member wins among them was its own all along. Empty if none was. */
  #formerOwners: readonly NodeId[] = [];

  constructor(parts: HandoverParts) {
    this.#parts = parts;
    this.#pushes = new MoveWaiters(parts);
  }

  /** Undefined unless the partition may be in transit. Rejects with `owner_moved` if that takes long. */
  waitFor(place: PartitionPlace): Promise<void> | undefined {
    if (this.#needs.size === 0) return undefined;
    const { self, ownership } = this.#parts;
    if (ownership.ownerOf(place, this.#formerOwners) === self) return undefined;
    return this.#pushes.wait().then((hasEnded) => {
      const message = 'the partition is moving to another node; nothing was changed, try again';
      if (!hasEnded) throw new BrokerError('owner_moved', message);
    });
  }

  /**
   * Starts to wait for `senders`. The members that are awaited already are asked again, because their answer must be about the new owners.
   * @param before the owners before the change; empty if this member's view had expired.
   */
  expect(senders: readonly NodeId[], before: readonly NodeId[]): void {
    const { self, ownership, host } = this.#parts;
    const isNew = !before.includes(self);
    const earlier = this.#needs.size > 0 ? this.#formerOwners : before;
    this.#formerOwners = isNew || earlier.length === 0 ? [] : [...new Set([...earlier, ...before])];
    for (const member of new Set([...this.#needs.keys(), ...senders])) {
      const hasGroups = member !== self && ownership.view.members.includes(member);
      const needsGroups = this.#needs.get(member)?.needsGroups === true || (isNew && hasGroups);
      const need = { needsGroups };
      this.#needs.set(member, need);
      void this.#await(member, need)
        .catch((error: unknown) => host.onError(error))
        .then(() => {
          if (this.#needs.get(member) === need) this.#end(member);
        });
    }
  }

  /** Ends the wait for all members except these. */
  keepOnly(members: readonly NodeId[]): void {
    for (const member of this.#needs.keys()) if (!members.includes(member)) this.#end(member);
  }

  /** Asks a member until it has finished. A failed call says nothing about that, so it is repeated. */
  async #await(member: NodeId, need: Need): Promise<void> {
    const { clock } = this.#parts;
    let answeredUs = clock.monotonicUs();
    // The limit is for a member that reaches the leader, and so stays in the view, but does not reach this member.
    while (this.#needs.get(member) === need && clock.monotonicUs() - answeredUs < HAND_OVER_US) {
      try {
        if (await this.#hasFinished(member, need)) return;
        answeredUs = clock.monotonicUs();
      } catch (error) {
        await pauseAfter(this.#parts, error);
      }
    }
  }

  async #hasFinished(member: NodeId, need: Need): Promise<boolean> {
    const { peers, local, clock, memberTtlUs } = this.#parts;
    const options = (): { deadlineUs: number } => ({
      deadlineUs: clock.monotonicUs() + memberTtlUs,
    });
    for (let after: string | undefined; need.needsGroups;) {
      const page = await peers.at<GroupsPage>(member, { op: 'groups', after }, options());
      local.adoptGroups(page.groups);
      after = page.next;
      need.needsGroups = after !== undefined;
    }
    return peers.at<boolean>(member, { op: 'hasMoved' }, options());
  }

  #end(member: NodeId): void {
    this.#needs.delete(member);
    if (this.#needs.size === 0) this.#pushes.wake();
  }
}
