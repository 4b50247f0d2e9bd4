// Background work without deadlines: a pass that starts at intervals, and looks for work in steps (ADR 0103).
// Its times are not replicated, so a new leader starts a pass at once.

import type { PassLimits } from '../limits.ts';
import type { PlanContext } from '../plan-context.ts';
import type { BackgroundWork } from './work.ts';

/** The least part of a step that runs early, in the cycle of a request. Small steps keep the wait of requests short. */
const PART_MIN = 1 / 16;

/**
 * A step that costs this much has searched for old appends. At the usual rate, such steps would remove messages more
 * slowly than a node stores them, so they run `BUSY_SPEEDUP` times as often.
 */
const BUSY_COST_BYTES = 256 * 1024;
const BUSY_SPEEDUP = 10;

/** While requests arrive, a busy step waits this part of `stepUs` to share their entry and its fsync. */
const SHARING_PART = 1 / 4;

/** One kind of pass. */
export interface Pass extends Pick<BackgroundWork, 'job'> {
  /** The time from the start of one pass to the next. */
  readonly intervalUs: number;
  /** The usual time between two steps. */
  readonly stepUs: number;
  /** Whether it frees what pushes store. Its steps are then split over the cycles of requests, or sped up if busy. */
  readonly keepsUp?: boolean;
  /** While this is false, no step is due. */
  readonly isNeeded?: (context: PlanContext) => boolean;
  /** Looks at up to `visits` partitions. Returns whether the pass is complete. */
  readonly step: (context: PlanContext, visits: number) => boolean;
}

/** The work of a pass for one engine. */
export function pacedPass(context: PlanContext, limits: PassLimits, pass: Pass): BackgroundWork {
  const { job, intervalUs, stepUs, keepsUp = false, isNeeded, step } = pass;
  /** When a whole step is due, and when the last one ran. */
  let [dueUs, steppedUs] = [0, 0];
  /** Undefined between two passes. */
  let startedUs: number | undefined;
  let isBusy = false;
  const earlyUs = (): number => (keepsUp && !isBusy ? Math.floor((1 - PART_MIN) * stepUs) : 0);
  const nextUs = (): number => (isNeeded?.(context) === false ? Infinity : dueUs - earlyUs());
  return {
    job,
    nextUs,
    slackUs() {
      if (isBusy) return context.commandUs >= steppedUs ? SHARING_PART * stepUs : 0;
      return limits.startsCycles ? earlyUs() : Infinity;
    },
    planItem({ state: { nowUs, openBlocks } }) {
      if (nextUs() > nowUs) return 'idle';
      // A step gets the visits of the time since the last one, so the pass has one rate however it is split.
      const part = Math.min(1, 1 - (dueUs - nowUs) / stepUs);
      const costBefore = openBlocks.costBytes;
      startedUs ??= Math.max(dueUs, nowUs);
      const isComplete = step(context, Math.ceil(part * limits.visitsMax));
      const cost = keepsUp ? openBlocks.costBytes - costBefore : 0;
      if (cost > 0) context.retentionUs = nowUs;
      isBusy = !isComplete && cost >= part * BUSY_COST_BYTES;
      steppedUs = nowUs;
      dueUs = nowUs + (isBusy ? stepUs / BUSY_SPEEDUP : stepUs);
      if (isComplete) [dueUs, startedUs] = [Math.max(dueUs, startedUs + intervalUs), undefined];
      return 'idle';
    },
  };
}
