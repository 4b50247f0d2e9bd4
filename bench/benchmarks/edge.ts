// CPU time per message in each kind of thread: on one node without and with an HTTP worker, and on
// the leader and the followers of three nodes with one worker each.

import type { BrokerProcess } from '../broker-process.ts';
import type { LoadOptions } from '../load/options.ts';
import { runLoad } from '../load/run.ts';
import type { OnSecond } from '../load/timeline.ts';
import { listOf, oneOf, option, someOf, toggle, whole } from '../options.ts';
import { leaderOf } from '../probes/node-use.ts';
import { threadUse } from '../probes/process-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { filledCluster } from '../runner/filled-cluster.ts';
import type { FilledCluster } from '../runner/filled-cluster.ts';
import { loadOn, requireVerified } from '../runner/loads.ts';
import { sumOf } from '../runner/statistics.ts';
import type { Run, Turns } from '../runner/run.ts';
import type { Stage } from '../runner/stage.ts';
import { busiestOtherSerial, edgeName } from '../runner/thread-costs.ts';
import { wholeNumber } from '../tool-options.ts';

const WORKERS = { 'no-worker': '0', 'one-worker': '1' };
const MEMBER = { QUEEN_HTTP_WORKERS: '1' };

/** Microseconds of CPU per message, by kind of thread, for each process of a load. */
type Costs = Record<string, number>[];

export const benchmark = defineBenchmark({
  what: 'CPU time per message by thread, with and without worker threads',
  options: {
    batches: option('1,100', 'messages per push; entity or bulk: that shape', (text, flag) =>
      listOf(text).map((it) => (it === 'entity' || it === 'bulk' ? it : wholeNumber(flag, it, 1))),
    ),
    load: oneOf(['all', 'push'], 'all: push, pop and ack; push: pushes only'),
    only: someOf(['no-worker', 'one-worker', 'cluster']),
    partitions: whole(100_000, 'partitions of a shape'),
    prefill: toggle('creates all partitions first, in one cluster for all rounds of a build'),
    seconds: whole(4, 'length of a turn; twice as long for the cluster'),
  },
  quick: '--seconds=1 --batches=100',
  check: ({ prefill, batches, only }) => {
    if (prefill && (batches.join() !== 'bulk' || only.join() !== 'cluster'))
      throw new Error('--prefill wants --batches bulk --only cluster');
  },
  measure: async (run, { batches, load, only, partitions, prefill, seconds, warmupSeconds }) => {
    for (const batch of batches) {
      const producers = batch === 1 ? 64 : 8;
      const shape =
        typeof batch === 'string'
          ? `--shape=${batch} --partitions=${partitions}`
          : `--batch=${batch} --producers=${producers}`;
      const flags = load === 'push' ? `${shape} --consumers=0` : shape;
      const nameOf = (setup: string): string => edgeName(batch, partitions, setup);
      await run.turns({ seconds }, async (stage) => {
        const turns: Turns = {};
        for (const setup of only.filter((it) => it !== 'cluster')) {
          const node = await stage.node({ environment: { QUEEN_HTTP_WORKERS: WORKERS[setup] } });
          turns[nameOf(setup)] = async (length) => {
            const load = loadOn([node], `${flags} --seconds=${length}`, 1);
            const { costs, rate } = await costsOf(load);
            return { ...valuesOf('', costs), 'messages (1/s)': rate };
          };
        }
        return turns;
      });
      const name = nameOf(prefill ? 'prefilled cluster' : 'cluster');
      const long = `${flags} --seconds=${2 * seconds} --warmup-seconds=${warmupSeconds + 1}`;
      if (prefill) await prefilledTurns(run, name, flags, 2 * seconds);
      else if (only.includes('cluster')) {
        await run.fresh({ [name]: async (stage) => cluster(await stage.cluster(3, MEMBER), long) });
      }
      run.ratio('total (µs)', [nameOf('one-worker'), nameOf('no-worker')], atMost(1.3));
      if (batch !== 'bulk') continue;
      run.targetAgainst(name, 'leader core (µs)', atMost(0.33));
      run.targetAgainst(name, 'leader total (µs)', atMost(0.75));
    }
  },
});

/** Each build gets one cluster, and all its turns use the same partitions. */
function prefilledTurns(run: Run, name: string, shape: string, seconds: number): Promise<void> {
  // With partitions in turn, every short load would reach only the same first few.
  const flags = `${shape} --prefill=tiny --pick=random --warmup-seconds=2`;
  const stages: Stage[] = [];
  let filling: Promise<FilledCluster>[] | undefined;
  return run.turns(
    { seconds },
    // The first phase only collects the stages, so that the builds can fill at the same time.
    async (stage) => {
      stages.push(stage);
      return {};
    },
    async (stage) => {
      filling ??= stages.map((it) => filledCluster(it, flags, MEMBER));
      // A failure closes all stages, so it must wait until no build starts nodes any more.
      await Promise.allSettled(filling);
      const { members, queue } = await filling[stages.indexOf(stage)]!;
      return { [name]: (length) => cluster(members, `${flags} --seconds=${length}`, queue) };
    },
  );
}

/** The clients spread over all members, and the costs are per message of the whole cluster. */
async function cluster(
  members: readonly BrokerProcess[],
  flags: string,
  queue?: string,
): Promise<Values> {
  const load = loadOn(members, flags);
  const leader = await leaderOf(members);
  const { costs, rate } = await costsOf(load, { queue });
  if ((await leaderOf(members)) !== leader) throw new Error('the leader changed during the run');
  const ofLeader = costs.splice(members.indexOf(leader), 1);
  const values = { ...valuesOf('leader ', ofLeader), ...valuesOf('follower ', costs) };
  const ratio = busiestOtherSerial((it) => values[`${it} (µs)`]!) / values['leader core (µs)']!;
  return {
    ...values,
    'busiest other serial thread ÷ leader core': [
      ratio,
      load.shape === 'bulk' ? atMost(1) : undefined,
    ],
    'messages (1/s)': rate,
  };
}

function valuesOf(prefix: string, costs: Costs): Record<string, number> {
  const mean = (kind: string): number => sumOf(costs.map((it) => it[kind]!)) / costs.length;
  return Object.fromEntries(
    Object.keys(costs[0]!).map((kind) => [`${prefix}${kind} (µs)`, mean(kind)]),
  );
}

/** Runs a load, and returns its rate and the costs of its processes. It calls `onSample` whenever it reads their CPU time. */
export async function costsOf(
  load: LoadOptions,
  { queue, onSample }: { readonly queue?: string | undefined; readonly onSample?: () => void } = {},
): Promise<{ costs: Costs; rate: number }> {
  const samples: { at: number; messages: number; used: Costs }[] = [];
  // Samples are taken at the end of each second, so the last second of the warm-up gives the baseline.
  const shifted = { ...load, warmupSeconds: load.warmupSeconds - 1, seconds: load.seconds + 1 };
  const onSecond: OnSecond = ({ isMeasured, at, pushed, acked }) => {
    if (!isMeasured) return;
    const last = samples.at(-1) ?? { at, messages: 0 };
    // Consumers may lag, so the rate is the mean of the push rate and the ack rate.
    const rate = load.consumers === 0 ? pushed : (pushed + acked) / 2;
    const messages = last.messages + rate * (at - last.at);
    samples.push({ at, messages, used: load.pids.map(threadUse) });
    onSample?.();
  };
  // A request that timed out and was retried hardly changes the cost, so it is no failure.
  requireVerified((await runLoad(shifted, { onSecond, queue })).verification);
  const [first, last] = [samples[0]!, samples.at(-1)!];
  const costs = last.used.map((used, i) => {
    const perMessage = (kind: string): number =>
      ((used[kind]! - first.used[i]![kind]!) * 1e6) / last.messages;
    return Object.fromEntries(Object.keys(used).map((kind) => [kind, perMessage(kind)]));
  });
  return { costs, rate: last.messages / (last.at - first.at) };
}
