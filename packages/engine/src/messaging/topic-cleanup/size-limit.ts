// `retention.bytes`. As in Kafka, the oldest block of a lane goes only if the rest still has that size.

import { readLaneHeader } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { chargeWork, WORK } from '../../state/work.ts';
import { moveStart } from '../lanes/trim.ts';

/** Moves the start of a lane. Among survivors it moves by one lane block, which must be freed before the next. */
export function limitSize(context: PlanContext, row: number, limitBytes: number): void {
  const { lanes } = context.state;
  const excess = lanes.retainedBytes(row) - limitBytes;
  if (excess <= 0) return;
  const oldest = lanes.oldestSurvivor(row);
  if (oldest !== undefined && oldest.end <= lanes.firstOffset.get(row)) return;
  if (oldest === undefined || excess >= lanes.survivorBytes.get(row)) {
    return moveStart(context, row, startOfLast(context.state, row, limitBytes));
  }
  const blocks = lanes.survivors.appendBlocksOf(oldest, oldest.end);
  chargeWork(context.state, blocks.length);
  const bytes = blocks.reduce((sum, it) => sum + it.blockSize, 0);
  if (bytes <= excess && oldest.end <= lanes.logStart.get(row)) moveStart(context, row, oldest.end);
}

/** The start of the shortest run of a lane's newest blocks that has so many bytes. */
function startOfLast(state: State, row: number, bytes: number): number {
  const { lanes, payload } = state;
  const beforeMax = lanes.bytesTotal.get(row) - bytes;
  let high = lanes.tail.get(row);
  let start = bytes === 0 ? high : Math.max(lanes.firstOffset.get(row), lanes.logStart.get(row));
  // The stride doubles, because the start usually moves little or not at all.
  for (let low = start, stride = 0; low < high;) {
    const probe = low + Math.min(stride, Math.floor((high - low) / 2));
    const block = lanes.blocks.firstAtOrAfter(row, probe)!;
    chargeWork(state, 2 * WORK.LOG_READ);
    if (readLaneHeader(payload, block).bytesBefore > beforeMax) high = block.baseOffset;
    else {
      stride = 2 * Math.max(0, block.baseOffset - start);
      start = block.baseOffset;
      low = start + block.count;
    }
  }
  return start;
}
