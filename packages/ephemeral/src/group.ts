// What one consumer group has been given of a queue, and what it can be given next.

import { NO_ADDRESS } from './page-heap.ts';
import type { MessageList } from './messages.ts';

/** One partition of a queue. It is there for as long as it has messages. */
export interface Partition extends MessageList {
  readonly name: string;
  /** Names it in its messages. */
  readonly number: number;
  count: number;
  /** Payload bytes. */
  bytes: number;
  readonly cells: Map<Group, Cell>;
}

/** One group in one partition. */
export class Cell {
  readonly partition: Partition;
  readonly group: Group;
  /** The first message that was never delivered, or NO_ADDRESS. Everything behind it was not either. */
  next = NO_ADDRESS;
  /** How many there are from {@link next} on. */
  freshCount = 0;
  /** Delivered before and to be delivered again. */
  readonly returned = new Set<number>();
  /** Whether {@link returned} is in order. */
  isSorted = true;
  leasedCount = 0;

  constructor(partition: Partition, group: Group) {
    this.partition = partition;
    this.group = group;
  }

  /** Messages that can be delivered now. */
  get readyCount(): number {
    return this.freshCount + this.returned.size;
  }

  /** Messages that the group is not done with. */
  get pendingCount(): number {
    return this.readyCount + this.leasedCount;
  }
}

/** A consumer group of a queue. */
export class Group {
  readonly name: string;
  /** When each message that is not settled was delivered, in the order of delivery. */
  leases = new Map<number, number>();
  /** Deliveries that ended without success, of messages that have any. */
  readonly attempts = new Map<number, number>();
  /** Cells with messages to deliver, in rotation. */
  readonly ready = new Set<Cell>();
  readyCount = 0;
  /** Messages that were dropped before the group was done with them. */
  skipped = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** Messages that the group is not done with. */
  get pendingCount(): number {
    return this.readyCount + this.leases.size;
  }
}
