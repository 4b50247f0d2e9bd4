// A Vitest reporter that closes a run with its totals on one plain line, for logs and for CI.

import { appendFileSync } from 'node:fs';
import type { Reporter, TestModule } from 'vitest/node';
import type { TestFile } from './test-files.ts';

/**
 * Prints why tests were skipped, and `Tests: 3 passed, 0 failed, 1 skipped` after everything else.
 * Appends the three numbers to the file that `QUEEN_TEST_TOTALS` names, for `.ci/run` to add up, a line for
 * each failure to the one that `QUEEN_TEST_FAILURES` names, and the CPU time and duration of each test file to the one
 * that `QUEEN_TEST_DURATIONS` names.
 */
export class TotalsReporter implements Reporter {
  readonly #files: readonly TestFile[];

  constructor(files: readonly TestFile[]) {
    this.#files = files;
  }

  onTestModuleEnd(module: TestModule): void {
    const durations = process.env['QUEEN_TEST_DURATIONS'];
    if (durations !== undefined) appendFileSync(durations, durationLine(module));
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly unknown[]): void {
    const counts = { passed: 0, failed: 0, skipped: 0, pending: 0 };
    const failures = unhandledErrors.map((error) => failureLine('an unhandled error', error));
    let inOtherSuite = 0;
    const reasons = new Set<string>();
    for (const module of modules) {
      const file = this.#files.find(({ path }) => path === module.relativeModuleId);
      for (const test of module.children.allTests()) {
        const result = test.result();
        if (result.state === 'skipped' && file?.namePattern?.test(test.fullName) === false) {
          inOtherSuite += 1;
          continue;
        }
        counts[result.state] += 1;
        // Pending here means that the run ended before the test did.
        if (result.state === 'failed' || result.state === 'pending') {
          failures.push(
            failureLine(`${module.relativeModuleId} > ${test.fullName}`, result.errors?.[0]),
          );
        }
        if (result.state === 'skipped' && result.note !== undefined) {
          reasons.add(result.note.replaceAll(/\s+/g, ' '));
        }
      }
      // A file that fails outside its tests (it cannot be loaded, a hook throws) counts as one.
      const parents = [module, ...module.children.allSuites()];
      const [error] = parents.flatMap((parent) => parent.errors());
      if (error !== undefined) failures.push(failureLine(module.relativeModuleId, error));
    }
    const { passed, skipped } = counts;
    const failed = failures.length;
    if (inOtherSuite > 0)
      console.log(`Of the tests skipped above, ${inOtherSuite} run in the other suite.`);
    for (const reason of reasons) console.log(`SKIP ${reason}`);
    console.log(`Tests: ${passed} passed, ${failed} failed, ${skipped} skipped`);
    const file = process.env['QUEEN_TEST_TOTALS'];
    if (file !== undefined) appendFileSync(file, `${passed} ${failed} ${skipped}\n`);
    const list = process.env['QUEEN_TEST_FAILURES'];
    if (list !== undefined) appendFileSync(list, failures.join(''));
  }
}

function durationLine(module: TestModule): string {
  const { cpuSeconds = 0 } = module.meta() as { cpuSeconds?: number };
  const seconds = [cpuSeconds, module.diagnostic().duration / 1000].map((it) => it.toFixed(1));
  return `${seconds.join(' ')} ${module.project.name} ${module.relativeModuleId}\n`;
}

function failureLine(place: string, error: unknown): string {
  const { message = 'it did not finish', stack = message } = (error ?? {}) as Partial<Error>;
  return `FAIL ${place}: ${stack.replaceAll(/\s+/g, ' ').slice(0, 1000)}\n`;
}
