// Loads what a pop has claimed from this node's segments, so that rendering it does not wait for the disk.

import type { MessageStore, StoredRange } from '@queen-ts/base';
import type { Outcome } from '@queen-ts/protocol';

/** A pop may take little of a larger block, so the rest of it is left to the read-ahead. */
const BLOCK_BYTES_MAX = 2 * 1024 * 1024;

/** Returns the outcome, or a promise of it if any of its messages are in segments. */
export function withLoadedClaims(
  store: MessageStore | undefined,
  outcome: Outcome,
): Outcome | Promise<Outcome> {
  const movedIndex = store?.blocks.movedIndex ?? 0;
  if (outcome.kind !== 'pop' || movedIndex === 0) return outcome;
  const ranges: StoredRange[] = [];
  for (const { spans, partitionNumber: stream } of outcome.claims) {
    for (const { entryIndex: index, blockStart: from, blockSize } of spans) {
      if (index <= movedIndex)
        ranges.push({
          index,
          from,
          toExclusive: from + Math.min(blockSize, BLOCK_BYTES_MAX),
          stream,
        });
    }
  }
  return ranges.length === 0 ? outcome : store!.load(ranges).then(() => outcome);
}
