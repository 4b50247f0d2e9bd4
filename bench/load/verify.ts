// Checks that every group received every message once and in order.

import type { ReceivedRuns } from './consumer.ts';
import type { PushedPartition } from './producer.ts';

/** In a sound run, everything except `expected` and `inDoubt` is 0. */
export interface Verification {
  /** The acknowledged messages, times the number of groups. */
  expected: number;
  lost: number;
  duplicates: number;
  /** Runs of messages that began before the position that their partition had already reached. */
  outOfOrder: number;
  /** Runs of messages that skipped a position. They are not counted if consumers share partitions. */
  gaps: number;
  /** Partitions that were not judged, because a push with an unknown outcome was retried without ids. */
  inDoubt: number;
}

type Run = Readonly<Record<'partition' | 'first' | 'end' | 'atUs' | 'consumer', number>>;

/**
 * With `sharesPartitions`, the order is checked for each consumer instead of each group. `first` is the
 * position of the partitions that got no push.
 */
export function verify(
  pushed: readonly PushedPartition[],
  received: readonly ReceivedRuns[],
  {
    groups,
    sharesPartitions = false,
    first = 0,
  }: { groups: number; sharesPartitions?: boolean; first?: number },
): Verification {
  const totals = { expected: 0, lost: 0, duplicates: 0, outOfOrder: 0, gaps: 0, inDoubt: 0 };
  for (let group = 0; group < groups; group += 1) {
    const all = received.filter((it) => it.group === group).flatMap(runsOf);
    const runs = Map.groupBy(all, ({ partition }) => partition);
    for (const it of pushed) {
      if (it.isRepeated) totals.inDoubt += 1;
      else judge(runs.get(it.partition) ?? [], it, sharesPartitions, totals);
      runs.delete(it.partition);
    }
    for (const stray of runs.values())
      judge(stray, { first, count: first }, sharesPartitions, totals);
  }
  return totals;
}

/** Returns the number of faults that a verification found. */
export function faultsOf({ lost, duplicates, outOfOrder, gaps }: Verification): number {
  return lost + duplicates + outOfOrder + gaps;
}

/** Whether a verification found no fault. */
export function isSound(verification: Verification): boolean {
  return faultsOf(verification) === 0;
}

function runsOf({ fields }: ReceivedRuns, consumer: number): Run[] {
  return Array.from({ length: fields.length / 4 }, (_, i) => {
    const [partition, first, count, atUs] = fields.subarray(4 * i, 4 * i + 4);
    return { partition: partition!, first: first!, end: first! + count!, atUs: atUs!, consumer };
  });
}

function judge(
  runs: Run[],
  pushed: Pick<PushedPartition, 'first' | 'count'>,
  sharesPartitions: boolean,
  totals: Verification,
): void {
  const ends = new Map<number, number>();
  // The sort is stable, so the runs of one pop keep their order.
  for (const { first, end, consumer } of runs.sort((a, b) => a.atUs - b.atUs)) {
    const reader = sharesPartitions ? consumer : 0;
    const previousEnd = ends.get(reader) ?? pushed.first;
    if (!sharesPartitions && first > previousEnd) totals.gaps += 1;
    if (first < previousEnd) totals.outOfOrder += 1;
    ends.set(reader, Math.max(previousEnd, end));
  }
  let [distinct, coveredEnd] = [0, 0];
  for (const { first, end } of runs.sort((a, b) => a.first - b.first)) {
    const unseen = Math.max(0, end - Math.max(coveredEnd, first));
    distinct += unseen;
    totals.duplicates += end - first - unseen;
    coveredEnd = Math.max(coveredEnd, end);
  }
  totals.expected += pushed.count - pushed.first;
  totals.lost += Math.max(0, pushed.count - pushed.first - distinct);
}
