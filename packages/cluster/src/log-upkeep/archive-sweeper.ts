// Finds the old records in which nothing is referred to any more and has them purged. A record is judged
// by the state as it is now, and purged only when the older of the two checkpoints contains that state: no
// start, from whichever of them, can then look for what is gone.

import type { Clock } from '@queen-ts/base';
import type { Engine } from '@queen-ts/engine';
import type { ArchivedRecord, CheckpointStore, LogStore } from '@queen-ts/raft';
import type { Scheduler } from '../scheduler.ts';
import type { Coverage } from './coverage.ts';
import { deadPartOf, sizeOf } from './dead-part.ts';
import type { DeadPart } from './dead-part.ts';
import type { LogLimits } from './limits.ts';
import { SweepStretch } from './sweep-stretch.ts';

/** So many kept ranges of the purges that wait take the memory of one more record. */
const RANGES_PER_RECORD = 4;

/** A state to judge by. */
export interface JudgedState {
  readonly engine: Engine;
  /** The state contains every entry of the log up to here and nothing after. */
  readonly index: number;
}

/** Parts of an {@link ArchiveSweeper}. */
export interface ArchiveSweeperParts {
  readonly log: LogStore;
  readonly checkpoints: CheckpointStore;
  readonly coverage: Pick<Coverage, 'died'>;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly limits: LogLimits;
  readonly isDiskFull: () => boolean;
  /** The state now; undefined while there is none. */
  readonly state: () => JudgedState | undefined;
  readonly onFailure: (error: unknown) => void;
}

/** What was done so far. */
export interface SweepCounters {
  readonly passesTotal: number;
  readonly purgedRecordsTotal: number;
  readonly purgedBytesTotal: number;
  readonly reclaimsTotal: number;
}

/** Walks the archive of one node, again and again. */
export class ArchiveSweeper {
  readonly #parts: ArchiveSweeperParts;
  /** Next index to judge: 1 begins a pass. */
  #next = 1;
  /** `releases` of the state when the pass over all records began that was begun last. */
  #releases = 0;
  /** `releasedBytes` of the state when that pass began, and when the one before it did. */
  #releasedBytes = { thisPass: 0, passBefore: 0 };
  /** Index of the state at the last slice. */
  #sliceIndex = 0;
  /** The archive has been judged up to its end. */
  #isPassOver = false;
  /** What was judged last, and not yet found worth purging or not. */
  #stretch = new SweepStretch();
  /** Found dead or partly dead by states up to `#judgedIndex`. */
  #found: DeadPart[] = [];
  #foundRanges = 0;
  #judgedIndex = 0;
  /** All that is found is to be purged as soon as it is covered. */
  #isWaiting = false;
  /** What was kept of records when parts of them were purged last, in bytes: nothing new until that changes. */
  readonly #partlyPurged = new Map<number, number>();
  /** Counts resets: what was begun before one does not go on. */
  #generation = 0;
  #cancel: () => void = () => {};
  #purging: Promise<void> | undefined;
  #isStopped = false;
  #counters = { passesTotal: 0, purgedRecordsTotal: 0, purgedBytesTotal: 0, reclaimsTotal: 0 };

  constructor(parts: ArchiveSweeperParts) {
    this.#parts = parts;
  }

  get counters(): SweepCounters {
    return this.#counters;
  }

  /** Starts the first pass after one pause. */
  start(): void {
    this.#later(this.#parts.limits.sweepPauseUs);
  }

  /**
   * The state was thrown away, or the log was replaced: what was judged by it may be wrong. The next pass
   * begins anew.
   */
  reset(): void {
    this.#generation += 1;
    this.#found = [];
    this.#foundRanges = 0;
    this.#judgedIndex = 0;
    this.#isWaiting = false;
    this.#next = 1;
    this.#releasedBytes = { thisPass: 0, passBefore: 0 };
    this.#partlyPurged.clear();
  }

  /** Ends the sweep; resolves when nothing runs any more. `start` may follow. */
  async pause(): Promise<void> {
    this.#isStopped = true;
    this.#cancel();
    this.reset();
    await this.#purging;
    this.#isStopped = false;
  }

  /** Between two passes: short while room is wanted. */
  get #pauseUs(): number {
    const { limits, isDiskFull } = this.#parts;
    return isDiskFull() ? limits.startMoveUs : limits.sweepPauseUs;
  }

  get #isFull(): boolean {
    const count = this.#found.length + this.#foundRanges / RANGES_PER_RECORD;
    return count >= this.#parts.limits.sweepRecordsMax;
  }

  get #isReclaimDue(): boolean {
    const { log, limits } = this.#parts;
    const bytes = log.archive?.unreclaimedBytes() ?? 0;
    return bytes > 0 && bytes >= limits.reclaimBytesMin;
  }

  #later(delayUs: number): void {
    if (this.#isStopped) return;
    this.#cancel();
    this.#cancel = this.#parts.scheduler.after(delayUs, () => this.#turn());
  }

  /** One slice: of judging, or of purging what is ripe. */
  #turn(): void {
    const { clock, limits, log, onFailure } = this.#parts;
    if (this.#purging !== undefined) return;
    // Judging more meanwhile would only move what must be covered further ahead, again and again.
    if (this.#isWaiting) return this.#purgeWhenCovered();
    const startUs = clock.monotonicUs();
    try {
      const isWhole = this.#judge(startUs + limits.sweepSliceUs);
      this.#isPassOver = isWhole;
      if (isWhole && log.firstIndex > 1) this.#counters.passesTotal += 1;
      this.#isWaiting = this.#found.length > 0 && (isWhole || this.#isFull);
      // Also with nothing found: the store may have put off giving space back.
      if (this.#isWaiting || (isWhole && this.#isReclaimDue)) return this.#purgeWhenCovered();
      const restUs = (clock.monotonicUs() - startUs) * this.#restFactor();
      this.#later(isWhole ? this.#pauseUs : Math.max(1000, restUs));
    } catch (error) {
      onFailure(error);
    }
  }

  /** A pass is slow when it is not urgent: the log does not grow, and little has died since the pass before. */
  #restFactor(): number {
    const { limits, state, isDiskFull } = this.#parts;
    if (this.#stretch.isWorthIt()) return limits.purgingRestFactor;
    const judged = state();
    if (judged === undefined || isDiskFull()) return limits.sweepRestFactor;
    const hasGrown = judged.index !== this.#sliceIndex;
    this.#sliceIndex = judged.index;
    const deadBytes = judged.engine.state.releasedBytes - this.#releasedBytes.passBefore;
    const isUrgent = hasGrown || deadBytes >= limits.coverBytesMin;
    return isUrgent ? limits.sweepRestFactor : limits.idleRestFactor;
  }

  /** Judges records until `untilUs`; returns whether the pass has come to the end of the archive. */
  #judge(untilUs: number): boolean {
    const { log, clock, limits, state, isDiskFull } = this.#parts;
    const judged = state();
    if (judged === undefined || log.archive === undefined) return true;
    const { releases, releasedBytes } = judged.engine.state;
    // What was alive is looked at again only if something has died since.
    if (this.#isPassOver && releases !== this.#releases) this.#next = 1;
    if (this.#next === 1) {
      this.#releases = releases;
      this.#releasedBytes = { thisPass: releasedBytes, passBefore: this.#releasedBytes.thisPass };
      this.#stretch = new SweepStretch();
    }
    // Records beyond it are in the log's way to the archive, but not in the state's past.
    const toExclusive = Math.min(log.firstIndex, judged.index + 1);
    do {
      if (this.#isFull) return false;
      const record = log.archive.next(this.#next, toExclusive);
      if (record === undefined) {
        // Its last stretch goes on with what is archived next, unless room is wanted now.
        const isWorthIt = this.#stretch.isWorthIt(isDiskFull() ? 0 : limits.stretchBytes);
        if (isWorthIt) this.#endStretch(judged.index);
        return true;
      }
      this.#next = record.index + 1;
      this.#stretch.add(record, this.#deadPart(judged.engine, record));
      const { bytes, deadCount } = this.#stretch;
      if (bytes >= limits.stretchBytes || deadCount >= limits.sweepRecordsMax) {
        this.#endStretch(judged.index);
      }
    } while (clock.monotonicUs() < untilUs);
    return false;
  }

  #endStretch(judgedIndex: number): void {
    const records = this.#stretch.take();
    if (records.length === 0) return;
    this.#judgedIndex = judgedIndex;
    for (const record of records) {
      this.#found.push(record);
      this.#foundRanges += record.kept.length;
      this.#parts.coverage.died(record.deadBytes, judgedIndex);
      if (record.kept.length === 0 || record.head !== undefined) continue;
      if (this.#partlyPurged.size >= this.#parts.limits.sweepRecordsMax) this.#partlyPurged.clear();
      this.#partlyPurged.set(record.index, sizeOf(record.kept));
    }
  }

  /** A store that does not rewrite records cannot tell what it has purged of them. */
  #deadPart(engine: Engine, record: ArchivedRecord): DeadPart | undefined {
    const dead = deadPartOf(engine, record);
    if (dead === undefined || dead.kept.length === 0 || dead.head !== undefined) return dead;
    return this.#partlyPurged.get(record.index) === sizeOf(dead.kept) ? undefined : dead;
  }

  #purgeWhenCovered(): void {
    const { checkpoints, limits, onFailure } = this.#parts;
    const isCovered = checkpoints.coveredIndex >= this.#judgedIndex;
    if (!isCovered && !this.#isReclaimDue) return this.#later(limits.startMoveUs);
    // On an idle node the wait has no end: what was purged before does not wait with it.
    const work = isCovered ? this.#purge(this.#generation) : this.#reclaim();
    this.#purging = work.then(
      () => {
        this.#purging = undefined;
        // A pass that was cut short, because much was found, goes on at once.
        this.#later(isCovered && this.#isPassOver ? this.#pauseUs : limits.startMoveUs);
      },
      (error: unknown) => onFailure(error),
    );
  }

  async #purge(generation: number): Promise<void> {
    const { archive } = this.#parts.log;
    while (archive !== undefined && this.#found.length > 0) {
      const records = this.#takeBatch();
      const purgedBytes = await archive.purge(records);
      this.#counters.purgedRecordsTotal += records.filter(({ kept }) => kept.length === 0).length;
      this.#counters.purgedBytesTotal += purgedBytes;
      if (generation !== this.#generation) return;
    }
    this.#foundRanges = 0;
    this.#judgedIndex = 0;
    this.#isWaiting = false;
    if (this.#isReclaimDue) await this.#reclaim();
  }

  #takeBatch(): readonly DeadPart[] {
    const { purgeRecordsMax, purgeBytesMax } = this.#parts.limits;
    let bytes = 0;
    const last = this.#found.findIndex(({ storedBytes }, i) => {
      bytes += storedBytes;
      return bytes >= purgeBytesMax || i + 1 >= purgeRecordsMax;
    });
    return this.#found.splice(0, last < 0 ? Infinity : last + 1);
  }

  async #reclaim(): Promise<void> {
    if ((await this.#parts.log.archive?.reclaim()) === true) this.#counters.reclaimsTotal += 1;
  }
}
