// What a message costs three members together in CPU time (P10), at the shape that the 2.x engine
// publishes: 100 messages of 256 B a push, all of one partition; pops of up to 1,000 messages of up to 10
// partitions; no dedup; 200, 10,000 and 1,000,000 partitions, each of which has been used before.
//
//   npm run bench:efficiency -- --partitions 200,10000,1000000 --seconds 20 --runs 3 --json efficiency.json

import { BrokerCluster } from '../broker-cluster.ts';
import type { Bar, Figure } from '../figure.ts';
import { readOptions } from '../load/options.ts';
import type { LoadResult } from '../load/result.ts';
import { runLoad } from '../load/run.ts';
import { median } from '../statistics.ts';
import { readToolOptions, wholeNumber } from '../tool-options.ts';
import { EFFICIENCY_BAR } from './bars.ts';
import { conclude } from './conclude.ts';
import { boundNote, requireSound, showSecond } from './load-run.ts';

/** Connections that push, and that pop and ack. */
interface Connections {
  readonly producers: number;
  readonly consumers: number;
}

/** Equal runs, one after the other. */
interface Runs extends Connections {
  readonly partitions: number;
  readonly count: number;
  readonly seconds: number;
}

const MANY: Connections = { producers: 16, consumers: 8 };
const FEW: Connections = { producers: 4, consumers: 4 };

/** From so many partitions on there is one long run: each fills a queue of its own. */
const FILL_ONCE_PARTITIONS = 100_000;

const { shapes, seconds, runCount, json } = readToolOptions(
  'npm run bench:efficiency -- [options]',
  {
    partitions: { type: 'string', default: '200,10000,1000000', what: 'numbers of partitions' },
    seconds: { type: 'string', default: '20', what: 'length of a run' },
    runs: { type: 'string', default: '3', what: 'runs of each number of partitions' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => ({
    shapes: values.partitions.split(',').map((text) => wholeNumber('partitions', text, 1)),
    seconds: wholeNumber('seconds', values.seconds, 1),
    runCount: wholeNumber('runs', values.runs, 1),
    json: values.json,
  }),
);
const figures: Figure[] = [];
const details: LoadResult[] = [];
const cluster = await BrokerCluster.found();
try {
  for (const [position, partitions] of shapes.entries()) {
    const several = { partitions, ...MANY, count: runCount, seconds };
    const single = { ...several, count: 1, seconds: seconds * runCount };
    // What V8 spends on compiling is spent once, however many messages follow: it is shown, and not judged.
    if (position === 0) await measure(`the first ${single.seconds} s of new processes`, single);
    const name = `P10 three nodes, CPU a million messages, ${partitions.toLocaleString('en-US')} partitions`;
    await measure(name, partitions > FILL_ONCE_PARTITIONS ? single : several, EFFICIENCY_BAR);
    if (position === 0) await measure('the same with 8 connections', { ...several, ...FEW });
  }
} finally {
  await cluster.end();
}
conclude({ figures, details }, json);

/** Adds the figure of some runs, each of which has a queue of its own. */
async function measure(name: string, runs: Runs, bar?: Bar): Promise<void> {
  // Queues stay: deleting one is no part of the next run.
  const shape =
    '--prefill=on --batch=100 --size=256 --pop-batch=1000 --pop-partitions=10 --keep=on';
  const load = readOptions([
    ...shape.split(' '),
    `--partitions=${runs.partitions}`,
    `--producers=${runs.producers}`,
    `--consumers=${runs.consumers}`,
    `--seconds=${runs.seconds}`,
    `--url=${cluster.urls.join(',')}`,
    `--pids=${cluster.pids.join(',')}`,
  ]);
  const results: LoadResult[] = [];
  while (results.length < runs.count) {
    process.stderr.write(`${name}, run ${results.length + 1}\n`);
    const result = await runLoad(load, showSecond);
    requireSound(result);
    results.push(result);
  }
  figures.push({ ...figureOf(results), name, bar });
  details.push(...results);
}

function figureOf(results: readonly LoadResult[]): Omit<Figure, 'name' | 'bar'> {
  const costs = results.map((result) => result.cluster?.cpuSecondsPerMillion ?? Number.NaN);
  const rate = median(results.map(({ ackedPerSecond }) => ackedPerSecond));
  return {
    measured: median(costs),
    unit: 's',
    note:
      `${costs.length} runs: ${costs.map((cost) => cost.toFixed(1)).join(', ')}; ` +
      `${Math.round(rate).toLocaleString('en-US')} msg/s through any member; goal 17 s${boundNote(results)}`,
  };
}
