// What many queues cost another client, on three nodes: first while workers pop by namespace and queues
// come and go, then while one push creates 200,000 queues. `--against` measures another build in turn.
//
//   npm run bench:queues -- [--against CHECKOUT] [--rounds 3]

import { conclude } from '../bars/conclude.ts';
import type { Bar, Figure } from '../figure.ts';
import { entryOf } from '../launcher.ts';
import { median } from '../statistics.ts';
import { readToolOptions, wholeNumber } from '../tool-options.ts';
import { measureRound } from './round.ts';
import type { Round } from './round.ts';

const options = readToolOptions(
  'npm run bench:queues -- [options]',
  {
    queues: { type: 'string', default: '30000', what: 'queues in the namespace' },
    workers: { type: 'string', default: '200', what: 'workers that long-poll the namespace' },
    created: { type: 'string', default: '200000', what: 'queues that the large push creates' },
    seconds: { type: 'string', default: '8', what: 'length of the idle and of the loaded phase' },
    rounds: { type: 'string', default: '3', what: 'rounds of each build; figures are medians' },
    against: { type: 'string', what: 'a built checkout to measure in turn with this one' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => ({
    ...values,
    queues: wholeNumber('queues', values.queues, 1),
    workers: wholeNumber('workers', values.workers, 1),
    created: wholeNumber('created', values.created, 1),
    seconds: wholeNumber('seconds', values.seconds, 1),
    rounds: wholeNumber('rounds', values.rounds, 1),
  }),
);

const atMost = (value: number): Bar => ({ kind: 'atMost', value });

const ROWS: readonly (readonly [key: keyof Round, name: string, unit: string, bar?: Bar])[] = [
  ['idleMs', 'push median, idle', 'ms'],
  ['loadedMs', 'push median, beside the workers', 'ms'],
  ['ratio', 'loaded ÷ idle', '', atMost(2)],
  ['loadedMsMax', 'longest push, beside the workers', 'ms', atMost(250)],
  ['elections', 'elections', '', atMost(0)],
  ['failures', 'failed requests', '', atMost(0)],
  ['deliveredShare', 'messages delivered ÷ pushed', ''],
  ['creationSeconds', 'push that creates many queues', 's'],
  ['creationMsMax', 'longest push beside it', 'ms', atMost(250)],
  ['creationMiB', "growth of the leader's memory by it", 'MiB'],
];

const own: Round[] = [];
const other: Round[] = [];
for (let round = 1; round <= options.rounds; round += 1) {
  console.error(`round ${round} of ${options.rounds}`);
  own.push(await measureRound(entryOf(), options));
  if (options.against === undefined) continue;
  other.push(await measureRound(entryOf(options.against), options));
}
const figures = figuresOf(own);
for (const figure of other.length === 0 ? [] : figuresOf(other)) {
  figures.push({ ...figure, name: `other build: ${figure.name}`, bar: undefined });
}
conclude({ figures }, options.json);

function figuresOf(rounds: readonly Round[]): Figure[] {
  return ROWS.map(([key, name, unit, bar]) => {
    const values = rounds.map((round) => round[key]);
    const note = values.map((value) => Number(value.toPrecision(3))).join(', ');
    return { name, bar, measured: median(values), unit, note };
  });
}
