// Holds the references to payloads in shared memory on behalf of Raft, which may use an entry until it has applied
// that index. The log and the links to other threads take references of their own (ADR 0076).

import { unshared } from '@queen-ts/base';
import type { SharedRing } from '@queen-ts/base';
import type { Entry, Message } from '@queen-ts/raft';

type Held = Pick<Entry, 'index' | 'payload'>;

/** The shared payloads that were given to Raft. The size of the ring bounds their number. */
export class SharedEntries {
  readonly ring: SharedRing;
  #held: Held[] = [];

  constructor(ring: SharedRing) {
    this.ring = ring;
  }

  /** Call it for each entry that Raft gets, whether or not Raft accepts it. */
  hold(entry: Held): void {
    if (!this.ring.contains(entry.payload)) return;
    this.ring.retain(entry.payload);
    this.#held.push(entry);
  }

  /** Releases the entries up to an index that Raft has reported as committed, including replaced ones. */
  releaseUpTo(index: number): void {
    this.#held = this.#held.filter((entry) => {
      if (entry.index <= index) this.ring.release(entry.payload);
      return entry.index > index;
    });
  }
}

/** Returns a received message in a form that may be kept after its handler has returned. */
export function unsharedMessage(message: Message): Message {
  if (message.kind !== 'append') return message;
  const entries = message.entries.map((it) => ({ ...it, payload: unshared(it.payload) }));
  return { ...message, entries };
}
