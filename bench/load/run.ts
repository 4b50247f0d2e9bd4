// Runs a load from the first push to the verification, and sums up its result.

import { LoadError } from '../http/connection.ts';
import { processUse } from '../probes/process-use.ts';
import { sumOf } from '../runner/statistics.ts';
import { hasSettled } from '../runner/timing.ts';
import { readAll } from './consumer.ts';
import type { watchMembers } from './member-use.ts';
import type { LoadOptions } from './options.ts';
import { deleteQueues, prepareQueue } from './queue-setup.ts';
import type { LoadResult } from './result.ts';
import { movedQueue } from './settlement.ts';
import { Threads } from './threads.ts';
import { Timeline } from './timeline.ts';
import type { OnSecond } from './timeline.ts';
import { verify } from './verify.ts';

/** Variations of a run. */
interface RunOptions {
  readonly onSecond?: OnSecond;
  readonly watch?: typeof watchMembers;
  /** The result of {@link prepareQueue}, if the caller has called it. */
  readonly queue?: string | undefined;
  /** The number of messages to store before any consumer starts. The run then measures their consumption. */
  readonly backlog?: number | undefined;
}

/** Loads a cluster. Throws a LoadError when the cluster does not take the load. */
export async function runLoad(load: LoadOptions, options: RunOptions = {}): Promise<LoadResult> {
  const { onSecond, backlog, queue = await prepareQueue(load) } = options;
  const threads = new Threads(load, queue);
  let endWatch: Awaited<ReturnType<typeof watchMembers>> | undefined;
  try {
    // The clock starts when the threads have loaded their code and prepared their payloads.
    await threads.call('sample');
    const timeline = new Timeline(() => threads.call('sample'), load.pids, onSecond);
    const producing = threads.call('produce').then((it) => it.flat());
    const haveProducersEnded = hasSettled(producing);
    const stopProducers = (): typeof producing =>
      timeline.until(threads.call('stopProducers').then(() => producing));
    let stored = 0;
    if (backlog !== undefined) {
      await fill(timeline, backlog, haveProducersEnded);
      stored = sumOf((await stopProducers()).map(({ first, count }) => count - first));
      await threads.call('drain');
    }
    const consuming = threads.call('consume').then((it) => it.flat());
    const isDrained = hasSettled(consuming);
    if (backlog === undefined) await timeline.follow(load.warmupSeconds, false);
    endWatch = await options.watch?.(load.urls);
    const summarize = startMeasuring(load, timeline, threads);
    if (backlog === undefined) await timeline.follow(load.seconds, true);
    while (timeline.measured.messages.acked < stored * load.groups && !isDrained()) {
      await timeline.follow(1, true);
    }
    const summary = { ...summarize(), members: (await endWatch?.()) ?? [] };

    const pushed = await stopProducers();
    const received = await timeline.until(threads.call('drain').then(() => consuming));
    let groups = load.consumers === 0 ? 0 : load.groups;
    // The messages that transactions have moved are verified as one more group.
    if (load.ack === 'transaction') received.push(await readAll(load, movedQueue(queue), groups++));
    const verification = verify(pushed, received, {
      groups,
      first: load.prefill ? 1 : 0,
      sharesPartitions: load.mode === 'ephemeral',
    });
    return { ...summary, verification, leftQueues: await deleteQueues(load, queue) };
  } finally {
    await endWatch?.();
    await threads.end();
  }
}

async function fill(timeline: Timeline, messages: number, haveEnded: () => boolean): Promise<void> {
  while (sumOf(timeline.seconds.map(({ pushed }) => pushed)) < messages) {
    if (haveEnded())
      throw new LoadError('the cluster does not take the backlog: all producers have given up');
    await timeline.follow(1, false);
  }
}

/** Returns the function that ends the measurement. */
function startMeasuring(
  load: LoadOptions,
  timeline: Timeline,
  threads: Threads,
): () => Omit<LoadResult, 'members' | 'verification' | 'leftQueues'> {
  const [startedAt, fromMs] = [new Date().toISOString(), performance.now()];
  const [clusterBefore, generatorBefore] = [processUse(load.pids), threads.cpuUs];
  return () => {
    const seconds = (performance.now() - fromMs) / 1000;
    const generatorUs = threads.cpuUs - generatorBefore;
    const { cpuSeconds: cpuAfter, memoryBytes } = processUse(load.pids);
    const { pushed, popped, acked } = timeline.measured.messages;
    const cpuSeconds = cpuAfter - clusterBefore.cpuSeconds;
    const cpuSecondsPerMillion =
      (cpuSeconds * 1e6) / Math.max(1, load.consumers === 0 ? pushed : acked);
    const busiestThread = Math.max(0, ...timeline.busySeconds) / seconds;
    return {
      startedAt,
      options: load,
      seconds,
      pushedPerSecond: pushed / seconds,
      poppedPerSecond: popped / seconds,
      ackedPerSecond: acked / seconds,
      pushedMegabytesPerSecond: (pushed * load.size) / seconds / 1e6,
      latencies: timeline.measured.latencies(),
      errors: timeline.measured.errors,
      timeline: timeline.seconds,
      generator: { cores: generatorUs / 1e6 / seconds, busiestThread },
      cluster:
        load.pids.length === 0 ? undefined : { cpuSeconds, cpuSecondsPerMillion, memoryBytes },
    };
  };
}
