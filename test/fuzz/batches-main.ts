// `npm run fuzz:batches -- --batches 1000000 --seed 7`: Kafka's record batches, intact and damaged, in every codec.

import { readToolOptions, wholeNumber } from '@queen-ts/bench/tool-options';
import { freshSeed } from '../support/seeds.ts';
import { fuzzBatches } from './batches/run.ts';

const { seed, from, count } = readToolOptions(
  'npm run fuzz:batches -- [options]',
  {
    batches: { type: 'string', default: '200000', what: 'how many batches' },
    seed: { type: 'string', what: 'seed of the batches; otherwise a random one' },
    only: { type: 'string', what: 'position of the one batch to try' },
  },
  (values) => ({
    seed: values.seed === undefined ? freshSeed() : wholeNumber('seed', values.seed, 0),
    from: wholeNumber('only', values.only ?? '0', 0),
    count: values.only === undefined ? wholeNumber('batches', values.batches, 1) : 1,
  }),
);
const { accepted, refused, failure } = await fuzzBatches(seed, from, from + count);
process.stdout.write(`seed ${seed}: ${accepted} accepted, ${refused} refused\n`);
process.stdout.write(failure === undefined ? 'green\n' : `red: ${failure}\n`);
if (failure !== undefined) process.exitCode = 1;
