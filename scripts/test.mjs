// `npm test`: prepares the checkout, then runs the short suite; arguments go to Vitest.

import { prepareAndRun } from './prepare.mjs';

process.env.QUEEN_TEST_SUITE = 'short';
await prepareAndRun(['node_modules/vitest/vitest.mjs', 'run', ...process.argv.slice(2)]);
