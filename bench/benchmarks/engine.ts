// The state engine without network or disk. The scenarios are in `bench/engine/scenarios`.

import { measureScenario } from '../engine/scenario-process.ts';
import { SCENARIOS } from '../engine/scenarios/index.ts';
import { someOf, whole } from '../options.ts';
import { defineBenchmark } from '../runner/benchmark.ts';

export const benchmark = defineBenchmark({
  what: 'speed, memory and stalls of the state engine alone',
  options: {
    only: someOf(Object.keys(SCENARIOS)),
    size: whole(1_000_000, 'rows of kv-rows; finished jobs; partitions of reads', 1000),
  },
  quick: '--only=claim-ack,kv-rows,reads --size=2000',
  // Each scenario warms up and takes medians inside its process.
  rounds: 1,
  isInProcess: true,
  measure: (run, { only, size }) =>
    run.fresh(Object.fromEntries(only.map((name) => [name, () => measureScenario(name, size)]))),
});
