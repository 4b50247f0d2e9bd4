// The parts of one store, which all its tasks share.

import type { FailureLatch } from '../failure-latch.ts';
import type { Catalog } from './catalog.ts';
import type { JobRunner, Pace } from './segment-work/runner.ts';
import type { StoreLimits } from './limits.ts';
import type { Damage } from './repair/damage.ts';
import type { SegmentFiles } from './segment-files.ts';

/** The log whose records the store takes over. */
export interface SourceLog {
  /** The log's durable start. Raft needs no record up to it. */
  startIndex(): number;
  /** The records up to this one are deleted. */
  readonly droppedIndex: number;
  /** About how many bytes on disk the records in (afterIndex, lastIndex] take. */
  storedBytes(afterIndex: number, lastIndex: number): Promise<number>;
  /** Deletes some of the records up to `index`, oldest first, and frees their space. Returns false if it cannot now. */
  drop(index: number, pace: Pace): Promise<boolean>;
}

/** The parts of one store. */
export interface StoreParts {
  readonly files: SegmentFiles;
  readonly catalog: Catalog;
  readonly log: SourceLog;
  readonly jobs: JobRunner;
  readonly latch: FailureLatch;
  readonly damage: Damage;
  readonly limits: StoreLimits;
  readonly writtenBytes: Record<'move' | 'merge' | 'rewrite', number>;
}
