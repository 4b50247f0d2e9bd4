// The model's configure, delete and listing (wire contract §6, §7).

import {
  CONFIGURED_QUEUE_DEFAULTS,
  QUEUE_MODE_GROUP,
  QUEUE_OPTION_NAMES,
} from '@queen-ts/protocol';
import { formatUuid } from '@queen-ts/base';
import type { ConfigureCommand, QueueOptions } from '@queen-ts/protocol';
import { addQueue, tailOf } from './state.ts';
import type { ModelPartition, ModelQueue, ModelQueues } from './state.ts';
import { isLive, startsWithoutCursor } from './visibility.ts';

/** The defaults under a preset, as docs/reference/queue-options.md gives them. */
function defaultsOf(preset: QueueOptions['preset']): QueueOptions {
  if (preset === undefined) return CONFIGURED_QUEUE_DEFAULTS;
  const backoffMs = [1, 2, 4, 8, 15, 30, 60, 120, 300, 600].map((seconds) => seconds * 1000);
  const retries = { retryLimit: 160, backoffMs, backoffJitterPercent: 20, maxExpiries: 20 };
  const own =
    preset === 'jobs'
      ? { retentionEnabled: true, completedRetentionSeconds: 604_800 }
      : preset === 'live'
        ? { maxWaitTimeSeconds: 86_400 }
        : { pauseOnFailure: true };
  return { ...CONFIGURED_QUEUE_DEFAULTS, ...retries, ...own };
}

/** Applies a configure and returns the queue's options. */
export function modelConfigure(
  queues: ModelQueues,
  command: ConfigureCommand,
  nowUs: number,
): ModelQueue {
  const known = queues.get(command.queue);
  const isMerge = command.mode === 'merge';
  const base = isMerge && known !== undefined ? known.options : CONFIGURED_QUEUE_DEFAULTS;
  const preset =
    command.options.preset === undefined ? base.preset : (command.options.preset ?? undefined);
  const [old, defaults] = [defaultsOf(base.preset), defaultsOf(preset)];
  const options: Record<string, unknown> = {
    ...base,
    kafkaPartitions: known?.options.kafkaPartitions,
  };
  for (const name of QUEUE_OPTION_NAMES) {
    // Options that are at their default follow the preset, but it never turns `retentionSeconds` on or off.
    const isKept = name === 'retentionEnabled' && base.retentionSeconds > 0;
    if (!isKept && String(options[name]) === String(old[name])) options[name] = defaults[name];
    const value = command.options[name];
    if (value !== undefined) options[name] = value ?? defaults[name];
    const isOff = ['undefined', '0', '', 'false'].includes(
      String(options[name] as number | undefined),
    );
    if (isOff && !(name in CONFIGURED_QUEUE_DEFAULTS)) delete options[name];
  }
  const settled = options as unknown as QueueOptions;
  if (known !== undefined) {
    known.options = settled;
    known.configuredUs = nowUs;
    return known;
  }
  const id = formatUuid(command.queueId);
  return addQueue(queues, { name: command.queue, id, createdUs: nowUs, options: settled });
}

/** One row of the listing as the model sees it. */
export interface ModelQueueView {
  readonly name: string;
  readonly createdUs: number;
  readonly options: QueueOptions;
  readonly partitions: number;
  readonly segments: number;
  readonly messages: Readonly<Record<CountName, number>>;
}

type CountName = 'total' | 'pending' | 'processing' | 'completed' | 'deadLetter';

/** Lists all queues, newest first. */
export function modelListQueues(queues: ModelQueues, nowUs: number): ModelQueueView[] {
  return [...queues.values()].reverse().map((queue) => viewOf(queue, nowUs));
}

function viewOf(queue: ModelQueue, nowUs: number): ModelQueueView {
  const partitions = [...queue.partitions.values()];
  const counts = partitions.map((partition) => countsOf(queue, partition, nowUs));
  const sum = (name: CountName): number => counts.reduce((total, it) => total + it[name], 0);
  return {
    name: queue.name,
    createdUs: queue.createdUs,
    options: queue.options,
    partitions: partitions.length,
    segments: partitions.reduce((total, partition) => total + retainedAppends(partition), 0),
    messages: {
      total: sum('total'),
      pending: sum('pending'),
      processing: sum('processing'),
      completed: sum('completed'),
      deadLetter: queue.deadLetters.length,
    },
  };
}

function isOnlyWatched({ options, groups, partitions }: ModelQueue): boolean {
  return (
    options.preset === 'live' &&
    [...groups.values()].every((it) => it.registration === undefined) &&
    [...partitions.values()].every((it) => it.cursors.size === 0)
  );
}

function retainedAppends({ appends, logStart }: ModelPartition): number {
  return appends.filter(({ baseOffset, count }) => baseOffset + count > logStart).length;
}

/**
 * The arithmetic of the 2.x listing: the slowest named group counts, else queue mode, else nobody. A
 * registered group without a cursor counts from the start of its subscription. Of leased batches,
 * what is still retained counts, as in all other numbers.
 */
function countsOf(
  queue: ModelQueue,
  partition: ModelPartition,
  nowUs: number,
): Record<CountName, number> {
  const { cursors, logStart } = partition;
  const total = tailOf(partition) - logStart;
  const named = [...cursors].filter(([group]) => group !== QUEUE_MODE_GROUP);
  const baseline =
    named.length > 0
      ? Math.min(...named.map(([, { next }]) => next))
      : (cursors.get(QUEUE_MODE_GROUP)?.next ?? 0);
  const starts = startsWithoutCursor(queue, partition);
  const unacked = isOnlyWatched(queue)
    ? 0
    : tailOf(partition) - Math.max(Math.min(baseline, ...starts), logStart);
  const leased = [...cursors.values()]
    .filter((cursor) => isLive(cursor, nowUs))
    .reduce((sum, { lease, next }) => {
      return sum + Math.max(0, lease!.toExclusive - Math.max(next, logStart));
    }, 0);
  const processing = Math.min(leased, unacked);
  const letters = queue.deadLetters.filter((it) => it.partition === partition.name);
  const isSettled = (offset: number) =>
    cursors.size > 0 && offset >= logStart && offset < tailOf(partition) - unacked;
  const completed =
    total - unacked - new Set(letters.map((it) => it.offset).filter(isSettled)).size;
  const deadLetter = letters.length;
  return { total, pending: unacked - processing, processing, completed, deadLetter };
}
