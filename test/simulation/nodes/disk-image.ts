// What lies durably on one disk: the log from its start on, the records before that which are not yet deleted,
// the segments and two checkpoints. Knows nothing of time or of writes that are on their way.

import { assert } from '@queen-ts/base';
import type { Entry } from '@queen-ts/raft';
import { MemorySegments } from '@queen-ts/storage/testing';
import type { StoredCheckpoint } from './checkpoints.ts';
import { SegmentDamage } from './segment-damage.ts';

/** One durable log record. */
export interface DiskRecord {
  /** What was written. */
  readonly entry: Entry;
  /** What would be read now if nobody checked; undefined while the record is whole. */
  damaged: Entry | undefined;
}

/** A checkpoint, and its pieces as they would be read if nobody checked. */
export interface DiskCheckpoint {
  readonly stored: StoredCheckpoint;
  damagedPieces: readonly Uint8Array[] | undefined;
}

/** What a received snapshot puts in the place of everything. */
export interface StagedSnapshot {
  readonly checkpoint: StoredCheckpoint;
  readonly records: readonly DiskRecord[];
  /** Segments replace the records up to this one. */
  readonly movedIndex: number;
  /** A new directory of segments; undefined if the node keeps its own. */
  readonly segments?: MemorySegments | undefined;
}

/** Durable contents. */
export class DiskImage {
  readonly records = new Map<number, DiskRecord>();
  /** The newest is the last. */
  checkpoints: readonly DiskCheckpoint[] = [];
  /** The log starts after this entry. */
  startIndex = 0;
  startTerm = 0;
  lastIndex = 0;
  segments = new MemorySegments();
  segmentDamage = new SegmentDamage(this.segments);
  /** Up to here the message store has deleted all records. */
  droppedIndex = 0;

  get hasDamage(): boolean {
    for (const { damaged } of this.records.values()) if (damaged !== undefined) return true;
    return false;
  }

  /** A copy of an image without damage. */
  copy(): DiskImage {
    const copy = new DiskImage();
    for (const [index, record] of this.records) copy.records.set(index, { ...record });
    const { startIndex, startTerm, lastIndex, droppedIndex } = this;
    const segments = this.segments.copy();
    return Object.assign(copy, {
      checkpoints: this.checkpoints.map((checkpoint) => ({ ...checkpoint })),
      startIndex,
      startTerm,
      lastIndex,
      droppedIndex,
      segments,
      segmentDamage: new SegmentDamage(segments),
    });
  }

  /** Appends consecutive records; they replace what lies at and after the first one's index. */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    assert(first !== undefined && first.index > this.startIndex, 'append before the log starts');
    assert(first.index <= this.lastIndex + 1, () => `a hole before ${first.index}`);
    for (let index = first.index; index <= this.lastIndex; index += 1) this.records.delete(index);
    for (const entry of entries) {
      this.records.set(entry.index, { entry, damaged: undefined });
      this.lastIndex = entry.index;
    }
  }

  /** Moves the start of the log. */
  compact(toIndex: number): void {
    if (toIndex <= this.startIndex) return;
    const record = this.records.get(toIndex);
    assert(record !== undefined, () => `the log's start moves to ${toIndex}, which is not there`);
    this.startIndex = toIndex;
    this.startTerm = record.entry.term;
  }

  /** Deletes a prefix of the records before the log's start. */
  drop(index: number): void {
    assert(index <= this.startIndex, () => `record ${index} is dropped from the log`);
    while (this.droppedIndex < index) this.records.delete(++this.droppedIndex);
  }

  /** Puts a snapshot in the place of everything. */
  install({ checkpoint, records, movedIndex, segments }: StagedSnapshot): void {
    if (segments !== undefined) {
      this.segments = segments;
      this.segmentDamage = new SegmentDamage(segments);
    }
    this.droppedIndex = movedIndex;
    this.records.clear();
    for (const record of records) this.records.set(record.entry.index, record);
    this.checkpoints = [{ stored: checkpoint, damagedPieces: undefined }];
    this.startIndex = checkpoint.meta.index;
    this.startTerm = checkpoint.term;
    this.lastIndex = checkpoint.meta.index;
  }
}
