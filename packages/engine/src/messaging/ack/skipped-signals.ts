// A message that became skipped during its lease does not fail. Before an ordered batch is settled, each `failed`, `retry` or `dlq` for one is
// replaced by one of three internal statuses, none of which leaves a dead letter or a backoff.

import { ACK_STATUS } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';

/** No client can send these. */
export const SKIPPED = {
  /** It is the last message that the ack names. It is given back, and its group then passes it. */
  LAST: 0x80,
  /** Settling goes on after it, but only with the messages that the ack names, because the worker may expect the others again. */
  RETRIED: 0x81,
  /** Its status was `dlq`, which also completes the earlier messages that no item names. */
  GIVEN_UP: 0x82,
} as const;

export function isSkippedStatus(status: number): boolean {
  return status >= SKIPPED.LAST;
}

/** The statuses of a command with those of a cursor's skipped messages replaced. They are the same object if there are none. */
export function withSkippedStatuses(
  { state }: PlanContext,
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
    if (status === ACK_STATUS.COMPLETED || !state.skips.isSkipped(at, offset)) return;
    if (statuses === marks.statuses) statuses = new Uint8Array(statuses);
    const earlier = status === ACK_STATUS.DLQ ? SKIPPED.GIVEN_UP : SKIPPED.RETRIED;
    statuses[item] = offset === last ? SKIPPED.LAST : earlier;
  });
  return statuses;
}
