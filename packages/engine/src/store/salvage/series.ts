// Walks the retained blocks of a partition or lane, and makes up a block for the offsets that no directory lists any more.

import { assert } from '@queen-ts/base';
import type { DamagedRange, FoundBlock } from '@queen-ts/base';
import { readBlockLinks } from '@queen-ts/protocol';
import type { BlockIndex, PartitionBounds } from '../../tables/block-index.ts';
import type { Survey } from './survey.ts';

/** No entry is this large, so addresses from here on are free. */
const FREE_ADDRESS = 2 ** 30;

/** A partition or a lane that retains at least one block. */
export interface Series {
  readonly queue: number;
  readonly table: PartitionBounds;
  readonly blocks: BlockIndex;
  readonly row: number;
  /** The most messages in a block that is made up, and the size of such a block. */
  readonly countMax: number;
  readonly sizeOf: (block: Omit<FoundBlock, 'blockSize'>) => number;
}

/** Yields the blocks in order and without gaps. Each lost one comes with the segment that must get its placeholder. */
export function* walkSeries(
  survey: Survey,
  series: Series,
): Generator<[block: FoundBlock, lostIn: DamagedRange | undefined]> {
  const { queue, table, row } = series;
  let previous: FoundBlock | undefined;
  let offset = table.logStart.get(row);
  for (const block of knownBlocks(survey, series)) {
    for (; offset < block.baseOffset; offset += previous.count) {
      const segment = survey.damageOf(queue, previous?.entryIndex ?? 0, block.entryIndex);
      assert(
        segment !== undefined,
        () => `series ${block.stream} lacks offset ${offset} in intact segments`,
      );
      const entryIndex = Math.max(segment.firstIndex, previous?.entryIndex ?? 0);
      const after =
        previous?.entryIndex === entryIndex ? previous.blockStart + previous.blockSize : 0;
      const free = entryIndex < block.entryIndex ? FREE_ADDRESS + survey.placeholders.length : 0;
      const made = {
        stream: block.stream,
        baseOffset: offset,
        count: Math.min(block.baseOffset - offset, series.countMax),
        createdUs: Math.min(
          block.createdUs,
          previous ? previous.createdUs + 1 : series.blocks.tails.oldestUs(row),
        ),
        entryIndex,
        // Addresses ascend within a series. No real block starts one byte after the end of another.
        blockStart: Math.max(after + 1, free),
      };
      previous = { ...made, blockSize: series.sizeOf(made) };
      yield [previous, segment];
    }
    yield [
      block,
      survey.isLost(queue, block) ? survey.damageOf(queue, block.entryIndex) : undefined,
    ];
    [previous, offset] = [block, block.baseOffset + block.count];
  }
}

function* knownBlocks(survey: Survey, series: Series): Generator<FoundBlock> {
  const linked = linkedBlocks(survey, series);
  const { stream, baseOffset: end, entryIndex: lastIndex } = linked[0]!;
  let sinceUs = series.blocks.tails.oldestUs(series.row);
  for (let offset = series.table.logStart.get(series.row); offset < end;) {
    const block = survey.remains.find({
      series: stream,
      offset,
      us: 0,
      sinceUs,
      lastIndex,
      isNear: true,
    });
    // A search that ends in the pieces of a lost block finds nothing, although later blocks exist.
    offset = block === undefined ? offset + 1 : block.baseOffset + block.count;
    sinceUs = block?.createdUs ?? sinceUs;
    if (block !== undefined && block.baseOffset < end) yield block;
  }
  yield* linked;
}

/** The last blocks, oldest first. Readers take their addresses from the state or from links in the log, so these cannot change. */
function linkedBlocks({ remains, log }: Survey, { table, blocks, row }: Series): FoundBlock[] {
  const number = table.number.get(row);
  const stream = number + (table.seriesFrom ?? 0);
  const linked: FoundBlock[] = [{ ...blocks.newest(row)!, stream }];
  for (const [position, block] of linked.entries()) {
    if (block.entryIndex <= remains.movedIndex) break;
    const { records } = readBlockLinks(log, number, block);
    for (const older of records.slice(linked.length - position - 1))
      if (blocks.isRetained(row, older)) linked.push({ ...older, stream });
  }
  return linked.reverse();
}
