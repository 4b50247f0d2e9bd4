// Reduces a backup to what is live. Log entries and segments hold removed messages for a while, and entries also
// hold the names, values and results of deleted tenants (ADR 0047).

import { LANE_SERIES_FROM } from '@queen-ts/base';
import type { EntryHead, IsLive } from '@queen-ts/base';
import { EFFECT, laneNumber } from '@queen-ts/protocol';
import type { Effect } from '@queen-ts/protocol';
import { batchOf, rangeOf } from '../features/kafka-transactions/state.ts';
import { laneRangesOf } from '../messaging/lanes/apply.ts';
import { keptPartOf } from '../messaging/retention/kept-part.ts';
import type { KeptPart } from '../messaging/retention/kept-part.ts';
import type { LiveRange } from '../state/feature-types.ts';
import type { EngineView, Read } from '../state/view.ts';
import { copyRetained, rowTest } from './retained.ts';
import type { Retained } from './retained.ts';

/** Chooses what a backup keeps of the entries up to `lastIndex`. */
export interface BackupFilter {
  readonly lastIndex: number;
  readonly isLive: IsLive;
  /** Takes the head of a command entry. */
  readonly keep: (entry: EntryHead) => KeptPart;
}

/** Builds a filter that keeps all that the state at the end of this read, or any later one, refers to. */
export function* readBackupFilter({ state }: EngineView): Read<BackupFilter> {
  const lastIndex = state.closedIndex;
  const hasLanes = state.lanes.count > 0;
  const retained = yield* copyRetained(state);
  return {
    lastIndex,
    isLive: rowTest(retained, lastIndex),
    keep: (entry) => keptPart(retained, entry, hasLanes),
  };
}

function keptPart(retained: Retained, { index, head }: EntryHead, hasLanes: boolean): KeptPart {
  const erased: LiveRange[] = [];
  const part = keptPartOf(head, (effect) => {
    const ranges = rangesOf(retained, effect, index);
    if (effect.kind !== EFFECT.APPEND || !hasLanes) return ranges;
    if (retained.isErased(effect.partition))
      erased.push(...range(effect.blockStart, effect.blockSize));
    // An empty range keeps the effect in the head, by which a later erasure finds a block that only a lane retains.
    return ranges.length > 0 ? ranges : range(effect.blockStart, 0);
  });
  return { head: part.head, kept: without(part.kept, erased) };
}

/** Cuts blocks out of ranges. Both lists are ascending, and a block lies in one range or in none. */
function without(ranges: readonly LiveRange[], blocks: readonly LiveRange[]): LiveRange[] {
  const rest: LiveRange[] = [];
  let next = 0;
  for (const { from, toExclusive } of ranges) {
    let at = from;
    for (; next < blocks.length && blocks[next]!.from < toExclusive; next += 1) {
      const block = blocks[next]!;
      if (block.from > at) rest.push({ from: at, toExclusive: block.from });
      at = Math.max(at, block.toExclusive);
    }
    if (at < toExclusive) rest.push({ from: at, toExclusive });
  }
  return rest;
}

function rangesOf(retained: Retained, effect: Effect, index: number): readonly LiveRange[] {
  if (effect.kind === EFFECT.APPEND) {
    const isLive = retained.logStart(effect.partition) < effect.baseOffset + effect.count;
    return isLive ? range(effect.blockStart, effect.blockSize) : [];
  }
  if (effect.kind === EFFECT.LANE_APPENDS) {
    const startOf = (lane: number): number =>
      retained.logStart(LANE_SERIES_FROM + laneNumber(effect.queue, lane));
    return laneRangesOf(
      effect,
      retained.survivors,
      (i) => startOf(effect.lanes[i]!) <= effect.baseOffsets[i]!,
    );
  }
  if (effect.kind === EFFECT.DEAD_LETTER_PUT) {
    return retained.hasDeadLetter(effect.deadLetter)
      ? range(effect.recordStart, effect.recordSize)
      : [];
  }
  if (effect.kind === 'kafkaBatchStaged') {
    const batch = batchOf(effect)!;
    return retained.hasTimer(index, batch.recordStart) ? [rangeOf(batch)] : [];
  }
  if (effect.kind === 'jobData') {
    return retained.hasTimer(index, effect.recordStart)
      ? range(effect.recordStart, effect.recordSize)
      : [];
  }
  if (effect.kind !== 'timerPut' || effect.entryIndex !== index) return [];
  return retained.hasTimer(index, effect.recordStart)
    ? range(effect.recordStart, effect.headSize + effect.payloadSize)
    : [];
}

function range(from: number, size: number): LiveRange[] {
  return [{ from, toExclusive: from + size }];
}
