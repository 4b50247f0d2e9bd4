// The Vitest projects of `npm test` and `npm run test:long`. Workspace packages resolve to their
// sources through the `source` condition: only tests that start real processes need a build.

import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { parseSuite, PROJECTS, testFiles } from './scripts/test-files.ts';
import { TotalsReporter } from './scripts/totals-reporter.ts';

const files = testFiles(import.meta.dirname, parseSuite(process.env['QUEEN_TEST_SUITE']));

/** More than the cores, because tests with real processes spend much of their time waiting. */
const PARALLEL = { maxWorkers: availableParallelism() + 2, sequence: { groupOrder: 1 } };

/** Real elections depend on timing, so these files run after all others, one at a time. */
const ALONE = { maxWorkers: 1, sequence: { groupOrder: 2 } };

/**
 * Node loads the modules itself. Vite's module runner turns every use of an import into a getter call, which slows
 * the simulation and the model down, and is needed only to mock a module.
 */
const NATIVE = {
  experimental: { viteModuleRunner: false, nodeLoader: false },
  execArgv: ['--conditions=source'],
};

// Workers then share their type-stripped and compiled modules.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, 'node_modules/.cache/node');

export default defineConfig({
  resolve: { conditions: ['source'] },
  ssr: { resolve: { conditions: ['source'] } },
  test: {
    reporters: ['default', new TotalsReporter()],
    projects: PROJECTS.map((name) => ({
      extends: true as const,
      test: {
        name,
        include: files.filter(({ project }) => project === name).map(({ path }) => path),
        ...(name === 'cluster' ? ALONE : PARALLEL),
        ...(name !== 'unit-isolated' && NATIVE),
        // Unit test files share their workers, which load each module once.
        isolate: name !== 'unit',
        // Far beyond what any test takes: a machine that is busy with other work is no failure.
        testTimeout: name.startsWith('unit') ? 60_000 : 240_000,
        hookTimeout: 120_000,
      },
    })),
  },
});
