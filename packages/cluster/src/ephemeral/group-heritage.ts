// What a new owner has to know before it takes pushes: the groups of all queues. They want what comes from their
// first pop on, and that may be long ago. It asks the other owners, who were told (see known-groups.ts).

import type { Clock } from '@queen-ts/base';
import type { NodeId } from '@queen-ts/raft';
import type { GroupsPage } from './calls.ts';
import type { EphemeralPeers } from './ephemeral-peers.ts';
import type { LocalQueues } from './local-queues.ts';
import type { Ownership } from './ownership.ts';

/** Parts of the heritage. */
export interface GroupHeritageParts {
  readonly self: NodeId;
  readonly local: LocalQueues;
  readonly ownership: Ownership;
  readonly peers: Pick<EphemeralPeers, 'at'>;
  readonly clock: Clock;
  /** Who is silent for so long is no owner any more, and is not waited for, in microseconds. */
  readonly memberTtlUs: number;
}

/** Fetches the groups of all queues from the other owners before a new owner accepts pushes. */
export class GroupHeritage {
  readonly #parts: GroupHeritageParts;
  #pending: Promise<void> | undefined;

  constructor(parts: GroupHeritageParts) {
    this.#parts = parts;
    parts.ownership.onChange.push((before) => this.#ownersChanged(before));
  }

  /** Settles when this node knows the groups; undefined when it does. Never rejects. */
  get pending(): Promise<void> | undefined {
    return this.#pending;
  }

  #ownersChanged(before: readonly NodeId[]): void {
    const { self, ownership } = this.#parts;
    const { members } = ownership;
    if (before.includes(self) || !members.includes(self) || members.length < 2) return;
    const others = members.filter((member) => member !== self);
    const pending = Promise.all(others.map((member) => this.#learnFrom(member))).then(() => {
      if (this.#pending === pending) this.#pending = undefined;
    });
    this.#pending = pending;
  }

  /** One that cannot be asked is left out: the others were told the same. */
  async #learnFrom(member: NodeId): Promise<void> {
    const { peers, local, clock, memberTtlUs } = this.#parts;
    const deadlineUs = clock.monotonicUs() + memberTtlUs;
    let after: string | undefined;
    try {
      do {
        const page = await peers.at<GroupsPage>(member, { op: 'groups', after }, { deadlineUs });
        for (const group of page.groups) local.join(group);
        after = page.next;
      } while (after !== undefined && clock.monotonicUs() < deadlineUs);
    } catch {
      // Also when there is no room for more groups: then their pops are refused here, too.
    }
  }
}
