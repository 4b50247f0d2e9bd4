// When waiting ends: requests whose deadline passed, parked pops whose time is over, and the one timer
// that wakes the leader for parked pops and for the deadlines of features.

import type { Clock } from '@queen-ts/base';
import type { CommandQueue } from './command-queue.ts';
import type { InFlight } from './in-flight.ts';
import type { BrokerLimits } from '../limits.ts';
import type { ParkingLot } from './parking-lot.ts';
import { inDoubt, notPlanned } from '../refusals.ts';
import { isEmptyPop } from '../request.ts';
import type { PopRequest, Request } from '../request.ts';
import type { Scheduler } from '../scheduler.ts';

/**
 * How long after its deadline a pop may still be answered with what it got before, or that nothing came,
 * in microseconds. A large entry takes seconds to be durable, and clients wait 5 s longer than the
 * `timeout` that they send.
 */
export const POP_ANSWER_US = 3_000_000;

/** The timer fires at least this often while it is set: Node's timers overflow after 24 days. */
const TIMER_DELAY_US_MAX = 600_000_000;

/** Parts of the deadlines; all owned by the broker. */
export interface DeadlineParts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly limits: BrokerLimits;
  readonly queue: CommandQueue;
  readonly lot: ParkingLot;
  readonly inFlight: InFlight;
  /** Called when the timer fires. */
  readonly onTimer: () => void;
  /** Called, before `onTimer`, with parked pops whose time is over: they want their empty answer. */
  readonly onParkedOver: (pops: readonly PopRequest[]) => void;
}

/** Ends what has waited long enough. */
export class Deadlines {
  readonly #parts: DeadlineParts;
  #cancelTimer: () => void = () => {};
  /** When the timer fires, in monotonic time; Infinity without one. */
  #timerUs = Infinity;

  constructor(parts: DeadlineParts) {
    this.#parts = parts;
  }

  /** Answers queued requests and those in flight whose time is over. Called once a tick. */
  expireRequests(isLeaderKnown: boolean): void {
    const { clock, queue, inFlight } = this.#parts;
    const nowUs = clock.monotonicUs();
    const isOver = (request: Request): boolean =>
      request.state === 'answered' || request.deadlineUs <= nowUs;
    for (const request of queue.expire(isOver)) {
      if (request.state !== 'answered') request.fail(notPlanned(isLeaderKnown));
    }
    // Entries commit in order: while the oldest waits, so do the others, and their turn comes.
    for (const { request, outcome } of inFlight.oldest?.settlements ?? []) {
      if (request.state === 'answered') continue;
      // Its deadline says how long a pop waits for messages: what it got by then, or that nothing came, may
      // take the time of a commit. A claim that comes later still goes back.
      const graceUs = request.command.kind === 'pop' ? POP_ANSWER_US : 0;
      if (request.deadlineUs + graceUs > nowUs) continue;
      request.fail(isEmptyPop(outcome) ? notPlanned(isLeaderKnown) : inDoubt(request));
    }
  }

  /**
   * Sets the one timer: for `engineUs` (monotonic), when the engine has work, or for the next deadline
   * of a parked pop if that comes first. An earlier timer stays: it finds nothing to do and is set again, which
   * costs less than a new timer for each entry.
   */
  arm(engineUs: number): void {
    const { clock, limits, lot, scheduler, onTimer } = this.#parts;
    // Half the resolution late on average: one sweep answers all pops that are due by then.
    const deadlineUs =
      lot.size === 0 ? Infinity : lot.nextDeadlineUs + limits.deadlineResolutionUs / 2;
    const dueUs = Math.min(engineUs, deadlineUs);
    if (this.#timerUs <= dueUs) return;
    this.#cancelTimer();
    const nowUs = clock.monotonicUs();
    const delayUs = Math.min(Math.max(0, dueUs - nowUs), TIMER_DELAY_US_MAX);
    this.#timerUs = Math.min(dueUs, nowUs + delayUs);
    this.#cancelTimer = scheduler.after(delayUs, () => {
      this.#timerUs = Infinity;
      this.#expireParked();
      onTimer();
    });
  }

  /** Cancels the timer. */
  cancel(): void {
    this.#cancelTimer();
    this.#timerUs = Infinity;
  }

  #expireParked(): void {
    const { clock, lot, onParkedOver } = this.#parts;
    const nowUs = clock.monotonicUs();
    if (lot.nextDeadlineUs > nowUs) return;
    onParkedOver(lot.expire(nowUs));
  }
}
