// Compares the cluster's clock with this node's wall clock. It logs a difference, and on the leader it moves
// a cluster clock that is behind forward. Only an operator sets one back (ADR 0048).

import type { Scheduler } from '@queen-ts/cluster';
import type { Edge } from '../../edge.ts';
import { isUnavailable } from '../../monitoring/monitor.ts';
import { agreedDateUs, CLOCK_TOLERANCE_US } from './member-clocks.ts';
import type { ClockEdge } from './member-clocks.ts';

/** A restart before the catch-up would count the correction as elapsed time, so the checks are frequent. */
const CHECK_INTERVAL_US = 1_000_000;

const WARNING_INTERVAL_US = 600_000_000;

/** The date in a `setClock` command is wrong by as long as the command waits. */
export const SET_CLOCK_TIMEOUT_MS = 5000;

const AHEAD =
  "the cluster's clock is ahead of this node's: if this node's clock is right, run `queen-ts cluster reset-clock`";
const BEHIND =
  "the cluster's clock is behind this node's: the leader catches up once the clocks of most voters agree";

/** What a watch needs of its node. */
export type WatchedEdge = ClockEdge & Pick<Edge, 'broker' | 'log' | 'onInternalError'>;

/** One for each node that runs on a real clock. */
export class ClockWatch {
  readonly #edge: WatchedEdge;
  #cancelTimer: (() => void) | undefined;
  #isStopped = false;
  /** The standing warning, and when to repeat it in monotonic time. */
  #warned: { readonly message: string; readonly repeatUs: number } | undefined;

  constructor(edge: WatchedEdge) {
    this.#edge = edge;
  }

  /** Checks now, and then every second until {@link stop}. */
  start(scheduler: Scheduler): void {
    void this.#check()
      .catch((error: unknown) =>
        this.#edge.onInternalError({ site: 'background', work: 'clock check', error }),
      )
      .then(() => {
        if (this.#isStopped) return;
        this.#cancelTimer = scheduler.after(CHECK_INTERVAL_US, () => this.start(scheduler));
      });
  }

  /** Cancels the timer. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  async #check(): Promise<void> {
    const { clockOffsetUs, role } = this.#edge.broker.status();
    this.#report(clockOffsetUs);
    if (role !== 'leader' || clockOffsetUs >= -CLOCK_TOLERANCE_US) return;
    try {
      await this.#catchUp();
    } catch (error) {
      // The next check tries again.
      if (!isUnavailable(error)) throw error;
    }
  }

  #report(offsetUs: number): void {
    const { clock, log } = this.#edge;
    if (Math.abs(offsetUs) <= CLOCK_TOLERANCE_US) {
      if (this.#warned !== undefined) log.info("the cluster's clock agrees with this node's again");
      this.#warned = undefined;
      return;
    }
    const message = offsetUs > 0 ? AHEAD : BEHIND;
    const nowUs = clock.monotonicUs();
    if (this.#warned?.message === message && nowUs < this.#warned.repeatUs) return;
    this.#warned = { message, repeatUs: nowUs + WARNING_INTERVAL_US };
    log.warn({ offsetSeconds: Math.round(offsetUs / 1e6) }, message);
  }

  async #catchUp(): Promise<void> {
    const { broker, clock, log } = this.#edge;
    const dateUs = await agreedDateUs(this.#edge);
    if (dateUs === undefined) return;
    const behindUs = dateUs - clock.wallUs() - broker.status().clockOffsetUs;
    const command = { kind: 'setClock', dateUs, mayGoBack: false } as const;
    if (behindUs <= CLOCK_TOLERANCE_US) return;
    const deadlineUs = clock.monotonicUs() + SET_CLOCK_TIMEOUT_MS * 1000;
    const outcome = await broker.submit(command, { deadlineUs });
    if (outcome.kind !== 'setClock' || outcome.afterUs === outcome.beforeUs) return;
    const seconds = Math.round((outcome.afterUs - outcome.beforeUs) / 1e6);
    log.warn(
      { seconds },
      "moved the cluster's clock forward; pending timers and leases keep their remaining time",
    );
  }
}
