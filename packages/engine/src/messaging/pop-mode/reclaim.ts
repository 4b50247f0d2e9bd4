// Ends deliveries early, for a claim that never reached its client or a worker that hangs. The
// messages are deliverable at once, and the delivery does not count against their limit.

import { encodeUtf8 } from '@queen-ts/base';
import { ID_WORDS } from '@queen-ts/protocol';
import type { Id128, ReclaimCommand, ReclaimOutcome, ReclaimProgress } from '@queen-ts/protocol';
import { IdChains } from '../../state/id-chains.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { putHandout } from '../groups/moves.ts';
import { openBlock } from '../stored-blocks.ts';
import { isLeased, readHandout, waiting } from './handout-row.ts';
import { ITEM_COST_BYTES, refunded, shortened } from './settle.ts';

const START: ReclaimProgress = { ordinal: 0, offset: 0 };

/** Which deliveries to end, and the error to record for them. */
interface ReclaimFilter {
  readonly group: GroupState;
  /** Hash of the worker's name; undefined matches all workers. */
  readonly worker: number | undefined;
  /** The message ids to match; undefined matches all messages. */
  readonly messages: IdChains | undefined;
  /** Empty keeps the previous error. */
  readonly error: string;
}

/** The remaining budget of a step. */
interface Step {
  /** Deliveries that it may end. */
  left: number;
  /** The cycle cost at which the step stops searching. */
  readonly costEndBytes: number;
}

/** Releases the messages that a claim still holds, and returns their number. */
export function releaseClaim(context: PlanContext, claimId: Id128): number {
  const { handouts } = context.state;
  const rows: number[] = [];
  for (let row = handouts.firstOf(claimId); row !== 0; row = handouts.nextOf(row)) rows.push(row);
  return rows.filter((row) => release(context, row)).length;
}

/** Plans one step of a command that ends deliveries of a group. */
export function planReclaim(context: PlanContext, command: ReclaimCommand): ReclaimOutcome {
  const { state, limits } = context;
  const { partition, from = START, countedBefore = 0 } = command;
  const queue = context.scope.queueNamed(command.queue, command.group);
  const group = queue?.groupByName(command.group);
  const missing = { kind: 'reclaim', found: false, released: 0, next: undefined } as const;
  if (queue === undefined || group === undefined) return missing;
  const wanted = wantedBy(context, command, group);
  const step: Step = {
    left: limits.stepRowsMax,
    costEndBytes: state.openBlocks.costBytes + limits.ackStepCostBytes,
  };
  const outcome = (next: ReclaimProgress | undefined): ReclaimOutcome => {
    const released = countedBefore + limits.stepRowsMax - step.left;
    return { kind: 'reclaim', found: true, released, next };
  };
  if (partition !== undefined) {
    const name = encodeUtf8(partition);
    const row = state.partitions.names.find(queue.number, name, 0, name.length);
    if (row === 0) return missing;
    const offset = reclaim(context, wanted, { row, from: from.offset }, step);
    return outcome(offset === undefined ? undefined : { ordinal: 0, offset });
  }
  const toExclusive = Math.min(from.ordinal + limits.stepRowsMax, queue.partitions.end);
  for (let { ordinal } = from; ordinal < toExclusive; ordinal += 1) {
    const row = queue.partitions.row(ordinal);
    const at = { row, from: ordinal === from.ordinal ? from.offset : 0 };
    const offset = row === 0 ? undefined : reclaim(context, wanted, at, step);
    if (offset !== undefined) return outcome({ ordinal, offset });
  }
  const isLast = toExclusive === queue.partitions.end || group.handouts === 0;
  return outcome(isLast ? undefined : { ordinal: toExclusive, offset: 0 });
}

function wantedBy(
  { state }: PlanContext,
  { worker, messages, reason }: ReclaimCommand,
  group: GroupState,
): ReclaimFilter {
  const error = shortened(state, group, reason);
  if (messages === undefined) return { group, worker, messages, error };
  const ids = new IdChains(state.tableSeed);
  ids.build(
    messages,
    Array.from({ length: messages.length / ID_WORDS }, (_, i) => i),
  );
  return { group, worker, messages: ids, error };
}

/**
 * Ends the deliveries in a partition. If the budget runs out first, returns the offset at which to
 * resume.
 */
function reclaim(
  context: PlanContext,
  wanted: ReclaimFilter,
  at: { readonly row: number; readonly from: number },
  step: Step,
): number | undefined {
  const { handouts, cursors, openBlocks } = context.state;
  const cursorRow = cursors.find(at.row, wanted.group.number);
  const { phases } = handouts;
  const rows: number[] = [];
  for (let row = phases.firstLeased(cursorRow); row !== 0; row = phases.nextLeased(row)) {
    if (handouts.offset.get(row) >= at.from) rows.push(row);
  }
  for (const row of rows.toSorted((a, b) => handouts.offset.get(a) - handouts.offset.get(b))) {
    const offset = handouts.offset.get(row);
    if (step.left === 0 || openBlocks.costBytes >= step.costEndBytes) return offset;
    if (!isWanted(context, wanted, { partitionRow: at.row, row })) continue;
    if (release(context, row, wanted.error)) step.left -= 1;
  }
  return undefined;
}

function isWanted(
  { state }: PlanContext,
  { worker, messages }: ReclaimFilter,
  { partitionRow, row }: { readonly partitionRow: number; readonly row: number },
): boolean {
  const { handouts, partitions, blocks, openBlocks } = state;
  if (worker !== undefined && handouts.worker.get(row) !== worker) return false;
  if (messages === undefined) return true;
  openBlocks.charge(ITEM_COST_BYTES);
  const offset = handouts.offset.get(row);
  // Retention may have removed the message, and its id with it.
  if (offset < partitions.logStart.get(partitionRow)) return false;
  const record = blocks.firstAtOrAfter(partitionRow, offset);
  if (record === undefined || record.baseOffset > offset) return false;
  const block = openBlock(state, record);
  const ordinal = offset - record.baseOffset;
  const id = state.words;
  if (block.hasTransactionId(ordinal)) block.writeKey(ordinal, id, 0);
  else block.writeMessageId(ordinal, id, 0);
  return messages.find(id) >= 0;
}

function release(context: PlanContext, row: number, error = ''): boolean {
  const { state } = context;
  if (!isLeased(state, row)) return false;
  const handout = readHandout(state, row);
  putHandout(context, {
    ...handout,
    charged: refunded(handout),
    error: error === '' ? handout.error : error,
    ...waiting(state.nowUs),
  });
  return true;
}
