// A cancelled job does not fail. Before an ordered batch is settled, each `failed`, `retry` or `dlq` for such a job is
// replaced by one of three internal statuses, none of which leaves a dead letter or a backoff.

import { ACK_STATUS } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';

/** No client can send these. */
export const CANCELLED = {
  /** It is the last message that the ack names. It is given back, and its group then passes it. */
  LAST: 0x80,
  /** Settling goes on after it, but only with the messages that the ack names, because the worker may expect the others again. */
  RETRIED: 0x81,
  /** Its status was `dlq`, which also completes the earlier messages that no item names. */
  GIVEN_UP: 0x82,
} as const;

export function isCancelledStatus(status: number): boolean {
  return status >= CANCELLED.LAST;
}

/** The statuses of a command with those of a cursor's cancelled jobs replaced. They are the same object if there are none. */
export function withCancelledStatuses(
  { state, jobs }: PlanContext,
  cursorRow: number,
  marks: {
    readonly offsets: readonly number[];
    readonly items: readonly number[];
    readonly statuses: Uint8Array;
  },
): Uint8Array {
  const { index } = state.cursors;
  const at = {
    group: state.groups.get(index.groupOf(cursorRow))!,
    row: index.partitionOf(cursorRow),
  };
  const last = marks.offsets.reduce((a, b) => Math.max(a, b), 0);
  let { statuses } = marks;
  marks.items.forEach((item, i) => {
    const [offset, status] = [marks.offsets[i]!, marks.statuses[item]];
    if (status === ACK_STATUS.COMPLETED || !jobs.isCancelled(at, offset)) return;
    if (statuses === marks.statuses) statuses = new Uint8Array(statuses);
    const earlier = status === ACK_STATUS.DLQ ? CANCELLED.GIVEN_UP : CANCELLED.RETRIED;
    statuses[item] = offset === last ? CANCELLED.LAST : earlier;
  });
  return statuses;
}
