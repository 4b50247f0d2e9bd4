// Broker CPU time per message with the binary forms against JSON, at 100 messages a push, pushed, popped and
// acked. Both forms take turns on one warm node, so that they meet the same code and the same machine.
//
//   npm run bench:binary -- [--wire binary] [--dedup off] [--payload letters] [--rounds 3]

import { conclude } from './bars/conclude.ts';
import { requireSound } from './bars/load-run.ts';
import { withNode } from './bars/single-node.ts';
import type { BrokerProcess } from './broker-process.ts';
import type { Figure } from './figure.ts';
import { readOptions } from './load/options.ts';
import type { LoadOptions } from './load/options.ts';
import { runLoad } from './load/run.ts';
import { processUse } from './process-use.ts';
import { median } from './statistics.ts';
import { readToolOptions, wholeNumber } from './tool-options.ts';

const RATIO_MAX = 0.7;
const WARMUP_SECONDS = 4;

/** Microseconds of CPU per message, all threads. */
type Round = Record<'json' | 'binary', number>;

const { loads, rounds, workers, json } = readToolOptions(
  'npm run bench:binary -- [options]',
  {
    wire: {
      type: 'string',
      default: 'binary',
      what: 'what to compare with JSON: binary or packed',
    },
    dedup: { type: 'string', default: 'off', what: 'on: messages carry transaction ids' },
    payload: { type: 'string', default: 'letters', what: 'content: letters, events or random' },
    size: { type: 'string', default: '256', what: 'bytes a payload' },
    rate: {
      type: 'string',
      default: '0',
      what: 'messages a second; 0: as fast as they are answered',
    },
    workers: { type: 'string', default: '0', what: 'HTTP worker threads of the node' },
    rounds: { type: 'string', default: '3', what: 'turns of each form; figures are medians' },
    seconds: { type: 'string', default: '8', what: 'length of one turn' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => {
    const names = ['dedup', 'payload', 'size', 'rate', 'seconds'] as const;
    const shape = [...names.map((name) => `--${name}=${values[name]}`), '--warmup-seconds=0'];
    return {
      loads: { json: readOptions(shape), binary: readOptions([...shape, `--wire=${values.wire}`]) },
      rounds: wholeNumber('rounds', values.rounds, 1),
      workers: String(wholeNumber('workers', values.workers, 0)),
      json: values.json,
    };
  },
);

const costs = await withNode(measureRounds, { environment: { QUEEN_HTTP_WORKERS: workers } });
const figure = (name: string, of: (round: Round) => number, most?: number): Figure => ({
  name,
  measured: median(costs.map(of)),
  unit: most === undefined ? 'µs' : '×',
  bar: most === undefined ? undefined : { kind: 'atMost', value: most },
  note: costs.map((round) => Number(of(round).toPrecision(3))).join(', '),
});
const { wire } = loads.binary;
const figures = [
  figure('CPU per message, JSON', (round) => round.json),
  figure(`CPU per message, ${wire}`, (round) => round.binary),
  figure(`${wire} ÷ JSON`, (round) => round.binary / round.json, RATIO_MAX),
];
conclude({ figures }, json);

async function measureRounds(node: BrokerProcess): Promise<Round[]> {
  for (const load of Object.values(loads))
    await measure(node, { ...load, seconds: WARMUP_SECONDS });
  const measured: Round[] = [];
  for (let round = 0; round < rounds; round += 1) {
    console.error(`round ${round + 1} of ${rounds}`);
    const cost = { json: 0, binary: 0 };
    // In alternating order, so that a drift in the machine's speed favours neither.
    const forms = ['json', 'binary'] as const;
    for (const form of round % 2 === 0 ? forms : forms.toReversed()) {
      cost[form] = await measure(node, loads[form]);
    }
    measured.push(cost);
  }
  return measured;
}

/** Over a whole load, so that every message that is counted was pushed, popped and acked. */
async function measure(node: BrokerProcess, load: LoadOptions): Promise<number> {
  const before = processUse([node.pid]).cpuSeconds;
  const result = await runLoad({ ...load, urls: [node.url], keep: true }, () => {});
  const cpuSeconds = processUse([node.pid]).cpuSeconds - before;
  requireSound(result);
  return (cpuSeconds * 1e6) / result.verification.expected;
}
