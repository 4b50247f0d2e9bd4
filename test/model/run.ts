// Searches for differences between engine and model from the command line:
//   node --conditions=source test/model/run.ts --sequences 20000 --seed 1 --max-commands 200

import { parseArgs } from 'node:util';
import { searchDifference } from './property.ts';

/** Sequences between two lines of progress; each batch has a seed of its own. */
const BATCH = 250;

/** Longest time of one batch, shrinking included; a batch that does not get through in it is a failure. */
const BATCH_MS = 300_000;

const { values } = parseArgs({
  options: {
    sequences: { type: 'string', default: '20000' },
    seed: { type: 'string', default: '1' },
    'max-commands': { type: 'string', default: '200' },
  },
});
const total = whole('sequences', values.sequences);
const firstSeed = whole('seed', values.seed);
const maxCommands = whole('max-commands', values['max-commands']);

for (let done = 0; done < total; done += BATCH) {
  const seed = firstSeed + done / BATCH;
  const sequences = Math.min(BATCH, total - done);
  const report = await searchDifference({ sequences, seed, maxCommands, timeLimitMs: BATCH_MS });
  if (report !== undefined) {
    process.stderr.write(`${report}\n`);
    process.exitCode = 1;
    break;
  }
  process.stdout.write(`${done + sequences} of ${total} sequences agree, last seed ${seed}\n`);
}

/** A positive whole number; anything else would search nothing and look like success. */
function whole(name: string, text: string): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value > 0) return value;
  throw new Error(`--${name} wants a positive whole number, not ${text}`);
}
