// `npm run bench:bars`: every bar of docs/performance/targets.md, P1 to P13. Each measurement is a program of its own that
// can be run alone; this one runs them one after the other, prints one table and writes all figures to
// bench/results/<date>.json. Exit code 1 when a bar is missed or could not be measured.
//
//   npm run bench:bars -- --only P10,P11 --quick

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { tableText } from '../figure.ts';
import type { Figure } from '../figure.ts';
import { machineText, thisMachine } from '../machine.ts';
import { readToolOptions } from '../tool-options.ts';
import { choose, judge, MEASUREMENTS } from './measurements.ts';
import type { Measurement } from './measurements.ts';
import { runProgram } from './run-program.ts';

const BENCH = fileURLToPath(new URL('..', import.meta.url));

const { chosen, ...values } = readToolOptions(
  'npm run bench:bars -- [options]',
  {
    only: { type: 'string', what: 'bars to check, separated by commas: P1 to P13; otherwise all' },
    quick: { type: 'boolean', what: 'whether the tools work; the figures say nothing' },
    results: { type: 'string', default: join(BENCH, 'results'), what: 'folder for the results' },
  },
  ({ only, quick, results }) => {
    return { only, quick: quick === true, results, chosen: choose(MEASUREMENTS, only) };
  },
);
const startedAt = new Date();
const machine = thisMachine();
const outcomes: { readonly measurement: Measurement; readonly figures: readonly Figure[] }[] = [];
for (const measurement of chosen) {
  const args = values.quick ? measurement.quickArgs : measurement.args;
  process.stderr.write(`\n${measurement.ids.join(', ')}: ${measurement.module}\n`);
  outcomes.push({ measurement, figures: await runProgram(measurement.module, args) });
}
const figures = outcomes.flatMap((outcome) => outcome.figures);
const verdict = judge(outcomes, values.only);
console.log(`\n${tableText(figures)}`);
for (const id of verdict.missing) console.log(`${id}: not measured`);
console.log(
  `\n${machineText(machine)}, ` +
    `${((Date.now() - startedAt.getTime()) / 60_000).toFixed(0)} minutes${values.quick ? ', quick: no results, only a check of the tools' : ''}`,
);
mkdirSync(values.results, { recursive: true });
const file = join(values.results, `${startedAt.toISOString().replaceAll(':', '-')}.json`);
const result = { startedAt, isQuick: values.quick, machine, ...verdict, figures };
writeFileSync(file, `${JSON.stringify(result, undefined, 2)}\n`);
console.log(file);
process.exitCode = verdict.isPass ? 0 : 1;
