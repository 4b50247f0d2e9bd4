// Reduces an entry to some ranges of its payload, and its head to the effects that refer to them.

import { EntryHeadReader, EntryWriter, singleEffects } from '@queen-ts/protocol';
import type { SingleEffect } from '@queen-ts/protocol';
import type { LiveRange } from '../../state/feature-types.ts';

/** Returns the payload ranges to keep for an effect. */
type Selector = (effect: SingleEffect) => readonly LiveRange[];

/** The part of an entry that is kept. */
export interface KeptPart {
  readonly head: Uint8Array;
  readonly kept: readonly LiveRange[];
}

/** The ranges that `select` finds, and a head with only their effects and no outcomes. */
export function keptPartOf(head: Uint8Array, select: Selector): KeptPart {
  const reader = new EntryHeadReader(head);
  const writer = new EntryWriter();
  writer.open(reader);
  const kept: LiveRange[] = [];
  for (const effect of singleEffects(reader)) {
    const ranges = select(effect);
    if (ranges.length > 0) writer.effect(effect);
    for (const range of ranges) kept.push(range);
  }
  return { head: writer.finish(), kept: withoutOverlaps(kept) };
}

/** Sorts ranges, and joins those that overlap: a partition and a lane may keep the same block. */
function withoutOverlaps(ranges: LiveRange[]): LiveRange[] {
  const joined: LiveRange[] = [];
  for (const range of ranges.toSorted((a, b) => a.from - b.from)) {
    const last = joined.at(-1);
    if (last === undefined || range.from >= last.toExclusive) joined.push(range);
    else if (range.toExclusive > last.toExclusive) {
      joined[joined.length - 1] = { from: last.from, toExclusive: range.toExclusive };
    }
  }
  return joined;
}
