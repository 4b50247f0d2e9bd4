// The holds on the log. Each member decides for itself how long it honours them.

import type { EffectOf } from '@queen-ts/protocol';

const HOLDS_MAX = 16;

/** The holds of a standby's nodes have names that begin with this. */
export const LINK_HOLD_PREFIX = 'link-';

export type LogHold = EffectOf<'logHoldPut'>;

export class LogHolds {
  readonly byName: Map<string, LogHold> = new Map();

  hasRoomFor(name: string): boolean {
    return this.byName.size < HOLDS_MAX || this.byName.has(name);
  }

  /** The names of the holds of mirrors that may lack entries up to `index`. */
  mirrorsBehind(index: number): string[] {
    return [...this.byName.values()]
      .filter((it) => it.name.startsWith(LINK_HOLD_PREFIX) && this.isBehind(it, index))
      .map(({ name }) => name);
  }

  /**
   * Whether any entry lies between a hold and `index`, apart from those that wrote the holds. Moving a hold past such
   * an entry would write another one, so an idle cluster would never stop writing.
   */
  isBehind({ afterIndex }: LogHold, index: number): boolean {
    const written = new Set<number>();
    for (const { entryIndex } of this.byName.values())
      if (entryIndex > afterIndex && entryIndex <= index) written.add(entryIndex);
    return index - afterIndex > written.size;
  }
}
