// `npm run conformance -- --url http://127.0.0.1:6632`: the suite against a running broker; without
// --url against a fresh node of this checkout.

import { readToolOptions } from '@queen-ts/bench/tool-options';
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

const values = readToolOptions('npm run conformance -- [options]', {
  url: { type: 'string', what: 'a running broker; otherwise a fresh node of this checkout' },
  workers: { type: 'string', default: '0', what: 'HTTP worker threads of the fresh node' },
});
const vitest = spawn(
  process.execPath,
  ['node_modules/vitest/vitest.mjs', 'run', 'test/conformance/'],
  {
    cwd: ROOT,
    stdio: 'inherit',
    env: {
      ...process.env,
      QUEEN_TEST_SUITE: 'long',
      QUEEN_CONFORMANCE_WORKERS: values.workers,
      ...(values.url === undefined ? {} : { QUEEN_CONFORMANCE_URL: values.url }),
    },
  },
);
vitest.on('close', (code) => {
  process.exitCode = code ?? 1;
});
