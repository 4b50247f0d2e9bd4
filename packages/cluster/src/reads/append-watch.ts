// Waiting fetches: reads that wait for messages past an offset. The watch polls the partitions'
// tails at a bounded rate. It needs no signals from the engine, so it works the same on every node.

import { WaitShares } from '@queen-ts/base';
import {
  highWatermark,
  isHandedOver,
  isPastMark,
  partitionsCreated,
  SiteState,
} from '@queen-ts/engine';
import type { EngineView } from '@queen-ts/engine';
import { handedOver } from '@queen-ts/protocol';
import type { WaitMark, WaitOptions } from '../broker/broker.ts';
import { tooManyWaits } from '../broker/refusals.ts';
import type { BrokerLimits } from '../limits.ts';
import type { ReportInternalError } from '../node/internal-errors.ts';
import type { Scheduler } from '../node/scheduler.ts';
import { JobWatch } from './job-watch.ts';

/** So many awaited jobs count as one watched partition. */
const JOBS_PER_PARTITION = 4;

interface Wait {
  readonly marks: readonly WaitMark[];
  /** The value of {@link partitionsCreated} at the start, if any mark has no partition. */
  readonly created: number | undefined;
  readonly end: (isChanged: boolean) => void;
}

/** Dependencies of an {@link AppendWatch}. */
export interface AppendWatchParts {
  readonly scheduler: Scheduler;
  readonly report: ReportInternalError;
  readonly limits: Pick<BrokerLimits, 'watchedPartitionsMax' | 'watchUs'>;
  /** The state as it is now; undefined while it cannot be read. */
  readonly view: () => EngineView | undefined;
}

/** Wakes waiting reads when their partitions get new messages. */
export class AppendWatch {
  readonly #parts: AppendWatchParts;
  readonly #waits = new Set<Wait>();
  readonly #watched: WaitShares;
  /** These are woken by events, and never polled. */
  readonly #jobWaits = new Set<Wait>();
  readonly #jobs = new JobWatch();
  #isScheduled = false;
  #hasEnded = false;

  constructor(parts: AppendWatchParts) {
    this.#parts = parts;
    this.#watched = new WaitShares(parts.limits.watchedPartitionsMax);
  }

  /** The number of waiting reads. */
  get size(): number {
    return this.#waits.size + this.#jobWaits.size;
  }

  /**
   * Resolves with true when one of the partitions has messages past its mark, or with false on
   * timeout, on abort, or when the node stops. Rejects when too many partitions are watched.
   * A handover to the standby wakes all waits, and later ones reject with `standby`.
   */
  async wait(marks: readonly WaitMark[], options: WaitOptions): Promise<boolean> {
    const { scheduler, view } = this.#parts;
    if (this.#hasEnded || options.signal.aborted || options.waitUs <= 0) return false;
    const now = view();
    if (hasHandedOver(now)) throw handedOver();
    const jobMark = marks.find((mark) => 'jobs' in mark);
    const waits = jobMark === undefined ? this.#waits : this.#jobWaits;
    const weight =
      jobMark === undefined ? marks.length : Math.ceil(jobMark.jobs.length / JOBS_PER_PARTITION);
    if (!this.#watched.fits(options.caller, options.holder, weight)) throw tooManyWaits();
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const hasUnknown = marks.some((mark) => 'partition' in mark && mark.partition === 0);
    const wait: Wait = {
      marks,
      created: hasUnknown && now !== undefined ? partitionsCreated(now) : undefined,
      end: (isChanged) => {
        if (!waits.delete(wait)) return;
        if (jobMark !== undefined) this.#jobs.remove(jobMark, wake);
        this.#watched.giveBack(options.caller, options.holder, weight);
        cancel();
        options.signal.removeEventListener('abort', giveUp);
        resolve(isChanged);
      },
    };
    const wake = (): void => wait.end(true);
    const giveUp = (): void => wait.end(false);
    const cancel = scheduler.after(options.waitUs, giveUp);
    options.signal.addEventListener('abort', giveUp, { once: true });
    waits.add(wait);
    this.#watched.take(options.caller, options.holder, weight);
    if (jobMark === undefined) this.changed();
    else this.#jobs.add(now, jobMark, wake);
    return promise;
  }

  /** Schedules a check, because the state may have changed. */
  changed(): void {
    if (!this.#jobs.isEmpty) {
      const view = this.#parts.view();
      this.#jobs.follow(view);
      if (hasHandedOver(view)) for (const wait of this.#jobWaits) wait.end(true);
    }
    if (this.#isScheduled || this.#waits.size === 0) return;
    this.#isScheduled = true;
    this.#parts.scheduler.after(this.#parts.limits.watchUs, () => {
      this.#isScheduled = false;
      this.#check();
    });
  }

  /** Ends all waits, also later ones, so that their reads respond with what they have. */
  endAll(): void {
    this.#hasEnded = true;
    for (const wait of [...this.#waits, ...this.#jobWaits]) wait.end(false);
  }

  #check(): void {
    const view = this.#parts.view();
    if (view === undefined) return;
    const wakesAll = hasHandedOver(view);
    for (const wait of this.#waits) {
      try {
        if (wakesAll || isOver(view, wait)) wait.end(true);
      } catch (error) {
        wait.end(false);
        this.#parts.report({ site: 'request', work: 'waiting fetch', error });
      }
    }
  }
}

function hasHandedOver(view: EngineView | undefined): boolean {
  return isHandedOver(view?.state.feature(SiteState).site);
}

function isOver(view: EngineView, { marks, created }: Wait): boolean {
  if (created !== undefined && created !== partitionsCreated(view)) return true;
  return marks.some((mark) => {
    if ('nextIndex' in mark) return view.state.closedIndex >= mark.nextIndex;
    if ('lane' in mark) return isPastMark(view, mark);
    return (
      'partition' in mark &&
      mark.partition !== 0 &&
      highWatermark(view, mark.partition) !== mark.highWatermark
    );
  });
}
