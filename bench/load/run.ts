// Runs a load from the first push to the verification, and adds up what came of it.

import { processUse } from '../process-use.ts';
import { configureQueues } from './configure-queue.ts';
import type { ReceivedRuns } from './consumer.ts';
import { deleteQueues } from './delete-queues.ts';
import { openEphemeralQueue } from './ephemeral-queue.ts';
import type { LoadOptions } from './options.ts';
import { prefill } from './prefill.ts';
import type { PushedPartition } from './producer.ts';
import { queuesOf } from './queues.ts';
import { readAll } from './read-all.ts';
import { LoadError } from './request.ts';
import type { LoadResult, Second } from './result.ts';
import { movedQueue } from './settlement.ts';
import { startThreads } from './threads.ts';
import type { Thread } from './threads.ts';
import { Timeline, watch } from './timeline.ts';
import { verify } from './verify.ts';

const BYTES_PER_MEGABYTE = 1e6;

/**
 * Loads the cluster. `onSecond` sees each second as it ends. Deletes its queues at the end unless the load keeps them.
 * Throws when the cluster does not answer.
 */
export async function runLoad(
  load: LoadOptions,
  onSecond: (second: Second) => void,
): Promise<LoadResult> {
  return loadQueue(load, await prepareQueue(load), onSecond);
}

/** Makes a fresh queue for one load, or several; returns its name. */
export async function prepareQueue(load: LoadOptions): Promise<string> {
  const queue = `${load.queue}-${Date.now().toString(36)}`;
  if (load.mode === 'ephemeral') {
    await openEphemeralQueue(load, queue);
    return queue;
  }
  const namespace = load.queues === 1 ? {} : { namespace: queue };
  const options = load.dedup ? {} : { dedupWindowSeconds: 0 };
  await configureQueues(load.urls, queuesOf(load, queue), { ...namespace, options });
  if (load.prefill) await prefill(load, queue);
  return queue;
}

/** Loads a queue that {@link prepareQueue} has made for this load. */
export async function loadQueue(
  load: LoadOptions,
  queue: string,
  onSecond: (second: Second) => void,
): Promise<LoadResult> {
  const threads = startThreads(load, queue, { consumersWait: false });
  const timeline = new Timeline(threads, load.pids, onSecond);
  await timeline.follow(load.warmupSeconds, false);
  const use = measureUse(load);
  await timeline.follow(load.seconds, true);
  const used = use();
  const pushed = await timeline.until(endProducers(threads));
  const received = await timeline.until(endConsumers(threads));
  return conclude({ load, queue, threads, timeline, used, pushed, received });
}

/**
 * Stores messages that nobody reads, then consumes them: the consumers are what is measured, until nothing is left.
 * @param messages to store at least
 */
export async function drainBacklog(
  load: LoadOptions,
  messages: number,
  onSecond: (second: Second) => void,
): Promise<LoadResult> {
  const queue = await prepareQueue(load);
  const threads = startThreads(load, queue, { consumersWait: true });
  const timeline = new Timeline(threads, load.pids, onSecond);
  const storedNow = (): number => timeline.seconds.reduce((sum, second) => sum + second.pushed, 0);
  const haveGivenUp = watch(Promise.all(threads.map((thread) => thread.pushed)));
  while (storedNow() < messages) {
    if (haveGivenUp()) {
      await Promise.all(threads.map((thread) => thread.end()));
      throw new LoadError('the cluster does not take the backlog: all producers have given up');
    }
    await timeline.follow(1, false);
  }
  const pushed = await timeline.until(endProducers(threads));
  const stored = pushed.reduce((sum, { first, count }) => sum + count - first, 0);
  const use = measureUse(load);
  const consumers = endConsumers(threads);
  const rest = stored * load.groups;
  const isOver = watch(consumers);
  while (timeline.measured.acked < rest && !isOver()) await timeline.follow(1, true);
  const used = use();
  const received = await timeline.until(consumers);
  return conclude({ load, queue, threads, timeline, used, pushed, received });
}

async function endProducers(threads: readonly Thread[]): Promise<readonly PushedPartition[]> {
  for (const thread of threads) thread.tell('stop producers');
  return (await Promise.all(threads.map((thread) => thread.pushed))).flat();
}

async function endConsumers(threads: readonly Thread[]): Promise<readonly ReceivedRuns[]> {
  for (const thread of threads) thread.tell('producers ended');
  return (await Promise.all(threads.map((thread) => thread.received))).flat();
}

/** What the measurement took. */
interface Used {
  readonly startedAt: string;
  readonly seconds: number;
  readonly generatorCores: number;
  readonly clusterCpuSeconds: number;
  readonly clusterMemoryBytes: number;
}

/** Begins to measure; the function that it returns ends that. */
function measureUse({ pids }: LoadOptions): () => Used {
  const startedAt = new Date().toISOString();
  const before = processUse(pids);
  const generatorBefore = process.cpuUsage();
  const fromMs = performance.now();
  return () => {
    const seconds = (performance.now() - fromMs) / 1000;
    const { user, system } = process.cpuUsage(generatorBefore);
    const after = processUse(pids);
    return {
      startedAt,
      seconds,
      generatorCores: (user + system) / 1e6 / seconds,
      clusterCpuSeconds: after.cpuSeconds - before.cpuSeconds,
      clusterMemoryBytes: after.memoryBytes,
    };
  };
}

async function conclude({
  load,
  queue,
  threads,
  timeline,
  used,
  pushed,
  received,
}: {
  readonly load: LoadOptions;
  readonly queue: string;
  readonly threads: readonly Thread[];
  readonly timeline: Timeline;
  readonly used: Used;
  readonly pushed: readonly PushedPartition[];
  readonly received: readonly ReceivedRuns[];
}): Promise<LoadResult> {
  await Promise.all(threads.map((thread) => thread.end()));
  const { measured, busiestThread } = timeline;
  const { seconds, clusterCpuSeconds: cpuSeconds } = used;
  const handled = load.consumers === 0 ? measured.pushed : measured.acked;
  const cluster = {
    cpuSeconds,
    cpuSecondsPerMillion: (cpuSeconds / Math.max(1, handled)) * 1e6,
    memoryBytes: used.clusterMemoryBytes,
  };
  const groups = load.consumers === 0 ? 0 : load.groups;
  // What transactions moved has to be there as well: for the verification, one more group.
  const moved = load.ack === 'transaction' ? [await readAll(load, movedQueue(queue), groups)] : [];
  const leftQueues = await deleteQueues(load, queue);
  return {
    startedAt: used.startedAt,
    options: load,
    seconds,
    pushedPerSecond: measured.pushed / seconds,
    poppedPerSecond: measured.popped / seconds,
    ackedPerSecond: measured.acked / seconds,
    pushedMegabytesPerSecond: (measured.pushed * load.size) / seconds / BYTES_PER_MEGABYTE,
    latencies: measured.summaries(),
    errors: measured.errors,
    timeline: timeline.seconds,
    generator: { cores: used.generatorCores, busiestThread },
    cluster: load.pids.length === 0 ? undefined : cluster,
    verification: verify(pushed, [...received, ...moved], {
      groups: groups + moved.length,
      sharesPartitions: load.mode === 'ephemeral',
    }),
    leftQueues,
  };
}
