// The state of a pop while it is planned, and which messages of a partition it may see (wire contract §2.5).

import type {
  Claim,
  EmptyReason,
  PopCommand,
  Refused,
  Rate,
  ScopedPause,
} from '@queen-ts/protocol';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { deferUntil } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';
import { seedOfGroup } from '../groups/create.ts';
import type { Route } from '../../state/routing/routes.ts';

const US_PER_SECOND = 1_000_000;

/** One pop while it is planned. `budget.ts` creates it. */
export interface Claiming {
  readonly command: PopCommand;
  readonly claims: Claim[];
  /** The messages, partitions and bytes that the pop may still take. */
  messagesLeft: number;
  partitionsLeft: number;
  bytesLeft: number;
  /** The scans that are left. A scan is a look at a partition that has nothing to claim. */
  scansLeft: number;
  /** Whether a claim has taken slots that a pool limits. */
  holdsSlots: boolean;
  /** Whether a claim has taken slots of a pool in which several keys compete. */
  sharesSlots: boolean;
  /** Whether the pop ended because it ran out of scans. */
  isCut: boolean;
  messageCount: number;
  /** Until when the worker may hold what it claimed, in microseconds, or 0 if it holds nothing. */
  heldUntilUs: number;
  isConflating: boolean;
  isConflict: boolean;
  /** Whether it met messages that the receiving node cannot decrypt. */
  isForeign: boolean;
  /** Why a queue that it met cannot get its group. */
  noGroup: Refused | undefined;
  /** Partitions with messages that this pop could not take. They become ready again when it ends. */
  readonly passedOver: (readonly [group: GroupState, ordinal: number])[];
  /**
   * A delivery that counts for `maxDeliveries` only if the pop returns nothing else. `handoutRow` is 0 for an ordered
   * group.
   */
  limited: { readonly cursorRow: number; readonly handoutRow: number } | undefined;
  /** What is wrong with the request for a group in pop mode. */
  problem: string | undefined;
  /** Why the last partition that had messages could not be claimed. */
  reason: EmptyReason;
  /** The first pause that held this pop back. */
  pause: ScopedPause | undefined;
  /** The rate of each partition of the group that is claiming. */
  partitionRate: Rate | undefined;
  /** The route of the queue that it claims from. */
  route: Route | undefined;
}

/** The group and partition of a claim. */
export interface ClaimTarget {
  readonly queue: QueueState;
  readonly group: GroupState;
  readonly row: number;
  /** Where a new cursor starts. Undefined means where the group's subscription does. */
  readonly seed: number | undefined;
}

/** Returns when the pop's lease on a queue ends, in microseconds, and notes how long its worker may hold messages. */
export function leaseEndUs(state: State, claiming: Claiming, queue: QueueState): number {
  const { leaseSeconds } = claiming.command;
  const seconds = leaseSeconds > 0 ? leaseSeconds : queue.options.leaseTime;
  const endUs = state.nowUs + Math.max(1, seconds) * US_PER_SECOND;
  claiming.heldUntilUs = Math.max(claiming.heldUntilUs, endUs);
  return endUs;
}

/** The first offset for a group that has no cursor yet. */
export function seedOfTarget(state: State, { seed, group, row }: ClaimTarget): number {
  return seed ?? seedOfGroup(state, group, row);
}

/** The messages of a partition row from an offset on. */
interface Waiting {
  readonly row: number;
  readonly from: number;
}

/** When the queue's window releases the waiting messages, in microseconds. It is at most `nowUs` if it has. */
export function windowEndUs(
  state: State,
  queue: QueueState,
  { row, from }: Waiting,
  nowUs: number,
): number {
  const { partitions, blocks } = state;
  const { windowUs, windowMaxUs } = queue;
  if (windowUs === 0) return 0;
  const quietUs = partitions.lastAppendUs.get(row) + windowUs;
  if (quietUs <= nowUs || windowMaxUs === Infinity || from >= partitions.tail.get(row))
    return quietUs;
  const oldest = blocks.firstAtOrAfter(row, Math.max(from, partitions.logStart.get(row)));
  return Math.min(quietUs, (oldest?.createdUs ?? Infinity) + windowMaxUs);
}

/** The first offset that a delay holds back, or the tail. It is -1 if the queue's window holds everything back. */
export function visibleEnd(state: State, queue: QueueState, waiting: Waiting): number {
  const { partitions, blocks, nowUs } = state;
  const { delayUs } = queue;
  const { row } = waiting;
  const endUs = windowEndUs(state, queue, waiting, nowUs);
  if (endUs > nowUs) {
    deferUntil(state, row, endUs);
    return -1;
  }
  const tail = partitions.tail.get(row);
  if (delayUs === 0) return tail;
  const deferred = blocks.firstSince(row, nowUs - delayUs + 1);
  if (deferred === undefined) return tail;
  deferUntil(state, row, deferred.createdUs + delayUs);
  return deferred.baseOffset;
}
