// `npm run fuzz:kafka -- --requests 50000 --seed 7`: random and damaged requests against the Kafka port of a new node.

import { readToolOptions, wholeNumber } from '@queen-ts/bench/tool-options';
import { freshSeed } from '../support/seeds.ts';
import { fuzzKafka } from './kafka/run.ts';

const options = readToolOptions(
  'npm run fuzz:kafka -- [options]',
  {
    requests: { type: 'string', default: '50000', what: 'how many requests' },
    seed: { type: 'string', what: 'seed of the requests; otherwise a random one' },
    from: { type: 'string', default: '0', what: 'position of the first request' },
  },
  ({ requests, seed, from }) => ({
    seed: seed === undefined ? freshSeed() : wholeNumber('seed', seed, 0),
    from: wholeNumber('from', from, 0),
    requests: wholeNumber('requests', requests, 1),
  }),
);
process.stdout.write(`seed ${options.seed}\n`);
const result = await fuzzKafka(options.seed, options.from, options.from + options.requests);
process.stdout.write(`${result.responded} responses, ${result.closed} closed connections\n`);
process.stdout.write(result.finding === undefined ? 'green\n' : `red: ${result.finding}\n`);
if (result.finding !== undefined) process.exitCode = 1;
