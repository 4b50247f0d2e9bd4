// KV against pushes on one node, and the memory of KV rows. The loads take turns, so that all see the same machine.
//
//   npm run bench:state -- --runs 3 --seconds 5 --json state.json

import { conclude } from '../bars/conclude.ts';
import { withNode } from '../bars/single-node.ts';
import type { Figure } from '../figure.ts';
import { median } from '../statistics.ts';
import { readToolOptions, wholeNumber } from '../tool-options.ts';
import { measureRows } from './rows.ts';
import { pushes, puts, rateOf, transactions } from './throughput.ts';

const { runs, seconds, rows, json } = readToolOptions(
  'npm run bench:state -- [options]',
  {
    runs: { type: 'string', default: '3', what: 'rounds; each rate is their median' },
    seconds: { type: 'string', default: '5', what: 'length of each measurement of a round' },
    rows: { type: 'string', default: '1000000', what: 'KV rows whose memory is measured' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => ({
    runs: wholeNumber('runs', values.runs, 1),
    seconds: wholeNumber('seconds', values.seconds, 1),
    rows: wholeNumber('rows', values.rows, 1),
    json: values.json,
  }),
);

const LOADS = { pushes, puts, plain: transactions(false), withPut: transactions(true) };
type LoadName = keyof typeof LOADS;

const rowFigures = measureRows(rows);
const rates: Record<LoadName, number[]> = { pushes: [], puts: [], plain: [], withPut: [] };

await withNode(async ({ url }) => {
  const names = Object.keys(LOADS) as LoadName[];
  // The first load creates the partitions and compiles the hot path.
  for (const name of names) await rateOf(url, LOADS[name], Math.min(seconds, 2));
  for (let round = 0; round < runs; round += 1) {
    for (const name of round % 2 === 0 ? names : names.toReversed()) {
      rates[name].push(await rateOf(url, LOADS[name], seconds));
      process.stderr.write(`${name}: ${rates[name].at(-1)} requests/s\n`);
    }
  }
});

const figures = [
  ratio('single KV puts ÷ single pushes', [rates.puts, rates.pushes], 0.9),
  ratio('transactions with a put ÷ without', [rates.withPut, rates.plain], 0.7),
  ...rowFigures,
];
conclude({ figures, details: rates }, json);

function ratio(name: string, [above, below]: readonly [number[], number[]], value: number): Figure {
  return {
    name,
    bar: { kind: 'atLeast', value },
    measured: median(above) / median(below),
    unit: '',
    note: `medians of ${runs} rounds: ${median(above)} and ${median(below)} requests/s`,
  };
}
