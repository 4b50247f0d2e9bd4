// `npm run bench` loads a cluster, verifies every message and prints the result. It exits with 1 if a
// message was lost, repeated or reordered, and with 2 for wrong usage or if no push was accepted.

import { accessSync, constants, existsSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { LoadError } from '../http/connection.ts';
import { flagsOf } from '../options.ts';
import { processUse } from '../probes/process-use.ts';
import { readToolOptions } from '../tool-options.ts';
import { trustAuthority } from '../http/trust.ts';
import { watchMembers } from './member-use.ts';
import { LOAD_OPTIONS, readOptions } from './options.ts';
import { htmlReport } from './report-html.ts';
import { formatResult, liveLine } from './report-text.ts';
import { runLoad } from './run.ts';
import { isSound } from './verify.ts';

/** Exit code of a run that could not begin. */
const NOT_BEGUN = 2;

process.exitCode = await main().catch((error: unknown) => {
  if (!(error instanceof LoadError)) throw error;
  process.stderr.write(`${error.message}\n`);
  return NOT_BEGUN;
});

async function main(): Promise<number> {
  const options = readToolOptions('npm run bench -- [options]', flagsOf(LOAD_OPTIONS), () => {
    const load = readOptions(process.argv.slice(2));
    if (load.ca !== undefined) trustAuthority(load.ca);
    // A missing process or folder is reported before the load starts.
    processUse(load.pids);
    for (const file of [load.jsonFile, load.htmlFile]) {
      if (file !== undefined) refuseUnwritable(file);
    }
    return load;
  });
  const isTerminal = process.stderr.isTTY;
  const result = await runLoad(options, {
    watch: watchMembers,
    onSecond: (second) => {
      process.stderr.write(isTerminal ? `\r${liveLine(second)}\u001B[K` : `${liveLine(second)}\n`);
    },
  });
  process.stdout.write(`${formatResult(result)}\n`);
  if (options.jsonFile !== undefined) {
    writeFileSync(options.jsonFile, `${JSON.stringify(result, undefined, 2)}\n`);
  }
  if (options.htmlFile !== undefined) writeFileSync(options.htmlFile, htmlReport(result));
  if (result.timeline.every(({ pushed }) => pushed === 0)) {
    const responses = new Set(result.timeline.flatMap(({ errors }) => Object.keys(errors)));
    throw new LoadError(`no push was accepted: ${[...responses].join(', ') || 'none was due'}`);
  }
  return isSound(result.verification) ? 0 : 1;
}

function refuseUnwritable(file: string): void {
  try {
    accessSync(existsSync(file) ? file : dirname(file), constants.W_OK);
  } catch (cause) {
    throw new Error(`${file} cannot be written: ${(cause as NodeJS.ErrnoException).code}`, {
      cause,
    });
  }
}
