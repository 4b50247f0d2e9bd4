// The CPU time per message that each kind of thread in a node takes under a load.

import { requireSound } from './bars/load-run.ts';
import type { LoadOptions } from './load/options.ts';
import { runLoad } from './load/run.ts';
import { processUse, threadSeconds } from './process-use.ts';

/**
 * Microseconds per message. `runtime` is V8's background compilation and garbage collection; `storage` is every
 * other thread: libuv's pool and LevelDB's compaction.
 */
export type Cost = Readonly<Record<'core' | 'workers' | 'runtime' | 'storage' | 'total', number>>;

/** What one run measured. */
export interface Costs {
  /** In the order of the load's `pids`. */
  readonly nodes: readonly Cost[];
  readonly messagesPerSecond: number;
}

/** Runs the load, and measures from the end of its warm-up. Throws if messages were lost. */
export async function measureCosts(load: LoadOptions): Promise<Costs> {
  const samples: { at: number; messages: number; used: readonly Cost[] }[] = [];
  // The first sample is taken at the end of a second.
  const shifted = { ...load, warmupSeconds: load.warmupSeconds - 1, seconds: load.seconds + 1 };
  const result = await runLoad(shifted, ({ isMeasured, at, pushed, acked }) => {
    if (!isMeasured) return;
    const last = samples.at(-1) ?? { at, messages: 0 };
    // While consumers lag, a message that is only pushed counts as half.
    const rate = load.consumers === 0 ? pushed : (pushed + acked) / 2;
    const messages = last.messages + rate * (at - last.at);
    samples.push({ at, messages, used: load.pids.map(secondsOf) });
  });
  // A request that timed out and was repeated hardly changes the cost, so it does not end the measurement.
  const { errors } = result;
  if (Object.keys(errors).length > 0) console.error(`requests failed: ${JSON.stringify(errors)}`);
  requireSound({ ...result, errors: {} });
  const [first, last] = [samples[0]!, samples.at(-1)!];
  const nodes = last.used.map((used, i): Cost => {
    const of = (part: keyof Cost): number =>
      ((used[part] - first.used[i]![part]) * 1e6) / last.messages;
    const [core, workers, runtime] = [of('core'), of('workers'), of('runtime')];
    return { core, workers, runtime, storage: of('storage'), total: of('total') };
  });
  return { nodes, messagesPerSecond: last.messages / (last.at - first.at) };
}

/** Node names its threads from version 24 on. */
function secondsOf(pid: number): Cost {
  const sums = { core: 0, workers: 0, runtime: 0, storage: 0 };
  for (const { id, name, seconds } of threadSeconds(pid)) {
    if (id === pid) sums.core += seconds;
    else if (name === 'edge') sums.workers += seconds;
    else if (name === 'V8Worker') sums.runtime += seconds;
    else sums.storage += seconds;
  }
  return { ...sums, total: processUse([pid]).cpuSeconds };
}
