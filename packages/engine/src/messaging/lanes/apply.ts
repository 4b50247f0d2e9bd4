// Applies the effects of lanes, and finds the parts of an entry's payload that a lane keeps on disk.

import { assert, InvariantError, utf8Size } from '@queen-ts/base';
import type { EffectOf, LaneAppendsEffect } from '@queen-ts/protocol';
import { NO_TIMESTAMP } from '@queen-ts/protocol';
import type { LiveRange } from '../../state/feature-types.ts';
import { queueByNumber } from '../../state/invariants.ts';
import { LANE_COLUMNS } from '../../state/lanes.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import type { Survivors } from '../../state/survivors.ts';
import { OBJECT_BYTES } from '../../state/tenancy/object-bytes.ts';
import { emptyBlock } from '../../tables/recent-blocks.ts';

/** Applying is synchronous, so all engines of a thread can share this. */
const BLOCK = emptyBlock();

/** Appends the blocks of an effect. Throws InvariantError when they do not fit the state. */
export function applyLaneAppends(state: State, effect: LaneAppendsEffect): void {
  const { lanes } = state;
  const { ranges } = effect;
  const queue = queueByNumber(state, effect.queue);
  let addedBytes = 0;
  BLOCK.entryIndex = state.entryIndex;
  BLOCK.blockStart = effect.blockStart;
  for (let i = 0, range = 0; i < effect.lanes.length; i += 1) {
    const lane = effect.lanes[i]!;
    if (lane >= queue.laneCount) throw new InvariantError(`lane ${lane} of queue ${queue.number}`);
    const row = lanes.rowOf(queue.number, lane) || addLane(state, queue, lane);
    BLOCK.baseOffset = effect.baseOffsets[i]!;
    BLOCK.count = effect.counts[i]!;
    BLOCK.createdUs = effect.createdUs[i]!;
    BLOCK.blockSize = effect.blockSizes[i]!;
    let bytes = BLOCK.blockSize;
    for (let left = effect.rangeCounts[i]!; left > 0; left -= 1, range += 2) {
      bytes += ranges[range + 1]!;
    }
    appendBlock(state, row, bytes, effect.maxTimestamps[i]!);
    addedBytes += bytes;
    BLOCK.blockStart += BLOCK.blockSize;
  }
  queue.addLaneBytes(addedBytes);
}

/** Makes `BLOCK` the newest block of a lane. */
function appendBlock({ lanes, payload }: State, row: number, bytes: number, maxMs: number): void {
  const { baseOffset, createdUs } = BLOCK;
  const isNext = baseOffset === lanes.tail.get(row) && createdUs > lanes.lastAppendUs.get(row);
  if (!isNext || BLOCK.blockStart + BLOCK.blockSize > payload.size) {
    throw new InvariantError(`the block at ${baseOffset} is not the next of lane row ${row}`);
  }
  const chunk = lanes.packed.chunkToWrite(row);
  const start = lanes.packed.startOf(row);
  lanes.tail.put(chunk, start, baseOffset + BLOCK.count);
  lanes.lastAppendUs.put(chunk, start, createdUs);
  lanes.maxTimestamp.put(chunk, start, Math.max(maxMs, lanes.maxTimestamp.get(row)));
  lanes.blocksTotal.put(chunk, start, lanes.blocksTotal.get(row) + 1);
  lanes.bytesTotal.put(chunk, start, lanes.bytesTotal.get(row) + bytes);
  lanes.blocks.append(row, BLOCK);
}

function addLane({ lanes }: State, queue: QueueState, lane: number): number {
  assert(!queue.isDeleted, () => `lane ${lane} of queue ${queue.number}`);
  queue.addObjectBytes(OBJECT_BYTES.LANE);
  return lanes.add(queue, lane);
}

/** Moves the start of a lane. The removed blocks are not read. */
export function applyLaneTrim(state: State, effect: EffectOf<'laneTrim'>): void {
  const { lanes } = state;
  const { firstOffset, logStart, oldestUs } = effect;
  const row = lanes.rowOf(effect.queue, effect.lane);
  const isForward =
    row !== 0 && firstOffset >= lanes.firstOffset.get(row) && logStart >= lanes.logStart.get(row);
  assert(
    isForward && Math.max(logStart, firstOffset) <= lanes.tail.get(row),
    () => `start ${firstOffset} of lane ${effect.lane} of queue ${effect.queue}`,
  );
  const bytesBefore = lanes.retainedBytes(row);
  if (logStart === lanes.tail.get(row)) {
    lanes.blocksTotal.set(row, 0);
    lanes.bytesTotal.set(row, 0);
    lanes.maxTimestamp.set(row, NO_TIMESTAMP);
  }
  const blocks = lanes.blocksTotal.get(row) - effect.blocksBefore;
  lanes.blocks.dropTo(row, { offset: logStart, blocks, oldestUs });
  lanes.firstOffset.set(row, firstOffset);
  lanes.logStart.set(row, logStart);
  lanes.bytesBefore.set(row, effect.bytesBefore);
  release(state, queueByNumber(state, effect.queue), bytesBefore - lanes.retainedBytes(row));
}

/** Removes the lanes and configs of a queue that is being deleted. */
export function removeTopic(state: State, queue: QueueState): void {
  if (queue.laneCount === 0 && state.lanes.rowsOf(queue.number).length === 0) return;
  queue.addObjectBytes(-state.lanes.rowsOf(queue.number).length * OBJECT_BYTES.LANE);
  state.lanes.removeAll(queue.number);
  release(state, queue, queue.laneBytes);
  applyTopicConfigs(state, { kind: 'topicConfigsSet', queue: queue.number, configs: [] });
}

function release(state: State, queue: QueueState, bytes: number): void {
  queue.addLaneBytes(-bytes);
  state.releases += 1;
  state.releasedBytes += bytes;
}

/** Adds a lane of a checkpoint. */
export function applyLaneRow(state: State, effect: EffectOf<'laneRow'>): void {
  const { lanes } = state;
  const queue = queueByNumber(state, effect.queue);
  const row = addLane(state, queue, effect.lane);
  for (const name of LANE_COLUMNS) lanes[name].set(row, effect[name]);
  if (effect.blocks !== undefined) lanes.blocks.tails.restore(row, effect.blocks);
  queue.addLaneBytes(lanes.retainedBytes(row));
}

/** Replaces the configs of a topic. */
export function applyTopicConfigs(state: State, effect: EffectOf<'topicConfigsSet'>): void {
  const queue = queueByNumber(state, effect.queue);
  const configs = new Map(effect.configs.map(({ name, value }) => [name, value]));
  queue.addObjectBytes(configBytesOf(configs) - configBytesOf(queue.topicConfigs));
  if (configs.size > 0) state.lanes.configs.set(queue.number, configs);
  else state.lanes.configs.delete(queue.number);
  queue.topicConfigs = configs;
}

/** The size of the names and values in UTF-8. */
export function configBytesOf(configs: ReadonlyMap<string, string>): number {
  let bytes = 0;
  for (const [name, value] of configs) bytes += utf8Size(name) + utf8Size(value);
  return bytes;
}

/** The lane blocks of an effect that `isKept` selects by position, and the append blocks of those and of survivors. */
export function laneRangesOf(
  effect: LaneAppendsEffect,
  survivors: Survivors,
  isKept: (position: number) => boolean,
): LiveRange[] {
  const kept: LiveRange[] = [];
  const keep = (from: number, size: number): number =>
    kept.push({ from, toExclusive: from + size });
  let { blockStart } = effect;
  let range = 0;
  effect.blockSizes.forEach((blockSize, i) => {
    const rangesEnd = range + 2 * effect.rangeCounts[i]!;
    if (isKept(i)) {
      for (; range < rangesEnd; range += 2) keep(effect.ranges[range]!, effect.ranges[range + 1]!);
      keep(blockStart, blockSize);
    } else {
      const id = { queue: effect.queue, lane: effect.lanes[i]! };
      for (const it of survivors.appendBlocksOf(id, effect.baseOffsets[i]! + effect.counts[i]!))
        keep(it.blockStart, it.blockSize);
    }
    range = rangesEnd;
    blockStart += blockSize;
  });
  return kept;
}

/** The ranges of the blocks that their lanes still retain. */
export function liveLaneRanges({ lanes }: State, effect: LaneAppendsEffect): LiveRange[] {
  return laneRangesOf(effect, lanes.survivors, (i) => {
    const row = lanes.rowOf(effect.queue, effect.lanes[i]!);
    return row !== 0 && lanes.logStart.get(row) <= effect.baseOffsets[i]!;
  });
}
