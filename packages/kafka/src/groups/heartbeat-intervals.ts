// Tells members when to send their next heartbeat. If they are many, it shortens their intervals slightly, so that
// several heartbeats arrive together and share one wake-up and one cycle of the planner.

/** The moments in one interval at which heartbeats gather. An interval is shortened by less than their distance. */
const MOMENTS = 50;

/** With fewer heartbeats in an interval, too few would arrive together. */
const HEARTBEATS_MIN = 5 * MOMENTS;

/** The intervals of the members that use one node. */
export class HeartbeatIntervals {
  #period = 0;
  #count = 0;
  #previousCount = 0;

  /** Counts a heartbeat, and returns the whole milliseconds until its member's next one. */
  next(nowMs: number, intervalMs: number): number {
    const period = Math.floor(nowMs / intervalMs);
    if (period !== this.#period) {
      this.#previousCount = period === this.#period + 1 ? this.#count : 0;
      this.#period = period;
      this.#count = 0;
    }
    this.#count += 1;
    if (this.#previousCount < HEARTBEATS_MIN) return intervalMs;
    return intervalMs - Math.floor(nowMs % (intervalMs / MOMENTS));
  }
}
