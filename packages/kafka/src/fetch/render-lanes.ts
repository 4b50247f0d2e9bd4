// Renders the record batches of one response. The result is plain data, so this runs on any thread.

import { BrokerError } from '@queen-ts/protocol';
import { LaneRenderer } from './lane-renderer.ts';
import type { LaneInput, RendererParts } from './lane-renderer.ts';

/** The batches of one lane. */
export interface RenderedLane {
  readonly chunks: Uint8Array[];
  /** Why the next record cannot be decrypted. */
  keyMismatch?: string;
}

/** The batches of a response. */
export interface Rendered {
  /** In the order of the input. */
  readonly lanes: readonly RenderedLane[];
  readonly recordCount: number;
  /** The memory that was last asked for, in bytes, and whether it was refused. */
  readonly wantedBytes: number;
  readonly isOutOfMemory: boolean;
}

/** Renders at most `bytesMax` of batches in steps. The first record may exceed that. */
export function* renderLanes(
  inputs: readonly LaneInput[],
  bytesMax: number,
  parts: RendererParts,
): Generator<undefined, Rendered> {
  let wantedBytes = 0;
  const takeRoom = (bytes: number): boolean => parts.takeRoom((wantedBytes = bytes));
  const renderer = new LaneRenderer({ ...parts, takeRoom });
  const lanes: RenderedLane[] = [];
  for (const input of inputs) {
    const lane: RenderedLane = { chunks: [] };
    lanes.push(lane);
    try {
      yield* renderer.render(input, bytesMax, lane.chunks);
    } catch (error) {
      if (!(error instanceof BrokerError) || error.code !== 'encryption_key_mismatch') throw error;
      lane.keyMismatch = error.message;
    }
    yield;
  }
  const { recordCount, isOutOfMemory } = renderer;
  return { lanes, recordCount, wantedBytes, isOutOfMemory };
}
