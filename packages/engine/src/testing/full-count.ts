// Checks the running totals against a count of every partition. What is expected comes from rows, by `raw-count.ts`.

import { assert } from '@queen-ts/base';
import { DEFAULT_TENANT, QUEUE_MODE_GROUP, SUBSCRIPTION_START, HELD_US } from '@queen-ts/protocol';
import type { Engine } from '../engine.ts';
import { SIDE, sideKey } from '../features/jobs/records/keys.ts';
import { isDurable, isOpenState } from '../features/jobs/records/record.ts';
import type { Job } from '../features/jobs/records/record.ts';
import { Jobs } from '../features/jobs/records/state.ts';
import { isKafkaOnly } from '../features/kafka-groups/commits.ts';
import { unreadFrom } from '../inspect/listings/counts.ts';
import { countQueueDeadLetters } from '../inspect/listings/dead-letter-counts.ts';
import { isSettled, progressOfGroups } from '../inspect/messages/group-progress.ts';
import { readGroups } from '../inspect/listings/groups.ts';
import { readQueueDepth } from '../inspect/listings/queue-depth.ts';
import { UNREAD_VISITS_MAX } from '../inspect/totals/backlog.ts';
import { findMostStuck } from '../inspect/totals/lag.ts';
import { readTotals } from '../inspect/totals/queries.ts';
import type { GroupTotals, QueueTotals } from '../inspect/totals/queries.ts';
import type { GroupState, QueueState } from '../state/queue-state.ts';
import { completed, eachPartition } from '../state/view.ts';
import type { EngineView } from '../state/view.ts';
import { RawCount, isCancelledFor } from './raw-count.ts';
import type { Counted } from './raw-count.ts';

const STUCK_LIMIT = 3;

interface Aged extends Counted {
  readonly row: number;
  readonly oldestUs: number;
}

/** Throws InvariantError when a total of a tenant differs from the full count. */
export function checkTotals(engine: Engine, nowUs: number, tenant: string = DEFAULT_TENANT): void {
  const view = engine.view(nowUs).as({ tenant });
  let raw: RawCount | undefined;
  for (const totals of completed(readTotals(view))) {
    const count = (raw ??= new RawCount(view.state, view.nowUs));
    const queue = view.queueNamed(totals.queue)!;
    checkQueue(view, count, totals, queue);
    checkDepth(view, queue, undefined);
    checkFailedMessages(view, queue);
    for (const groupTotals of totals.groups) {
      const group = listedGroup(queue, groupTotals.group);
      const all = agedOfGroup(view, count, group);
      expectFields(groupTotals, sumOf(all), `totals of ${group.name} in ${queue.name}`);
      for (const it of all) checkSkipped(view, count, group, it);
      checkStuck(view, group, all);
      const besideUs = hasDurable(view, group.queue)
        ? groupTotals.oldestUs || Infinity
        : oldestBesideParents(view, count, group, all);
      checkParents(view, group, groupTotals, besideUs);
      checkCursors(view, group, all);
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
function checkQueue(view: EngineView, raw: RawCount, totals: QueueTotals, queue: QueueState): void {
  const what = `totals of ${queue.name}`;
  const groups = totals.groups.map(({ group }) => listedGroup(queue, group));
  // A filtered group has a queue of its own. The largest backlog counts, and the oldest message of any.
  const isRead = (it: QueueState): boolean =>
    !queue.routing?.readers.length || it.groups.some(isReading);
  const expectsNoWorker =
    queue.options.preset === 'live'
      ? !queue.withHidden.some((it) => it.groups.some(isReading))
      : isKafkaOnly(view.state, queue);
  const queues = expectsNoWorker ? [] : queue.withHidden.filter(isRead);
  const backlogs = queues.map((it) =>
    rowsOf(view, it).map((row) => aged(view, row, raw.ofQueue(it, row))),
  );
  const pendingOf = (backlog: readonly Aged[]): number => sum(backlog, (it) => it.pending);
  const counted = backlogs.reduce((a, b) => (pendingOf(b) >= pendingOf(a) ? b : a), []);
  const full = sumOf(counted);
  const all = sumOf(backlogs.flat());
  const lagging = queues.flatMap((it, i) => {
    const readers = hasDurable(view, it) ? it.groups.filter(isReading) : [];
    const named = readers.filter(({ name }) => name !== QUEUE_MODE_GROUP);
    if (readers.length === 0) return backlogs[i]!;
    return (named.length > 0 ? named : readers).flatMap((group) => agedOfGroup(view, raw, group));
  });
  full['oldestUs'] = sumOf(lagging)['oldestUs']!;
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

/** In a queue with durable jobs, no wait counts as lag. */
function agedOfGroup(view: EngineView, raw: RawCount, group: GroupState): Aged[] {
  const all = rowsOf(view, group.queue).map((row) => aged(view, row, raw.ofGroup(group, row)));
  if (!hasDurable(view, group.queue)) return all;
  return all.map((it) => ({ ...it, oldestUs: oldestBesideParents(view, raw, group, [it]) }));
}

function hasDurable({ state }: EngineView, queue: QueueState): boolean {
  return (
    queue.jobCount > 0 &&
    state
      .feature(Jobs)
      .rows.jobs()
      .some((it) => isDurableOf({ queue }, it))
  );
}

function aged({ state }: EngineView, row: number, counted: Counted): Aged {
  const { pending, from } = counted;
  const oldestUs = pending === 0 ? Infinity : state.blocks.firstAtOrAfter(row, from)!.createdUs;
  return { ...counted, row, oldestUs };
}

/**
 * Once the leader has done the work that is due, a cancelled job is pending only because of a lease, or for a group
 * whose deletion has just taken its cursor. A copy for another group is pending only as the first message of a group
 * without a cursor.
 */
function checkSkipped(
  { state }: EngineView,
  raw: RawCount,
  group: GroupState,
  { row, number, pending }: Aged,
): void {
  const { partitions, cursors, nowUs } = state;
  const { side } = state.feature(Jobs);
  const [cancelled, copies] = [raw.cancelledIn(group.queue, row), raw.copiesIn(row)];
  if (!group.isRegistered || cancelled.length + copies.size === 0) return;
  if (cancelled.length > 0 && side.nextDeadlineUs <= nowUs) return;
  const cursorRow = cursors.find(row, group.number);
  const { handed, fresh } = raw.unsettled(group, row);
  // Only a claim or an ack passes a job that was completed early.
  const unacked = cancelled.filter((it) => it.runner);
  const isHeld = (offset: number): boolean =>
    (cursorRow === 0 &&
      side.get(sideKey(group.queue.tenant, SIDE.CURSORS, group.number)) !== undefined) ||
    (cursorRow !== 0 && cursors.deliveries.leaseExpiresUs.get(cursorRow) > nowUs) ||
    (group.isPopMode && handed.has(offset) && raw.isHeld(handed.get(offset)!, nowUs)) ||
    side.get(sideKey(group.queue.tenant, SIDE.UNBLOCK, group.number, number, offset)) !== undefined;
  const logStart = partitions.logStart.get(row);
  // Hand-outs that retention has overtaken count until a sweep settles them.
  let [live, held] = [0, sum([...handed.keys()], (it) => Number(it < logStart))];
  for (let offset = logStart; offset < partitions.tail.get(row); offset += 1) {
    if (offset < fresh && !handed.has(offset)) continue;
    const owner = copies.get(offset) ?? group.number;
    if (owner !== group.number) held += Number(live + held === 0 && cursorRow === 0);
    else if (!isCancelledFor(cancelled, group, offset)) live += 1;
    else if (isHeld(offset) || isCancelledFor(unacked, group, offset)) held += 1;
  }
  assert(
    pending >= live && pending <= live + held,
    () =>
      `${group.name} in ${group.queue.name} counts ${pending} pending beside cancelled jobs and copies, not ${live}`,
  );
}

function sumOf(counted: readonly Aged[]): Record<string, number> {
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

function oldestBesideParents(
  view: EngineView,
  raw: RawCount,
  group: GroupState,
  counted: readonly Aged[],
): number {
  const { blocks, cursors, handouts, partitions } = view.state;
  const timeOf = ({ row, number, from, oldestUs }: Aged): number => {
    if (oldestUs === Infinity) return Infinity;
    const isSuspended = cursors.backoffUntilUs(cursors.find(row, group.number)) === HELD_US;
    if (isSuspended && !isLastResuming(view, group, number)) return Infinity;
    const { handed, fresh } = raw.unsettled(group, row);
    const goneOnUs = (offset: number): number | undefined => {
      const job = view.state
        .feature(Jobs)
        .at({ queue: group.queue.number, partition: number, offset });
      if (!job || !isDurableOf(group, job) || job.group !== group.name) return undefined;
      const us = job.error ? job.history!.wakeMs * 1000 : job.updatedUs;
      return us === 0 ? undefined : Math.max(oldestUs, us);
    };
    // Without a cursor, the lag counts from the message.
    if (cursors.find(row, group.number) === 0) return oldestUs;
    if (!group.isPopMode) return goneOnUs(from) ?? oldestUs;
    const others = [...handed].filter(([, it]) => handouts.visibleUs.get(it) !== HELD_US);
    const plain = others.filter(([it]) => goneOnUs(it) === undefined);
    if (plain.length === handed.size) return oldestUs;
    const offset = plain.find(([it]) => it >= from)?.[0] ?? fresh;
    return Math.min(
      offset < partitions.tail.get(row) ? blocks.createdUs(row, offset) : Infinity,
      ...others.map(([it]) => (it < offset && goneOnUs(it)) || Infinity),
    );
  };
  return counted.reduce((us, it) => Math.min(us, timeOf(it)), Infinity);
}

function isDurableOf({ queue }: Pick<GroupState, 'queue'>, job: Job): boolean {
  const isThere = job.places.some((it) => it.queue === queue.number);
  return isThere && isDurable(job) && isOpenState(job.state);
}

function checkParents(
  { nowUs }: EngineView,
  group: GroupState,
  totals: GroupTotals,
  oldestUs: number,
): void {
  expectFields(
    { seconds: totals.lagWithoutParentsSeconds ?? totals.lagSeconds },
    { seconds: Math.max(0, (nowUs - oldestUs) / 1_000_000) },
    `lag without parents of ${group.name} in ${group.queue.name}`,
  );
}

/** No parent waits any more, and the background work that frees this partition's cursor is due. */
function isLastResuming({ state }: EngineView, group: GroupState, partition: number): boolean {
  const { tenant, number, jobCount } = group.queue;
  const { side, rows } = state.feature(Jobs);
  if (side.countOf(sideKey(tenant, SIDE.RESUME, number, partition)) === 0) return false;
  for (const job of jobCount === 0 ? [] : rows.jobs()) if (isDurableOf(group, job)) return false;
  if (group.isPopMode) return group.heldHandouts === 0;
  for (const job of jobCount === 0 ? [] : rows.jobs()) {
    if (job.phase === 'suspended') return false;
  }
  return true;
}

function checkStuck(view: EngineView, group: GroupState, counted: readonly Aged[]): void {
  const expected = counted
    .filter(({ oldestUs }) => oldestUs < Infinity)
    .sort((a, b) => a.oldestUs - b.oldestUs || a.number - b.number)
    .slice(0, STUCK_LIMIT);
  expectFields(
    { numbers: completed(findMostStuck(view, group, STUCK_LIMIT)).join() },
    { numbers: expected.map(({ number }) => number).join() },
    `most stuck partitions of ${group.name} in ${group.queue.name}`,
  );
}

function checkCursors(view: EngineView, group: GroupState, all: readonly Aged[]): void {
  const { cursors } = view.state;
  const rows = completed(readGroups(view, { queue: group.queue.name, group: group.name }));
  assert(rows.length <= 1, () => `${group.name} in ${group.queue.name} is listed twice`);
  const [listed] = rows;
  const own = all.filter(({ row }) => cursors.find(row, group.number) !== 0);
  if (!isReading(group) && listed === undefined) return;
  const counted = sumOf(all);
  const oldestUs = counted['oldestUs']!;
  const expected = {
    cursors: own.length,
    totalLag: counted['pending'],
    partitionsWithLag: counted['partitionsWithLag'],
    maxLagSeconds: oldestUs === 0 ? 0 : Math.max(0, (view.nowUs - oldestUs) / 1_000_000),
    hasConsumed: own.some(({ row }) => cursors.next.get(cursors.find(row, group.number)) > 0),
  };
  const name = group.name === QUEUE_MODE_GROUP ? 'queue mode' : group.name;
  expectFields(listed ?? {}, expected, `listing of ${name} in ${group.queue.name}`);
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

/** Compares the running count of settled messages that have a dead letter with a walk over the dead letters. */
function checkFailedMessages(view: EngineView, queue: QueueState): void {
  if (queue.allDeadLetters === 0) return;
  const { state } = view;
  const { deadLetters, partitions } = state;
  let messages = 0;
  for (const owner of queue.retainedMessages === 0 ? [] : queue.withHidden) {
    for (const row of rowsOf(view, owner)) {
      const offsets = new Set<number>();
      for (let it = deadLetters.newestOf(row); it !== 0; it = deadLetters.olderOf(it))
        offsets.add(deadLetters.offset.get(it));
      if (offsets.size === 0) continue;
      const groups = progressOfGroups(view, row);
      const named = groups.filter(({ group }) => group.name !== QUEUE_MODE_GROUP);
      const deciding = named.length > 0 ? named : groups;
      const [from, end] = [partitions.logStart.get(row), unreadFrom(state, owner, row)];
      messages += [...offsets]
        .filter((offset) => offset >= from && offset < end && deciding.length > 0)
        .filter((offset) => deciding.every((it) => isSettled(state, row, it, offset))).length;
    }
  }
  const counts = completed(countQueueDeadLetters(view, queue));
  expectFields(counts, { messages }, `failed messages of ${queue.name}`);
}
