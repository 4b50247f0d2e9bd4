// Log time: the timestamps that a leader puts into entries. It continues from the log's last
// timestamp, advances with the monotonic clock, and strictly increases in log order. It slews
// towards the wall clock so slowly that a wall-clock jump can neither end a lease early nor freeze
// one. ADR 0011 explains how it passes between leaders and what that guarantees for leases.

import { assert } from '@queen-ts/base';
import type { Clock } from '@queen-ts/base';
import { EntryHeadReader } from '@queen-ts/protocol';
import type { Entry, Message } from '@queen-ts/raft';

/** The maximum slew rate towards the wall clock is one part in this many: 500 ppm. */
const SLEW_DIVISOR = 2000;

/** A new leader sets log time back by this much, so that leases of earlier leaders last longer. */
export const HANDOVER_GRACE_US = 500_000;

/** A log time and the monotonic time at which it held; later times are extrapolated from it. */
interface SeenTime {
  readonly logUs: number;
  readonly monotonicUs: number;
}

/**
 * A follower's estimate of log time, so that a wall-clock jump has no effect when it becomes the
 * leader. It is never ahead of the leader's clock by more than the drift between the two clocks
 * since the last entry.
 */
export class LogTime {
  readonly #clock: Clock;
  /** The reference point from which log time is known to advance. */
  #seen: SeenTime | undefined;
  /** The newest term from which a timestamped entry arrived, or in which this node led. */
  #term = 0;
  /** The newest term from which a young (not yet committed) entry arrived. */
  #heardTerm = 0;
  /** Until this monotonic time, the leader of `#term` may hold log time still. */
  #settlesAtUs = 0;
  /** The newest timestamp seen before `#settlesAtUs`. The leader may be holding log time at this value. */
  #stampUs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Records log time ({@link LeaderClock.runningUs}) at the end of this node's leadership in
   * `term`.
   */
  know(logUs: number, term: number): void {
    this.#term = Math.max(this.#term, term);
    this.#goOnFrom(logUs);
  }

  /** Updates the estimate from a message, whether or not Raft accepts that message. */
  arrived(message: Message): void {
    if (message.kind !== 'append' && message.kind !== 'snapshot') return;
    if (message.term < this.#term) return;
    if (message.kind === 'snapshot') return this.#enterTerm(message.snapshot.term);
    const { entries, term, commitIndex } = message;
    for (const entry of entries) {
      if (entry.type === 'command') this.#enterTerm(entry.term);
    }
    const last = entries.at(-1);
    // An entry that is sent uncommitted in its own term has a current timestamp. It comes neither
    // from this node's catch-up nor from the log that a new leader inherited.
    const isYoung = last?.type === 'command' && last.term === term && last.index > commitIndex;
    if (isYoung) this.#observe(last);
  }

  /** The current log time; undefined when this process has not observed it yet. */
  nowUs(): number | undefined {
    const monotonicUs = this.#clock.monotonicUs();
    const runningUs = this.#seen && this.#seen.logUs + monotonicUs - this.#seen.monotonicUs;
    if (this.#stampUs === undefined) return runningUs;
    const stampedUs = this.#stampUs + Math.max(0, monotonicUs - this.#settlesAtUs);
    return Math.max(runningUs ?? stampedUs, stampedUs);
  }

  #goOnFrom(logUs: number): void {
    this.#seen = { logUs, monotonicUs: this.#clock.monotonicUs() };
    this.#stampUs = undefined;
  }

  /**
   * Each new term's leader may have set log time back, including leaders whose entries were lost.
   * The next leader must not undo that.
   */
  #enterTerm(term: number): void {
    if (term <= this.#term) return;
    const expectedUs = this.nowUs();
    const setBackUs = (term - this.#term) * HANDOVER_GRACE_US;
    if (expectedUs !== undefined) this.#goOnFrom(expectedUs - setBackUs);
    this.#term = term;
    this.#settlesAtUs = this.#clock.monotonicUs() + HANDOVER_GRACE_US;
  }

  #observe({ head, term }: Entry): void {
    const { nowUs: logUs } = new EntryHeadReader(head);
    const monotonicUs = this.#clock.monotonicUs();
    if (term !== this.#heardTerm) {
      // The new leader's time is authoritative, even if this node's estimate was better.
      this.#heardTerm = term;
      this.#seen = undefined;
    }
    if (monotonicUs < this.#settlesAtUs) {
      this.#stampUs = Math.max(logUs, this.#stampUs ?? logUs);
      return;
    }
    const expectedUs = this.nowUs();
    if (expectedUs === undefined || logUs > expectedUs) return this.#goOnFrom(logUs);
    // The timestamp may be late by a long network delay, so correct by at most the clock drift.
    const sinceUs = this.#seen?.monotonicUs ?? this.#settlesAtUs;
    const driftUs = Math.floor((monotonicUs - sinceUs) / SLEW_DIVISOR);
    if (driftUs > 0) this.#goOnFrom(Math.max(logUs, expectedUs - driftUs));
  }
}

/** The starting values of a {@link LeaderClock}. */
export interface LeaderClockStart {
  /**
   * The time of the newest applied entry. New timestamps are later, whatever the wall clock says.
   */
  readonly floorUs: number;
  /** This node's estimate of the current log time; if undefined, the wall clock is used. */
  readonly logUs: number | undefined;
}

/** The source of log time during one leadership. */
export class LeaderClock {
  readonly #clock: Clock;
  /** Log time minus monotonic time. */
  #offsetUs: number;
  #lastUs: number;
  /** The monotonic time up to which slewing has been applied. */
  #slewedToUs: number;

  /**
   * The log time at which a leadership starts. It is set back by the grace period, but that never
   * takes it further than one grace period behind the wall clock, or consecutive leader changes
   * would add up. Below `floorUs`, time stands still until it gets there, for one grace period at
   * most.
   */
  static startUs(wallUs: number, { floorUs, logUs }: LeaderClockStart): number {
    const logNowUs = logUs ?? wallUs;
    // No entry has a timestamp yet, so there are no leases.
    if (floorUs === 0) return logNowUs;
    const keptUs = Math.min(logNowUs, wallUs - HANDOVER_GRACE_US);
    return Math.max(logNowUs - HANDOVER_GRACE_US, keptUs, floorUs + 1 - HANDOVER_GRACE_US);
  }

  constructor(clock: Clock, { floorUs, logUs }: LeaderClockStart) {
    this.#clock = clock;
    this.#lastUs = floorUs;
    const monotonicUs = clock.monotonicUs();
    this.#slewedToUs = monotonicUs;
    this.#offsetUs = LeaderClock.startUs(clock.wallUs(), { floorUs, logUs }) - monotonicUs;
  }

  /** The current log time, in microseconds since the epoch. Use {@link stampUs} for an entry. */
  nowUs(): number {
    return Math.max(this.runningUs(), this.#lastUs);
  }

  /**
   * Log time without the lower bound of the newest timestamp. It is behind {@link nowUs} while time
   * stands still, and equal to it afterwards.
   */
  runningUs(): number {
    return this.#clock.monotonicUs() + this.#offsetUs;
  }

  /** A timestamp for the next entry, later than every earlier one. */
  stampUs(): number {
    this.#approachWallClock();
    const stampUs = Math.max(this.nowUs(), this.#lastUs + 1);
    assert(Number.isSafeInteger(stampUs), () => `time stamp ${stampUs}`);
    this.#lastUs = stampUs;
    return stampUs;
  }

  /**
   * The monotonic time at which {@link nowUs} reaches `atUs`; not in the future if it already has.
   */
  monotonicAtUs(atUs: number): number {
    const atMonotonicUs = atUs - this.#offsetUs;
    return atUs > this.#lastUs ? atMonotonicUs : Math.min(atMonotonicUs, this.#clock.monotonicUs());
  }

  #approachWallClock(): void {
    const monotonicUs = this.#clock.monotonicUs();
    const stepMaxUs = Math.floor((monotonicUs - this.#slewedToUs) / SLEW_DIVISOR);
    if (stepMaxUs === 0) return;
    const errorUs = this.#clock.wallUs() - monotonicUs - this.#offsetUs;
    this.#offsetUs += Math.max(-stepMaxUs, Math.min(stepMaxUs, errorUs));
    this.#slewedToUs += stepMaxUs * SLEW_DIVISOR;
  }
}
