// Finds the parts of an entry's payload that the state still refers to. It asks the state directly, so tests can
// compare it with what the message store and a backup keep.

import { EFFECT } from '@queen-ts/protocol';
import type { SingleEffect } from '@queen-ts/protocol';
import { keptPartOf } from '../messaging/retention/kept-part.ts';
import type { KeptPart } from '../messaging/retention/kept-part.ts';
import type { LiveRange } from '../state/feature-types.ts';
import type { State } from '../state/state.ts';

const NONE: readonly LiveRange[] = [];

/** The head of the entry at an index. */
interface HeadAt {
  readonly index: number;
  readonly head: Uint8Array;
}

/**
 * The parts of a payload that hold a retained message, a dead letter or a feature's data, in ascending
 * order and without overlaps; none if nothing refers to the entry. A block is live as long as its last
 * message is retained.
 */
export function liveRanges(state: State, entry: HeadAt): readonly LiveRange[] {
  return livePart(state, entry).kept;
}

/** A head with only the effects that have live ranges, as in a backup or in an older release's archive. */
export function liveHead(state: State, entry: HeadAt): Uint8Array {
  return livePart(state, entry).head;
}

function livePart(state: State, { index, head }: HeadAt): KeptPart {
  return keptPartOf(head, (effect) => rangesOf(state, effect, index));
}

/** Every kind of effect is named here or handled by a feature: an unknown one must not count as dead. */
function rangesOf(state: State, effect: SingleEffect, entryIndex: number): readonly LiveRange[] {
  const { partitions, deadLetters } = state;
  switch (effect.kind) {
    case EFFECT.APPEND: {
      const row = partitions.numbers.get(effect.partition);
      const isLive = row !== 0 && partitions.logStart.get(row) < effect.baseOffset + effect.count;
      const { blockStart: from, blockSize } = effect;
      return isLive ? [{ from, toExclusive: from + blockSize }] : NONE;
    }
    case EFFECT.DEAD_LETTER_PUT: {
      if (deadLetters.numbers.get(effect.deadLetter) === 0) return NONE;
      const { recordStart: from, recordSize } = effect;
      return [{ from, toExclusive: from + recordSize }];
    }
    case EFFECT.GENESIS:
    case EFFECT.QUEUE_PUT:
    case EFFECT.QUEUE_DELETE:
    case EFFECT.PARTITION_PUT:
    case EFFECT.PARTITION_DELETE:
    case EFFECT.LOG_START:
    case EFFECT.GROUP_PUT:
    case EFFECT.GROUP_DELETE:
    case EFFECT.CURSOR_PUT:
    case EFFECT.CURSORS_LEASE:
    case EFFECT.CURSORS_COMPLETE:
    case EFFECT.CURSOR_DELETE:
    case EFFECT.DEAD_LETTER_DELETE:
    case EFFECT.RECEIPT_KEYS:
    case EFFECT.GROUP_MODE:
    case EFFECT.HANDOUT_PUT:
    case EFFECT.HANDOUT_SETTLE:
    case EFFECT.HANDOUT_RESET:
      return NONE;
    default:
      return state.features.livePayload(state, effect, entryIndex);
  }
}
