// Checks the running totals against a count of every partition.

import { assert } from '@queen-ts/base';
import { DEFAULT_TENANT, QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import { SUBSCRIPTION_START, SUSPENDED_US } from '@queen-ts/protocol/internal';
import type { Engine } from '../engine.ts';
import { isCancelledAt } from '../features/jobs/cancellation/cancelled.ts';
import { SIDE, sideKey } from '../features/jobs/records/keys.ts';
import { isAhead, placeAt } from '../features/jobs/places.ts';
import { Jobs } from '../features/jobs/records/state.ts';
import { heldUntilUs } from '../features/jobs/cancellation/unblock.ts';
import { isCancelledJob } from '../features/jobs/records/record.ts';
import { countPartition } from '../inspect/listings/counts.ts';
import { readGroups } from '../inspect/listings/groups.ts';
import { readQueueDepth } from '../inspect/listings/queue-depth.ts';
import { UNREAD_VISITS_MAX, expectsNoWorker } from '../inspect/totals/backlog.ts';
import { ageSeconds, findMostStuck } from '../inspect/totals/lag.ts';
import { mayHaveParents } from '../inspect/totals/parents.ts';
import { readTotals } from '../inspect/totals/queries.ts';
import type { GroupTotals, QueueTotals } from '../inspect/totals/queries.ts';
import { seedOfGroup } from '../messaging/groups/create.ts';
import { Reservations } from '../messaging/dead-letters/reservations.ts';
import { countUnsettled } from '../messaging/pop-mode/unsettled.ts';
import type { GroupAt } from '../state/job-events.ts';
import type { GroupState, QueueState } from '../state/queue-state.ts';
import type { State } from '../state/state.ts';
import { countWithoutCursor, hasCancelledIn } from '../state/totals/partition-tally.ts';
import { completed, eachPartition } from '../state/view.ts';
import type { EngineView } from '../state/view.ts';

const STUCK_LIMIT = 3;

interface Counted {
  readonly number: number;
  readonly pending: number;
  readonly processing: number;
  readonly oldestUs: number;
}

/** Throws InvariantError when a total of a tenant differs from the full count. */
export function checkTotals(engine: Engine, nowUs: number, tenant: string = DEFAULT_TENANT): void {
  const view = engine.view(nowUs).as({ tenant });
  for (const totals of completed(readTotals(view))) {
    const queue = view.queueNamed(totals.queue)!;
    checkQueue(view, totals, queue);
    checkDepth(view, queue, undefined);
    for (const groupTotals of totals.groups) {
      const group = listedGroup(queue, groupTotals.group);
      const rows = rowsOf(view, group.queue);
      const all = rows.map((row) => countSubscribed(view, group, row));
      expectFields(groupTotals, sumOf(all), `totals of ${group.name} in ${queue.name}`);
      for (const [i, row] of rows.entries()) checkSkipped(view, group, row, all[i]!.pending);
      checkStuck(view, group, all);
      checkParents(view, group, groupTotals, all);
      checkCursors(view, group, rows);
      checkDepth(view, queue, group.name);
    }
  }
}

function isReading(group: GroupState): boolean {
  return group.isRegistered || group.cursors > 0;
}

/** A deleted group is listed while it has dead letters. A filtered one keeps its hidden queue for them. */
function listedGroup(queue: QueueState, name: string): GroupState {
  const current = queue.queueOfGroup(name).groupByName(name);
  if (current !== undefined && (isReading(current) || current.deadLetters > 0)) return current;
  return queue.retiredQueueOf(name)!.groupByName(name)!;
}

/** With many partitions and a group that does not read from the start, the counts may be a lower bound. */
function checkQueue(view: EngineView, totals: QueueTotals, queue: QueueState): void {
  const what = `totals of ${queue.name}`;
  const groups = totals.groups.map(({ group }) => listedGroup(queue, group));
  // A filtered group has a queue of its own. The largest backlog counts, and the oldest message of any.
  const isRead = (it: QueueState): boolean =>
    !queue.routing?.readers.length || it.groups.some(isReading);
  const backlogs = (expectsNoWorker(view, queue) ? [] : queue.withHidden.filter(isRead)).map((it) =>
    rowsOf(view, it).map((row) => countedOf(view, row, countPartition(view, it, row))),
  );
  const pendingOf = (backlog: readonly Counted[]): number => sum(backlog, (it) => it.pending);
  const counted = backlogs.reduce((a, b) => (pendingOf(b) >= pendingOf(a) ? b : a), []);
  const full = sumOf(counted);
  const all = sumOf(backlogs.flat());
  full['oldestUs'] = all['oldestUs']!;
  full['inFlight'] = Math.min(full['pending']!, all['inFlight']!);
  const named = groups.filter(({ name }) => name !== QUEUE_MODE_GROUP);
  const isFromStart = named.every((it) => it.isRegistered && it.mode === SUBSCRIPTION_START.ALL);
  if (isFromStart || counted.length <= UNREAD_VISITS_MAX) return expectFields(totals, full, what);
  expectFields(totals, { oldestUs: full['oldestUs'] }, what);
  for (const name of ['pending', 'partitionsWithLag'] as const) {
    const own = totals.groups
      .filter(({ group }) => group !== QUEUE_MODE_GROUP)
      .map((it) => it[name]);
    const isBetween = totals[name] >= Math.max(0, ...own) && totals[name] <= full[name]!;
    assert(
      isBetween,
      () => `${what}: ${name} is ${totals[name]} of ${full[name]}; groups have ${own.join()}`,
    );
  }
}

function rowsOf(view: EngineView, queue: QueueState): number[] {
  const rows: number[] = [];
  completed(eachPartition(view, queue, (row) => rows.push(row)));
  return rows;
}

function countedOf(
  { state }: EngineView,
  row: number,
  { pending, processing, from }: { pending: number; processing: number; from: number },
): Counted {
  const oldestUs = pending === 0 ? Infinity : state.blocks.firstAtOrAfter(row, from)!.createdUs;
  return { number: state.partitions.number.get(row), pending, processing, oldestUs };
}

function countSubscribed(view: EngineView, group: GroupState, row: number): Counted {
  const { state } = view;
  const cursorRow = state.cursors.find(row, group.number);
  if (cursorRow !== 0) return countedOf(view, row, countUnsettled(view, { row, cursorRow, group }));
  const tail = state.partitions.tail.get(row);
  const from = group.isRegistered ? seedOfGroup(state, group, row) : tail;
  return countedOf(view, row, {
    pending: countWithoutCursor(state, row, from),
    processing: 0,
    from,
  });
}

/**
 * Once the leader has done the work that is due, a cancelled job is pending only because of a lease. A copy for another
 * group is pending only in the cases of {@link mayCountCopy}.
 */
function checkSkipped(
  { state }: EngineView,
  group: GroupState,
  row: number,
  pending: number,
): void {
  const { partitions, handouts, cursors } = state;
  const jobs = state.feature(Jobs);
  const reservations = state.feature(Reservations);
  const partition = partitions.number.get(row);
  const hasCancelled = hasCancelledIn(state, row);
  const hasCopies = !reservations.runsFrom(partition, 0).next().done;
  if (!group.isRegistered || !(hasCancelled || hasCopies)) return;
  if (hasCancelled && jobs.side.nextDeadlineUs <= state.nowUs) return;
  const at = { group, row };
  const logStart = partitions.logStart.get(row);
  const awaitsRecheck = (offset: number): boolean =>
    jobs.side.get(sideKey(group.queue.tenant, SIDE.UNBLOCK, group.number, partition, offset)) !==
    undefined;
  let [live, held] = [0, 0];
  // Hand-outs that retention has overtaken count until a sweep settles them.
  for (let it = handouts.first(cursors.find(row, group.number)); it !== 0; it = handouts.next(it))
    held += Number(handouts.offset.get(it) < logStart);
  for (let offset = logStart; offset < partitions.tail.get(row); offset += 1) {
    if (!isAhead(state, at, offset)) continue;
    const job = jobs.at(placeAt(state, row, offset));
    const copy = reservations.foreignRunAt(partition, offset, group.number);
    if (copy !== undefined)
      held += Number(live + held === 0 || mayCountCopy(state, at, copy.group));
    else if (!isCancelledAt(state, at, offset) || (job !== undefined && !isCancelledJob(job)))
      live += 1;
    else if (heldUntilUs(state, at, offset) > 0 || awaitsRecheck(offset)) held += 1;
  }
  assert(
    pending >= live && pending <= live + held,
    () =>
      `${group.name} in ${group.queue.name} counts ${pending} pending beside cancelled jobs and copies, not ${live}`,
  );
}

/** Whether a copy for the group `owner` may count for another one, although it is not that group's next message. */
function mayCountCopy(state: State, { group, row }: GroupAt, owner: number): boolean {
  const { cursors, groups } = state;
  if (cursors.find(row, group.number) !== 0) return hasCancelledIn(state, row);
  return cursors.find(row, owner) === 0 || groups.get(owner)!.name === QUEUE_MODE_GROUP;
}

function sumOf(counted: readonly Counted[]): Record<string, number> {
  const oldestUs = counted.reduce((us, it) => Math.min(us, it.oldestUs), Infinity);
  const pending = sum(counted, (it) => it.pending);
  return {
    pending,
    inFlight: Math.min(
      pending,
      sum(counted, (it) => it.processing),
    ),
    partitionsWithLag: sum(counted, (it) => Number(it.pending > 0)),
    oldestUs: oldestUs === Infinity ? 0 : oldestUs,
  };
}

function checkParents(
  view: EngineView,
  group: GroupState,
  totals: GroupTotals,
  counted: readonly Counted[],
): void {
  const { state } = view;
  const { cursors, handouts, partitions } = state;
  let oldestUs = Infinity;
  for (const { number, oldestUs: us } of counted) {
    const row = partitions.numbers.get(number);
    const cursorRow = cursors.find(row, group.number);
    const isSuspended = cursors.backoffUntilUs(cursorRow) === SUSPENDED_US;
    if (us === Infinity || (isSuspended && !isLastResuming(view, group, number))) continue;
    const isParent = (offset: number): boolean => {
      const handout = handouts.find(cursorRow, offset);
      return handout !== 0 && handouts.visibleUs.get(handout) === SUSPENDED_US;
    };
    let ownUs = us;
    if (cursorRow !== 0 && group.suspendedHandouts > 0) {
      const tail = partitions.tail.get(row);
      let offset = Math.max(cursors.next.get(cursorRow), partitions.logStart.get(row));
      while (offset < tail && (isParent(offset) || !isAhead(state, { group, row }, offset)))
        offset += 1;
      ownUs = offset === tail ? Infinity : state.blocks.createdUs(row, offset);
    }
    oldestUs = Math.min(oldestUs, ownUs);
  }
  expectFields(
    { seconds: totals.lagWithoutParentsSeconds ?? totals.lagSeconds },
    { seconds: ageSeconds(view, oldestUs) },
    `lag without parents of ${group.name} in ${group.queue.name}`,
  );
}

/** No parent waits any more, and the background work that frees this partition's cursor is due. */
function isLastResuming(view: EngineView, group: GroupState, partition: number): boolean {
  const { tenant, number } = group.queue;
  const prefix = sideKey(tenant, SIDE.RESUME, number, partition);
  return !mayHaveParents(view, group) && view.state.feature(Jobs).side.countOf(prefix) > 0;
}

function checkStuck(view: EngineView, group: GroupState, counted: readonly Counted[]): void {
  const expected = counted
    .filter(({ pending }) => pending > 0)
    .sort((a, b) => a.oldestUs - b.oldestUs || a.number - b.number)
    .slice(0, STUCK_LIMIT);
  expectFields(
    { numbers: completed(findMostStuck(view, group, STUCK_LIMIT)).join() },
    { numbers: expected.map(({ number }) => number).join() },
    `most stuck partitions of ${group.name} in ${group.queue.name}`,
  );
}

function checkCursors(view: EngineView, group: GroupState, rows: readonly number[]): void {
  const { cursors } = view.state;
  const [listed] = completed(readGroups(view, { queue: group.queue.name, group: group.name }));
  const own = rows.filter((row) => cursors.find(row, group.number) !== 0);
  if (own.length === 0 && listed === undefined) return;
  const counted = sumOf(own.map((row) => countSubscribed(view, group, row)));
  const oldestUs = counted['oldestUs']!;
  const expected = {
    cursors: own.length,
    totalLag: counted['pending'],
    partitionsWithLag: counted['partitionsWithLag'],
    maxLagSeconds: oldestUs === 0 ? 0 : Math.max(0, (view.nowUs - oldestUs) / 1_000_000),
    hasConsumed: own.some((row) => cursors.next.get(cursors.find(row, group.number)) > 0),
  };
  const name = group.name === QUEUE_MODE_GROUP ? 'queue mode' : group.name;
  expectFields(listed ?? {}, expected, `listing of ${name} in ${group.queue.name}`);
  expectFields(
    { pending: listed!.totals?.pending ?? listed!.totalLag },
    { pending: sum(rows, (row) => countSubscribed(view, group, row).pending) },
    `listed backlog of ${name} in ${group.queue.name}`,
  );
}

function checkDepth(view: EngineView, queue: QueueState, group: string | undefined): void {
  const depth = completed(readQueueDepth(view, queue.name, { group, limit: Infinity, offset: 0 }))!;
  const { partitions } = depth;
  const expected = {
    pending: sum(partitions, (it) => it.pending),
    processing: sum(partitions, (it) => it.processing),
    ready: sum(partitions, (it) => it.ready),
    partitionsPending: sum(partitions, (it) => Number(it.pending > 0)),
    partitionsReady: sum(partitions, (it) => Number(it.ready > 0)),
  };
  expectFields(depth, expected, `depth of ${queue.name} for ${group ?? 'the slowest group'}`);
}

function sum<T>(items: readonly T[], valueOf: (item: T) => number): number {
  return items.reduce((total, item) => total + valueOf(item), 0);
}

function expectFields(found: object, expected: Record<string, unknown>, what: string): void {
  for (const [name, value] of Object.entries(expected)) {
    const actual = (found as Record<string, unknown>)[name];
    assert(actual === value, () => `${what}: ${name} is ${String(actual)}, not ${String(value)}`);
  }
}
