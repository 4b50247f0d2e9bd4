// The running totals of one queue and of one group. They are derived state, and do not depend on the time or on
// options. A group's totals cover only its cursors, so creating a group visits no partition.

import { bucketOf, BucketTable } from './bucket-table.ts';
import { OldestIndex } from './oldest-index.ts';

/** Totals of a queue. Retained messages, bytes and dead letters are fields of the queue itself. */
export class QueueTally {
  /** Messages that the slowest cursor of each partition has not settled. */
  pending = 0;
  /** The partitions that have such messages. */
  readonly lagging = new OldestIndex();
  /** The partitions with retained messages. */
  readonly retaining = new OldestIndex();
  /**
   * The set of partitions that may have a lease, a backoff or hand-outs. Each bucket's value is the time of its
   * newest append, which delays and windows need. A flag says that a read has found no lease there since the last change.
   */
  readonly timed = new BucketTable();
  /**
   * Two sums for each `n`, over the partitions where exactly `n` named groups have a cursor. Index `2n` counts the
   * messages that all these groups have settled. Index `2n + 1` counts the partitions that they have fully
   * settled.
   */
  settledByAll: number[] | undefined = undefined;
  /** The retained copies for one group, behind the heads. A group's `settled` leaves them out, and is less by its own. */
  reserved = 0;
  /** The part of them by which the slowest group of a partition is better off, if some group has no cursor there. */
  reservedAndSettled = 0;

  /** Records the time of a partition's newest append in {@link timed}. */
  noteAppendTime(ordinal: number, us: number): void {
    const bucket = bucketOf(ordinal);
    if (us > this.timed.value(bucket)) this.timed.setValue(bucket, us);
  }

  /** Adds a partition to {@link timed}, or removes it. */
  setTimed(ordinal: number, isTimed: boolean): void {
    if (isTimed) this.timed.add(ordinal, false);
    else this.timed.delete(ordinal);
  }
}

/** The partitions where a registered group has no cursor yet, and that have messages for it. */
export interface Unread {
  /** Start of the subscription in microseconds; 0 means all retained messages. */
  readonly startUs: number;
  /** The set may include partitions without unread messages, but only in buckets that are not exact. */
  readonly partitions: OldestIndex;
  /** The number of unread messages per bucket, where 0 means not counted yet. Undefined without a start time. */
  readonly counts: BucketTable | undefined;
}

/** Totals of a group over the partitions where it has a cursor. */
export class GroupTally {
  /** Those partitions, flagged if the cursor may have a lease, a backoff or hand-outs. */
  readonly cursors = new BucketTable();
  /** Messages that are retained and not settled. */
  pending = 0;
  /** The partitions that have such messages. */
  readonly lagging = new OldestIndex();
  /** The retained messages that are settled, and the partitions whose retained messages are all settled. */
  settled = 0;
  settledPartitions = 0;
  /** Where a read has found nothing pending but waiting parents and what they block. Any change removes a partition. */
  blocked: BucketTable | undefined = undefined;
  /** Cursors past offset 0. */
  advancedCursors = 0;
  /** Undefined while the group is not registered. */
  unread: Unread | undefined = undefined;
}
