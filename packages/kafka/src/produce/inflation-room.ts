// A compressed batch does not state its size. It first gets a little room, and while that is too small it waits for
// more of the budget and starts again. So nothing large is inflated that the budget has not admitted.

import { inflatedMaxOf } from './batch-decoder.ts';
import type { BatchTarget } from './batch-decoder.ts';
import { InflatesBeyond } from './compression/output.ts';

/** The first room. It needs no reservation, because a thread inflates one batch at a time. */
export const FREE_ROOM_BYTES = 2 * 1024 * 1024;

const GROWTH = 4;

/** The memory for one inflated byte: the records, and messages of up to twice their size. */
const COPIES = 3;

/** The room for the next attempt; undefined unless more room could help against this error. */
export function nextRoomBytes(error: unknown, target: Required<BatchTarget>): number | undefined {
  const max = inflatedMaxOf(target);
  if (!(error instanceof InflatesBeyond) || target.roomBytes >= max) return undefined;
  return Math.min(GROWTH * target.roomBytes, max);
}

/** The part of the budget that a batch must hold before it is decoded with this room. */
export function reservedBytesOf(roomBytes: number): number {
  return roomBytes > FREE_ROOM_BYTES ? COPIES * roomBytes : 0;
}
