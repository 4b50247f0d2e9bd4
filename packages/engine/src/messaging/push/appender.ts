// Writes the blocks of a push side by side into the entry's payload, and emits one effect for all of them.

import { EFFECT, SEALING, writeBlock } from '@queen-ts/protocol';
import type {
  AppendsEffect,
  BlockSource,
  EncodedLinks,
  LinkedBlock,
  PrebuiltBody,
  PushCommand,
} from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { laneWriterOf } from '../lanes/lane-writer.ts';
import type { LaneWriter } from '../lanes/lane-writer.ts';
import { SLICE_GROUPS } from './push-plan.ts';
import type { PushPlan } from './push-plan.ts';
import { sealingOf } from './sealing.ts';

type Column = Exclude<keyof AppendsEffect, 'kind' | 'blockStart'>;
type GrowingAppends = Omit<AppendsEffect, Column> & Record<Column, number[]>;

const NO_LINKS: EncodedLinks = { bytes: new Uint8Array(0), size: 0 };

/** The block for the current group of a plan. One object describes all blocks of a push in turn. */
export class NextBlock implements BlockSource, LinkedBlock {
  readonly command: PushCommand;
  readonly positions: Uint32Array;
  readonly from = 0;
  toExclusive = 0;
  prebuilt: PrebuiltBody | undefined = undefined;
  partitionNumber = 0;
  baseOffset = 0;
  createdUs: number;
  readonly entryIndex: number;
  readonly messageId: [number, number, number, number];
  links = NO_LINKS;
  isSealed = false;
  readonly allowsSingle = true;
  readonly #context: PlanContext;
  readonly #plan: PushPlan;

  constructor(context: PlanContext, plan: PushPlan) {
    const { state } = context;
    const { idBase } = plan.command;
    this.#context = context;
    this.#plan = plan;
    this.command = plan.command;
    this.positions = plan.survivors;
    this.createdUs = state.nowUs;
    this.entryIndex = state.entryIndex;
    this.messageId = [idBase[0], idBase[1], idBase[2], idBase[3]];
  }

  /** Describes the block for a partition that exists. */
  placeIn(row: number): void {
    const { partitions } = this.#context.state;
    this.#describe(partitions.number.get(row));
    this.baseOffset = partitions.tail.get(row);
    this.createdUs = Math.max(this.#timeUs(), partitions.lastAppendUs.get(row) + 1);
    this.links = this.#context.linksOf(row, this);
  }

  /** Describes the first block of a partition that would get this number. */
  placeInNew(partition: number): void {
    this.#describe(partition);
    this.baseOffset = 0;
    this.createdUs = this.#timeUs();
    this.links = NO_LINKS;
  }

  #timeUs(): number {
    const times = this.command.originalTimesUs;
    if (times === undefined) return this.#context.state.nowUs;
    return times[this.positions[this.toExclusive - 1]!]!;
  }

  #describe(partition: number): void {
    const plan = this.#plan;
    this.partitionNumber = partition;
    this.toExclusive = plan.count;
    this.prebuilt = plan.prebuilt;
    this.messageId[3] = this.command.idBase[3] + plan.stored;
    this.isSealed = sealingOf(this.command, plan.queuePosition) === SEALING.SEALED;
  }
}

/** Appends to each partition at most once. The state changes only when an effect is full, and in {@link finish}. */
export class Appender {
  readonly #context: PlanContext;
  readonly #block: NextBlock;
  readonly #lanes: LaneWriter | undefined;
  #effect: GrowingAppends | undefined = undefined;

  constructor(context: PlanContext, plan: PushPlan) {
    this.#context = context;
    this.#block = new NextBlock(context, plan);
    this.#lanes = laneWriterOf(context, plan);
  }

  /** Writes the block of the plan's current group for the partition at `row`, and returns its base offset. */
  append(row: number): number {
    if (this.#effect?.partitions.length === SLICE_GROUPS) this.#flush();
    const { payload } = this.#context;
    const blockStart = payload.length;
    this.#block.placeIn(row);
    const size = writeBlock(payload, this.#block);
    const { partitionNumber, baseOffset, toExclusive: count, createdUs } = this.#block;
    this.#lanes?.note(blockStart, size, createdUs);
    const effect = this.#effect;
    if (effect === undefined) {
      // Literals have no spare capacity, and most pushes have one partition.
      this.#effect = {
        kind: EFFECT.APPENDS,
        blockStart,
        partitions: [partitionNumber],
        baseOffsets: [baseOffset],
        counts: [count],
        createdUs: [createdUs],
        blockSizes: [size],
      };
      return baseOffset;
    }
    effect.partitions.push(partitionNumber);
    effect.baseOffsets.push(baseOffset);
    effect.counts.push(count);
    effect.createdUs.push(createdUs);
    effect.blockSizes.push(size);
    return baseOffset;
  }

  /** Emits the remaining appends, and adds the messages of topics to their lanes. */
  finish(): void {
    this.#flush();
    this.#lanes?.flush();
  }

  #flush(): void {
    const effect = this.#effect;
    if (effect === undefined) return;
    this.#effect = undefined;
    this.#context.emit(effect);
  }
}
