// Plans retention (wire contract §13), which removes a partition's oldest whole appends when a rule
// of the queue allows it. Leases do not protect messages. Dead letters and remembered transaction
// ids are not affected.

import type { PrefetchEnd } from '@queen-ts/base';
import { EFFECT } from '@queen-ts/protocol';
import type { TrimCause } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { isOldestRouted } from '../../state/routing/routes.ts';
import { GuardedMessages } from '../../state/skips/guarded.ts';
import type { State } from '../../state/state.ts';
import { chargeWork, WORK } from '../../state/work.ts';
import type { LeftBlocks } from '../../tables/block-index.ts';
import { planLaneRetention } from '../lanes/trim.ts';
import { cutoffsOf, roundedCutoffsOf } from './cutoffs.ts';
import type { Cutoffs } from './cutoffs.ts';
import { noteExpired, noteRemoved } from '../routing/expiry.ts';

/**
 * Most appends that one visit removes from a partition. The next call resumes at that partition.
 */
const BLOCKS_PER_VISIT = 1024;

/** Most guarded messages of one group that a visit looks at. */
const OUTLIVED_PER_VISIT = 64;

/** Work limits of one visit and of one call, in the cost bytes that `OpenBlocks` counts. */
const COST_BYTES_PER_VISIT = 2 * 1024 * 1024;
const COST_BYTES_PER_CALL = 4 * 1024 * 1024;

/** The cost of a partition's look-ups in cached directories. */
const COLD_VISIT_COST_BYTES = 4096;

/**
 * A pass spreads its look-ups in directories over so many calls, of at least so many partitions. Requests wait for each
 * call, and a partition that is visited later loses more appends for the same look-ups.
 */
const COLD_CALLS = 1024;
const COLD_VISITS_MIN = 64;

/** How often the small queues are visited while large ones prolong a pass. */
const REVISIT_US = 5_000_000;

/** The cost of visiting an append whose location is in memory. */
const BLOCK_COST_BYTES = 256;

/** Looks at up to `budget` partitions of queues with a rule, and then at lanes. Returns whether the pass is complete. */
export function planRetention(context: PlanContext, budget: number): boolean {
  if (context.laneRetentionRow === 0) {
    if (!trimPartitions(context, budget)) return false;
    context.laneRetentionRow = 1;
  }
  return planLaneRetention(context, budget);
}

function trimPartitions(context: PlanContext, budget: number): boolean {
  const { state, coldRetention: cold } = context;
  const costEnd = state.openBlocks.costBytes + COST_BYTES_PER_CALL;
  const isSpent = (): boolean =>
    state.openBlocks.costBytes >= costEnd || state.blocks.waits.isStalled;
  cold.isOnlyRest ||= context.retention.run(state, budget, {
    wants: (queue) => queue.retainedMessages > 0 && hasRule(cutoffsOf(queue, state.nowUs)),
    visit: (queue, row) => {
      if (!context.admitsPartition(row)) return true;
      if (queue.jobCount > 0 && state.handouts.heldCount > 0 && !context.jobs.moveWaiting(row))
        return false;
      const isCold = state.blocks.isCold(row, 0);
      const cutoffs = isCold ? roundedCutoffsOf(queue, state.nowUs) : cutoffsOf(queue, state.nowUs);
      if (!isCold || 'isAll' in ruleOf(context, queue, row, cutoffs))
        return expirePartition(context, queue, row, cutoffs);
      cold.sweep.partitions.add(state.partitions.number.get(row));
      return true;
    },
    isSpent,
    revisitUs: REVISIT_US,
  });
  if (!cold.isOnlyRest) return false;
  cold.visitsPerCall ||= Math.max(COLD_VISITS_MIN, cold.sweep.partitions.size / COLD_CALLS);
  if (!trimCold(context, isSpent)) return false;
  cold.isOnlyRest = false;
  cold.visitsPerCall = 0;
  return true;
}

/** Trims the partitions that need directories, in the order of those. Returns whether none is left. */
function trimCold(context: PlanContext, isSpent: () => boolean): boolean {
  const { state } = context;
  const { stored } = state.payload;
  const { sweep, visitsPerCall } = context.coldRetention;
  for (let left = visitsPerCall; left > 0 && sweep.partitions.size > 0 && !isSpent(); left -= 1) {
    const row = state.partitions.numbers.get(sweep.after(sweep.position));
    const queue = row === 0 ? undefined : state.queueOf(row);
    state.openBlocks.charge(COLD_VISIT_COST_BYTES);
    if (queue !== undefined && context.admitsPartition(row)) {
      const cutoffs = roundedCutoffsOf(queue, state.nowUs);
      const rule = ruleOf(context, queue, row, cutoffs);
      const prefetch = (): boolean =>
        'isAll' in rule || state.blocks.prefetch(row, 0, prefetchEndOf(rule));
      // The cost makes the leader take the next step soon.
      if (stored !== undefined && sweep.wait.mustWait(stored, prefetch))
        state.openBlocks.charge(COST_BYTES_PER_CALL);
      if (isSpent() || !expirePartition(context, queue, row, cutoffs)) return false;
    }
    sweep.take();
  }
  return sweep.partitions.size === 0;
}

function prefetchEndOf({ anyUs, completedUs, completedTo }: Rule): PrefetchEnd {
  const offset = anyUs > 0 ? Infinity : completedTo + 1;
  return { offset, us: Math.max(anyUs, completedUs), payloadBytes: 0 };
}

/** Trims a partition up to its first guarded message. The jobs of those that are too old are told to end. */
function expirePartition(
  context: PlanContext,
  queue: QueueState,
  row: number,
  cutoffs: Cutoffs,
): boolean {
  const { state } = context;
  const guarded = state.feature(GuardedMessages);
  if (queue.jobCount === 0 || guarded.isEmpty || state.blocks.tails.oldestUs(row) >= cutoffs.anyUs)
    return trimPartition(context, queue, row, cutoffs);
  let { anyUs } = cutoffs;
  chargeWork(state, queue.groups.length * WORK.CURSOR_VISIT);
  for (const group of queue.groups) {
    let from = guarded.next({ group, row });
    for (let left = OUTLIVED_PER_VISIT; from < Infinity && left > 0; left -= 1) {
      const createdUs = state.blocks.createdUs(row, from);
      state.openBlocks.charge(COLD_VISIT_COST_BYTES);
      anyUs = Math.min(anyUs, createdUs);
      if (createdUs >= cutoffs.anyUs || !context.hasRoom()) break;
      context.jobs.moved(row, group, [{ cause: 'outlived', from, toExclusive: from + 1 }]);
      from = guarded.next({ group, row }, from + 1);
    }
  }
  return trimPartition(context, queue, row, { ...cutoffs, anyUs });
}

/** Removes the appends of a partition that the cutoffs allow. Returns false when some are left for the next call. */
export function trimPartition(
  context: PlanContext,
  queue: QueueState,
  row: number,
  cutoffs: Cutoffs & { readonly cause?: TrimCause },
): boolean {
  const { state } = context;
  const { left, leftBytes, through, isAll } = removalOf(context, queue, row, cutoffs);
  if (left === undefined) return isAll;
  // An erasure removes everything, and is meant to keep its messages from the readers too.
  if (queue.routing !== undefined && cutoffs.anyUs < Infinity)
    noteExpired(context, queue, row, left.offset);
  noteRemoved(context, queue, through);
  const from = state.partitions.logStart.get(row);
  context.emit({
    kind: EFFECT.LOG_START,
    partition: state.partitions.number.get(row),
    offset: left.offset,
    retainedBlocks: left.blocks,
    retainedBytes: leftBytes,
    oldestUs: left.oldestUs,
  });
  if (queue.jobCount > 0) {
    const toExclusive = state.partitions.logStart.get(row);
    context.jobs.moved(row, undefined, [{ cause: cutoffs.cause ?? 'expired', from, toExclusive }]);
  }
  return isAll;
}

/**
 * Looks at up to `budget` partitions and removes those that are empty, have no streaming state and were not used for
 * `idleUs`. Returns whether the pass is complete.
 */
export function planCleanup(
  context: PlanContext,
  limits: { readonly budget: number; readonly idleUs: number },
): boolean {
  const { state } = context;
  const costEnd = state.openBlocks.costBytes + COST_BYTES_PER_CALL;
  return context.cleanup.run(state, limits.budget, {
    wants: () => true,
    isSpent: () => state.openBlocks.costBytes >= costEnd,
    visit: (queue, row) => {
      removeIfIdle(context, queue, row, limits.idleUs);
      return true;
    },
  });
}

/** Removes a partition that holds nothing and was not used for `idleUs`. Returns whether it did. */
export function removeIfIdle(
  context: PlanContext,
  queue: QueueState,
  row: number,
  idleUs: number,
): boolean {
  const { state } = context;
  const { partitions, deadLetters } = state;
  const partition = partitions.number.get(row);
  const isUnused =
    partitions.logStart.get(row) === partitions.tail.get(row) &&
    partitions.activeUs.get(row) + idleUs <= state.nowUs &&
    deadLetters.newestOf(row) === 0 &&
    context.admitsPartition(row) &&
    !hasLiveLease(state, queue, row) &&
    !state.features.keepsPartition(state, partition);
  if (isUnused) context.emit({ kind: EFFECT.PARTITION_DELETE, partition });
  return isUnused;
}

function hasRule(cutoffs: Cutoffs): boolean {
  return cutoffs.anyUs > 0 || cutoffs.completedUs > 0;
}

/** The result of one visit: what remains of a partition after its removable appends. */
interface Removal {
  /** Undefined when nothing is removed. */
  readonly left: LeftBlocks | undefined;
  readonly leftBytes: number;
  /** The entry of the newest removed append. */
  readonly through: number;
  readonly isAll: boolean;
}

const NOTHING: Removal = { left: undefined, leftBytes: 0, through: 0, isAll: true };

/** The cutoffs of one partition. `completedUs` applies to the appends that end by `completedTo`. */
interface Rule extends Cutoffs {
  readonly completedTo: number;
}

/** Returns the removal if the partition's row decides it, and otherwise the rule for its appends. */
function ruleOf(
  context: PlanContext,
  queue: QueueState,
  row: number,
  cutoffs: Cutoffs,
): Removal | Rule {
  const { blocks, partitions } = context.state;
  const oldestUs = blocks.tails.oldestUs(row);
  const logStart = partitions.logStart.get(row);
  if (oldestUs === 0 || oldestUs >= Math.max(cutoffs.anyUs, cutoffs.completedUs)) return NOTHING;
  const { completedTo, subscribedUs } =
    cutoffs.completedUs > 0 ? progressOf(context, queue, row) : NO_PROGRESS;
  const completedUs = Math.min(cutoffs.completedUs, subscribedUs);
  // Decide this without looking up the oldest block, which may need a read from the log.
  if (oldestUs >= cutoffs.anyUs && (completedTo <= logStart || oldestUs >= completedUs))
    return NOTHING;
  // Locating each append may need a read from the log. None is needed if even the newest is
  // removable.
  const [tail, newestUs] = [partitions.tail.get(row), partitions.lastAppendUs.get(row)];
  if (newestUs < cutoffs.anyUs || (newestUs < completedUs && tail <= completedTo))
    return {
      left: { offset: tail, blocks: 0, oldestUs: 0 },
      leftBytes: 0,
      through: blocks.tails.entryIndex(row),
      isAll: true,
    };
  return { anyUs: cutoffs.anyUs, completedUs, completedTo };
}

function removalOf(
  context: PlanContext,
  queue: QueueState,
  row: number,
  cutoffs: Cutoffs,
): Removal {
  const { blocks, partitions, openBlocks } = context.state;
  const rule = ruleOf(context, queue, row, cutoffs);
  if ('isAll' in rule) return rule;
  const { completedUs, completedTo } = rule;
  const costEnd = openBlocks.costBytes + COST_BYTES_PER_VISIT;
  let block = blocks.oldest(row);
  let count = 0;
  let bytes = 0;
  let through = 0;
  let isAll = true;
  for (; block !== undefined; block = blocks.next(row, block)) {
    const { baseOffset, createdUs } = block;
    const isCompleted = createdUs < completedUs && baseOffset + block.count <= completedTo;
    if (createdUs >= cutoffs.anyUs && !isCompleted) break;
    isAll = count < BLOCKS_PER_VISIT && openBlocks.costBytes < costEnd;
    if (!isAll) break;
    count += 1;
    bytes += block.blockSize;
    through = block.entryIndex;
    openBlocks.charge(BLOCK_COST_BYTES);
  }
  if (count === 0) return { ...NOTHING, isAll };
  const left = {
    offset: block?.baseOffset ?? partitions.tail.get(row),
    blocks: blocks.tails.retained(row) - count,
    oldestUs: block?.createdUs ?? 0,
  };
  return { left, leftBytes: partitions.retainedBytes.get(row) - bytes, through, isAll };
}

/** How far the groups of a queue, queue mode included, have come in a partition. */
interface Progress {
  /** The lowest cursor; 0 without any. */
  readonly completedTo: number;
  /** A subscribed group without a cursor here has yet to read the appends from this time on. */
  readonly subscribedUs: number;
}

const NO_PROGRESS: Progress = { completedTo: 0, subscribedUs: 0 };

function progressOf(context: PlanContext, queue: QueueState, row: number): Progress {
  const { state } = context;
  chargeWork(state, queue.groups.length * WORK.CURSOR_VISIT);
  let lowest = Infinity;
  let subscribedUs = Infinity;
  for (const group of queue.groups) {
    const cursorRow = state.cursors.find(row, group.number);
    // A cursor that exists only for skipped offsets completes nothing from before the subscription.
    const isUnused =
      queue.jobCount > 0 &&
      state.blocks.tails.oldestUs(row) < group.fromUs &&
      context.jobs.notesOf({ group, row }).isProvisional;
    if (cursorRow !== 0 && !isUnused) lowest = Math.min(lowest, state.cursors.next.get(cursorRow));
    else if (group.isRegistered) subscribedUs = Math.min(subscribedUs, group.fromUs);
  }
  // Readers count as a group, unless the oldest message is from before their start. The cutoffs hold back what they have yet to read.
  const isUnread = lowest === Infinity && !isOldestRouted(state, queue, row);
  return isUnread ? NO_PROGRESS : { completedTo: lowest, subscribedUs };
}

function hasLiveLease(state: State, queue: QueueState, row: number): boolean {
  chargeWork(state, queue.groups.length * WORK.CURSOR_VISIT);
  return queue.groups.some((group) => {
    const cursorRow = state.cursors.find(row, group.number);
    if (state.handouts.open(cursorRow) > 0) return true;
    return cursorRow !== 0 && state.cursors.isLeased(cursorRow, state.nowUs);
  });
}
