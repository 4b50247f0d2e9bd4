// `skipIfUnfinished`: a schedule remembers the message of its last run, and skips occurrences until that is settled.

import { encodeUtf8 } from '@queen-ts/base';
import type { ScheduleRow } from '@queen-ts/protocol';
import { seedOfGroup } from '../../messaging/groups/create.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { chargeWork, partitionWork } from '../../state/work.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { placeAt } from '../jobs/places.ts';
import { JOB_FLAG, hasFlag, isOpenState } from '../jobs/records/record.ts';
import { Jobs } from '../jobs/records/state.ts';

/** Whether the due occurrence is skipped, which is then counted. */
export function skipsRun(context: PlanContext, name: string, { overlap }: ScheduleRow): boolean {
  if (overlap === undefined || !isUnfinished(context.state, overlap.partition, overlap.offset))
    return false;
  const key = tableKey(context.scope.tenant, name);
  context.emit({
    kind: 'scheduleOverlap',
    key,
    overlap: { ...overlap, skipped: overlap.skipped + 1 },
  });
  return true;
}

/** Remembers the message that a schedule has just appended. */
export function noteRun(
  context: PlanContext,
  name: string,
  { definition, overlap }: ScheduleRow,
): void {
  if (overlap === undefined) return;
  const {
    state: { partitions },
    scope,
  } = context;
  const bytes = encodeUtf8(definition.partition);
  const queue = scope.queueNamed(definition.queue);
  const row = queue === undefined ? 0 : partitions.names.find(queue.number, bytes, 0, bytes.length);
  // The duplicate of a delayed message creates no partition.
  if (row === 0) return;
  const last = { partition: partitions.number.get(row), offset: partitions.tail.get(row) - 1 };
  context.emit({
    kind: 'scheduleOverlap',
    key: tableKey(scope.tenant, name),
    overlap: { ...overlap, ...last },
  });
}

/** A retained message is unfinished while a group has yet to settle it, and while no group reads its partition. */
function isUnfinished(state: State, partition: number, offset: number): boolean {
  const { partitions, cursors, handouts } = state;
  const row = partitions.numbers.get(partition);
  const queue = row === 0 ? undefined : state.queueOf(row);
  if (queue === undefined) return false;
  if (isRetried(state, row, offset)) return true;
  if (offset < partitions.logStart.get(row)) return false;
  chargeWork(state, partitionWork(queue));
  const readers = queue.groups.filter(
    (group) => group.isRegistered || cursors.find(row, group.number) !== 0,
  );
  return (
    readers.length === 0 ||
    readers.some((group) => {
      const cursorRow = cursors.find(row, group.number);
      if (cursorRow === 0) return seedOfGroup(state, group, row) <= offset;
      return (
        offset >= handouts.fresh(cursorRow, cursors.next.get(cursorRow)) ||
        handouts.find(cursorRow, offset) !== 0
      );
    })
  );
}

/** Whether a message was that of a job which is open, and has another message after a retry or a long wait. */
function isRetried(state: State, row: number, offset: number): boolean {
  const job = state.feature(Jobs).dormantAt(placeAt(state, row, offset));
  return (
    job !== undefined && isOpenState(job.state) && (job.step > 0 || hasFlag(job, JOB_FLAG.REPLAYED))
  );
}
