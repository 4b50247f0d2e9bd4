// What a message costs three members together in CPU time (P10), at the shape that the 2.x engine
// publishes: 100 messages of 256 B a push, all of one partition; pops of up to 1,000 messages of up to 10
// partitions; no dedup; 200, 10,000 and 1,000,000 partitions, each of which has been used before.
//
//   npm run bench:efficiency -- --partitions 200,10000,1000000 --seconds 20 --runs 3 --json efficiency.json

import { BrokerCluster } from '../broker-cluster.ts';
import type { Figure } from '../figure.ts';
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

const MANY: Connections = { producers: 16, consumers: 8 };
const FEW: Connections = { producers: 4, consumers: 4 };

/** From so many partitions on there is one run: each fills a queue of its own. */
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
for (const [position, partitions] of shapes.entries()) {
  const many = await measure(partitions, MANY);
  const name = `P10 three nodes, CPU a million messages, ${partitions.toLocaleString('en-US')} partitions`;
  figures.push({ ...figureOf(many), name, bar: EFFICIENCY_BAR });
  details.push(...many);
  if (position > 0) continue;
  const few = await measure(partitions, FEW);
  figures.push({ ...figureOf(few), name: 'the same with 8 connections', bar: undefined });
  details.push(...few);
}
conclude({ figures, details }, json);

/** Some runs against one cluster: each has a queue of its own. */
async function measure(
  partitions: number,
  { producers, consumers }: Connections,
): Promise<readonly LoadResult[]> {
  const cluster = await BrokerCluster.found();
  try {
    const results: LoadResult[] = [];
    const isFilledOnce = partitions > FILL_ONCE_PARTITIONS;
    // Of several runs the first, in which V8 compiles, is rarely the median. A single one is as long as all of them
    // and leaves out the same time.
    const times =
      isFilledOnce && runCount > 1
        ? [`--warmup-seconds=${seconds}`, `--seconds=${seconds * (runCount - 1)}`]
        : [`--seconds=${seconds}`];
    // Queues stay: deleting one is no part of the next run.
    const shape =
      '--prefill=on --batch=100 --size=256 --pop-batch=1000 --pop-partitions=10 --keep=on';
    const load = readOptions([
      ...shape.split(' '),
      `--partitions=${partitions}`,
      `--producers=${producers}`,
      `--consumers=${consumers}`,
      ...times,
      `--url=${cluster.urls.join(',')}`,
      `--pids=${cluster.pids.join(',')}`,
    ]);
    const count = isFilledOnce ? 1 : runCount;
    while (results.length < count) {
      process.stderr.write(
        `${partitions} partitions, ${producers + consumers} connections, run ${results.length + 1}\n`,
      );
      const result = await runLoad(load, showSecond);
      requireSound(result);
      results.push(result);
    }
    return results;
  } finally {
    await cluster.end();
  }
}

function figureOf(results: readonly LoadResult[]): Omit<Figure, 'name' | 'bar'> {
  const costs = results.map(({ cluster }) => cluster?.cpuSecondsPerMillion ?? Number.NaN);
  const rate = median(results.map(({ ackedPerSecond }) => ackedPerSecond));
  return {
    measured: median(costs),
    unit: 's',
    note:
      `${costs.length} runs: ${costs.map((cost) => cost.toFixed(1)).join(', ')}; ` +
      `${Math.round(rate).toLocaleString('en-US')} msg/s through any member; goal 17 s${boundNote(results)}`,
  };
}
