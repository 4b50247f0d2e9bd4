// The result of a load, as `--json` writes it.

import type { MemberUse } from './member-use.ts';
import type { LoadOptions } from './options.ts';
import type { LatencySummary, Operation } from './recorder.ts';
import type { Verification } from './verify.ts';

interface Responses {
  /** Counts the responses that were not 2xx, by operation, status and code. */
  readonly errors: Readonly<Record<string, number>>;
  readonly latencies: Readonly<Record<Operation, LatencySummary>>;
}

/** One second of a load, with its rates in messages per second. */
export interface Second extends Responses, Record<'pushed' | 'popped' | 'acked', number> {
  /** When it ended, in seconds since the start of the load. */
  readonly at: number;
  readonly isMeasured: boolean;
  /** The resident memory of the processes in `--pids`. */
  readonly memoryBytes: number | undefined;
}

/** The measured part of a load. */
export interface LoadResult extends Responses {
  readonly startedAt: string;
  readonly options: LoadOptions;
  readonly seconds: number;
  readonly pushedPerSecond: number;
  readonly poppedPerSecond: number;
  readonly ackedPerSecond: number;
  readonly pushedMegabytesPerSecond: number;
  readonly timeline: readonly Second[];
  /** The cores that the generator kept busy, and the utilization of its busiest thread. */
  readonly generator: { readonly cores: number; readonly busiestThread: number };
  /** What the processes in `--pids` used. A message counts once for its push, pop and ack. */
  readonly cluster:
    Record<'cpuSeconds' | 'cpuSecondsPerMillion' | 'memoryBytes', number> | undefined;
  /** The members of `--url` whose metrics show their threads. Only the command measures them. */
  readonly members: readonly MemberUse[];
  readonly verification: Verification;
  /** The queues that were kept, or could not be deleted. */
  readonly leftQueues: readonly string[];
}
