// The ack of a cycle. It names one message, but stands for the partition's whole leased batch, or for the
// part of it that a gate has admitted.

import { ACK_LEASE, ACK_STATUS } from '@queen-ts/protocol';
import type { AckCommand, StreamAck, StreamCycleOutcome } from '@queen-ts/protocol';
import { searchBatch } from '../../messaging/ack/ack-search.ts';
import { settle } from '../../messaging/ack/settle.ts';
import { deadLetterCostMax } from '../../messaging/dead-letters/file.ts';
import { readCursor, released, withRetries } from '../../messaging/groups/cursor-row.ts';
import { putCursor } from '../../messaging/groups/moves.ts';
import { leasedOffsets } from '../../messaging/pop/gaps.ts';
import { isConflated } from '../../messaging/pop/leases.ts';
import { NO_EXPIRIES } from '../../messaging/pop/expiries.ts';
import type { GroupAt } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';

type AckResult = NonNullable<StreamCycleOutcome['committed']>['ack'];

/** The source partition of a cycle. */
export interface Source {
  readonly queue: QueueState;
  readonly partitionRow: number;
}

/** Offsets of one partition. */
interface Span {
  readonly partitionRow: number;
  readonly from: number;
  readonly toExclusive: number;
}

/** Decides an ack. Returns the function that applies it and cannot fail, or why it is refused. */
export function prepareBatchAck(
  context: PlanContext,
  ack: StreamAck,
  { queue, partitionRow }: Source,
): (() => AckResult) | string {
  const { cursors, nowUs } = context.state;
  const { item } = ack;
  const group = queue.groupByName(item.group);
  if (group?.isPopMode === true) return 'the group is in pop mode: a stream needs an ordered group';
  const cursorRow = group === undefined ? 0 : cursors.find(partitionRow, group.number);
  const isHeld =
    cursorRow !== 0 &&
    item.leaseKinds[0] === ACK_LEASE.NAMED &&
    cursors.isLeased(cursorRow, nowUs) &&
    cursors.deliveries.holds(cursorRow, item.leaseIds, 0);
  if (!isHeld) return 'invalid or expired lease: the batch was settled, or will be delivered again';
  const { next, leaseFrom, leaseToExclusive } = readCursor(context.state, cursorRow);
  // A claim has no messages to settle.
  if (leaseFrom === leaseToExclusive) {
    return () => {
      if (ack.releasesLease) putCursor(context, released(readCursor(context.state, cursorRow)));
      return { count: 0, isReleased: ack.releasesLease, isDead: false };
    };
  }
  const open = { partitionRow, from: Math.max(next, leaseFrom), toExclusive: leaseToExclusive };
  const isCompleted = item.statuses[0] === ACK_STATUS.COMPLETED;
  const isPartial = isCompleted && !ack.releasesLease;
  const isSingle = isConflated(context.state, group!, cursorRow);
  // A gate that admits the one delivered message of a conflated batch admits all of the batch.
  const isWhole = !isPartial || (isSingle && ack.count !== 0);
  const at = { group: group!, row: partitionRow };
  const end = isWhole ? leaseToExclusive : admittedEnd(context, ack, { ...open, leaseFrom, at });
  if (end === undefined) return 'the message is not in the unsettled part of the leased batch';
  return () => {
    const count = end - open.from;
    // Completing a message completes those before it. A failure is reported for each delivered one.
    const length = isCompleted || isSingle ? Math.min(count, 1) : count;
    const all = Array.from({ length }, (_, i) => end - length + i);
    // All marks share one status, which must not become that of a skipped message.
    const { skips } = context.state;
    const kept = skips.has(at.row) ? all.filter((it) => !skips.isSkipped(at, it)) : all;
    const offsets = kept.length > 0 ? kept : all;
    const marks = { offsets, items: offsets.map(() => 0), statuses: item.statuses };
    const settling = { queue, cursorRow, marks, command: item };
    const { isReleased, deadLettered } = settle(context, settling);
    if (isPartial && !isReleased && cursors.retries.get(cursorRow) !== undefined) {
      // A gate backs off by letting its lease expire. That must not count towards `maxDeliveries`.
      putCursor(
        context,
        withRetries(readCursor(context.state, cursorRow), { ...NO_EXPIRIES, soloLease: 0 }),
      );
    }
    return { count, isReleased, isDead: deadLettered > 0 };
  };
}

/** Upper bound on the dead-letter bytes of an ack that {@link prepareBatchAck} has accepted. */
export function letterBytesMax(
  { state, letters }: PlanContext,
  { item }: StreamAck,
  { queue, partitionRow }: Source,
): number {
  if (item.statuses[0] === ACK_STATUS.COMPLETED) return 0;
  const group = queue.groupByName(item.group)!;
  const cursorRow = state.cursors.find(partitionRow, group.number);
  const { partition, next, leaseToExclusive } = readCursor(state, cursorRow);
  const delivered = isConflated(state, group, cursorRow) ? leaseToExclusive - 1 : next;
  const from = Math.max(delivered, state.partitions.logStart.get(partitionRow));
  const error = item.errors?.[0] ?? '';
  let [total, largest] = [0, 0];
  for (let offset = from; offset < leaseToExclusive; offset += 1) {
    const bytes = deadLetterCostMax(state, { partition, offset, error });
    total += bytes;
    largest = Math.max(largest, bytes);
  }
  return Math.min(total, letters.bytesMax + largest);
}

/**
 * Where the admitted messages end. Newer runners count source messages; older ones count what
 * reached the gate and name the last admitted message. If the two disagree, the shorter range is
 * used, so no message is lost. Undefined for a repeat of a cycle that was committed: its lease is
 * still held.
 */
function admittedEnd(
  context: PlanContext,
  { item, count }: StreamAck,
  open: Span & { readonly leaseFrom: number; readonly at: GroupAt },
): number | undefined {
  const { from, leaseFrom } = open;
  if (count === 0) return from;
  const find = (span: Partial<Span>): number => offsetIn(context, item, { ...open, ...span });
  const isFirstCycle = from === leaseFrom;
  if (!isFirstCycle && find({ from: leaseFrom, toExclusive: from }) >= 0) return undefined;
  const counted = Math.min(from + (count ?? Infinity), open.toExclusive);
  // Without deduplication an earlier message may have the same id.
  if (count !== undefined && find({ from: counted - 1, toExclusive: counted }) >= 0) return counted;
  const named = find({});
  if (named >= 0) {
    if (count === undefined || open.at.group.queue.jobCount === 0)
      return Math.min(named + 1, counted);
    // The runner has not counted the skipped offsets that its pop left out.
    const last = leasedOffsets(context, open.at, from, open.toExclusive)[count - 1];
    return Math.min(named, last ?? named) + 1;
  }
  return isFirstCycle && count !== undefined ? counted : undefined;
}

/** The offset of the item's message, or -1. */
function offsetIn(context: PlanContext, item: AckCommand, span: Span): number {
  context.matcher.start(item, [0]);
  searchBatch(context, span);
  const offset = context.matcher.offset(0);
  return offset >= span.from && offset < span.toExclusive ? offset : -1;
}
