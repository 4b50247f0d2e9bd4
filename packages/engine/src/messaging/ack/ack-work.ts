// The types that the stages of an ack share: its targets, their verdicts and the budget.

import type { AckCommand } from '@queen-ts/protocol';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import type { AckBudget } from './ack-budget.ts';

/** The verdicts of a command, with one value for each item. */
export interface AckVerdicts {
  /** By item, the offsets of messages that were completed already, where the queue has jobs and the offset is known. */
  noopOffsets?: Map<number, number>;
  readonly errors: Uint8Array;
  readonly leaseReleased: Uint8Array;
  readonly deadLettered: Uint8Array;
  readonly noops: Uint8Array;
}

/** Items of one partition and lease. */
export interface AckTarget {
  /** The partition's number. The partition existed when the target was made. */
  readonly partition: number;
  /** Positions in the command, ascending. */
  readonly items: number[];
}

/** The cursor of a target's group in its partition. */
export interface FoundCursor {
  readonly queue: QueueState;
  readonly group: GroupState;
  readonly partitionRow: number;
  readonly cursorRow: number;
}

/** A target with its command. */
export interface AckWork {
  readonly command: AckCommand;
  readonly target: AckTarget;
  readonly verdicts: AckVerdicts;
  readonly budget: AckBudget;
}
