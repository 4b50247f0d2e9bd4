// Makes the readers of a lane skip its lost records.

import { LANE_SERIES_FROM } from '@queen-ts/base';
import type { FoundBlock } from '@queen-ts/base';
import type { LaneHeader, PayloadReader } from '@queen-ts/protocol';
import {
  encodeLanePlaceholder,
  LANE_RUN,
  NO_TIMESTAMP,
  readLaneHeader,
  readLaneRuns,
  withLostPointers,
} from '@queen-ts/protocol';
import { applyEffect } from '../../messaging/apply-effect.ts';
import { voidErasedRuns } from '../../messaging/lanes/read.ts';
import { ErasureMarks } from '../../state/erasure-marks.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { decodeSurvivor, placeKeyOf, survivorRange } from '../../state/survivors.ts';
import type { Survivor } from '../../state/survivors.ts';
import { walkSeries } from './series.ts';
import type { Survey } from './survey.ts';

/** The salvage of one lane. */
export class LaneSalvage {
  readonly #survey: Survey;
  readonly #queue: QueueState;
  readonly #row: number;
  readonly #payloads: PayloadReader;
  /** The newest intact block so far, and the number of placeholders after it. */
  #intact: FoundBlock | undefined;
  #lostSince = 0;

  constructor(survey: Survey, queue: QueueState, row: number) {
    this.#survey = survey;
    this.#queue = queue;
    this.#row = row;
    this.#payloads = { payload: (range) => survey.remains.read(range)! };
  }

  run(): void {
    const { lanes } = this.#survey.state;
    this.#removeSurvivors();
    if (lanes.blocks.tails.count(this.#row) === 0) return;
    for (const [block, segment] of walkSeries(this.#survey, {
      queue: this.#queue.number,
      table: lanes,
      blocks: lanes.blocks,
      row: this.#row,
      countMax: Infinity,
      sizeOf: (it) => encodeLanePlaceholder(this.#headerOf(it)).length,
    })) {
      if (segment === undefined) {
        this.#checkPointers(block);
        [this.#intact, this.#lostSince] = [block, 0];
        continue;
      }
      const header = this.#headerOf(block);
      this.#survey.placeholders.push({
        ...block,
        segment,
        encode: () => encodeLanePlaceholder(header, block.blockSize),
      });
      this.#note(block.baseOffset, block.count);
      this.#lostSince += 1;
    }
  }

  /** The running totals continue those of the block before. They may be too low, which only makes a trim free less than it could. */
  #headerOf({ baseOffset, count, createdUs }: Omit<FoundBlock, 'blockSize'>): LaneHeader {
    const { lanes } = this.#survey.state;
    const row = this.#row;
    const before = this.#intact && readLaneHeader(this.#payloads, this.#intact);
    const trimmed = lanes.blocksTotal.get(row) - lanes.blocks.tails.retained(row);
    return {
      partitionNumber: lanes.number.get(row),
      baseOffset,
      count,
      createdUs,
      maxTimestamp: NO_TIMESTAMP,
      maxTimestampSoFar: before?.maxTimestampSoFar ?? NO_TIMESTAMP,
      blocksBefore: (before ? before.blocksBefore + 1 : trimmed) + this.#lostSince,
      bytesBefore: before?.bytesBefore ?? lanes.bytesBefore.get(row),
    };
  }

  #checkPointers(block: FoundBlock): void {
    const [survey, queue] = [this.#survey, this.#queue.number];
    const segment = survey.damageOf(queue, block.entryIndex);
    if (segment === undefined) return;
    const { names: bytes, runs } = readLaneRuns(this.#payloads, block);
    voidErasedRuns(survey.state, queue, { entryIndex: block.entryIndex, names: bytes, runs });
    const lost = new Set<number>();
    for (let at = 0, offset = block.baseOffset; at < runs.length; at += LANE_RUN.WIDTH) {
      const [blockStart, blockSize, count] = [
        runs[at + LANE_RUN.BLOCK_START]!,
        runs[at + LANE_RUN.BLOCK_SIZE]!,
        runs[at + LANE_RUN.COUNT]!,
      ];
      if (
        runs[at + LANE_RUN.FIRST] === 0 &&
        survey.isLost(queue, { ...block, blockStart, blockSize })
      )
        lost.add(blockStart);
      if (blockSize > 0 && lost.has(blockStart)) this.#note(offset, count);
      offset += count;
    }
    if (lost.size === 0) return;
    const patched = withLostPointers(bytes, lost);
    survey.placeholders.push({ ...block, segment, encode: () => patched });
  }

  #removeSurvivors(): void {
    const { state } = this.#survey;
    const { lanes } = state;
    const stream = LANE_SERIES_FROM + lanes.number.get(this.#row);
    const lost: Survivor[] = [];
    for (const row of lanes.survivors.table.rows(survivorRange(lanes.idOf(this.#row)))) {
      const survivor = decodeSurvivor(row);
      if (state.feature(ErasureMarks).hasPartition(survivor.partition)) continue;
      if (this.#survey.isLost(survivor.queue, { ...survivor, stream })) lost.push(survivor);
    }
    for (const survivor of lost.sort((a, b) => a.offset - b.offset)) {
      applyEffect(state, { kind: 'survivorRemove', key: placeKeyOf(survivor) });
      this.#note(survivor.offset, 1);
    }
  }

  #note(offset: number, count: number): void {
    const { tenant, name: queue } = this.#queue;
    const name = String(this.#survey.state.lanes.lane.get(this.#row));
    this.#survey.note({ kind: 'records', tenant, queue, name, offset, count });
  }
}
