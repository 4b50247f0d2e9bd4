// Acks of messages that the ack of a later message has completed (wire contract §3.2, step 9). The cursor cannot go
// back, so a message that turns out to have failed becomes a dead letter.

import { ACK_ERROR, ACK_LEASE, ACK_STATUS, ID_WORDS } from '@queen-ts/protocol';
import { without } from '../../state/overtaken.ts';
import type { OvertakenLease } from '../../state/overtaken.ts';
import { Overtaken } from '../../state/overtaken.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { fileDeadLetter } from '../dead-letters/file.ts';
import { isConflated } from '../pop/leases.ts';
import { searchRanges } from './ack-search.ts';
import type { AckWork, FoundCursor } from './ack-work.ts';
import { isAscending } from './settle.ts';
import type { Settling } from './settle.ts';

/** The error text of such a dead letter if its ack has none. */
const DEFAULT_ERROR = 'Not completed, but the ack of a later message had passed it';

/** An item without a lease id is looked for in this many of the newest leases. */
const LEASES_WITHOUT_ID_MAX = 64;

/** The cost of looking at one range, in bytes. */
const RANGE_COST_BYTES = 16;

/** The delivered messages that settling would pass unnamed if it got as far as its last item. Call it before that. */
export function unnamedRanges(
  state: State,
  { cursorRow, marks }: Settling,
): OvertakenLease | undefined {
  const { cursors } = state;
  if (!cursors.hasLease(cursorRow)) return undefined;
  const from = cursors.heldFrom(cursorRow);
  if (marks.offsets.every((offset, i) => offset === from + i)) return undefined;
  const group = state.groups.get(cursors.index.groupOf(cursorRow))!;
  if (isConflated(state, group, cursorRow)) return undefined;
  const offsets = isAscending(marks.offsets)
    ? marks.offsets
    : marks.offsets.toSorted((a, b) => a - b);
  const logStart = state.partitions.logStart.get(cursors.index.partitionOf(cursorRow));
  const ranges = without(
    [{ from: Math.max(from, logStart), toExclusive: offsets.at(-1)! }],
    offsets,
  );
  return { leaseId: cursors.leaseId(cursorRow), ranges };
}

/** Remembers those of the ranges that the cursor has passed. */
export function noteOvertaken(
  context: PlanContext,
  cursorRow: number,
  { leaseId, ranges }: OvertakenLease,
): void {
  const { cursors, partitions } = context.state;
  const bounds = ranges
    .filter(({ toExclusive }) => toExclusive <= cursors.next.get(cursorRow))
    .flatMap(({ from, toExclusive }) => [from, toExclusive]);
  if (bounds.length === 0) return;
  const group = cursors.index.groupOf(cursorRow);
  const partition = partitions.number.get(cursors.index.partitionOf(cursorRow));
  context.emit({ kind: 'overtaken', group, partition, leaseId, bounds });
}

/** Decides those of `items` that name an overtaken message, and replaces their verdicts. */
export function settleOvertaken(
  context: PlanContext,
  work: AckWork,
  cursor: FoundCursor,
  items: readonly number[],
): void {
  const { state, matcher } = context;
  const { command, target, verdicts } = work;
  const ranges = rangesOfTarget(state, work, cursor);
  if (ranges.length === 0) return;
  matcher.start(command, items);
  searchRanges(context, work, ranges);
  const itemsAt = Map.groupBy(items, (_, position) => matcher.offset(position));
  const at = { group: cursor.group, row: cursor.partitionRow };
  const decided: number[] = [];
  for (const [offset, named] of [...itemsAt].sort(([a], [b]) => a - b)) {
    if (offset < 0 || context.state.skips.isSkipped(at, offset)) continue;
    const signal = named.find((item) => command.statuses[item] !== ACK_STATUS.COMPLETED);
    const isRefused = signal !== undefined && !context.letters.hasRoom;
    for (const item of named) {
      const isCompleted = command.statuses[item] === ACK_STATUS.COMPLETED;
      verdicts.errors[item] = isRefused ? ACK_ERROR.TOO_MUCH : ACK_ERROR.NONE;
      verdicts.deadLettered[item] = Number(!isCompleted && !isRefused);
      verdicts.noops[item] = Number(signal === undefined);
      if (cursor.queue.jobCount > 0) (verdicts.noopOffsets ??= new Map()).set(item, offset);
    }
    if (isRefused) continue;
    decided.push(offset);
    if (signal !== undefined) fileOvertaken(context, work, cursor, { item: signal, offset });
  }
  if (decided.length === 0) return;
  const named = { group: cursor.group.number, partition: target.partition, offsets: decided };
  context.emit({ kind: 'overtakenNamed', ...named });
}

/** The ranges of a target's lease, as far as they are retained and no seek has brought them back. */
function rangesOfTarget(
  state: State,
  { command, target }: AckWork,
  { group, partitionRow, cursorRow }: FoundCursor,
): Parameters<typeof searchRanges>[2] {
  const all = state.feature(Overtaken).of({ group: group.number, partition: target.partition });
  for (const { ranges } of all) state.openBlocks.charge(ranges.length * RANGE_COST_BYTES);
  const first = target.items[0]!;
  const own =
    command.leaseKinds[first] === ACK_LEASE.NONE
      ? all.slice(-LEASES_WITHOUT_ID_MAX)
      : all.filter(({ leaseId }) =>
          leaseId.every((word, i) => word === command.leaseIds[first * ID_WORDS + i]),
        );
  return own
    .flatMap(({ ranges }) => ranges)
    .map(({ from, toExclusive }) => ({
      partitionRow,
      from: Math.max(from, state.partitions.logStart.get(partitionRow)),
      toExclusive: Math.min(toExclusive, state.cursors.next.get(cursorRow)),
    }))
    .filter(({ from, toExclusive }) => from < toExclusive);
}

function fileOvertaken(
  context: PlanContext,
  { command, target }: AckWork,
  { group }: FoundCursor,
  { item, offset }: { readonly item: number; readonly offset: number },
): void {
  const error = context.jobs.ackedLate(command, item, offset) ?? DEFAULT_ERROR;
  const { partition } = target;
  fileDeadLetter(context, { partition, group: group.number, offset, retryCount: 0, error });
}
