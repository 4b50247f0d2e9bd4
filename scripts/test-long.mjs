// `npm run test:long`: prepares the checkout, then runs the long suite; arguments go to Vitest.

import { prepareAndRun } from './prepare.mjs';

process.env.QUEEN_TEST_SUITE = 'long';
await prepareAndRun(['node_modules/vitest/vitest.mjs', 'run', ...process.argv.slice(2)]);
