// Tells which records were deleted on purpose, so that any other missing record is detected as damage (I10).

import { PurgePages } from '../migrations/purge-bitmaps/index.ts';

/** A prefix of the log, and the single records that were purged at an older cluster version. */
export class PurgeMap extends PurgePages {
  /** The records up to this one are deleted: the message store has taken them over. */
  droppedIndex = 0;

  override has(index: number): boolean {
    return index <= this.droppedIndex || super.has(index);
  }

  override nextKept(from: number, toExclusive: number): number | undefined {
    return super.nextKept(Math.max(this.droppedIndex + 1, from), toExclusive);
  }
}
