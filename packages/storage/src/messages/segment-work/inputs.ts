// What the store's jobs read.

import type { EntryHead, StoredRange } from '@queen-ts/base';
import type { EntryType } from '@queen-ts/raft';

import type { Part } from '../../log/packing/parts.ts';
import type { SegmentFiles } from '../segment-files.ts';

/** A record of the log. */
export interface SourceRecord extends EntryHead {
  readonly term: number;
  readonly type: EntryType;
  readonly payloadBytes: number;
  /** The chunk numbers under which LevelDB stores it. */
  readonly chunks?: () => readonly number[];
}

/** The committed records of the log. */
export interface SourceRecords {
  /** The first record in [from, toExclusive) that was not purged. */
  next(from: number, toExclusive: number): SourceRecord | undefined;
  /** The bytes are valid until the next call. */
  payload(range: StoredRange): Uint8Array;
  /** See `PartReader.read`. */
  parts?(range: StoredRange): Part[] | undefined;
}

/** What one job reads. */
export interface JobInputs {
  readonly records: SourceRecords;
  readonly files: SegmentFiles;
  /** What one move leaves to the next. */
  readonly spare?: {
    /** New memory would cost a page fault for every 4 KiB. */
    bytes: Uint8Array;
    /** V8 discards the optimized code for a class when it collects the last instance. */
    instances?: readonly object[];
    /** The same for the buffers that LevelDB returns. */
    value?: Uint8Array | undefined;
  };
}
