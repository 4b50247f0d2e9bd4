// CPU time per message of a node with one HTTP worker thread: that of its core thread against another build,
// and that of all its threads against this build without workers.
//
//   npm run bench:edge -- --against CHECKOUT [--batches 1,100] [--rounds 3] [--load all]

import { conclude } from './bars/conclude.ts';
import { requireSound } from './bars/load-run.ts';
import { nodeLoad, withNode } from './bars/single-node.ts';
import type { BrokerProcess } from './broker-process.ts';
import type { Figure } from './figure.ts';
import { entryOf } from './launcher.ts';
import { runLoad } from './load/run.ts';
import { mainThreadSeconds, processUse } from './process-use.ts';
import { median } from './statistics.ts';
import { readToolOptions, wholeNumber } from './tool-options.ts';

const CORE_RATIO_MAX = 0.4;
const TOTAL_RATIO_MAX = 1.3;

/** Microseconds of CPU per message. */
interface Cost {
  readonly core: number;
  readonly total: number;
}

type Round = Record<'other build' | 'no worker' | 'one worker', Cost>;

const options = readToolOptions(
  'npm run bench:edge -- --against CHECKOUT [options]',
  {
    against: { type: 'string', what: 'a built checkout to compare this one with' },
    batches: { type: 'string', default: '1,100', what: 'messages per push' },
    load: { type: 'string', default: 'all', what: 'all: push, pop and ack; push: pushes only' },
    rounds: { type: 'string', default: '3', what: 'rounds with new nodes; figures are medians' },
    seconds: { type: 'string', default: '8', what: 'length of one measurement' },
    json: { type: 'string', what: 'file for the figures' },
  },
  ({ against, batches, load, rounds, seconds, json }) => {
    if (against === undefined) throw new Error('--against is missing: name a built checkout');
    if (load !== 'all' && load !== 'push') throw new Error(`--load wants all or push, not ${load}`);
    return {
      against,
      batches: batches.split(',').map((text) => wholeNumber('batches', text, 1)),
      isPushOnly: load === 'push',
      rounds: wholeNumber('rounds', rounds, 1),
      seconds: wholeNumber('seconds', seconds, 3),
      json,
    };
  },
);

const NODES = [
  ['other build', { entry: entryOf(options.against) }],
  ['no worker', {}],
  ['one worker', { environment: { QUEEN_HTTP_WORKERS: '1' } }],
] as const;

const figures: Figure[] = [];
for (const batch of options.batches) {
  const rounds: Round[] = [];
  for (let round = 0; round < options.rounds; round += 1) {
    console.error(`${batch} per push, round ${round + 1} of ${options.rounds}`);
    const costs: Partial<Round> = {};
    // In alternating order, so that a drift in the machine's speed favours none.
    for (const [name, start] of round % 2 === 0 ? NODES : NODES.toReversed()) {
      costs[name] = await withNode((node) => measure(node, batch), start);
    }
    rounds.push(costs as Round);
  }
  figures.push(...figuresOf(batch, rounds));
}
conclude({ figures }, options.json);

/** From the end of the first measured second to the end of the last. */
async function measure(node: BrokerProcess, batch: number): Promise<Cost> {
  const { seconds, isPushOnly } = options;
  const load = {
    ...nodeLoad(node, { partitions: 1000, seconds, prefill: false }),
    batch,
    producers: batch === 1 ? 64 : 8,
    // Each thread compiles its own code, which takes seconds when the cores are busy.
    warmupSeconds: 8,
    ...(isPushOnly && { consumers: 0 }),
  };
  const samples: (Cost & { readonly at: number; readonly messages: number })[] = [];
  const result = await runLoad(load, ({ isMeasured, at, pushed }) => {
    if (!isMeasured) return;
    const previous = samples.at(-1);
    const messages = previous === undefined ? 0 : previous.messages + pushed * (at - previous.at);
    const total = processUse([node.pid]).cpuSeconds;
    samples.push({ at, messages, core: mainThreadSeconds(node.pid), total });
  });
  requireSound(result);
  const [first, last] = [samples[0]!, samples.at(-1)!];
  const perMessage = (part: keyof Cost): number =>
    ((last[part] - first[part]) * 1e6) / last.messages;
  return { core: perMessage('core'), total: perMessage('total') };
}

function figuresOf(batch: number, rounds: readonly Round[]): Figure[] {
  const figure = (name: string, of: (round: Round) => number, most?: number): Figure => ({
    name: `${batch} per push: ${name}`,
    measured: median(rounds.map(of)),
    unit: most === undefined ? 'µs' : '×',
    bar: most === undefined ? undefined : { kind: 'atMost', value: most },
    note: rounds.map((round) => Number(of(round).toPrecision(3))).join(', '),
  });
  return [
    ...NODES.flatMap(([name]) => [
      figure(`core thread, ${name}`, (round) => round[name].core),
      figure(`all threads, ${name}`, (round) => round[name].total),
    ]),
    figure(
      'core thread, one worker ÷ other build',
      (round) => round['one worker'].core / round['other build'].core,
      CORE_RATIO_MAX,
    ),
    figure(
      'all threads, one worker ÷ none',
      (round) => round['one worker'].total / round['no worker'].total,
      TOTAL_RATIO_MAX,
    ),
  ];
}
