// A request of the quiet user ends within a fixed number of entries, however many its neighbour has sent.

import type { Invariant, QuietRequest } from './invariant.ts';

/** Four times the entries that may be in flight. It is also the limit for background work. */
export const QUIET_ENTRIES_MAX = 32;

export class QuietRequests implements Invariant {
  readonly name = "a quiet user's requests are on time";

  quietAnswered({ command, entries }: QuietRequest): string | undefined {
    return entries <= QUIET_ENTRIES_MAX
      ? undefined
      : `a command of the kind ${command.kind} was open for ${entries} entries`;
  }
}
