// Gives the lost messages of a partition placeholders, and makes every group pass them.

import type { FoundBlock } from '@queen-ts/base';
import { EFFECT, encodePlaceholder, EXIT, placeholderSize } from '@queen-ts/protocol';
import { applyEffect } from '../../messaging/apply-effect.ts';
import { Reservations } from '../../messaging/dead-letters/reservations.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { walkSeries } from './series.ts';
import type { Survey } from './survey.ts';

const PLACEHOLDER_MESSAGES_MAX = 4096;

/** Group numbers start at 1, so a message that is reserved for this one is never delivered. */
const NO_GROUP = 0;

export function salvagePartition(survey: Survey, queue: QueueState, row: number): void {
  const { state } = survey;
  const { partitions, blocks } = state;
  if (blocks.tails.count(row) === 0) return;
  const lost: FoundBlock[] = [];
  let [blockCount, bytes] = [0, 0];
  for (const [block, segment] of walkSeries(survey, {
    queue: queue.number,
    table: partitions,
    blocks,
    row,
    countMax: PLACEHOLDER_MESSAGES_MAX,
    sizeOf: ({ count }) => placeholderSize(count),
  })) {
    blockCount += 1;
    bytes += block.blockSize;
    if (segment === undefined) continue;
    lost.push(block);
    survey.placeholders.push({ ...block, segment, encode: () => encodePlaceholder(block) });
    survey.note({
      kind: 'messages',
      tenant: queue.tenant,
      queue: queue.name,
      name: partitions.names.nameText(row),
      offset: block.baseOffset,
      count: block.count,
    });
  }
  if (lost.length === 0) return;
  // One placeholder may stand for many blocks, and retention subtracts the blocks that it finds.
  queue.retainedBlocks += blockCount - blocks.tails.retained(row);
  queue.addRetainedBytes(bytes - partitions.retainedBytes.get(row));
  blocks.tails.dropTo(row, {
    offset: partitions.logStart.get(row),
    blocks: blockCount,
    oldestUs: blocks.tails.oldestUs(row),
  });
  partitions.retainedBytes.set(row, bytes);
  reserveForNobody(state.feature(Reservations), partitions.number.get(row), lost);
  for (const group of queue.groups)
    if (group.handouts > 0) dropHandouts(state, row, group.number, lost);
}

/** Reservations can only be added at the end, so all of the partition's are written again. */
function reserveForNobody(
  reservations: Reservations,
  partition: number,
  lost: readonly FoundBlock[],
): void {
  const groups = new Map<number, number>();
  for (const { from, toExclusive, group } of reservations.runsFrom(partition, 0))
    for (let offset = from; offset < toExclusive; offset += 1) groups.set(offset, group);
  for (const offset of offsetsOf(lost)) groups.set(offset, NO_GROUP);
  reservations.dropBelow(partition, Infinity);
  for (const offset of Float64Array.from(groups.keys()).sort())
    reservations.add(partition, offset, groups.get(offset)!);
}

/** In pop mode, a message that was handed out is delivered again regardless of reservations. */
function dropHandouts(state: State, row: number, group: number, lost: readonly FoundBlock[]): void {
  const cursorRow = state.cursors.find(row, group);
  const partition = state.partitions.number.get(row);
  if (cursorRow === 0) return;
  for (const offset of offsetsOf(lost)) {
    if (state.handouts.find(cursorRow, offset) === 0) continue;
    applyEffect(state, {
      kind: EFFECT.HANDOUT_SETTLE,
      partition,
      group,
      offset,
      count: 1,
      exit: EXIT.DROPPED,
    });
  }
}

function* offsetsOf(blocks: readonly FoundBlock[]): Generator<number> {
  for (const { baseOffset, count } of blocks)
    for (let i = 0; i < count; i += 1) yield baseOffset + i;
}
