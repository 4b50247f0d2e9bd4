// Opens the message store of a data directory, beside its log.

import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Worker } from 'node:worker_threads';

import type { LogLevel } from '../log/log-database.ts';
import type { RecoveredLog } from '../log/log-store.ts';
import { RecordReader } from '../log/record-reader.ts';
import { inlineRunner } from './segment-work/runner.ts';
import type { JobInputs } from './segment-work/inputs.ts';
import { StoreThread } from './segment-work/store-thread.ts';
import { LevelSource, sourceRecordsOf } from './level-source.ts';
import { STORE_LIMITS_DEFAULT } from './limits.ts';
import type { StoreLimits } from './limits.ts';
import type { Repairs } from './repair/damage.ts';
import { MESSAGES_DIRECTORY, SegmentDirectory } from './segment-files.ts';
import { SegmentStore } from './segment-store.ts';

/** How to run a message store. */
export interface MessageStoreOptions {
  readonly limits?: StoreLimits;
  readonly repairs?: Repairs | undefined;
  /** Starts a thread that calls `serveStore`. If absent, the caller's thread does that work in steps. */
  readonly startThread?: (() => Worker) | undefined;
}

/** Opens the store. Throws CORRUPTION if it does not fit the log. */
export function openMessageStore(
  log: RecoveredLog & { readonly level: LogLevel; readonly incarnation: number },
  { limits = STORE_LIMITS_DEFAULT, startThread, repairs }: MessageStoreOptions = {},
): Promise<SegmentStore> {
  const { path: logPath, level, guard, latch, incarnation } = log;
  const segmentsPath = join(dirname(logPath), MESSAGES_DIRECTORY);
  const inputsOf = (): JobInputs => ({
    records: sourceRecordsOf(new RecordReader(level, logPath, { guard })),
    files: new SegmentDirectory(segmentsPath),
  });
  const jobs =
    startThread === undefined
      ? inlineRunner(inputsOf, nextTurn)
      : new StoreThread(startThread, () => ({ logPath, segmentsPath, tables: guard.unchecked }));
  const files = new SegmentDirectory(segmentsPath);
  const source = new LevelSource({ ...log, jobs, files });
  return SegmentStore.open({
    files,
    jobs,
    latch,
    limits,
    incarnation,
    repairs,
    log: source,
    lastIndex: log.last.index,
  });
}
