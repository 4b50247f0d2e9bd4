// Holds an engine to the rule of the message store: a block can be read only under its stream.

import { assert, firstWhere, isLaneSeries } from '@queen-ts/base';
import { EFFECT, EntryHeadReader, singleEffects } from '@queen-ts/protocol';
import type { AppendEffect, PayloadReader } from '@queen-ts/protocol';

/** Wraps a reader, so that a read of a partition's block fails unless it names that partition or a lane. */
export function keyedPayloads(
  payloads: PayloadReader,
  headOf: (index: number) => Uint8Array | undefined,
): PayloadReader {
  const known = new WeakMap<Uint8Array, AppendEffect[]>();
  const appendsOf = (head: Uint8Array): AppendEffect[] => {
    const appends =
      known.get(head) ??
      [...singleEffects(new EntryHeadReader(head))].filter((it) => it.kind === EFFECT.APPEND);
    known.set(head, appends);
    return appends;
  };
  return {
    payload(range) {
      const { index, from, stream = 0 } = range;
      const head = headOf(index);
      const appends = head === undefined || isLaneSeries(stream) ? [] : appendsOf(head);
      const block = appends[firstWhere(appends.length, (i) => appends[i]!.blockStart > from) - 1];
      const isInside = block !== undefined && from < block.blockStart + block.blockSize;
      assert(
        !isInside || block.partition === stream,
        () => `a block of partition ${block?.partition} is read under stream ${stream}`,
      );
      return payloads.payload(range);
    },
  };
}
