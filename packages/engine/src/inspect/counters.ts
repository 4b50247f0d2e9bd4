// The sizes of the state, for metrics.

import type { State } from '../state/state.ts';

/** Sizes for metrics. */
export interface EngineCounters {
  readonly queues: number;
  readonly partitions: number;
  readonly groups: number;
  readonly cursors: number;
  readonly liveLeases: number;
  readonly deadLetters: number;
  /** Dead letters that `dlqRetentionSeconds` removed while this engine led. */
  readonly expiredDeadLetters: number;
  /** Messages that groups in pop mode have taken and not settled. */
  readonly handouts: number;
  /** Partitions of deleted queues that are yet to be removed. */
  readonly partitionsToRemove: number;
  /** Retained append blocks. */
  readonly blocks: number;
  /** Client transaction ids remembered for dedup. */
  readonly rememberedIds: number;
  /** Remembered ids that were spilled to files. */
  readonly spilledIds: number;
  /** Requests whose outcome is remembered for repeats. */
  readonly recentRequests: number;
  /** Allocated size of the tables in bytes. */
  readonly tableBytes: number;
}

/** Reads the sizes. */
export function countersOf(state: State): EngineCounters {
  const { partitions, groups, cursors, deadLetters, blocks, dedup } = state;
  const { mintedRequests, clientRequests, handouts, deadLetterExpiry } = state;
  const tables = [
    partitions,
    cursors,
    handouts,
    deadLetters,
    deadLetterExpiry,
    blocks,
    dedup,
    mintedRequests,
    clientRequests,
  ];
  return {
    queues: state.tenants.queueCount,
    partitions: partitionCountOf(state),
    groups: groups.size,
    cursors: cursors.count,
    liveLeases: state.timedLeases,
    deadLetters: deadLetters.count,
    expiredDeadLetters: deadLetterExpiry.removedCount,
    handouts: handouts.count,
    partitionsToRemove: partitionsToRemove(state),
    blocks: blocks.blockCount,
    rememberedIds: dedup.count,
    spilledIds: dedup.spilledCount,
    recentRequests: mintedRequests.count + clientRequests.count,
    tableBytes: tables.reduce((sum, table) => sum + table.bytes, 0),
  };
}

/** Number of partitions of queues that are not deleted. */
export function partitionCountOf(state: State): number {
  return state.partitions.count - partitionsToRemove(state);
}

function partitionsToRemove(state: State): number {
  let count = 0;
  for (const queue of state.deletedQueues) count += queue.partitions.count;
  return count;
}
