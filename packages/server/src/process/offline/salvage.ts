// Prepares the salvage of a stopped member's damaged segments (docs/internals/salvage.md).

import type { Placeholder } from '@queen-ts/base';
import type { StoppedMember } from '@queen-ts/cluster';
import { queueOfSeries, salvageState } from '@queen-ts/engine';
import type { Loss } from '@queen-ts/engine';
import type { Repairs, SegmentStore } from '@queen-ts/storage';
import { StartRefusal } from '../../system/refusal.ts';

/** The second pass confirms the first. More are needed only if a placeholder had no room, and has displaced a neighbour. */
const PASSES_MAX = 6;

/** Lets a store open although a segment is missing or cut off. */
export const TOLERATE_DAMAGE: Repairs = {
  unavailable: () =>
    new StartRefusal('another segment has become unreadable: copy the directory to a sound disk'),
  onChange: () => {},
};

/** The state in memory is changed, and the new segments are written but not listed. */
export interface Salvage {
  readonly report: { readonly damage: readonly string[]; readonly lost: readonly Loss[] };
  readonly segments: { commit(): Promise<void>; discard(): Promise<void> };
}

/** Resolves once all that the state refers to can be read from the new segments. */
export async function prepareSalvage({ engine: { state }, log }: StoppedMember): Promise<Salvage> {
  const segments = await (log.messages as SegmentStore).salvage();
  let placeholders: readonly Placeholder[] = [];
  let lost: Loss[] = [];
  for (let pass = 0; pass < PASSES_MAX; pass += 1) {
    const remains = await segments.draft(placeholders, (series) => queueOfSeries(state, series));
    const found = salvageState(state, remains, log);
    [placeholders, lost] = [found.placeholders, lost.concat(found.losses)];
    if (placeholders.length === 0)
      return { report: { damage: [...segments.faults.values()], lost }, segments };
  }
  await segments.discard();
  throw new StartRefusal('the damaged segments cannot be salvaged: restore a backup');
}
