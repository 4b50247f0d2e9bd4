// Reads the compacted part of a lane, which lies before its first block. Removed offsets become void runs.

import { ByteWriter, LANE_SERIES_FROM } from '@queen-ts/base';
import { LANE_RUN, laneNumber } from '@queen-ts/protocol';
import { ErasureMarks } from '../../state/erasure-marks.ts';
import { scanRows } from '../../state/scans.ts';
import type { State } from '../../state/state.ts';
import { decodeSurvivor, survivorRange } from '../../state/survivors.ts';
import type { LaneId, Survivor } from '../../state/survivors.ts';
import type { EngineView, Read } from '../../state/view.ts';
import type { Budget, LaneSlice } from './slice.ts';

/** A gap ends a record batch, and the next one has a header of this size. */
const GAP_BYTES = 61;

const SURVIVOR_UNITS = 32;
const LOADED_AT_ONCE = 256;

/** The survivors of the next lane block in the offsets [from, to), which are taken from a budget. */
export function survivorSlice(
  view: EngineView,
  id: LaneId,
  { from, to }: { readonly from: number; readonly to: number },
  left: Budget,
): LaneSlice {
  const { survivors } = view.state.lanes;
  const first = survivors.first(id, from);
  const all = first === undefined ? [] : survivors.ofBlock(id, first.end);
  view.charge((2 + all.length) * SURVIVOR_UNITS);
  const wanted = all.filter(
    (it) => it.offset >= from && it.offset < to && !isErased(view.state, it),
  );
  const names = new ByteWriter({ capacity: 32 });
  const runs: number[] = [];
  let next = from;
  const skipTo = (offset: number): void => {
    if (offset === next) return;
    runs.push(0, 0, 0, 0, 0, 0, offset - next);
    left.bytes -= GAP_BYTES;
    next = offset;
  };
  const hasRoom = (): boolean => left.count > 0 && left.bytes > 0;
  for (const it of wanted.sort((a, b) => a.offset - b.offset)) {
    if (!hasRoom()) break;
    skipTo(it.offset);
    runs.push(
      names.length,
      it.name.length,
      it.blockStart,
      it.blockSize,
      it.blockCount,
      it.ordinal,
      1,
    );
    names.raw(it.name);
    next += 1;
    left.count -= 1;
    left.bytes -= Math.ceil(it.blockSize / it.blockCount);
  }
  if (hasRoom()) skipTo(Math.min(first?.end ?? to, to));
  return {
    entryIndex: first?.entryIndex ?? 0,
    stream: LANE_SERIES_FROM + laneNumber(id.queue, id.lane),
    baseOffset: from,
    endOffset: next,
    names: names.written(),
    runs,
  };
}

/** Waits until the messages of some slices are cached. */
export function* loadSlices(view: EngineView, slices: readonly LaneSlice[]): Read<void> {
  const ranges = slices.flatMap(({ entryIndex: index, stream, runs }) => {
    const own = [];
    for (let at = 0; at < runs.length; at += LANE_RUN.WIDTH) {
      const from = runs[at + LANE_RUN.BLOCK_START]!;
      const size = runs[at + LANE_RUN.BLOCK_SIZE]!;
      if (size > 0) own.push({ index, stream, from, toExclusive: from + size });
    }
    return own;
  });
  const { payload } = view.state;
  for (let at = 0; at < ranges.length; at += LOADED_AT_ONCE) {
    const some = ranges.slice(at, at + LOADED_AT_ONCE);
    yield* view.loading(() => !some.map((it) => payload.stored?.prefetchRange(it)).includes(false));
    if (view.spend(some.length * SURVIVOR_UNITS)) yield;
  }
}

/** Visits the survivors of a lane that are not erased, lane block by lane block, until `visit` returns false. */
export function eachSurvivor(
  view: EngineView,
  id: LaneId,
  visit: (survivor: Survivor) => boolean,
): Read<void> {
  const { table } = view.state.lanes.survivors;
  return scanRows(view, { table, ...survivorRange(id) }, (row) => {
    const survivor = decodeSurvivor(row);
    return isErased(view.state, survivor) || visit(survivor);
  });
}

function isErased(state: State, { queue, name, entryIndex, blockStart }: Survivor): boolean {
  const marks = state.feature(ErasureMarks);
  return (
    marks.table.count > 0 && marks.hides(state.queues.get(queue)!, name, entryIndex, blockStart)
  );
}
