// Backoff for checkpoints after a failure that left the disk intact. Each attempt encodes the whole state, so the
// pause doubles. The longest pause is shorter than the alert's window, so the alert keeps firing.

const PAUSE_US_MIN = 10_000_000;
const PAUSE_US_MAX = 600_000_000;

/** The failures since the last finished checkpoint. Times are monotonic microseconds. */
export class CheckpointRetries {
  #pauseUs = 0;
  #retryUs = 0;

  /** Notes a failure, and returns the pause before the next attempt. */
  failed(nowUs: number): number {
    this.#pauseUs = Math.min(Math.max(PAUSE_US_MIN, this.#pauseUs * 2), PAUSE_US_MAX);
    this.#retryUs = nowUs + this.#pauseUs;
    return this.#pauseUs;
  }

  /** Notes that a checkpoint was finished. */
  succeeded(): void {
    this.#pauseUs = 0;
  }

  /** Whether the last attempt failed. */
  get isFailing(): boolean {
    return this.#pauseUs > 0;
  }

  /** Whether to try again now. */
  isDue(nowUs: number): boolean {
    return nowUs >= this.#retryUs;
  }
}
