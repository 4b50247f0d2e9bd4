// `npm run campaign -- --minutes 30`: the simulator, the models, the fuzzers and chaos in turn, with fresh seeds.
// Exit code 1 if a run failed.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { positiveNumber, readToolOptions } from '@queen-ts/bench/tool-options';
import { freshSeed } from '../support/seeds.ts';
import { reportOf, runCampaign } from './campaign.ts';
import { execute } from './execute.ts';
import { commandText, PARTS } from './parts.ts';
import type { Part } from './parts.ts';

const ROOT = join(import.meta.dirname, '../..');
const RUN_MS_MAX = 20 * 60_000;
const NAMES = PARTS.map(({ name }) => name);

const { minutes, parts } = readToolOptions(
  'npm run campaign -- [options]',
  {
    minutes: { type: 'string', default: '30', what: 'no part starts again after this time' },
    only: { type: 'string', default: NAMES.join(), what: 'parts, separated by commas' },
  },
  (values) => ({
    minutes: positiveNumber('minutes', values.minutes),
    parts: [...new Set(values.only.split(','))].map(partOf),
  }),
);

execFileSync(process.execPath, [join(ROOT, 'scripts/setup.mjs')], { stdio: 'inherit' });
const folder = mkdtempSync(join(tmpdir(), 'queen-campaign-'));
const stop = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort());
let runCount = 0;
const runs = await runCampaign({
  parts,
  minutes,
  nextSeed: freshSeed,
  execute: (command) => {
    const logFile = join(folder, `run-${(runCount += 1)}.log`);
    return execute(command, { checkout: ROOT, logFile, limitMs: RUN_MS_MAX, signal: stop.signal });
  },
  onRun: ({ isGreen, elapsedMs, command }) => {
    const seconds = `${Math.round(elapsedMs / 1000)} s`.padStart(6);
    process.stdout.write(`${isGreen ? 'passed' : 'FAILED'} ${seconds}  ${commandText(command)}\n`);
  },
});
process.stdout.write(`\n${reportOf(parts, runs)}\n`);
if (runs.every(({ isGreen }) => isGreen)) rmdirSync(folder);
else process.exitCode = 1;

function partOf(name: string): Part {
  const part = PARTS.find((it) => it.name === name);
  if (part !== undefined) return part;
  throw new Error(`--only has no part ${JSON.stringify(name)}; there are: ${NAMES.join(', ')}`);
}
