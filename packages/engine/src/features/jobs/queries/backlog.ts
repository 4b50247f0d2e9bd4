// Tells a backlog that waits for the children of jobs from one that waits for a consumer.

import { SUSPENDED_US } from '@queen-ts/protocol/internal';
import type { EngineView, Read } from '../../../state/view.ts';
import { Jobs } from '../records/state.ts';

const PARTITION_UNITS = 32;

/** What the totals say about a group. */
interface Backlog {
  readonly group: string;
  readonly pending: number;
  readonly partitionsWithLag: number;
}

/** Whether a group has nothing pending but parents, and in ordered mode the messages behind them. */
export function* waitsOnlyForChildren(
  view: EngineView,
  queue: string,
  { group: name, pending, partitionsWithLag }: Backlog,
): Read<boolean> {
  const { cursors, partitions } = view.state;
  const group = view
    .queueNamed(queue)
    ?.withHidden.flatMap((it) => it.groupByName(name) ?? [])
    .at(-1);
  if (group === undefined) return false;
  if (group.isPopMode) return group.suspendedHandouts >= pending;
  const { places } = view.state.feature(Jobs);
  let left = partitionsWithLag;
  for (let partition = 1; left > 0; partition += 1) {
    const place = places.activeFrom({ queue: group.queue.number, partition, offset: 0 }, 'queue');
    if (place === undefined) return false;
    ({ partition } = place);
    const row = partitions.numbers.get(partition);
    const cursorRow = row && cursors.find(row, group.number);
    if (cursorRow !== 0 && cursors.backoffUntilUs(cursorRow) === SUSPENDED_US) left -= 1;
    else if (row !== 0 && (cursorRow && cursors.next.get(cursorRow)) < partitions.tail.get(row))
      return false;
    if (view.spend(PARTITION_UNITS)) yield;
  }
  return true;
}
