// Ephemeral queues on one node: their throughput against durable queues, how soon a push wakes a
// waiting pop, and whether their memory stays within its cap.

import { runLoad } from '../load/run.ts';
import { whole } from '../options.ts';
import { memoryAtRest, metricOf } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { loadOn, soundLoad } from '../runner/loads.ts';
import type { Measure, Turns } from '../runner/run.ts';
import type { Stage } from '../runner/stage.ts';
import { median } from '../runner/statistics.ts';
import { timed } from '../runner/timing.ts';

const CAP_BYTES = 256 * 2 ** 20;
const WAKE_UPS = 500;
const RATE = 'acked (msg/s)';

/** With these settings, only the node's cap on memory limits an ephemeral queue. */
export const EPHEMERAL_ENVIRONMENT = {
  QUEEN_EPHEMERAL_QUEUE_MAX_BYTES: String(4 * CAP_BYTES),
  QUEEN_EPHEMERAL_QUEUE_MAX_LENGTH: '100000000',
  QUEEN_EPHEMERAL_MAX_BYTES: String(CAP_BYTES),
};

export const benchmark = defineBenchmark({
  what: 'throughput, wake-up latency and memory of ephemeral queues',
  options: { seconds: whole(8, 'length of a load') },
  quick: '',
  measure: async (run, { seconds, warmupSeconds }) => {
    const rateOf =
      (mode: string): Measure =>
      async (stage) => {
        const node = await stage.node({ environment: EPHEMERAL_ENVIRONMENT });
        const load = loadOn([node], `--mode=${mode} --seconds=${seconds}`, warmupSeconds);
        return { [RATE]: (await soundLoad(load)).ackedPerSecond };
      };
    await run.fresh({ durable: rateOf('durable'), ephemeral: rateOf('ephemeral') });
    run.ratio(RATE, ['ephemeral', 'durable'], atLeast(2));
    await run.turns({}, wakeUps);
    await run.fresh({ full: (stage) => memory(stage, seconds, warmupSeconds) });
  },
});

async function wakeUps(stage: Stage): Promise<Turns> {
  const node = await stage.node({ environment: EPHEMERAL_ENVIRONMENT });
  const [popper, pusher] = [stage.connect(node), stage.connect(node)];
  const noop = stage.connect(await stage.noopServer());
  const body = JSON.stringify({ queue: 'bench', messages: [{ payload: 'x'.repeat(254) }] });
  const pop = '/api/v1/ephemeral/pop?queue=bench&wait=true&timeout=30000&commitOnDelivery=true';
  const turn = async (): Promise<Values> => {
    const noops: number[] = [];
    const wakes: number[] = [];
    while (wakes.length < WAKE_UPS) {
      noops.push(await timed(() => noop.request('POST', '/api/v1/push', body)));
      const popped = popper.request('GET', pop);
      while ((await metricOf(node, 'queen_ephemeral_parked_pops')) !== 1);
      wakes.push(
        await timed(() =>
          Promise.all([pusher.request('POST', '/api/v1/ephemeral/push', body), popped]),
        ),
      );
    }
    return {
      'p50 (ms)': median(wakes),
      'p50 above a no-op (ms)': [median(wakes) - median(noops), atMost(1)],
    };
  };
  return { 'wake-up': turn };
}

/** Pushes more than is popped, until the queues are full. */
async function memory(stage: Stage, seconds: number, warmupSeconds: number): Promise<Values> {
  const node = await stage.node({ environment: EPHEMERAL_ENVIRONMENT });
  const flags = '--mode=ephemeral --keep=off';
  await runLoad(loadOn([node], `${flags} --seconds=1`, warmupSeconds));
  const before = await memoryAtRest(node);
  const flood = `${flags} --producers=16 --consumers=1 --pop-batch=50 --seconds=${seconds}`;
  const { errors, timeline } = await runLoad(loadOn([node], flood, 3));
  if (errors['push 503 ephemeral_unavailable'] === undefined) {
    throw new Error(`${seconds} s are not enough to fill the queues: raise --seconds`);
  }
  const peak = Math.max(...timeline.map(({ memoryBytes }) => memoryBytes!));
  return { 'memory growth ÷ cap': [(peak - before) / CAP_BYTES, atMost(1.3)] };
}
