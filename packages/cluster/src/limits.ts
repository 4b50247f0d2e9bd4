// The limits of one node's broker. Every queue, batch and wait in this package has its cap here.

/** Caps of one broker. */
export interface BrokerLimits {
  /** Commands that may wait at one priority. */
  readonly queuedCommandsMax: number;
  /** Bytes that may wait at one priority. A single larger command is still admitted. */
  readonly queuedBytesMax: number;
  /** Commands of one priority that one planning cycle takes. */
  readonly cycleCommandsMax: number;
  /** Bytes of stored messages that one cycle takes from small commands, and from large ones unless a single command is larger. */
  readonly cycleBytesMax: number;
  /** The work budget of one priority, or of the long commands, in one cycle, in bytes examined. */
  readonly laneCostBytesMax: number;
  /**
   * A cycle plans nothing further once its entry has this size, or its work this cost. With one more command and its
   * outcome (`commandBytesMax`, `outcomeBytesMax`), the size must stay below the 128 MiB of a log record.
   */
  readonly cycleEntryBytesMax: number;
  readonly cycleCostBytesMax: number;
  /** Entries planned and not yet committed. */
  readonly entriesInFlightMax: number;
  /** Entries planned and not yet on this node's disk. During a write, only full entries are planned. */
  readonly entriesUnwrittenMax?: number;
  /**
   * While an entry waits for its commit, the next is planned only once this many bytes are queued.
   * A few large entries cost less than many small ones, but bulk data is best sent while the disks
   * are busy.
   */
  readonly pipelinedBytesMin: number;
  /** Soft limit on one append to a peer and on one batch of committed entries, in bytes. */
  readonly appendBytesMax: number;
  /** Appends to one peer that are not acknowledged yet, in bytes. */
  readonly appendInFlightBytesMax: number;
  /** Pops that may be parked at once. */
  readonly parkedPopsMax: number;
  /** Seeks and deletions that may be under way at once, each over several cycles. */
  readonly longCommandsMax: number;
  /** Reads of the state that may run at once. */
  readonly readsMax: number;
  /** Time that reads get in one turn of the event loop; the last slice may take a little longer. */
  readonly readTurnUs: number;
  /** Partitions that all waiting fetches together may watch. */
  readonly watchedPartitionsMax: number;
  /** The minimum interval between two checks of the watched partitions. */
  readonly watchUs: number;
  /** A parked pop claims nothing this close to its deadline: the response might come too late. */
  readonly popReplyMarginUs: number;
  /** How late a parked pop's timeout may be noticed. */
  readonly deadlineResolutionUs: number;
  /** The log growth that triggers a checkpoint; a large state waits for more (ADR 0007). */
  readonly checkpointLogBytesMin: number;
  /**
   * `stop` takes a checkpoint if a restart would replay this much log: 1 MiB can be 150,000
   * effects.
   */
  readonly checkpointStopBytesMin: number;
  /** Time that encoding a checkpoint gets in one turn of the event loop. */
  readonly checkpointSliceUs: number;
  /**
   * While a disk is full, a checkpoint is taken this often however little the log has grown,
   * because deleted data leaves the disk only after two checkpoints.
   */
  readonly fullDiskCheckpointUs: number;
  /** The pause after a checkpoint, as a multiple of its encoding time: 9 caps encoding at 10 %. */
  readonly checkpointRestFactor: number;
  /** How long `stop` waits for queued and in-flight requests. */
  readonly stopUs: number;
}

/** The limits that apply unless settings override them. */
export const BROKER_LIMITS_DEFAULT: BrokerLimits = {
  queuedCommandsMax: 16_384,
  queuedBytesMax: 256 * 1024 * 1024,
  cycleCommandsMax: 4096,
  cycleBytesMax: 1024 * 1024,
  laneCostBytesMax: 4 * 1024 * 1024,
  cycleEntryBytesMax: 6 * 1024 * 1024,
  cycleCostBytesMax: 16 * 1024 * 1024,
  entriesInFlightMax: 8,
  entriesUnwrittenMax: 4,
  pipelinedBytesMin: 256 * 1024,
  appendBytesMax: 1024 * 1024,
  appendInFlightBytesMax: 8 * 1024 * 1024,
  parkedPopsMax: 100_000,
  longCommandsMax: 256,
  readsMax: 1024,
  readTurnUs: 1000,
  watchedPartitionsMax: 65_536,
  watchUs: 5000,
  popReplyMarginUs: 50_000,
  deadlineResolutionUs: 20_000,
  checkpointLogBytesMin: 64 * 1024 * 1024,
  checkpointStopBytesMin: 1024 * 1024,
  checkpointSliceUs: 2000,
  fullDiskCheckpointUs: 5_000_000,
  checkpointRestFactor: 9,
  stopUs: 8_000_000,
};

/** Adjacent blocks are read as one range up to this size, which the log still serves from its small slices. */
export const MERGED_BYTES_MAX = 4096;
