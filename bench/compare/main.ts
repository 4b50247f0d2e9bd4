// CPU time that one node spends on a push, in this build and in another one. Both nodes get the same
// requests in alternating turns, so that a change in the machine's speed hits both alike.
//
//   npm run bench:compare -- --against CHECKOUT [--batches 1,100] [--rounds 3]

import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { conclude } from '../bars/conclude.ts';
import { BrokerProcess } from '../broker-process.ts';
import type { Figure } from '../figure.ts';
import { entryOf } from '../launcher.ts';
import { processUse } from '../process-use.ts';
import { median } from '../statistics.ts';
import { temporaryFolder } from '../temporary-folder.ts';
import { readToolOptions, wholeNumber } from '../tool-options.ts';

const GENERATOR = fileURLToPath(new URL('../push-throughput.ts', import.meta.url));

/** Measured turns of each build in a round, after one turn of warm-up. */
const TURNS = 3;

const options = readToolOptions(
  'npm run bench:compare -- --against CHECKOUT [options]',
  {
    against: { type: 'string', what: 'a built checkout to compare this one with' },
    batches: { type: 'string', default: '1,100', what: 'messages per push' },
    rounds: {
      type: 'string',
      default: '3',
      what: 'rounds, each with new nodes; figures are medians',
    },
    seconds: { type: 'string', default: '2', what: 'length of one turn of one build' },
    'max-extra': { type: 'string', default: '3', what: 'percent of CPU that this build may add' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => {
    if (values.against === undefined)
      throw new Error('--against is missing: name a built checkout');
    return {
      entries: [entryOf(), entryOf(values.against)],
      batches: values.batches.split(',').map((text) => wholeNumber('batches', text, 1)),
      rounds: wholeNumber('rounds', values.rounds, 1),
      seconds: wholeNumber('seconds', values.seconds, 1),
      extraPercentMax: wholeNumber('max-extra', values['max-extra'], 0),
      json: values.json,
    };
  },
);

const figures: Figure[] = [];
for (const batch of options.batches) {
  const rounds: number[][] = [];
  for (let round = 0; round < options.rounds; round += 1) {
    console.error(`${batch} per push, round ${round + 1} of ${options.rounds}`);
    rounds.push(await measureRound(batch, round));
  }
  const extras = rounds.map(([own, other]) => (own! / other! - 1) * 100);
  figures.push(
    figureOf(
      `CPU per push of ${batch}, this build`,
      'µs',
      rounds.map(([own]) => own!),
    ),
    figureOf(
      `CPU per push of ${batch}, other build`,
      'µs',
      rounds.map(([, other]) => other!),
    ),
    {
      ...figureOf(`extra CPU per push of ${batch}`, '%', extras),
      bar: { kind: 'atMost', value: options.extraPercentMax },
    },
  );
}
conclude({ figures }, options.json);

/** Microseconds of CPU per push, by build. */
async function measureRound(batch: number, round: number): Promise<number[]> {
  const folder = temporaryFolder('queen-compare-');
  const nodes: BrokerProcess[] = [];
  try {
    for (const entry of options.entries) {
      nodes.push(await BrokerProcess.start({ entry, directory: `${folder.path}/${nodes.length}` }));
    }
    const totals = nodes.map((node) => ({ node, cpuSeconds: 0, pushes: 0 }));
    for (const node of nodes) await push(node, batch);
    for (let turn = 0; turn < TURNS; turn += 1) {
      // Read around both builds' turns: compaction goes on after a node's own turn.
      const before = nodes.map(({ pid }) => processUse([pid]).cpuSeconds);
      const order = (turn + round) % 2 === 0 ? totals : totals.toReversed();
      for (const total of order) total.pushes += await push(total.node, batch);
      for (const [i, total] of totals.entries()) {
        total.cpuSeconds += processUse([total.node.pid]).cpuSeconds - before[i]!;
      }
    }
    return totals.map(({ cpuSeconds, pushes }) => (cpuSeconds * 1e6) / pushes);
  } finally {
    for (const node of nodes) await node.end('SIGKILL');
    folder.remove();
  }
}

/** Pushes for one turn and returns the number of requests. Rejects when one of them fails. */
async function push(node: BrokerProcess, batch: number): Promise<number> {
  const load = `--batch=${batch} --seconds=${options.seconds} --warmup-seconds=0 --partitions=100`;
  const { stdout } = await promisify(execFile)(process.execPath, [
    ...process.execArgv,
    GENERATOR,
    `--url=${node.url}`,
    '--json',
    ...load.split(' '),
  ]);
  return (JSON.parse(stdout) as { readonly answersTotal: number }).answersTotal;
}

function figureOf(name: string, unit: string, values: readonly number[]): Figure {
  const note = values.map((value) => Number(value.toPrecision(3))).join(', ');
  return { name, bar: undefined, measured: median(values), unit, note };
}
