// Limits of log compaction and snapshot transfer.

/** How much of the log is retained, and how snapshots are sent. */
export interface LogLimits {
  /**
   * Entries stay in the log this long (µs) after their local commit, for an absent member
   * (`QUEEN_RAFT_PURGE_HOLD_S`). A cluster of one does not hold them.
   */
  readonly holdUs: number;
  /** The most bytes held for an absent member, whatever the age of the entries. */
  readonly holdBytesMax: number;
  /** The log retains at least this many of its newest bytes. */
  readonly trailBytesMin: number;
  /**
   * Entries of this age that every member has are compacted despite `holdUs` and `trailBytesMin`.
   * Dead data also waits this long for regular checkpoints before extra ones are requested.
   */
  readonly settleUs: number;
  /** Checkpoints are requested once this many bytes are dead, or a checkpoint's size if larger. */
  readonly coverBytesMin: number;
  /** The minimum interval between two compactions. */
  readonly startMoveUs: number;
  /** The most snapshots that are sent concurrently. */
  readonly sendsMax: number;
  /** The rate limit of one outgoing snapshot. */
  readonly sendBytesPerSecond: number;
  /** The timeout of one call, and how long the final call is repeated, which verifies the whole snapshot. */
  readonly pieceUs: number;
  readonly finishUs: number;
  /** The delay before a call is retried, and how long retries continue without a response. */
  readonly retryUs: number;
  readonly giveUpUs: number;
  /** A partly received snapshot is dropped after this long without a call. */
  readonly receiveIdleUs: number;
  /** The most snapshot calls that may be queued at the receiver. */
  readonly receiveCallsMax: number;
}

/** The limits that apply unless settings override them. */
export const LOG_LIMITS_DEFAULT: LogLimits = {
  holdUs: 600_000_000,
  holdBytesMax: 1024 * 1024 * 1024,
  trailBytesMin: 64 * 1024 * 1024,
  settleUs: 15_000_000,
  coverBytesMin: 8 * 1024 * 1024,
  startMoveUs: 1_000_000,
  sendsMax: 2,
  sendBytesPerSecond: 64 * 1024 * 1024,
  pieceUs: 10_000_000,
  finishUs: 120_000_000,
  retryUs: 200_000,
  giveUpUs: 30_000_000,
  receiveIdleUs: 60_000_000,
  receiveCallsMax: 8,
};
