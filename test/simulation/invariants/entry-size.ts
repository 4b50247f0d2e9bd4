// No entry is larger than the limits add up to, and no message to a peer exceeds that by more than one append. With
// the defaults, these sums fit a log record and a message of the transport.

import type { Entry, Message } from '@queen-ts/raft';
import type { Process } from '../nodes/process.ts';
import type { SimNode } from '../nodes/sim-node.ts';
import type { Profile } from '../world/profile.ts';
import type { Invariant } from './invariant.ts';

/** Watches the size of what nodes write and send, whether or not it is committed. */
export class EntrySize implements Invariant {
  readonly name = 'entries and peer messages fit their limits';
  readonly #entryBytesMax: number;
  readonly #messageBytesMax: number;

  constructor({ limits, engineLimits }: Profile) {
    const { commandBytesMax, outcomeBytesMax } = engineLimits;
    this.#entryBytesMax = limits.cycleEntryBytesMax + commandBytesMax + outcomeBytesMax;
    this.#messageBytesMax = this.#entryBytesMax + limits.appendBytesMax;
  }

  appended(_: SimNode, entries: readonly Entry[]): string | undefined {
    const large = entries.find((entry) => sizeOf(entry) > this.#entryBytesMax);
    return (
      large &&
      `entry ${large.index} has ${sizeOf(large)} bytes, and a record holds ${this.#entryBytesMax}`
    );
  }

  sent(_: Process, message: Message): string | undefined {
    if (message.kind !== 'append') return undefined;
    const bytes = message.entries.reduce((sum, entry) => sum + sizeOf(entry), 0);
    return bytes <= this.#messageBytesMax
      ? undefined
      : `the append from entry ${message.entries[0]!.index} on has ${bytes} bytes, and a message holds ${this.#messageBytesMax}`;
  }
}

function sizeOf({ head, payload }: Entry): number {
  return head.length + payload.length;
}
