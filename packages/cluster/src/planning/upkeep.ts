// The leader's background work, in bounded steps: it removes the partitions of deleted queues,
// applies retention, and removes idle partitions. Each step is part of an ordinary cycle, so
// followers see only effects. While a disk is full it also appends empty entries, because deleted
// data leaves the disk only after two newer checkpoints.

import type { Clock, Pacer } from '@queen-ts/base';
import { PACED_STEP_US } from '@queen-ts/base';
import type { Engine, Quarantine } from '@queen-ts/engine';
import type { BrokerLimits } from '../limits.ts';

/**
 * A retention step that costs this much has searched for old appends. At the usual interval, such steps would remove
 * messages more slowly than a node stores them, so the interval is divided by `BUSY_STEP_SPEEDUP`.
 */
const BUSY_STEP_COST_BYTES = 256 * 1024;
const BUSY_STEP_SPEEDUP = 10;

/** While requests arrive, a busy step waits this part of the usual interval to share their entry and its fsync. */
const SHARING_PART = 0.25;

/** The least part of a retention step that shares a cycle with requests. */
const STEP_PART_MIN = 1 / 16;

/** Dependencies of {@link Upkeep}. */
interface UpkeepParts {
  readonly limits: BrokerLimits;
  readonly isDiskFull: () => boolean;
  readonly clock: Clock;
  readonly pacer: Pacer;
}

/** A pass over all partitions that starts at intervals and runs in steps. */
interface Pass {
  /** Monotonic time at which the next step may run. */
  dueUs: number;
  /** When the current pass started. */
  startedUs: number;
}

/** A pass that removes messages. */
interface RetentionPass extends Pass {
  readonly job: string;
  readonly step: (engine: Engine, budget: number) => boolean;
  isBusy: boolean;
  /** How long a due step waits for the cycle of a request before it starts one. */
  slackUs: number;
  /** The part of a step's visits that fits into one step of the pacer. */
  part: number;
}

const RETENTION_JOBS: readonly Pick<RetentionPass, 'job' | 'step'>[] = [
  { job: 'retention', step: (engine, budget) => engine.planRetention(budget) },
  { job: 'topic cleanup', step: (engine, budget) => engine.planTopicCleanup('lanes', budget) },
  { job: 'key cleanup', step: (engine, budget) => engine.planTopicCleanup('keys', budget) },
];

/** Schedules the leader's background work. Times are monotonic microseconds. */
export class Upkeep {
  readonly #limits: BrokerLimits;
  #hasHousekeeping = true;
  readonly #retention: readonly RetentionPass[] = RETENTION_JOBS.map(({ job, step }) => ({
    job,
    step,
    dueUs: 0,
    startedUs: 0,
    isBusy: false,
    slackUs: 0,
    part: 1,
  }));
  readonly #cleanup: Pass = { dueUs: 0, startedUs: 0 };
  readonly #isDiskFull: () => boolean;
  readonly #quarantine: Quarantine;
  readonly #clock: Clock;
  readonly #pacer: Pacer;
  #nextEntryUs = 0;
  /** When the hand-outs of pop mode groups are next swept. */
  #sweepUs = 0;

  constructor({ limits, isDiskFull, clock, pacer }: UpkeepParts, quarantine: Quarantine) {
    this.#clock = clock;
    this.#pacer = pacer;
    this.#quarantine = quarantine;
    this.#limits = limits;
    this.#isDiskFull = isDiskFull;
  }

  /** Notes that a queue was deleted, so that its partitions are removed. */
  noteDeletion(): void {
    this.#hasHousekeeping = true;
  }

  /** Whether a cycle should run although no request waits. */
  isDue(nowUs: number): boolean {
    let passUs = Math.min(this.#cleanup.dueUs, this.#sweepUs);
    for (const { dueUs, slackUs } of this.#retention) passUs = Math.min(passUs, dueUs + slackUs);
    return this.#hasHousekeeping || passUs <= nowUs || this.#isEntryDue(nowUs);
  }

  /** When a step is due that must not wait for the next tick; Infinity when none is. */
  get urgentUs(): number {
    let us = Infinity;
    for (const { isBusy, dueUs, slackUs } of this.#retention)
      if (isBusy) us = Math.min(us, dueUs + slackUs);
    return us;
  }

  /** Runs the due steps within a cycle. Returns whether the cycle must produce an entry. */
  run(engine: Engine, nowUs: number, hasRequests: boolean): boolean {
    const limits = this.#limits;
    const partitions = limits.housekeepingPartitionsMax;
    const removed = this.#quarantine.run('queue removal', () =>
      engine.planHousekeeping(partitions),
    );
    this.#hasHousekeeping = removed === partitions;
    for (const pass of this.#retention) this.#stepRetention(engine, pass, nowUs, hasRequests);
    const idleUs = limits.partitionIdleUs;
    if (this.#cleanup.dueUs <= nowUs) {
      const isComplete = this.#step('partition cleanup', () =>
        engine.planCleanup({ budget: limits.upkeepVisitsMax, idleUs }),
      );
      if (isComplete) this.#endPass(this.#cleanup, nowUs, limits.cleanupIntervalUs);
      else this.#cleanup.dueUs = nowUs + limits.upkeepStepUs;
    }
    const isSwept = this.#sweepUs > nowUs || this.#step('delivery sweep', () => engine.planSweep());
    // Any cycle may deliver in pop mode, which makes another sweep necessary.
    if (!engine.needsSweep) this.#sweepUs = Infinity;
    else if (this.#sweepUs <= nowUs || this.#sweepUs === Infinity) {
      this.#sweepUs = nowUs + (isSwept ? limits.sweepIntervalUs : limits.sweepStepUs);
    }
    const isEntryDue = this.#isEntryDue(nowUs);
    if (isEntryDue) this.#nextEntryUs = nowUs + limits.fullDiskCheckpointUs;
    return isEntryDue;
  }

  /** Runs a step, and returns whether its pass is complete. A job that is set aside has nothing to do. */
  #step(job: string, step: () => boolean): boolean {
    return this.#quarantine.run(job, step) ?? true;
  }

  #isEntryDue(nowUs: number): boolean {
    return this.#nextEntryUs <= nowUs && this.#isDiskFull();
  }

  /** A slow step is split over the cycles of requests. A late part is larger, so the pass keeps its rate. */
  #stepRetention(engine: Engine, pass: RetentionPass, nowUs: number, hasRequests: boolean): void {
    if (pass.dueUs > nowUs) return;
    const { upkeepVisitsMax, upkeepStepUs, retentionIntervalUs } = this.#limits;
    const part = pass.isBusy ? 1 : Math.min(1, pass.part + (nowUs - pass.dueUs) / upkeepStepUs);
    const [costBefore, startUs] = [engine.cycleCostBytes, this.#clock.monotonicUs()];
    const visits = Math.ceil(part * upkeepVisitsMax);
    const isComplete = this.#step(pass.job, () => pass.step(engine, visits));
    const cost = engine.cycleCostBytes - costBefore;
    if (cost > 0) this.#pacer.noteStep('retention');
    pass.isBusy = !isComplete && cost >= part * BUSY_STEP_COST_BYTES;
    if (pass.isBusy) {
      pass.dueUs = nowUs + upkeepStepUs / BUSY_STEP_SPEEDUP;
      pass.slackUs = hasRequests ? upkeepStepUs * SHARING_PART : 0;
      return;
    }
    if (isComplete) this.#endPass(pass, nowUs, retentionIntervalUs);
    else {
      const fitting = (part * PACED_STEP_US) / (this.#clock.monotonicUs() - startUs);
      pass.part = Math.max(STEP_PART_MIN, Math.min(1, fitting));
      pass.dueUs = nowUs + pass.part * upkeepStepUs;
    }
    pass.slackUs = (1 - pass.part) * upkeepStepUs;
  }

  #endPass(pass: Pass, nowUs: number, intervalUs: number): void {
    pass.dueUs = Math.max(pass.startedUs + intervalUs, nowUs + this.#limits.upkeepStepUs);
    pass.startedUs = pass.dueUs;
  }
}
