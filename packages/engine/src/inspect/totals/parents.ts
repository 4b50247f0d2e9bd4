// The lag of a group without the time that its jobs wait for children or steps (ADR 0110). No worker can shorten that wait.

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import { placeAt } from '../../features/jobs/places.ts';
import { isDurable, isOpenState } from '../../features/jobs/records/record.ts';
import { Jobs } from '../../features/jobs/records/state.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import type { EngineView } from '../../state/view.ts';

/** How many jobs of a partition that have gone on are read, and the cost of each. */
const RESUMED_MAX = 256;
const RECORD_UNITS = 16;

/** Whether a job of a group may be waiting for its children, or may have waited for a step. */
export function mayHaveParents(view: EngineView, group: GroupState): boolean {
  if (hasDurableJobs(view, group)) return true;
  if (group.isPopMode) return group.heldHandouts > 0;
  return group.queue.jobCount > 0 && view.state.skips.hasAnyHeld;
}

/** Since when a group lags in a partition whose oldest pending message is from `us`. Infinity if its jobs only wait. */
export function lagStartUs(
  view: EngineView,
  group: GroupState | undefined,
  row: number,
  us: number,
): number {
  if (group === undefined || !hasDurableJobs(view, group)) return us;
  const hasCursor = view.state.cursors.find(row, group.number) !== 0;
  return hasCursor ? Math.max(us, timeBesideParents(view, group, row) ?? 0) : us;
}

/** The groups whose lag is that of a queue with durable jobs, or none for another queue. */
export function durableReaders(view: EngineView, queue: QueueState): GroupState[] {
  if (!hasDurableJobs(view, { queue })) return [];
  const groups = queue.groups.filter((it) => it.isRegistered || it.cursors > 0);
  const named = groups.filter((it) => it.name !== QUEUE_MODE_GROUP);
  return named.length > 0 ? named : groups;
}

/** Undefined if the oldest pending message of the partition counts with its own time. */
export function timeBesideParents(
  view: EngineView,
  group: GroupState,
  row: number,
): number | undefined {
  const { blocks, cursors, handouts, partitions } = view.state;
  const cursorRow = cursors.find(row, group.number);
  if (cursors.isStopped(cursorRow)) return Infinity;
  const logStart = partitions.logStart.get(row);
  if (!group.isPopMode)
    return goneOnUs(view, group, row, Math.max(cursors.next.get(cursorRow), logStart));
  const first = handouts.first(cursorRow);
  if (first === 0) return undefined;
  let [offset, oldestUs] = [handouts.fresh(cursorRow, 0), Infinity];
  for (const [i, it] of unstoppedOffsets(view, cursorRow).entries()) {
    if (i === RESUMED_MAX) return oldestUs;
    const us = goneOnUs(view, group, row, it);
    if (us === undefined) {
      offset = it;
      break;
    }
    oldestUs = Math.min(oldestUs, us);
  }
  if (offset === handouts.offset.get(first)) return undefined;
  const from = Math.max(offset, logStart);
  if (from >= partitions.tail.get(row)) return oldestUs;
  return Math.min(oldestUs, blocks.createdUs(row, from));
}

/** The first offsets of a cursor's hand-outs that are not stopped, ascending. It visits no stopped one. */
function unstoppedOffsets(view: EngineView, cursorRow: number): Float64Array {
  const { phases, offset } = view.state.handouts;
  const offsets: number[] = [];
  let row = phases.movingAfter(cursorRow, -1);
  for (
    ;
    row !== 0 && offsets.length <= RESUMED_MAX;
    row = phases.movingAfter(cursorRow, offset.get(row))
  )
    offsets.push(offset.get(row));
  for (row = phases.firstLeased(cursorRow); row !== 0; row = phases.nextLeased(row))
    offsets.push(offset.get(row));
  view.charge(offsets.length);
  return Float64Array.from(offsets).sort();
}

/** When the job at an offset last woke, and unless it has failed since, was delivered or stored a step. Undefined without durable steps. */
function goneOnUs(
  view: EngineView,
  group: GroupState,
  row: number,
  offset: number,
): number | undefined {
  if (!hasDurableJobs(view, group)) return undefined;
  view.charge(RECORD_UNITS);
  const job = view.state.feature(Jobs).at(placeAt(view.state, row, offset));
  const isOwn = job?.group === group.name && isDurable(job) && isOpenState(job.state);
  if (!isOwn) return undefined;
  return job.error === undefined ? job.updatedUs : job.history!.wakeMs * 1000 || undefined;
}

/** The lag of such a queue leaves out all waits. Elsewhere that of a suspended job counts, and a second figure leaves it out. */
export function hasDurableJobs(
  { state }: EngineView,
  { queue }: Pick<GroupState, 'queue'>,
): boolean {
  return queue.jobCount > 0 && state.feature(Jobs).places.durable.has(queue.number);
}
