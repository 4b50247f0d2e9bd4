// The Vitest projects of `npm test` and `npm run test:long`. Workspace packages resolve to their
// sources through the `source` condition: only tests that start real processes need a build.

import { defineConfig } from 'vitest/config';
import { parseSuite, projectOf, PROJECTS, testFiles } from './scripts/test-files.ts';
import { TotalsReporter } from './scripts/totals-reporter.ts';

const files = testFiles(import.meta.dirname, parseSuite(process.env['QUEEN_TEST_SUITE']));

export default defineConfig({
  resolve: { conditions: ['source'] },
  ssr: { resolve: { conditions: ['source'] } },
  test: {
    reporters: ['default', new TotalsReporter()],
    maxWorkers: '100%',
    projects: PROJECTS.map((name) => ({
      extends: true as const,
      test: {
        name,
        include: files.filter((file) => projectOf(file) === name),
        // Far beyond what any test takes: a machine that is busy with other work is no failure.
        testTimeout: name === 'unit' ? 30_000 : 120_000,
        hookTimeout: 60_000,
      },
    })),
  },
});
