// Adds the messages that a push stores in topics to their lanes. It notes each append block, and then writes one lane
// block for each lane that the push touched, and one effect for each topic. It makes no object for a block or message.

import { assert } from '@queen-ts/base';
import {
  BLOCK_LINKS_SIZE_MAX,
  EFFECT,
  LANE_RUN,
  laneNumber,
  laneOf,
  NO_LANE,
  NO_TIMESTAMP,
  PUSH_GROUP,
  PUSH_ITEM,
  recordTimestamp,
  TOPIC_LIMITS,
  writeLaneHeader,
  writeLanePointer,
  writeLaneRun,
} from '@queen-ts/protocol';
import type { LaneAppendsEffect, PushCommand } from '@queen-ts/protocol';
import { writeNextLinks } from '../../state/block-links.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { PushPlan } from '../push/push-plan.ts';

/** Columns of a noted block. Those of a pointer come first. */
const NOTED = {
  LANE: LANE_RUN.BLOCK_COUNT + 1,
  /** The start of the next noted block of its lane, or `END`. */
  NEXT: LANE_RUN.BLOCK_COUNT + 2,
  /** The start of the positions of its items in `#items`. */
  ITEMS: LANE_RUN.BLOCK_COUNT + 3,
  WIDTH: LANE_RUN.BLOCK_COUNT + 4,
} as const;

const END = -1;

type Column = Exclude<keyof LaneAppendsEffect, 'kind' | 'queue' | 'blockStart'>;
type GrowingAppends = Omit<LaneAppendsEffect, Column> & Record<Column, number[]>;

/** The noted blocks of one topic. Timestamps have their own array, which keeps the other one of small integers. */
interface Noted {
  readonly blocks: number[];
  readonly maxTimestamps: number[];
}

// Scratch memory. Planning is synchronous, so all engines of a thread can share it.
/** By lane, the start of its first noted block. All are `END` between two calls. */
const FIRST = new Int32Array(TOPIC_LIMITS.partitionsMax).fill(END);
const LINKS = { bytes: new Uint8Array(BLOCK_LINKS_SIZE_MAX), size: 0 };
const BLOCK = {
  partitionNumber: 0,
  baseOffset: 0,
  count: 0,
  entryIndex: 0,
  createdUs: 0,
  maxTimestamp: 0,
  maxTimestampSoFar: 0,
  blocksBefore: 0,
  bytesBefore: 0,
};

/** The writer for a push; undefined when none of its queues is a topic. */
export function laneWriterOf(context: PlanContext, plan: PushPlan): LaneWriter | undefined {
  return plan.queues.some(isTopic) ? new LaneWriter(context, plan) : undefined;
}

function isTopic(queue: QueueState | undefined): boolean {
  return queue !== undefined && queue.laneCount > 0;
}

/** The lane of the plan's current group, or `NO_LANE`. */
export function laneOfGroup({ command, queues, queuePosition, group }: PushPlan): number {
  const laneCount = queues[queuePosition]?.laneCount ?? 0;
  if (laneCount === 0) return NO_LANE;
  const { lanes, groupColumns, text } = command;
  if (lanes !== undefined) return lanes[group / PUSH_GROUP.WIDTH]!;
  const start = groupColumns[group + PUSH_GROUP.NAME_START]!;
  return laneOf(text, start, groupColumns[group + PUSH_GROUP.NAME_LENGTH]!, laneCount);
}

/** Serves one push. The state changes only in {@link flush}. */
export class LaneWriter {
  readonly #context: PlanContext;
  readonly #plan: PushPlan;
  /** By position in `command.queues`. */
  readonly #topics: (Noted | undefined)[];
  /** The positions of the stored items, block after block. Only if {@link mayInterleave}. */
  readonly #items: number[] = [];

  constructor(context: PlanContext, plan: PushPlan) {
    this.#context = context;
    this.#plan = plan;
    this.#topics = plan.queues.map(() => undefined);
  }

  /** Notes the block that was just written for the plan's current group. */
  note(blockStart: number, blockSize: number, createdUs: number): void {
    const plan = this.#plan;
    const lane = laneOfGroup(plan);
    if (lane === NO_LANE) return;
    const { command, group, survivors, count } = plan;
    const { groupColumns } = command;
    const noted = (this.#topics[plan.queuePosition] ??= { blocks: [], maxTimestamps: [] });
    const nameStart = groupColumns[group + PUSH_GROUP.NAME_START]!;
    const nameLength = groupColumns[group + PUSH_GROUP.NAME_LENGTH]!;
    const items = this.#items;
    noted.blocks.push(nameStart, nameLength, blockStart, blockSize, count, lane, END, items.length);
    const appendMs = Math.floor(this.#context.state.calendar.dateUs(createdUs) / 1000);
    noted.maxTimestamps.push(maxTimestampOf(plan, appendMs));
    if (!mayInterleave(command)) return;
    for (let i = 0; i < count; i += 1) items.push(survivors[i]!);
  }

  /** Appends to the lanes. Call it once, after the last append block. */
  flush(): void {
    this.#topics.forEach((noted, position) => {
      if (noted !== undefined) this.#appendTo(this.#plan.queues[position]!, noted);
    });
  }

  #appendTo(queue: QueueState, noted: Noted): void {
    const effect: GrowingAppends = {
      kind: EFFECT.LANE_APPENDS,
      queue: queue.number,
      blockStart: this.#context.payload.length,
      lanes: chainByLane(noted.blocks, queue.laneCount),
      baseOffsets: [],
      counts: [],
      createdUs: [],
      maxTimestamps: [],
      blockSizes: [],
      rangeCounts: [],
      ranges: [],
    };
    for (const lane of effect.lanes) {
      const first = FIRST[lane]!;
      FIRST[lane] = END;
      const pointerCount = sumUp(noted, first, effect);
      this.#place(queue, lane);
      effect.baseOffsets.push(BLOCK.baseOffset);
      effect.counts.push(BLOCK.count);
      effect.createdUs.push(BLOCK.createdUs);
      effect.maxTimestamps.push(BLOCK.maxTimestamp);
      effect.blockSizes.push(this.#write(noted.blocks, first, pointerCount));
    }
    this.#context.emit(effect);
  }

  /** Completes `BLOCK` and `LINKS` for the end of a lane. */
  #place(queue: QueueState, lane: number): void {
    const { lanes, nowUs, entryIndex } = this.#context.state;
    const row = lanes.rowOf(queue.number, lane);
    const isNew = row === 0;
    BLOCK.partitionNumber = laneNumber(queue.number, lane);
    BLOCK.entryIndex = entryIndex;
    BLOCK.baseOffset = isNew ? 0 : lanes.tail.get(row);
    BLOCK.createdUs = isNew ? nowUs : Math.max(nowUs, lanes.lastAppendUs.get(row) + 1);
    const maxBefore = isNew ? NO_TIMESTAMP : lanes.maxTimestamp.get(row);
    BLOCK.maxTimestampSoFar = Math.max(BLOCK.maxTimestamp, maxBefore);
    BLOCK.blocksBefore = isNew ? 0 : lanes.blocksTotal.get(row);
    BLOCK.bytesBefore = isNew ? 0 : lanes.bytesTotal.get(row);
    LINKS.size = isNew ? 0 : writeNextLinks(LINKS.bytes, lanes.blocks, row, BLOCK);
  }

  /** Writes `BLOCK` with the chain of pointers from `first` on, and returns its size. */
  #write(blocks: readonly number[], first: number, pointerCount: number): number {
    const { payload } = this.#context;
    const { command } = this.#plan;
    const start = payload.length;
    writeLaneHeader(payload, BLOCK, LINKS, pointerCount);
    for (let at = first; at !== END; at = blocks[at + NOTED.NEXT]!) {
      writeLanePointer(payload, command.text, blocks, at);
    }
    if (mayInterleave(command) && !this.#isInOrder(blocks, first)) {
      this.#writeRuns(blocks, first, pointerCount);
    }
    return payload.length - start;
  }

  /** Whether the items of a lane are in their order when its blocks are read one after another. */
  #isInOrder(blocks: readonly number[], first: number): boolean {
    let last = -1;
    for (let at = first; at !== END; at = blocks[at + NOTED.NEXT]!) {
      const from = blocks[at + NOTED.ITEMS]!;
      if (this.#items[from]! < last) return false;
      last = this.#items[from + blocks[at + LANE_RUN.BLOCK_COUNT]! - 1]!;
    }
    return true;
  }

  /** Writes the runs that put the items of a lane in their order. */
  #writeRuns(blocks: readonly number[], first: number, pointerCount: number): void {
    // Each key holds the position of an item and of its pointer.
    const keys = new Float64Array(BLOCK.count);
    let size = 0;
    for (let at = first, pointer = 0; at !== END; at = blocks[at + NOTED.NEXT]!, pointer += 1) {
      const from = blocks[at + NOTED.ITEMS]!;
      for (let i = from; i < from + blocks[at + LANE_RUN.BLOCK_COUNT]!; i += 1) {
        keys[size++] = this.#items[i]! * pointerCount + pointer;
      }
    }
    keys.sort();
    for (let from = 0, end = 1; from < size; from = end++) {
      const pointer = keys[from]! % pointerCount;
      while (end < size && keys[end]! % pointerCount === pointer) end += 1;
      writeLaneRun(this.#context.payload, pointer, end - from);
    }
  }
}

/** Whether a lane's order, which is that of the items if the command names its lanes, can differ from that of the blocks. */
function mayInterleave({ lanes }: PushCommand): boolean {
  return lanes !== undefined && lanes.length > 1;
}

/** The highest timestamp of the items that the plan's current group stores. */
function maxTimestampOf(
  { command, survivors, count, prebuilt }: PushPlan,
  appendMs: number,
): number {
  if (prebuilt !== undefined)
    return Math.max(prebuilt.maxTimestamp, prebuilt.usesAppendTime ? appendMs : NO_TIMESTAMP);
  let max = NO_TIMESTAMP;
  for (let i = 0; i < count; i += 1) {
    max = Math.max(max, itemTimestamp(command, survivors[i]!) ?? appendMs);
  }
  return max;
}

function itemTimestamp({ body, itemColumns }: PushCommand, position: number): number | undefined {
  const item = position * PUSH_ITEM.WIDTH;
  const start = itemColumns[item + PUSH_ITEM.PAYLOAD_START]!;
  return recordTimestamp(body, start, itemColumns[item + PUSH_ITEM.PAYLOAD_LENGTH]!);
}

/** Chains the noted blocks of each lane in their order, from `FIRST` on. Returns the lanes that have any. */
function chainByLane(blocks: number[], laneCount: number): number[] {
  const lanes: number[] = [];
  for (let at = blocks.length - NOTED.WIDTH; at >= 0; at -= NOTED.WIDTH) {
    const lane = blocks[at + NOTED.LANE]!;
    if (lane >= laneCount) assert(false, `lane ${lane} of ${laneCount}`);
    if (FIRST[lane] === END) lanes.push(lane);
    blocks[at + NOTED.NEXT] = FIRST[lane]!;
    FIRST[lane] = at;
  }
  return lanes;
}

/**
 * Sets the count and the highest timestamp of `BLOCK` from a chain of blocks, and adds their ranges to the effect.
 * Returns the number of blocks.
 */
function sumUp({ blocks, maxTimestamps }: Noted, first: number, effect: GrowingAppends): number {
  const { ranges } = effect;
  const rangesBefore = ranges.length;
  let pointerCount = 0;
  let rangeEnd = -1;
  BLOCK.count = 0;
  BLOCK.maxTimestamp = NO_TIMESTAMP;
  for (let at = first; at !== END; at = blocks[at + NOTED.NEXT]!) {
    const start = blocks[at + LANE_RUN.BLOCK_START]!;
    const size = blocks[at + LANE_RUN.BLOCK_SIZE]!;
    if (start === rangeEnd) ranges[ranges.length - 1]! += size;
    else ranges.push(start, size);
    rangeEnd = start + size;
    pointerCount += 1;
    BLOCK.count += blocks[at + LANE_RUN.BLOCK_COUNT]!;
    BLOCK.maxTimestamp = Math.max(BLOCK.maxTimestamp, maxTimestamps[at / NOTED.WIDTH]!);
  }
  effect.rangeCounts.push((ranges.length - rangesBefore) / 2);
  return pointerCount;
}
