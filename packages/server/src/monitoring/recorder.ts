// Samples this node every five seconds into its history. Without a timer, as in the test broker, it
// samples whenever the history is read.

import type { Clock } from '@queen-ts/base';
import type { Broker, ReportInternalError, Scheduler, Telemetry } from '@queen-ts/cluster';
import { readDeletions, readTotals } from '@queen-ts/engine';
import type { EngineView, Read } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import { paced } from '../system/paced.ts';
import type { EdgeCounters } from './edge-counters.ts';
import { ProcessHistory } from './history/process-history.ts';
import { QueueHistory } from './history/queue-history.ts';
import type { BacklogSample } from './history/queue-history.ts';
import { FINE, floorTo } from './history/timeline.ts';
import { QueueCounters } from './queue-counters.ts';

/** A sample of the backlog is followed by a pause this many times as long: it visits every queue. */
const PAUSE_FACTOR = 10;

/** A sample that takes longer is given up. */
const SAMPLE_TIMEOUT_US = 30_000_000;

/** A node that cannot read its state within this time looks for deleted tenants at the next drain. */
const DELETIONS_TIMEOUT_US = 250_000;

/** What a recorder reads. */
export interface RecorderParts {
  readonly broker: Broker;
  readonly clock: Clock;
  readonly counters: EdgeCounters;
  readonly telemetry: Telemetry;
  /** Most queues with counters of their own. */
  readonly seriesMax: number;
  readonly onInternalError: ReportInternalError;
}

/** The history of one node. */
export class Recorder {
  readonly queues = new QueueHistory();
  readonly process: ProcessHistory;
  readonly totals: QueueCounters;
  readonly #parts: RecorderParts;
  #cancelTimer: (() => void) | undefined;
  /** Wall time of the last drain of the activity. */
  #drainedMs: number;
  #nextSampleUs = 0;
  /** The tenants that were deleted up to this entry are forgotten. */
  #forgottenIndex = 0;
  /** The term in which this node leads, and since when it knows, in monotonic time. */
  #leadership: { readonly term: number; readonly sinceUs: number } | undefined;

  constructor(parts: RecorderParts) {
    this.#parts = parts;
    this.process = new ProcessHistory(parts);
    this.totals = new QueueCounters(parts.seriesMax);
    this.#drainedMs = this.#wallMs();
  }

  /** Samples at the start of every step, until {@link stop}. */
  start(scheduler: Scheduler): void {
    const { clock, onInternalError } = this.#parts;
    // One more millisecond, because the timer runs on another clock than the steps.
    const delayUs = (FINE.stepMs - (this.#wallMs() % FINE.stepMs) + 1) * 1000;
    const dueUs = clock.monotonicUs() + delayUs;
    this.#cancelTimer = scheduler.after(delayUs, () => {
      this.start(scheduler);
      this.#sample(Math.max(0, clock.monotonicUs() - dueUs) / 1000).catch((error: unknown) =>
        onInternalError({ site: 'background', work: 'metrics history', error }),
      );
    });
  }

  /** Cancels the timer. */
  stop(): void {
    this.#cancelTimer?.();
  }

  /** Brings the history up to date for a reader. */
  refresh(): Promise<void> {
    return this.#cancelTimer === undefined ? this.#sample(0) : this.drainActivity();
  }

  /** How fast each counter of this process grew between the last two samples. */
  rates(): ProcessHistory['perSecond'] {
    if (this.#cancelTimer === undefined) this.process.sample(this.#intervalMs(), 0);
    return this.process.perSecond;
  }

  /** Moves what the broker has counted into the history and the totals, and forgets deleted tenants. */
  async drainActivity(): Promise<void> {
    const { clock, telemetry } = this.#parts;
    const atMs = this.#intervalMs();
    this.#drainedMs = this.#wallMs();
    const rows = telemetry.activity.drain();
    await paced(clock, this.totals.add(rows, clock.monotonicUs()));
    await paced(clock, this.queues.recordActivity(atMs, rows));
    await this.#forgetDeleted();
  }

  /** For how long this node has been seen to lead, in microseconds; undefined if it does not. */
  leadingUs(): number | undefined {
    const { role, term } = this.#parts.broker.status();
    const nowUs = this.#parts.clock.monotonicUs();
    if (role !== 'leader') return undefined;
    if (this.#leadership?.term !== term) this.#leadership = { term, sinceUs: nowUs };
    return nowUs - this.#leadership.sinceUs;
  }

  async #forgetDeleted(): Promise<void> {
    const { broker, clock } = this.#parts;
    const options = {
      from: 'node',
      deadlineUs: clock.monotonicUs() + DELETIONS_TIMEOUT_US,
    } as const;
    try {
      const deletions = await broker.read(
        (view) => readDeletions(view, this.#forgottenIndex),
        options,
      );
      if (deletions === undefined) return;
      this.totals.forget(deletions.includes);
      await paced(clock, this.queues.forget(deletions.includes));
      this.#forgottenIndex = deletions.lastIndex;
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
    }
  }

  async #sample(eventLoopLagMs: number): Promise<void> {
    const atMs = this.#wallMs();
    this.process.sample(this.#intervalMs(), eventLoopLagMs);
    await this.drainActivity();
    await this.#sampleBacklog(atMs);
  }

  async #sampleBacklog(atMs: number): Promise<void> {
    const { broker, clock } = this.#parts;
    const isLeader = this.leadingUs() !== undefined;
    const startUs = clock.monotonicUs();
    const isTimed = this.#cancelTimer !== undefined;
    if (isTimed && startUs < this.#nextSampleUs) return;
    this.#nextSampleUs = Infinity;
    try {
      const options = { from: 'node', deadlineUs: startUs + SAMPLE_TIMEOUT_US } as const;
      const { samples, workUs } = await broker.read((view) => this.#readBacklog(view), options);
      await paced(clock, this.queues.recordBacklog(atMs, samples, isLeader));
      this.#nextSampleUs = startUs + workUs * PAUSE_FACTOR;
    } catch (error) {
      // A node that cannot read now leaves a gap, which the other members fill.
      if (!(error instanceof BrokerError)) throw error;
      this.#nextSampleUs = 0;
    }
  }

  *#readBacklog(view: EngineView): Read<{ samples: BacklogSample[]; workUs: number }> {
    const { clock, telemetry } = this.#parts;
    const startUs = clock.monotonicUs();
    const samples: BacklogSample[] = [];
    for (const totals of yield* readTotals(view, { allTenants: true })) {
      const { tenant, queue, pending, inFlight, deadLetters, groups } = totals;
      let waiting = 0;
      for (const { group } of groups) waiting += telemetry.consumers.waiting(totals, group);
      if (pending + deadLetters + waiting > 0) {
        const lagMs = totals.lagSeconds * 1000;
        samples.push({
          tenant,
          queue,
          row: [pending, inFlight, deadLetters, waiting, lagMs, lagMs],
        });
      }
      if (view.spend(4 + groups.length * 4)) yield;
    }
    return { samples, workUs: clock.monotonicUs() - startUs };
  }

  /** A wall time in the step to which the time since the last drain belongs. */
  #intervalMs(): number {
    const stepMs = floorTo(this.#wallMs(), FINE.stepMs);
    const isTimed = this.#cancelTimer !== undefined;
    return isTimed && this.#drainedMs < stepMs ? stepMs - 1 : stepMs;
  }

  #wallMs(): number {
    return Math.floor(this.#parts.clock.wallUs() / 1000);
  }
}
