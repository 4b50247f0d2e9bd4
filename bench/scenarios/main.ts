// `npm run bench:scenarios`: loads of different shapes, side by side. Every message of every load is verified.
// Exit code 1 when a message was lost, repeated or out of order, or when something that must hold did not.
//
//   npm run bench:scenarios -- --only batch,partitions --json scenarios.json

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { passes, tableText } from '../figure.ts';
import { htmlReport } from '../load/report-html.ts';
import { machineText, thisMachine } from '../machine.ts';
import { processUse } from '../process-use.ts';
import { readToolOptions, wholeNumber } from '../tool-options.ts';
import { chooseScenarios, SCENARIOS } from './all.ts';
import { rowsText } from './rows-text.ts';
import type { Findings, LoadScenario, Row, Target } from './scenario.ts';
import { growthText } from './series.ts';
import { openStage } from './stage.ts';

const OPTIONS = {
  only: { type: 'string', what: 'scenarios, separated by commas; otherwise all' },
  list: { type: 'boolean', what: 'shows the scenarios and ends' },
  quick: { type: 'boolean', what: 'whether they work; the figures say nothing' },
  seconds: {
    type: 'string',
    what: 'length of each load, from 3 on; not for restart, failover, published-shape',
  },
  nodes: { type: 'string', default: '1', what: '1 or 3 fresh nodes for each load' },
  url: { type: 'string', what: 'members of a cluster to load instead' },
  pids: { type: 'string', what: 'its processes on this machine, for their CPU and memory' },
  json: { type: 'string', what: 'file for all results' },
  html: { type: 'string', what: 'folder for a page with plots of each load' },
} as const;

/** The least in which a last and a first second can be told apart. */
const QUICK_SECONDS = 3;

const options = readToolOptions('npm run bench:scenarios -- [options]', OPTIONS, (values) => {
  const target = targetOf(values.url, values.pids);
  if (values.nodes !== '1' && values.nodes !== '3') {
    throw new Error(`--nodes wants 1 or 3, not ${values.nodes}`);
  }
  return {
    isQuick: values.quick === true,
    isList: values.list === true,
    seconds:
      values.seconds === undefined
        ? quickSeconds(values.quick)
        : wholeNumber('seconds', values.seconds, QUICK_SECONDS),
    nodes: values.nodes === '1' ? (1 as const) : (3 as const),
    target,
    json: values.json,
    html: values.html,
    chosen: chooseScenarios(values.only, { hasOwnNodes: target === undefined }),
  };
});
if (options.isList) {
  for (const { name, what } of SCENARIOS) console.log(`${name.padEnd(16)} ${what}`);
} else await runAll();

async function runAll(): Promise<void> {
  const machine = thisMachine();
  const outcomes: ({ readonly name: string } & (Findings | { readonly failure: string }))[] = [];
  for (const scenario of options.chosen) {
    const outcome = await run(scenario);
    outcomes.push({ name: scenario.name, ...outcome });
    const isMissed =
      'failure' in outcome ||
      outcome.figures.length + outcome.rows.length === 0 ||
      outcome.figures.some((figure) => passes(figure) === false);
    if (isMissed) process.exitCode = 1;
  }
  const growths = outcomes.flatMap((it) => ('growth' in it && it.growth ? [it.growth] : []));
  if (growths.length > 0) console.log(`\n${growthText(growths)}`);
  console.log(`\n${machineText(machine)}${options.isQuick ? ', quick: no results' : ''}`);
  if (options.json !== undefined) {
    writeFileSync(options.json, `${JSON.stringify({ machine, outcomes }, undefined, 2)}\n`);
  }
}

async function run({
  name,
  what,
  run: play,
}: LoadScenario): Promise<Findings | { failure: string }> {
  console.log(`\n${name}: ${what}`);
  const { isQuick, seconds, nodes, target } = options;
  let count = 0;
  const onRow = ({ result }: Row): void => {
    count += 1;
    if (options.html === undefined) return;
    mkdirSync(options.html, { recursive: true });
    writeFileSync(join(options.html, `${name}-${count}.html`), htmlReport(result));
  };
  try {
    const findings = await play(openStage({ isQuick, seconds, nodes, target, onRow }));
    if (findings.rows.length > 0) console.log(`\n${rowsText(findings.rows)}`);
    if (findings.figures.length > 0) console.log(`\n${tableText(findings.figures)}`);
    return findings;
  } catch (error) {
    const failure = (error as Error).message;
    console.log(`FAILED: ${failure}`);
    return { failure };
  }
}

function quickSeconds(isQuick: boolean | undefined): number | undefined {
  return isQuick === true ? QUICK_SECONDS : undefined;
}

function targetOf(urls: string | undefined, pids: string | undefined): Target | undefined {
  if (urls === undefined) {
    if (pids !== undefined) throw new Error('--pids are those of --url, which is missing');
    return undefined;
  }
  const numbers = (pids ?? '').split(',').filter((it) => it !== '');
  const target = { urls: urls.split(','), pids: numbers.map((it) => wholeNumber('pids', it, 1)) };
  // A process that is not there is told before the load, not after.
  processUse(target.pids);
  return target;
}
