// The sizes and intervals of the message store.

const MEBIBYTE = 1024 * 1024;

/** Payload sizes are counted before compression. */
export interface StoreLimits {
  /** The log bytes that one move takes. It begins when half as many again are waiting. */
  readonly moveBytes: number;
  /** Fewer bytes are moved after this time, if they are at least a 32nd of `moveBytes`. */
  readonly moveAgeUs: number;
  /** The payload bytes of a page, and the rows of a directory page. */
  readonly pageBytes: number;
  readonly directoryRows: number;
  /** How many segments one merge joins, and the most payload bytes of the result. */
  readonly mergeCount: number;
  readonly segmentBytesMax: number;
  /** History in a queue's segment of this size is read in one pass, and not partition by partition. */
  readonly gatherBytesMin: number;
  /** Memory for cached parts of segments. */
  readonly cacheBytes: number;
  /** How often background work looks for something to do. */
  readonly pollUs: number;
  /** The time between two estimates of a segment's dead share. */
  readonly surveyUs: number;
  /** The least time between two deletions of the log's prefix, unless space is short. */
  readonly dropUs: number;
  /** Removed data is in no file after this time (`QUEEN_ERASE_WITHIN_S`). */
  readonly eraseWithinUs: number;
  /** The rate at which segments are verified, and the least time from one pass over them to the next. */
  readonly scrubBytesPerSecond: number;
  readonly scrubUs: number;
}

/** The limits that apply unless settings override them. */
export const STORE_LIMITS_DEFAULT: StoreLimits = {
  moveBytes: 32 * MEBIBYTE,
  moveAgeUs: 20_000_000,
  pageBytes: 16 * 1024,
  directoryRows: 512,
  mergeCount: 16,
  segmentBytesMax: 512 * MEBIBYTE,
  gatherBytesMin: 16 * MEBIBYTE,
  cacheBytes: 96 * MEBIBYTE,
  pollUs: 250_000,
  surveyUs: 10_000_000,
  dropUs: 20_000_000,
  eraseWithinUs: 86_400_000_000,
  scrubBytesPerSecond: 2 * MEBIBYTE,
  scrubUs: 86_400_000_000,
};
