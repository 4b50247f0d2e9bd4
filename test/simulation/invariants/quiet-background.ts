// What the leader does for the quiet user in the background is done within a fixed number of entries after it is due.
// Each kind of that work ends with a message in a queue.

import { EFFECT } from '@queen-ts/protocol';
import type { Effect } from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import { valuesOf } from '../facts/ledger.ts';
import type { Item } from '../neighbours/user.ts';
import type { Facts, Invariant } from './invariant.ts';
import { QUIET_ENTRIES_MAX } from './quiet-requests.ts';

interface Expected {
  readonly what: string;
  /** In log time. */
  readonly dueUs: number;
  /** For a schedule. */
  readonly everyUs: number | undefined;
  /** The entries from `dueUs` on. */
  entries: number;
}

export class QuietBackground implements Invariant {
  readonly name = "a quiet user's background work is on time";
  readonly #facts: Facts;
  /** Both by queue and value. A message may be stored before its request's response arrives. */
  readonly #expected = new Map<string, Expected>();
  readonly #stored = new Set<string>();

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  get unfinished(): string | undefined {
    const [first] = this.#expected;
    return first && `the ${first[1].what} ${first[0]} is not stored`;
  }

  /** The message is due `delayUs` after the newest committed entry at the latest. */
  expect(what: string, item: Item, delayUs: number, repeats = false): void {
    if (this.#stored.has(keyOf(item)) && !repeats) return;
    const dueUs = this.#facts.committed.engine.nowUs + delayUs;
    const everyUs = repeats ? delayUs : undefined;
    this.#expected.set(keyOf(item), { what, dueUs, everyUs, entries: 0 });
  }

  forget(item: Item): void {
    this.#expected.delete(keyOf(item));
  }

  effect(effect: Effect, at: { nowUs: number }, entry: Entry): undefined {
    if (effect.kind !== EFFECT.APPEND) return;
    const { queue } = this.#facts.ledger.partition(effect.partition)!;
    for (const value of valuesOf(effect, entry)) {
      const key = `${queue} ${value}`;
      const expected = this.#expected.get(key);
      this.#stored.add(key);
      if (expected?.everyUs === undefined) this.#expected.delete(key);
      else this.#expected.set(key, { ...expected, dueUs: at.nowUs + expected.everyUs, entries: 0 });
    }
  }

  taken({ index }: Entry): string | undefined {
    const { nowUs } = this.#facts.committed.engine;
    for (const [key, expected] of this.#expected) {
      if (nowUs >= expected.dueUs && ++expected.entries > QUIET_ENTRIES_MAX)
        return `at entry ${index}, the ${expected.what} ${key} has been due for ${expected.entries} entries`;
    }
    return undefined;
  }
}

function keyOf({ queue, data: [value] }: Item): string {
  return `${queue} ${value}`;
}
