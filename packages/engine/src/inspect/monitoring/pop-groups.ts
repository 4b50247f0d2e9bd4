// Metrics of the groups that are in pop mode, or that were in it or tried to enter it while this
// node led.

import { tenantField } from '@queen-ts/protocol';
import { largerHold, retentionHoldOf } from '../../messaging/pop-mode/retention-hold.ts';
import type { RetentionHold } from '../../messaging/pop-mode/retention-hold.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { isLost, isSpent, readyUs } from '../../state/readiness.ts';
import type { EngineView, Read } from '../../state/view.ts';
import type { DistributionView } from '../../tables/distribution.ts';

const US_PER_SECOND = 1_000_000;

/**
 * The cost of visiting one hand-out, in read units. It includes reading cursor and partition
 * columns.
 */
const HANDOUT_UNITS = 4;

/** The metrics of one group. */
export interface PopGroup {
  /** Absent for the default tenant. */
  readonly tenant?: string;
  readonly queue: string;
  readonly group: string;
  /** Messages that workers have. */
  readonly leased: number;
  /** Messages that were returned or timed out, and await redelivery. */
  readonly waiting: number;
  /** Waiting messages that a pop may get now. */
  readonly ready: number;
  /** Runs of settled messages that follow a delivered, unsettled one. */
  readonly settledRuns: number;
  /** Time since the first delivery of the oldest message in flight; 0 without one. */
  readonly oldestSeconds: number;
  readonly largestHold?: RetentionHold | undefined;
  /** Event counters while this node led (`GroupState.counts`). */
  readonly counts: ReadonlyMap<string, number>;
  /** Histograms while this node led (`GroupState.attempts`, `GroupState.windowUsed`). */
  readonly attempts: DistributionView;
  readonly windowUsed: DistributionView;
}

/** The values that are computed from a group's hand-outs. */
interface Tally {
  readonly group: GroupState;
  ready: number;
  settledRuns: number;
  /** First delivery of the oldest one. */
  oldestUs: number;
  largestHold?: RetentionHold | undefined;
}

/**
 * Reads up to `limit` pop mode groups of all tenants, oldest first. It visits every hand-out once,
 * and no partition without any. Messages handed out or settled between two slices may or may not be
 * counted.
 */
export function* readPopGroups(view: EngineView, limit: number): Read<readonly PopGroup[]> {
  const tallies = new Map<number, Tally>();
  for (const group of view.state.groups.values()) {
    if (tallies.size >= limit) break;
    if ((group.isPopMode || group.counts.size > 0) && !group.queue.isDeleted) {
      tallies.set(group.number, { group, ready: 0, settledRuns: 0, oldestUs: view.nowUs });
    }
    if (view.spend(1)) yield;
  }
  if (tallies.size > 0) yield* tallyHandouts(view, tallies);
  return Array.from(tallies.values(), (tally) => popGroupOf(view, tally));
}

function* tallyHandouts(view: EngineView, tallies: ReadonlyMap<number, Tally>): Read<void> {
  const { handouts, cursors } = view.state;
  for (let row = 1; row <= handouts.highWater; row += 1) {
    const isLive = handouts.isLive(row);
    if (isLive) {
      const tally = tallies.get(cursors.index.groupOf(handouts.cursorOf(row)));
      if (tally !== undefined) addHandout(view, tally, row);
    }
    if (view.spend(isLive ? HANDOUT_UNITS : 1)) yield;
  }
}

function addHandout(view: EngineView, tally: Tally, row: number): void {
  const { handouts } = view.state;
  // A lease whose expiry has not been processed counts as live, as it does in `leased`.
  if (!handouts.isLeased(row) && isReady(view, tally.group, row)) tally.ready += 1;
  if (!handouts.isStopped(row))
    tally.oldestUs = Math.min(tally.oldestUs, handouts.firstUs.get(row));
  const cursorRow = handouts.cursorOf(row);
  if (handouts.first(cursorRow) === row)
    tally.largestHold = largerHold(tally.largestHold, retentionHoldOf(view, cursorRow));
  const next = handouts.next(row);
  const behind = handouts.offset.get(row) + 1;
  // Every offset up to the next hand-out, or the first fresh offset, is settled.
  const end = next === 0 ? handouts.fresh(cursorRow, behind) : handouts.offset.get(next);
  if (end > behind) tally.settledRuns += 1;
}

function isReady({ state, nowUs }: EngineView, group: GroupState, row: number): boolean {
  return readyUs(state, row, group) <= nowUs && !isLost(state, row) && !isSpent(state, row, group);
}

function popGroupOf({ nowUs }: EngineView, tally: Tally): PopGroup {
  const { group, ready, settledRuns, oldestUs } = tally;
  // No worker holds the hand-outs that an ordered group inherited from pop mode.
  const leased = group.isPopMode ? Math.min(group.leasedMessages, group.handouts) : 0;
  return {
    ...tenantField(group.queue.tenant),
    queue: group.queue.name,
    group: group.name,
    leased,
    waiting: group.handouts - leased,
    ready,
    settledRuns,
    oldestSeconds: (nowUs - oldestUs) / US_PER_SECOND,
    largestHold: tally.largestHold,
    counts: new Map(group.counts),
    attempts: group.attempts.view(),
    windowUsed: group.windowUsed.view(),
  };
}
