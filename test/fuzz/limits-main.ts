// `npm run fuzz:limits -- --seed 7`: requests at, past and far beyond every limit of every route.

import { readToolOptions, wholeNumber } from '@queen-ts/bench/tool-options';
import { freshSeed } from '../support/seeds.ts';
import { BODY_BYTES } from './limits/limit-case.ts';
import { OVERSIZED_CASES } from './limits/oversized-bodies.ts';
import { FULL_SIZE, runOversized } from './limits/oversized-run.ts';
import { runTrials } from './limits/trial-run.ts';
import { missingCases, TRIALS } from './limits/trials.ts';
import { Random } from './random.ts';

const REFUSAL_CPU_MS_MAX = 1000;

const { seed, only, share, batch, oversized, heapMiB } = readToolOptions(
  'npm run fuzz:limits -- [options]',
  {
    seed: { type: 'string', what: 'seed of the requests; otherwise a random one' },
    only: { type: 'string', default: '', what: 'a regular expression for the names of the cases' },
    trials: {
      type: 'string',
      default: '100',
      what: 'percentage of the requests at a limit to send',
    },
    batch: { type: 'string', default: '1', what: 'requests at a limit for each new cluster' },
    oversized: {
      type: 'string',
      default: '100',
      what: 'percentage of the oversized bodies to send',
    },
    heap: {
      type: 'string',
      default: '1024',
      what: 'heap of the members of those clusters, in MiB',
    },
  },
  (texts) => ({
    seed: texts.seed === undefined ? freshSeed() : wholeNumber('seed', texts.seed, 0),
    only: new RegExp(texts.only),
    share: wholeNumber('trials', texts.trials, 0),
    batch: wholeNumber('batch', texts.batch, 1),
    oversized: wholeNumber('oversized', texts.oversized, 0),
    heapMiB: wholeNumber('heap', texts.heap, 1),
  }),
);
const random = new Random(seed);
const trials = TRIALS.filter(({ name }) => only.test(name) && random.chance(share));
const bodies = OVERSIZED_CASES.filter(({ name }) => only.test(name) && random.chance(oversized));
print(`seed ${seed}: ${trials.length} requests at limits, ${bodies.length} oversized bodies`);

let problemCount = 0;
missingCases().forEach(fail);
const environment = {
  NODE_OPTIONS: `--max-old-space-size=${heapMiB}`,
  // Three members share this machine, and one request may keep each busy for seconds.
  QUEEN_RAFT_ELECTION_MS: '5000',
};
for (let from = 0; from < trials.length; from += batch) {
  const options = { seed, bodyBytes: BODY_BYTES, environment, report: print };
  (await runTrials(trials.slice(from, from + batch), options)).forEach(fail);
}
for await (const result of runOversized(bodies, { random, sizeOf: () => FULL_SIZE })) {
  const { name, status, cpuMs, problem } = result;
  print(`  ${status} ${name} ${Math.round(cpuMs)} ms`);
  if (problem !== undefined) fail(`${name}: ${problem}`);
  else if ([400, 413].includes(status) && cpuMs > REFUSAL_CPU_MS_MAX)
    fail(`${name}: a slow refusal`);
}
print(problemCount === 0 ? 'green' : `red: ${problemCount} problems with seed ${seed}`);
if (problemCount > 0) process.exitCode = 1;

function fail(problem: string): void {
  problemCount += 1;
  print(`problem: ${problem}`);
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
