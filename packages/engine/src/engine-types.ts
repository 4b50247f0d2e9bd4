// The types of the engine's arguments and results.

import type { Clock } from '@queen-ts/base';
import type { NextCronMs } from './features/schedules/state.ts';
import type { Activity } from './inspect/monitoring/activity.ts';
import type { EngineLimits } from './state/limits.ts';
import type { Quarantine } from './state/quarantine.ts';
import type { BlockCacheSizes, BlockSource } from './tables/block-index.ts';
import type { DedupMemory } from './tables/dedup-index.ts';
import type { RouteCipher } from './state/routing/routes.ts';

/** What an engine is built from. */
export interface EngineOptions {
  /**
   * Reads payload bytes of entries that were applied or closed before. The entry being planned is
   * read from the engine's own buffer and never asked for here.
   */
  readonly payloads: BlockSource;
  readonly limits: EngineLimits;
  /**
   * Seeds the hash tables, since clients choose names: any 32-bit integer, random in production. It
   * never shows in entries, responses or digests. Default 0.
   */
  readonly tableSeed?: number;
  /** Memory for cached block locations, besides the newest block of each partition. */
  readonly blockCache?: BlockCacheSizes;
  /**
   * The memory limit for remembered transaction ids, and where the rest is spilled. Default: no
   * limit.
   */
  readonly dedupMemory?: DedupMemory;
  /** Evaluates cron expressions while this engine plans. Without it, it fires only schedules with an interval. */
  readonly nextCronMs?: NextCronMs | undefined;
  /** Lets routes read and seal encrypted messages while this engine plans. Without it, those routes stall. */
  readonly routeCipherOf?: ((tenant: string) => RouteCipher) | undefined;
  /** Without a key, stores the texts of an encrypted queue plain, as its node does with messages. */
  readonly storesPlaintextWithoutKey?: boolean | undefined;
}

/** Opens one planning cycle: everything planned until it is closed becomes one log entry. */
export interface CycleStart {
  /** Log index that the entry will have. */
  readonly index: number;
  /** Wall time of the entry in microseconds; greater than that of every entry before. */
  readonly nowUs: number;
  /** The wall clock in whole microseconds, for the entry's head. */
  readonly dateUs?: number | undefined;
  /** Expected payload size in bytes; the buffer grows when it is too small. */
  readonly payloadSizeHint: number;
  /** The first buffer for the payload, with any content. By default a new one. */
  readonly payloadBuffer?: Uint8Array | undefined;
  /**
   * If true, pop mode groups file no dead letters and keep those messages instead. Default false.
   */
  readonly isDiskFull?: boolean;
  /** Counts the effects of the cycle. */
  readonly activity?: Activity | undefined;
  /** The work that background jobs must skip. Default: none. */
  readonly quarantine?: Quarantine;
  /** Times the reads from the log; see `Engine.isCycleStalled`. It changes only how much the cycle plans. */
  readonly clock?: Clock;
}

/** Labels of a queue, for pops by label. */
export interface QueueLabels {
  readonly namespace: string;
  readonly task: string;
}
