// Counts over many queues: by label, and over all (wire contract §7).

import { unpassedFrom } from '../../state/pools/priorities.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { TopList } from '../../state/top-list.ts';
import { eachPartition, lagSeconds, visibleQueues } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import {
  countQueue,
  countWithFiltered,
  knownCounts,
  expectsNoWorker,
  isOnlyWatched,
  NOTHING_PENDING,
} from '../totals/backlog.ts';
import { cursorLagSeconds, knownLagSeconds } from '../totals/lag.ts';
import { durableReaders } from '../totals/parents.ts';
import { readQueueLag } from '../totals/queries.ts';
import { CountsSum } from './counts.ts';
import type { MessageCounts } from './counts.ts';
import { countQueueDeadLetters } from './dead-letter-counts.ts';

/** Counts of the queues with one label. */
export interface LabelRollup {
  readonly label: string;
  readonly queues: number;
  readonly partitions: number;
  readonly total: number;
  /** Excludes what is leased, as in the listing of queues. */
  readonly pending: number;
  readonly pendingIsLowerBound?: true | undefined;
}

/** Counts by namespace or by task, ordered by label; queues without the label do not count. */
export function* readLabels(
  view: EngineView,
  label: 'namespace' | 'task',
): Read<readonly LabelRollup[]> {
  const rollups = new Map<string, { queues: number; partitions: number; sum: CountsSum }>();
  for (const queue of yield* visibleQueues(view)) {
    const name = queue.options[label];
    if (name === '') continue;
    const rollup = rollups.get(name) ?? { queues: 0, partitions: 0, sum: new CountsSum() };
    if (rollup.queues === 0) view.keep(name.length);
    rollups.set(name, rollup);
    rollup.queues += 1;
    rollup.partitions += queue.partitions.count;
    const counts = isOnlyWatched(queue)
      ? NOTHING_PENDING
      : (knownCounts(view, queue) ?? (yield* countQueue(view, queue)));
    rollup.sum.add({ total: queue.retainedMessages, ...counts });
    if (view.spend(8)) yield;
  }
  return [...rollups]
    .map(([name, { queues, partitions, sum }]) => {
      const { total, pending, pendingIsLowerBound } = sum.withoutLeased({
        letters: 0,
        messages: 0,
      });
      return { label: name, queues, partitions, total, pending, pendingIsLowerBound };
    })
    .sort((a, b) => (a.label < b.label ? -1 : 1));
}

/** A value over the queues that lag; all 0 when none does. */
export interface LagRange {
  readonly avg: number;
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

/** Counts over all queues. */
export interface Overview {
  readonly queues: number;
  readonly partitions: number;
  readonly namespaces: number;
  readonly tasks: number;
  /** `pending` excludes what is leased. */
  readonly messages: MessageCounts;
  /** Age of the oldest pending message in seconds, and pending messages. */
  readonly lag: { readonly time: LagRange; readonly offset: LagRange };
}

/** Reads the overview. */
export function* readOverview(view: EngineView): Read<Overview> {
  const sum = new CountsSum();
  const namespaces = new Set<string>();
  const tasks = new Set<string>();
  const times: number[] = [];
  const offsets: number[] = [];
  let queues = 0;
  let partitions = 0;
  const deadLetters = { letters: 0, messages: 0 };
  for (const queue of yield* visibleQueues(view)) {
    queues += 1;
    partitions += queue.partitions.count;
    if (queue.allDeadLetters > 0) {
      const { letters, messages } = yield* countQueueDeadLetters(view, queue);
      deadLetters.letters += letters;
      deadLetters.messages += messages;
    }
    namespaces.add(queue.options.namespace);
    tasks.add(queue.options.task);
    const counts = expectsNoWorker(view, queue)
      ? NOTHING_PENDING
      : (knownCounts(view, queue) ?? (yield* countQueue(view, queue)));
    sum.add({ total: queue.retainedMessages, ...counts });
    if (counts.pending > 0) {
      times.push(knownLagSeconds(view, queue) ?? (yield* readQueueLag(view, queue)).lagSeconds);
      offsets.push(counts.pending);
    }
    if (view.spend(6)) yield;
  }
  namespaces.delete('');
  tasks.delete('');
  return {
    queues,
    partitions,
    namespaces: namespaces.size,
    tasks: tasks.size,
    messages: sum.withoutLeased(deadLetters),
    lag: { time: rangeOf(times), offset: rangeOf(offsets) },
  };
}

function rangeOf(values: readonly number[]): LagRange {
  const { length } = values;
  if (length === 0) return { avg: 0, median: 0, min: 0, max: 0 };
  const sorted = Float64Array.from(values).sort();
  return {
    avg: values.reduce((sum, value) => sum + value, 0) / length,
    median: (sorted[(length - 1) >>> 1]! + sorted[length >>> 1]!) / 2,
    min: sorted[0]!,
    max: sorted[length - 1]!,
  };
}

/** A partition by its backlog. */
export interface BusyPartition {
  readonly queue: string;
  readonly number: number;
  readonly partition: string;
  /** Includes what is leased. */
  readonly pending: number;
  readonly processing: number;
  /** Age of the oldest pending message; undefined when nothing is pending. */
  readonly lagSeconds: number | undefined;
}

/** The partitions with most pending messages, of one queue if it is named. */
export function* readBusiestPartitions(
  view: EngineView,
  filter: { readonly queue: string; readonly limit: number },
): Read<readonly BusyPartition[]> {
  const { partitions } = view.state;
  const queues = yield* visibleQueues(view, filter.queue);
  const top = new TopList<{ readonly number: number; readonly pending: number }>(
    filter.limit,
    (a, b) => b.pending - a.pending || a.number - b.number,
  );
  for (const queue of queues) {
    yield* eachPartition(view, queue, (row) => {
      const { pending } = countWithFiltered(view, queue, row);
      if (top.last === undefined) view.keep(queue.name.length);
      top.offer({ number: partitions.number.get(row), pending });
    });
    if (view.spend(4)) yield;
  }
  const busiest: BusyPartition[] = [];
  for (const { number } of yield* top.drain(view)) {
    const partition = busyOf(view, number);
    if (partition !== undefined) busiest.push(partition);
    view.keptBytes += partition?.partition.length ?? 0;
    if (view.spend(16)) yield;
  }
  return busiest;
}

function busyOf(view: EngineView, number: number): BusyPartition | undefined {
  const { partitions } = view.state;
  const row = partitions.numbers.get(number);
  const queue = row === 0 ? undefined : view.state.queueOf(row);
  if (queue === undefined) return undefined;
  const { pending, processing, from, row: oldest } = countWithFiltered(view, queue, row);
  return {
    queue: queue.name,
    number,
    partition: partitions.names.nameText(row),
    pending,
    processing,
    lagSeconds: pending === 0 ? undefined : slowestLagSeconds(view, oldest, from),
  };
}

function slowestLagSeconds(view: EngineView, row: number, from: number): number {
  const readers = durableReaders(view, view.state.queueOf(row)!);
  if (readers.length === 0) return lagSeconds(view, row, from);
  const lagOf = (group: GroupState): number =>
    cursorLagSeconds(view, group, row, unpassedFrom(view.state, group, row));
  return Math.max(...readers.map(lagOf));
}
