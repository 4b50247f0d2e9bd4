// Compares this build with the last releases, and misses a target where it is slower than one of them.

// @boundaries-ignore the upgrade tests build the same releases
import { buildRelease } from '../../test/upgrade/build-release.ts';
// @boundaries-ignore the upgrade tests build the same releases
import { RELEASES } from '../../test/upgrade/releases.ts';
import { listOf, option, someOf, whole } from '../options.ts';
import { drive } from '../peers/drive.ts';
import { DELIVERY, deliveryLatency } from '../peers/open-loop.ts';
import { startSdk } from '../peers/sdk.ts';
import { cpuMeter } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atMost } from '../runner/figure.ts';
import { loadOn } from '../runner/loads.ts';
import type { Measure, Run, Turn, Turns } from '../runner/run.ts';
import { ROOT, Stage } from '../runner/stage.ts';
import { timeIsUp } from '../runner/timing.ts';
import { openTraffic, pushAndConsume } from '../runner/traffic.ts';

const CPU = 'CPU per message (µs)';
const OWN = 'this build';

const LOADS: Readonly<Record<string, string>> = {
  single: '--batch=1 --producers=64',
  entity: '--shape=entity',
  batches: '--shape=batch',
  bulk: '--shape=bulk',
};

/** The ratios to a release that are taken for noise. */
const CPU_RATIO_MAX = 1.1;
const P99_RATIO_MAX = 1.15;

/** Single rounds of a CPU figure differ by more than the allowed ratio, so the median of three would fail by chance. */
const CPU_ROUNDS_FACTOR = 3;

/** The built checkouts by name. */
type Builds = ReadonlyMap<string, string>;

/** Runs a load, and resolves with the node's CPU time per message, in µs. */
type CpuTurn = (seconds: number) => Promise<number>;

export const benchmark = defineBenchmark({
  what: 'CPU per message and p99 against the last releases; it exits with 1 on a regression',
  options: {
    only: someOf([...Object.keys(LOADS), 'sdk', 'latency']),
    releases: option(RELEASES.slice(-2).join(), 'commits to compare with', listOf),
    seconds: whole(6, 'length of a turn of a CPU figure'),
  },
  quick: '--seconds=1',
  check: ({ against }) => {
    if (against !== undefined)
      throw new Error('the gate has no --against: name commits with --releases');
  },
  measure: async (run, { only, releases, seconds }) => {
    const builds = new Map([[OWN, ROOT]]);
    for (const commit of releases) builds.set(commit, await buildRelease(commit));
    const rounds = run.settings.rounds * CPU_ROUNDS_FACTOR;
    for (const load of only) {
      const isLatency = load === 'latency';
      await (isLatency
        ? measureLatency(run, builds)
        : run.turns({ seconds, rounds }, (stage) => cpuTurns(stage, builds, load)));
      const [value, most] = isLatency
        ? [DELIVERY.p99, P99_RATIO_MAX]
        : [`${load}, ${CPU}`, CPU_RATIO_MAX];
      for (const commit of releases) run.ratio(value, [OWN, commit], atMost(most));
    }
  },
});

async function cpuTurns(stage: Stage, builds: Builds, load: string): Promise<Turns> {
  const turns: Record<string, Turn> = {};
  for (const [name, checkout] of builds) {
    const own = within(stage, checkout);
    const cpuUs = await (load === 'sdk' ? throughSdk(own) : overHttp(own, LOADS[load]!));
    turns[name] = async (seconds) => ({ [`${load}, ${CPU}`]: await cpuUs(seconds) });
  }
  return turns;
}

async function overHttp(stage: Stage, flags: string): Promise<CpuTurn> {
  const nodes = await stage.cluster(1);
  // The meter also runs between turns, because housekeeping continues after a turn.
  const cpuUs = cpuMeter(nodes);
  return async (seconds) => {
    const count = await pushAndConsume(await openTraffic(loadOn(nodes, flags)), timeIsUp(seconds));
    return cpuUs() / count;
  };
}

/** The SDK combines single pushes, and uses the binary forms and acks by lease, which the other loads do not. */
async function throughSdk(stage: Stage): Promise<CpuTurn> {
  const peer = await startSdk(stage, { isTuned: true });
  return async (seconds) =>
    (await drive(peer, loadOn(peer.servers, `${LOADS['single']} --seconds=${seconds}`, 0))).cpuUs;
}

/** A round takes 100 s for each build, so further rounds run only to confirm a regression. */
async function measureLatency(run: Run, builds: Builds): Promise<void> {
  const { quick, rounds } = run.settings;
  const load = { rate: 500, seconds: quick ? 1 : 70, warmupSeconds: quick ? 0 : 30 };
  const measureOf =
    (name: string): Measure =>
    async (stage) =>
      deliveryLatency(
        await startSdk(within(stage, builds.get(name)!), { isTuned: false, nodeCount: 3 }),
        load,
      );
  const measure = (names: readonly string[], count: number): Promise<void> =>
    run.fresh(Object.fromEntries(names.map((it) => [it, measureOf(it)])), count);
  await measure([...builds.keys()], 1);
  const p99 = (name: string): number => run.median(name, DELIVERY.p99);
  const faster = [...builds.keys()].filter((it) => p99(OWN) > P99_RATIO_MAX * p99(it));
  if (faster.length > 0) await measure([...faster, OWN], rounds - 1);
}

/** A stage for another checkout, which closes with `stage`. */
function within(stage: Stage, checkout: string): Stage {
  const inner = new Stage(checkout);
  stage.defer(() => inner.close());
  return inner;
}
