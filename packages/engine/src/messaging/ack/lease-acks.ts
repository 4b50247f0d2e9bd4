// Acks by lease (wire contract §3.5). The lease leads to its cursors and an exception names its offset, so no
// message is searched for. Each partition is then settled as an ack of all its messages would settle it.

import { ACK_ERROR, ACK_STATUS, EXCEPTION_STATUS } from '@queen-ts/protocol';
import type {
  AckLeasesCommand,
  AckLeasesOutcome,
  LeaseAck,
  LeaseException,
} from '@queen-ts/protocol';
import type { EngineFeature } from '../../state/feature.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { PREFETCH_ROWS, prefetchCursors } from '../../state/prefetch.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { countUnstarted, refund } from '../flow-control/refund.ts';
import { Completions } from '../groups/completions.ts';
import { isConflated, liveLeases, rowsOfLease } from '../pop/leases.ts';
import { releaseCursor } from '../pop/release.ts';
import { AckBudget } from './ack-budget.ts';
import { settle } from './settle.ts';
import type { Settling } from './settle.ts';

/** The cost of finding one cursor of a lease, whether it is then settled or not. */
const LOOK_UP_COST_BYTES = 64;

/** Acks by lease as an engine feature. It has no state of its own. */
export const LEASE_ACKS: EngineFeature = {
  commands: { ackLeases: planAckLeases },
  effects: {},
  checkpoint: () => [],
  dump: () => [],
  data: null,
};

interface LeaseResult {
  completed: number;
  readonly rejected: { readonly partition: number; readonly error: number }[];
}

interface QueueCounts {
  readonly queue: number;
  acked: number;
  failed: number;
}

/** What the partitions of one step share. */
interface Step {
  readonly context: PlanContext;
  readonly acceptsLate: boolean;
  readonly budget: AckBudget;
  readonly counts: Map<number, QueueCounts>;
}

/** A cursor that holds the lease, in a queue that the caller may see. */
interface Held {
  readonly queue: QueueState;
  readonly cursorRow: number;
  readonly isConflating: boolean;
}

/** Plans one step. It ends before a partition when it has done enough, and the outcome says which are left. */
function planAckLeases(context: PlanContext, command: AckLeasesCommand): AckLeasesOutcome {
  const { from, acceptsLate } = command;
  const counts = new Map(from?.queues.map((it) => [it.queue, { ...it }]));
  const step = { context, acceptsLate, budget: new AckBudget(context), counts };
  const leases = from?.leases.map((it) => ({ ...it, rejected: [...it.rejected] })) ?? [];
  let next: readonly number[] | undefined;
  if (from?.next?.length)
    next = ackLease(step, command.leases[leases.length - 1]!, leases, from.next);
  while (next === undefined && leases.length < command.leases.length) {
    const lease = command.leases[leases.length]!;
    leases.push({ completed: 0, rejected: [] });
    next = ackLease(step, lease, leases, undefined);
    if (step.budget.isStepOver && leases.length < command.leases.length) next ??= [];
  }
  return { kind: 'ackLeases', leases, queues: [...counts.values()], next };
}

/**
 * Settles partitions of a lease, and counts them in the last of `results`.
 * @param left the partitions that an earlier step did not reach.
 * @returns the partitions that this step did not reach, if any.
 */
function ackLease(
  step: Step,
  lease: LeaseAck,
  results: readonly LeaseResult[],
  left: readonly number[] | undefined,
): number[] | undefined {
  const result = results.at(-1)!;
  const exceptions = byPartition(lease.except);
  result.completed += completeBatches(step, lease, left ?? lease.only, exceptions);
  const held = heldPartitions(step, lease);
  const partitions = left ?? [...new Set([...(lease.only ?? held.keys()), ...exceptions.keys()])];
  for (let i = 0; i < partitions.length; i += 1) {
    if (!step.budget.mayGoOn) return partitions.slice(i);
    const partition = partitions[i]!;
    const cursor = held.get(partition);
    const own = exceptions.get(partition);
    if (own !== undefined) {
      const error = cursor ? applyExceptions(step, cursor, own) : ACK_ERROR.INVALID_LEASE;
      if (error !== ACK_ERROR.NONE) result.rejected.push({ partition, error });
    } else if (cursor !== undefined) {
      applyExceptions(step, cursor, []);
      result.completed += 1;
    }
  }
  step.context.state.openBlocks.charge(held.size * LOOK_UP_COST_BYTES);
  return undefined;
}

/**
 * Completes the partitions that have no exception and need none of the general rules, with one effect.
 * @param only the partitions to look at. The default is all that hold the lease.
 * @returns how many it completed.
 */
function completeBatches(
  step: Step,
  { leaseId }: LeaseAck,
  only: Iterable<number> | undefined,
  exceptions: ReadonlyMap<number, unknown>,
): number {
  const { context, budget, acceptsLate } = step;
  const { state, scope } = context;
  const { cursors, partitions } = state;
  const { leases } = cursors.deliveries;
  const wanted = only && new Set(only);
  const completions = new Completions(context);
  let completed = 0;
  for (const lease of leases.rowsOf(leaseId)) {
    const group = state.groups.get(leases.group.get(lease));
    const isInTime = acceptsLate || leases.expiresUs.get(lease) > state.nowUs;
    if (group === undefined || !isInTime || !scope.has(group.queue)) continue;
    let acked = 0;
    const cursorRows = cursors.deliveries.cursorsOfRow(lease);
    for (let i = 0; i < cursorRows.length && budget.mayGoOn; i += 1) {
      if (i % PREFETCH_ROWS === 0) prefetchCursors(state, cursorRows, i);
      const cursorRow = cursorRows[i]!;
      const partition = partitions.number.get(cursors.index.partitionOf(cursorRow));
      const isWanted = wanted?.has(partition) !== false && !exceptions.has(partition);
      if (!isWanted || !completions.accepts(group, cursorRow)) continue;
      budget.beginTarget();
      acked += completions.add(group, cursorRow);
      completed += 1;
    }
    if (acked > 0) countsOf(step, group.queue).acked += acked;
  }
  completions.flush();
  return completed;
}

function heldPartitions({ context, acceptsLate }: Step, { leaseId }: LeaseAck): Map<number, Held> {
  const { state, scope } = context;
  const { cursors, groups, partitions } = state;
  const held = new Map<number, Held>();
  for (const cursorRow of (acceptsLate ? rowsOfLease : liveLeases)(state, leaseId)) {
    const partitionRow = cursors.index.partitionOf(cursorRow);
    const queue = scope.queueOf(partitionRow);
    const group = groups.get(cursors.index.groupOf(cursorRow));
    if (queue === undefined || group === undefined || group.isPopMode) continue;
    const isConflating = isConflated(state, group, cursorRow);
    held.set(partitions.number.get(partitionRow), { queue, cursorRow, isConflating });
  }
  return held;
}

function byPartition(exceptions: readonly LeaseException[]): Map<number, LeaseException[]> {
  const lists = new Map<number, LeaseException[]>();
  for (const exception of exceptions) {
    const list = lists.get(exception.partition);
    if (list === undefined) lists.set(exception.partition, [exception]);
    else list.push(exception);
  }
  return lists;
}

/** Settles one partition. Returns an `ACK_ERROR`; with UNRESOLVABLE nothing has changed. */
function applyExceptions(step: Step, held: Held, exceptions: readonly LeaseException[]): number {
  const { context, budget } = step;
  const { cursors, partitions } = context.state;
  const { queue, cursorRow, isConflating } = held;
  budget.beginTarget();
  if (exceptions.some(({ status }) => status === EXCEPTION_STATUS.release)) {
    if (exceptions.length > 1) return ACK_ERROR.UNRESOLVABLE;
    refund(context, cursorRow, countUnstarted(context, cursorRow, []));
    releaseCursor(context, cursorRow);
    return ACK_ERROR.NONE;
  }
  const leaseEnd = cursors.deliveries.leaseToExclusive.get(cursorRow);
  // A conflating pop delivered only the newest message of its range.
  const from = isConflating ? leaseEnd - 1 : cursors.heldFrom(cursorRow);
  let end = leaseEnd;
  const signals: LeaseException[] = [];
  for (const exception of exceptions) {
    const { status, offset = from } = exception;
    if (offset >= leaseEnd) return ACK_ERROR.UNRESOLVABLE;
    if (status === EXCEPTION_STATUS.pending) end = Math.min(end, Math.max(from, offset));
    else signals.push(exception);
  }
  if (signals.some(({ offset }) => offset! < from || offset! >= end)) return ACK_ERROR.UNRESOLVABLE;
  if (end === from) return ACK_ERROR.NONE;
  const signalled = new Set(signals.map(({ offset }) => offset!));
  const logStart = partitions.logStart.get(cursors.index.partitionOf(cursorRow));
  const range = { from, end, removedTo: Math.min(logStart, leaseEnd) };
  const settling = { queue, cursorRow, ...marksOf(signals, signalled, range) };
  const { stoppedAt } = settle(context, settling);
  const counts = countsOf(step, queue);
  counts.acked += end - from - signalled.size;
  counts.failed += signals.length;
  return stoppedAt === undefined ? ACK_ERROR.NONE : ACK_ERROR.TOO_MUCH;
}

/** Builds the marks for `settle`: each exception, plus one `completed` at the end of each run between them. */
function marksOf(
  signals: readonly LeaseException[],
  signalled: ReadonlySet<number>,
  { from, end, removedTo }: Readonly<Record<'from' | 'end' | 'removedTo', number>>,
): Pick<Settling, 'marks' | 'command'> {
  const completed = [...signalled, end]
    .map((offset) => offset - 1)
    .filter((offset) => offset >= from && !signalled.has(offset));
  // As in a plain ack, a message that retention has removed stands for all the removed ones.
  const offsets = [...signals.map(({ offset }) => offset!), ...completed].map((offset) =>
    Math.max(offset, removedTo - 1),
  );
  const statuses = Uint8Array.from(offsets, (_, i) => signals[i]?.status ?? ACK_STATUS.COMPLETED);
  const errors = signals.map(({ error }) => error ?? null);
  const delaysMs = Float64Array.from(offsets, (_, i) => signals[i]?.delayMs ?? -1);
  const items = offsets.map((_, i) => i);
  return { marks: { offsets, items, statuses }, command: { statuses, errors, delaysMs } };
}

function countsOf({ counts }: Step, { number }: QueueState): QueueCounts {
  let found = counts.get(number);
  if (found === undefined) counts.set(number, (found = { queue: number, acked: 0, failed: 0 }));
  return found;
}
