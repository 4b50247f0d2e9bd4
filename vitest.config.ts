// The Vitest projects of `npm test` and `npm run test:long`. Workspace packages resolve to their
// sources through the `source` condition: only tests that start real processes need a build.

import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { parseSuite, PROJECTS, testFiles } from './scripts/test-files.ts';
import { sequencerOf } from './scripts/test-order.ts';
import { TotalsReporter } from './scripts/totals-reporter.ts';

const suite = parseSuite(process.env['QUEEN_TEST_SUITE']);
const files = testFiles(import.meta.dirname, suite);

/** Each worker loads and compiles the whole broker, so tests that only compute get no more workers than cores. */
const COMPUTING = { maxWorkers: availableParallelism(), sequence: { groupOrder: 1 } };

/** Tests with real processes spend much of their time waiting. */
const WAITING = { maxWorkers: availableParallelism() + 2, sequence: { groupOrder: 2 } };

/**
 * A saturated machine causes elections, so these files run after all others, and at most two at a
 * time: one cluster alone leaves the cores idle for much of its time.
 */
const LAST = { maxWorkers: Math.min(2, availableParallelism()), sequence: { groupOrder: 3 } };

/** CI runs these files at a low priority, so they can wait for a core until the other tests have ended. */
const LOW_PRIORITY = { testTimeout: 3_600_000, hookTimeout: 3_600_000 };

const SAVE_COMPILE_CACHE = `--import=${new URL('test/support/save-compile-cache.mjs', import.meta.url).href}`;

const SHARED_WORKERS = {
  isolate: false,
  // Node loads the modules itself. Vite's module runner turns every use of an import into a getter call, which slows
  // the simulation and the model down, and is needed only to mock a module.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  execArgv: [
    '--conditions=source',
    SAVE_COMPILE_CACHE,
    // Tests allocate many large buffers, for which V8 would collect the whole heap several times a second, and
    // drop the code that the next file needs.
    '--external-memory-accounted-in-global-limit',
    '--initial-old-space-size=512',
    '--min-semi-space-size=32',
    '--no-flush-bytecode',
    // Short tests end before V8's last compiler tier pays off, and the other workers leave no core for a collector's threads.
    ...(suite === 'short' ? ['--max-opt=2', '--single-threaded-gc'] : []),
  ],
};

// Workers and the brokers that they start then share their type-stripped and compiled modules.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, 'node_modules/.cache/node');

process.env['QUEEN_TEST_NODE_FLAGS'] ??= [
  // Most brokers of tests end before the work of V8's last compiler tier pays off. It took a third of their CPU time.
  '--max-opt=2',
  // The tier below it starts ten times later than it would.
  '--invocation-count-for-maglev=4000',
  // V8 would collect the whole heap while the broker loads, and again some seconds later to shrink it.
  '--initial-old-space-size=128',
  '--min-semi-space-size=8',
  '--no-memory-reducer',
  // Other brokers leave no core for a collector's threads.
  '--single-threaded-gc',
  SAVE_COMPILE_CACHE,
].join(' ');

export default defineConfig({
  resolve: { conditions: ['source'] },
  ssr: { resolve: { conditions: ['source'] } },
  test: {
    reporters: ['default', new TotalsReporter(files)],
    // Many tests make a handler fail on purpose. What is logged shows only if the test fails too.
    silent: 'passed-only',
    globalSetup: 'test/support/run-folder.ts',
    setupFiles: [
      ...(suite === 'any' ? [] : ['test/support/resolve-quickly.ts']),
      'test/support/fix-seeds.ts',
      'test/support/fail-on-internal-errors.ts',
      'test/support/compare-replicas.ts',
      'test/support/measure-cpu.ts',
    ],
    // Far beyond what any test takes: a machine that is busy with other work is no failure.
    testTimeout: suite === 'short' ? 180_000 : 900_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 60_000 } },
    sequence: { sequencer: sequencerOf(files) },
    projects: PROJECTS.map((name) => ({
      extends: true as const,
      test: {
        name,
        include: files.filter(({ project }) => project === name).map(({ path }) => path),
        ...(suite === 'short' || name === 'virtual-time' ? COMPUTING : WAITING),
        ...(name === 'cluster' && LAST),
        ...(name !== 'isolated' && SHARED_WORKERS),
        ...(name === 'virtual-time' && LOW_PRIORITY),
      },
    })),
  },
});
