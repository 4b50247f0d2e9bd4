// Marks the partitions of reading queues that have more than copies: a timer's or schedule's message, a notice, or another
// partition's dead letter. An erasure in a source must not remove them. A mark names the queue at which they entered,
// and passes on to the partitions that get their copies.

import type { PushCommand } from '@queen-ts/protocol';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { marksFeature, PartitionMarks } from './partition-marks.ts';

class DirectMessages extends PartitionMarks {}

const marksOf = (state: State): PartitionMarks => state.feature(DirectMessages);

/** The feature, as `features.ts` lists it. */
export const DIRECT_MESSAGES: EngineFeature = {
  ...marksFeature(marksOf, 'has direct messages of queue'),
  effects: {
    directlySent: {
      apply: (state, { partition, queue }) => marksOf(state).add(partition, queue),
      livePayload: null,
    },
    directlySentRows: {
      apply: (state, { rows }) => marksOf(state).table.load(rows),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(marksOf(state).table, (rows) => ({ kind: 'directlySentRows', rows })),
};

/** Call it after a push has appended to the partition at `row` of a queue that reads others, or once did. */
export function markDirect(
  context: PlanContext,
  command: PushCommand,
  queue: QueueState,
  row: number,
): void {
  const { state } = context;
  if (queue.isHidden || command.isReturn === true) return;
  const entered = command.madeBy === 'route' ? markOfSource(state, queue, row) : queue.number;
  if (entered === 0) return;
  const partition = state.partitions.number.get(row);
  const known = marksOf(state).get(partition);
  // Messages that have entered at two queues count as this queue's own.
  if (known !== entered && known !== queue.number)
    context.emit({ kind: 'directlySent', partition, queue: known === 0 ? entered : queue.number });
}

/** One source is enough: no erasure in a source reaches a queue that has had several. */
function markOfSource(state: State, reader: QueueState, row: number): number {
  const [source] = reader.routing!.route!.sources;
  if (source?.routing?.route === undefined || marksOf(state).table.count === 0) return 0;
  const { names, number } = state.partitions;
  const found = names.find(
    source.number,
    names.nameChunk(row),
    names.nameStart(row),
    names.nameLength(row),
  );
  return found === 0 ? 0 : marksOf(state).get(number.get(found));
}

/** Whether the partition at `row` may have messages that have not passed through `source`. */
export function hasDirectMessages(state: State, row: number, source?: QueueState): boolean {
  const entered = marksOf(state).get(state.partitions.number.get(row));
  const upstream = new Set(entered === 0 || source === undefined ? [] : [source.number]);
  for (const number of upstream)
    for (const origin of state.queues.get(number)?.routing?.route?.origins ?? [])
      upstream.add(origin.source);
  return entered !== 0 && !upstream.has(entered);
}
