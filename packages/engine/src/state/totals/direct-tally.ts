// Updates the totals in place for the usual changes to a queue with few groups: an append, and a cursor
// that stays or moves forward (ADR 0057). The partition must be counted in the totals, and not yet changed.
// Each function returns false, and changes nothing, when the change needs the recount of `partition-tally.ts`.

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import type { GroupState, QueueState } from '../queue-state.ts';
import { bitOf, bucketOf } from './bucket-table.ts';
import { PRECISION } from './oldest-index.ts';
import type { OldestIndex } from './oldest-index.ts';
import {
  addSettledByAll,
  addToGroup,
  CHANGE,
  countPending,
  indexPending,
  removeUnread,
} from './partition-tally.ts';
import type { Changes, CountedState } from './partition-tally.ts';
import { QueueTally } from './tallies.ts';

/** With more groups, changes that follow each other share one recount instead. */
const GROUPS_MAX = 16;

const MOVED: Changes = { kinds: CHANGE.CURSOR, appended: 0, firstAppendUs: Infinity };
const CREATED: Changes = { kinds: CHANGE.REWIND, appended: 0, firstAppendUs: Infinity };

/** Counts an append of `count` messages. */
export function tallyAppend(
  state: CountedState,
  queue: QueueState,
  row: number,
  count: number,
  createdUs: number,
): boolean {
  const { partitions } = state;
  const { groups } = queue;
  if (groups.length > GROUPS_MAX || state.skips.has(row)) return false;
  const ordinal = partitions.ordinal.get(row);
  for (const { tally } of groups)
    if (tally.unread?.counts !== undefined && !tally.cursors.has(ordinal)) return false;
  const retained = partitions.tail.get(row) - partitions.logStart.get(row);
  let namedCount = 0;
  let isSettledByAll = true;
  for (const { name, tally: own } of groups) {
    if (!own.cursors.has(ordinal)) {
      if (own.unread !== undefined)
        indexAppend(own.unread.partitions, ordinal, retained > 0, createdUs);
      continue;
    }
    const isLagging = own.lagging.has(ordinal);
    own.pending += count;
    own.blocked?.delete(ordinal);
    if (!isLagging && retained > 0) own.settledPartitions -= 1;
    indexAppend(own.lagging, ordinal, isLagging, createdUs);
    if (name === QUEUE_MODE_GROUP) continue;
    namedCount += 1;
    isSettledByAll &&= !isLagging;
  }
  const tally = (queue.tally ??= new QueueTally());
  tally.pending += count;
  tally.noteAppendTime(ordinal, createdUs);
  indexAppend(tally.retaining, ordinal, retained > 0, createdUs);
  indexAppend(tally.lagging, ordinal, tally.lagging.has(ordinal), createdUs);
  if (namedCount > 0 && isSettledByAll) {
    addSettledByAll(tally, -1, retained, 0, namedCount);
    addSettledByAll(tally, 1, retained + count, count, namedCount);
  }
  return true;
}

/** Counts a cursor that is set to `next`. `cursorRow` is 0 for a new one. */
export function tallyCursorPut(
  state: CountedState,
  group: GroupState,
  row: number,
  cursorRow: number,
  next: number,
  isTimed: boolean,
): boolean {
  const { partitions, cursors } = state;
  const { queue, tally: own } = group;
  const previous = cursorRow === 0 ? 0 : cursors.next.get(cursorRow);
  if (queue.groups.length > GROUPS_MAX || next < previous) return false;
  const isMove = cursorRow === 0 || next > previous;
  if (isMove && state.skips.has(row)) return false;
  for (const it of queue.groups) if (it.handouts > 0 && (isMove || it === group)) return false;
  const tally = (queue.tally ??= new QueueTally());
  const ordinal = partitions.ordinal.get(row);
  own.cursors.add(ordinal, isTimed);
  own.blocked?.delete(ordinal);
  tally.setTimed(ordinal, isTimed || isAnyTimed(queue, ordinal));
  if (!isMove) return true;
  const tail = partitions.tail.get(row);
  const retained = tail - partitions.logStart.get(row);
  const before = Math.min(retained, tail - previous);
  const after = Math.min(retained, tail - next);
  if (cursorRow !== 0) addToGroup(own, -1, retained, before, previous);
  else if (own.unread !== undefined) removeUnread(own.unread, ordinal);
  addToGroup(own, 1, retained, after, next);
  if (after === 0) own.lagging.remove(ordinal);
  else indexPending(state, next, own.lagging, row, cursorRow === 0 ? CREATED : MOVED);
  // Whichever other group lags is at least one message behind, so its cursor need not be read.
  if (before > 1 || !isAnotherLagging(group, ordinal))
    tallySlowest(state, group, row, cursorRow === 0, before, after);
  return true;
}

function isAnyTimed({ groups }: QueueState, ordinal: number): boolean {
  for (const { tally } of groups)
    if ((tally.cursors.flags(bucketOf(ordinal)) & bitOf(ordinal)) !== 0) return true;
  return false;
}

/** Whether another named group has pending messages behind its cursor. */
function isAnotherLagging(group: GroupState, ordinal: number): boolean {
  for (const other of group.queue.groups) {
    if (other !== group && other.tally.lagging.has(ordinal) && other.name !== QUEUE_MODE_GROUP)
      return true;
  }
  return false;
}

/**
 * Counts for the queue that a cursor's pending messages go from `before` to `after`. It reads only cursors that lag,
 * and stops at the first that is as far behind.
 */
function tallySlowest(
  state: CountedState,
  group: GroupState,
  row: number,
  isNew: boolean,
  before: number,
  after: number,
): void {
  const { partitions, cursors } = state;
  const { queue } = group;
  const ordinal = partitions.ordinal.get(row);
  const isNamed = group.name !== QUEUE_MODE_GROUP;
  let named = 0;
  let namedMax = 0;
  let withoutNamed = before;
  for (const other of queue.groups) {
    if (other === group || !other.tally.cursors.has(ordinal)) continue;
    // The group without a name counts only where it is alone.
    if (!isNamed) return;
    const pending = other.tally.lagging.has(ordinal)
      ? countPending(state, row, cursors.find(row, other.number))
      : 0;
    if (other.name === QUEUE_MODE_GROUP) withoutNamed = pending;
    else if (pending >= before) return;
    else {
      named += 1;
      namedMax = Math.max(namedMax, pending);
    }
  }
  const tally = queue.tally!;
  const tail = partitions.tail.get(row);
  const retained = tail - partitions.logStart.get(row);
  const slowestBefore = !isNew ? before : named > 0 ? namedMax : withoutNamed;
  const slowest = Math.max(namedMax, after);
  if (isNamed) {
    if (!isNew || named > 0)
      addSettledByAll(tally, -1, retained, slowestBefore, isNew ? named : named + 1);
    addSettledByAll(tally, 1, retained, slowest, named + 1);
  }
  tally.pending += slowest - slowestBefore;
  if (slowest === 0) tally.lagging.remove(ordinal);
  else if (slowest !== slowestBefore)
    indexPending(
      state,
      tail - slowest,
      tally.lagging,
      row,
      slowest < slowestBefore ? MOVED : CREATED,
    );
}

/** Indexes an append. Its block holds the partition's oldest waiting message only if none waits yet. */
function indexAppend(index: OldestIndex, ordinal: number, isWaiting: boolean, us: number): void {
  if (!isWaiting) index.put(ordinal, us, PRECISION.NEWEST_BLOCK);
  else index.add(ordinal, false);
}
